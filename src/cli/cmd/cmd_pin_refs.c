/* `pinfold pin refs`: the IPFS links in a pin's JSON files, such as the images of an NFT collection. */
#include <inttypes.h>
#include <strings.h>
#include <sys/param.h>

#include "base/map.h"
#include "base/text_input.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_ref.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/pin_content.h"
#include "model/cid.h"
#include "model/cid_ref.h"
#include "model/pin_settings.h"
#include "json/json_reader.h"

#define FILE_MAX       (16 << 20)
#define PIECES_MAX     4   /* of 64 bytes each, up to the end of the CID */
#define LINK_SHOWN_MAX 200 /* bytes */

struct root {
	struct cid cid;
	uint64_t n_links;
	const char *first_file;
};

struct search {
	struct client *client;
	const char *id;
	struct map roots;   /* of struct root, by the CID of version 1 */
	struct map entries; /* of struct entry, by CID, in the order of their visits */
	const char *path;   /* that is being read */
	uint64_t n_files, n_unread, n_bad_links;
};

struct entry {
	const char *path;
	bool is_directory;
};

static void add_root(struct search *s, const struct cid *cid)
{
	const struct cid v1 = cid_as_v1(cid);
	struct root *root = map_ensure(&s->roots, cid_slice(&v1), sizeof(*root));

	if (root->n_links == 0)
		*root = (struct root){ .cid = *cid, .first_file = s->path };
	root->n_links++;
}

static void add_link(struct search *s, struct slice text)
{
	struct arena *mem = s->client->in->mem;
	struct cid cid;
	const enum cid_link link = cid_ref_find_link(text, &cid);

	if (link == CID_LINK_FOUND)
		add_root(s, &cid);
	if (link == CID_LINK_FOUND || link == CID_LINK_NONE)
		return;
	s->n_bad_links += link == CID_LINK_UNREADABLE;
	(void)fprintf(
		stderr,
		link == CID_LINK_NAME
			? "note: /%s links to a name, which `pinfold follow add` can keep: %s\n"
			: "warning: /%s has a link without a valid CID: %s\n",
		text_cleaned(s->path, mem),
		text_cleaned(arena_printf(mem, "%.*s", (int)MIN(text.len, LINK_SHOWN_MAX),
					  (const char *)text.ptr),
			     mem));
}

/* Cardano's metadata cuts a long text into an array of pieces.  Returns how many items from `first`
 * on form a link, or 0.  It takes the fewest, because the next item may be another link. */
static size_t add_link_in_pieces(struct search *s, const json_t *array, size_t first)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct cid cid;

	for (size_t n = 0; n < PIECES_MAX && json_is_string(json_array_get(array, first + n));
	     n++) {
		buf_add_slice(&text, json_slice(json_array_get(array, first + n)));
		if (cid_ref_find_link(buf_slice(&text), &cid) == CID_LINK_FOUND) {
			add_root(s, &cid);
			return n + 1;
		}
	}
	return 0;
}

static void add_links(struct search *s, json_t *document)
{
	CLEANUP(json) json_t *values = json_pack("[O]", document);

	for (size_t i = 0; i < json_array_size(values); i++) {
		json_t *value = json_array_get(values, i);

		if (json_is_string(value))
			add_link(s, json_slice(value));
		for (size_t k = 0; k < json_array_size(value);) {
			const size_t n = add_link_in_pieces(s, value, k);

			if (n == 0)
				json_array_append(values, json_array_get(value, k));
			k += MAX(n, 1);
		}
		for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at))
			json_array_append(values, json_object_iter_value(at));
	}
}

static const char *extension_of(const char *path)
{
	const char *dot = strrchr(path, '.');

	return dot && !strchr(dot, '/') ? dot : "";
}

static void note_unread(struct search *s, const char *path, const char *why)
{
	s->n_unread++;
	(void)fprintf(stderr, "warning: Skipped /%s: %s\n", text_cleaned(path, s->client->in->mem),
		      text_cleaned(why, s->client->in->mem));
}

static enum exit_code read_file(struct search *s)
{
	CLEANUP(buf_free) struct buf bytes = { 0 }, text = { 0 };
	const enum exit_code code =
		receive_to_buf(&(struct receiver){ .client = s->client },
			       content_route(s->client, s->id, "content", s->path), &bytes);
	json_error_t error;
	CLEANUP(json) json_t *document = NULL;

	if (code)
		return code;
	text_normalize(buf_slice(&bytes), &text);
	document = json_loadb(text.len > 0 ? (const char *)text.ptr : "", text.len,
			      JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
	s->n_files += document != NULL;
	if (document)
		add_links(s, document);
	else if (*extension_of(s->path) || slice_starts_with(text_trim(buf_slice(&text)), "{"))
		note_unread(s, s->path, error.text);
	return EXIT_DONE;
}

/* Token metadata often has only a number as its name. */
static enum exit_code add_entry(void *search, const json_t *listed)
{
	struct search *s = search;
	struct arena *mem = s->client->in->mem;
	const char *name = member(mem, listed, "name", ""), *type = member(mem, listed, "type", "");
	const struct entry entry = { .path = arena_printf(mem, "%s%s%s", s->path,
							  *s->path && *name ? "/" : "", name),
				     .is_directory = strcmp(type, "directory") == 0 };
	const char *extension = extension_of(entry.path);
	const struct slice cid = slice_str(member(mem, listed, "cid", ""));
	const bool may_be_json =
		strcmp(type, "file") == 0 && (!*extension || strcasecmp(extension, ".json") == 0);

	if (strcmp(type, "block") == 0)
		note_unread(s, entry.path, "it is neither a file nor a directory");
	else if (may_be_json && json_number_value(json_object_get(listed, "size")) > FILE_MAX)
		note_unread(s, entry.path, "it is larger than 16 MiB");
	else if ((may_be_json || entry.is_directory) && !map_get(&s->entries, cid))
		*(struct entry *)map_ensure(&s->entries, cid, sizeof(entry)) = entry;
	return EXIT_DONE;
}

static enum exit_code read_files(struct search *s)
{
	CLEANUP(json) json_t *stat = NULL;
	enum exit_code code = client_call(
		s->client, "GET", content_route(s->client, s->id, "stat", s->path), NULL, &stat);
	struct progress progress;
	uint64_t n = 0;

	if (!code)
		code = add_entry(s, stat);
	progress_start(&progress);
	for (const struct entry *e = map_first(&s->entries); e && !code; e = map_next(e)) {
		s->path = e->path;
		code = e->is_directory ? content_entries(&(struct receiver){ .client = s->client },
							 s->id, s->path, add_entry, s)
				       : read_file(s);
		progress_show(&progress, s->n_files, s->n_unread,
			      (double)++n / (double)s->entries.n);
	}
	progress_clear(&progress);
	return code;
}

/* The best of the owner's recursive pins of a CID, or NULL.  The caller releases it. */
static enum exit_code find_pin(struct client *client, const char *cid, json_t **out)
{
	CLEANUP(json) json_t *pins = json_array();
	const enum exit_code code = pin_ref_list_cid(client, cid, pins, pins);
	json_t *best = NULL;

	for (size_t i = 0; i < json_array_size(pins); i++) {
		json_t *pin = json_array_get(pins, i);
		const struct slice status = json_slice(json_object_get(pin, "status"));

		if (slice_eq_str(status, "kept") ||
		    !slice_eq_str(json_slice(json_object_get(pin, "mode")), "recursive"))
			continue;
		if (!best || slice_eq_str(status, "pinned"))
			best = pin;
	}
	*out = json_incref(best);
	return code;
}

/* What the metadata links to usually comes from the same provider, and is to be kept in the same way. */
static enum exit_code read_settings(struct search *s, json_t *body)
{
	CLEANUP(json) json_t *pin = NULL;
	const enum exit_code code =
		client_call(s->client, "GET",
			    arena_printf(s->client->in->mem, "/v1/pins/%s", s->id), NULL, &pin);

	FOR_EACH_SETTING (setting, SETTINGS_ALL & ~(unsigned)SETTING_NAME) {
		json_object_set(body, setting->name, json_object_get(pin, setting->name));
	}
	json_object_set(body, "origin_urls", json_object_get(pin, "origin_urls"));
	return code ? code : pin_body(s->client->in, body);
}

static enum exit_code list_roots(struct search *s, json_t *rows, uint64_t *n_unpinned)
{
	const bool pins = is_given(s->client->in, "pin");
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = pins ? read_settings(s, body) : EXIT_DONE;
	struct arena *mem = s->client->in->mem;

	for (const struct root *root = map_first(&s->roots); root && !code; root = map_next(root)) {
		CLEANUP(json) json_t *pin = NULL;
		char cid[CID_TEXT_MAX];

		cid_text(&root->cid, 0, cid);
		json_object_set_new(body, "cid", json_string(cid));
		code = find_pin(s->client, cid, &pin);
		if (!code && !pin &&
		    pins) /* a refusal is printed, and the other roots are still tried */
			(void)client_call(s->client, "POST", "/v1/pins", body, &pin);
		*n_unpinned += !pin;
		json_array_append_new(rows, json_pack("{ss ss ss* sI ss+}", "cid", cid, "status",
						      member(mem, pin, "status", "not pinned"),
						      "id", member(mem, pin, "id", NULL), "links",
						      (json_int_t)root->n_links, "first_file", "/",
						      text_cleaned(root->first_file, mem)));
	}
	return code;
}

static enum exit_code report(struct search *s)
{
	static const struct column columns[] = {
		{ .head = "~CID", .name = "cid", .kind = COLUMN_TEXT },
		{ .head = "!STATUS", .name = "status", .kind = COLUMN_STATE },
		{ .head = ">LINKS", .name = "links", .kind = COLUMN_TEXT },
		{ .head = "FIRST IN", .name = "first_file", .kind = COLUMN_TEXT },
	};
	CLEANUP(json) json_t *rows = json_array();
	uint64_t n_unpinned = 0;
	const enum exit_code code = list_roots(s, rows, &n_unpinned);

	if (code)
		return code;
	print_rows(s->client, rows, columns, ARRAY_LEN(columns));
	(void)fflush(stdout);
	(void)fprintf(
		stderr, "Found links to %s in %s. Without a pin: %" PRIu64 ".%s\n",
		counted(s->roots.n, "root").text, counted(s->n_files, "JSON file").text, n_unpinned,
		n_unpinned > 0 && !is_given(s->client->in, "pin") ? " Add --pin to pin them." : "");
	return n_unpinned + s->n_unread + s->n_bad_links > 0 ? EXIT_FAILED : EXIT_DONE;
}

enum exit_code cmd_pin_refs(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	struct search s = { .client = &client };

	if (!code)
		code = pin_ref_with_path(&client, in->args[0], &s.id, &s.path);
	if (!code)
		code = read_files(&s);
	if (!code)
		code = report(&s);
	map_free(&s.roots);
	map_free(&s.entries);
	return code;
}
