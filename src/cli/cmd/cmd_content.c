/* pinfold cat, get, ls and link: the content of a pin. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/cmd/cmd_link.h"
#include "cli/cmd/pin_ref.h"
#include "cli/cmd/pin_unfinished.h"
#include "cli/commands.h"
#include "cli/fetch_tree.h"
#include "cli/save_car.h"
#include "cli/table.h"

struct source {
	struct client client;
	const char *id, *path;
	json_t *stat; /* of that path */
};

static void source_at_scope_end(struct source *s)
{
	json_decref(s->stat);
	client_close(&s->client);
}

static enum exit_code source_find(struct invocation *in, struct source *s)
{
	enum exit_code code = client_open(in, &s->client);

	return code ? code : pin_ref_with_path(&s->client, in->args[0], &s->id, &s->path);
}

static enum exit_code source_stat(struct invocation *in, struct source *s)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	enum exit_code code = source_find(in, s);

	if (!code)
		code = receive_to_buf(&(struct receiver){ &s->client },
				      content_route(&s->client, s->id, "stat", s->path), &text);
	if (!code)
		s->stat = json_loadb((const char *)text.ptr, text.len, 0, NULL);
	return code;
}

/* The last segment of the path, else the CID. */
static const char *source_name(const struct source *s, struct arena *mem)
{
	struct slice rest = slice_str(s->path), name = { 0 };

	while (slice_ends_with(rest, "/"))
		rest.len--;
	while (rest.len > 0)
		name = slice_cut(&rest, '/');
	return name.len > 0 ? (const char *)arena_copy(mem, name).ptr
			    : member(mem, s->stat, "cid", "download");
}

static enum exit_code write_out(struct source *s)
{
	return receive_to_fd(&(struct receiver){ &s->client },
			     content_route(&s->client, s->id, "content", s->path), STDOUT_FILENO,
			     "to stdout");
}

static bool source_root(const struct source *s, struct cid *root)
{
	struct err err;

	if (cid_parse(slice_str(member(s->client.in->mem, s->stat, "cid", "")), root, NULL, &err))
		return true;
	(void)fprintf(stderr, "pinfold: bad reply from %s: %s\n", s->client.base, err.text);
	return false;
}

static enum exit_code get_car(struct saving *saving, const struct source *s, const char *dest)
{
	struct cid root;

	return source_root(s, &root) ? save_car(saving, s->path, &root, dest) : EXIT_FAILED;
}

enum exit_code cmd_cat(struct invocation *in)
{
	CLEANUP(source) struct source s = { 0 };
	enum exit_code code = source_find(in, &s);

	return code ? code : write_out(&s);
}

static void report_saved(struct saving *saving, const char *dest)
{
	const struct client *client = saving->receiver.client;
	struct arena *mem = client->in->mem;
	CLEANUP(json) json_t *result = json_object();

	json_object_set_new(result, "path", path_json(dest));
	json_object_set_new(result, "files", json_integer((json_int_t)saving->files));
	json_object_set_new(result, "bytes", json_integer((json_int_t)saving->receiver.bytes));
	json_object_set_new(result, "skipped", json_integer((json_int_t)saving->left_out));
	if (client->json) {
		print_json(result);
		return;
	}
	printf("Saved %s (%" PRIu64 " file%s, %s)", text_cleaned(dest, mem), saving->files,
	       saving->files == 1 ? "" : "s", size_text((double)saving->receiver.bytes, mem));
	if (saving->left_out > 0)
		printf(", but skipped %" PRIu64 " entr%s", saving->left_out,
		       saving->left_out == 1 ? "y" : "ies");
	puts(".");
}

/* Sets *saved if the destination exists then, which it may although entries were skipped. */
static enum exit_code save(struct saving *saving, const struct source *s, const char *type,
			   const char *dest, bool *saved)
{
	enum exit_code code = EXIT_FAILED;
	struct cid root;

	*saved = false;
	if (strcmp(type, "car") == 0) {
		code = get_car(saving, s, dest);
		*saved = code == EXIT_DONE;
	} else if (strcmp(type, "block") == 0) {
		(void)fprintf(stderr,
			      "pinfold: cannot save %s: it is not a UnixFS file or directory. Use "
			      "--car to get the DAG.\n",
			      text_cleaned(dest, s->client.in->mem));
	} else if (source_root(s, &root)) {
		*saved = fetch_tree(saving, s->path, &root, dest, &code) == FETCH_SAVED;
	}
	return code;
}

enum exit_code cmd_get(struct invocation *in)
{
	CLEANUP(source) struct source s = { 0 };
	CLEANUP(json) json_t *gaps = NULL;
	const char *dest = given(in, "output"), *type;
	const bool car = is_given(in, "car");
	enum exit_code code = source_stat(in, &s);
	struct saving saving = { { &s.client }, s.id };
	bool saved;

	if (code)
		return code;
	if (dest && !strcmp(dest, "-"))
		return car ? get_car(&saving, &s, NULL) : write_out(&s);
	if (!dest)
		dest = arena_printf(in->mem, "%s%s", source_name(&s, in->mem), car ? ".car" : "");
	type = car ? "car" : member(in->mem, s.stat, "type", "");
	if (!strcmp(type, "file"))
		saving.receiver.total =
			(uint64_t)json_integer_value(json_object_get(s.stat, "size"));
	if (car && s.path[strspn(s.path, "/")] == '\0')
		code = unfinished_gaps(&s.client, s.id, &gaps);
	if (code)
		return code;
	saving.is_partial = gaps != NULL;
	progress_start(&saving.receiver.progress);
	code = save(&saving, &s, type, dest, &saved);
	progress_clear(&saving.receiver.progress);
	if (saved && gaps) {
		(void)fputs(
			"pinfold: The pin is unfinished, so the CAR has only what has arrived.\n",
			stderr);
		saving.left_out = unfinished_print_missing(gaps, stderr, in->mem);
		code = EXIT_FAILED;
	}
	if (saved)
		report_saved(&saving, dest);
	return code;
}

/* ---- ls ---- */

struct listing {
	struct arena *mem;
	bool json;
	struct row {
		const char *cells[4];
	} *rows;
	size_t n, cap;
};

static enum exit_code add_row(void *ctx, const json_t *entry)
{
	struct listing *l = ctx;
	const char *name, *target;

	if (l->json) {
		print_json(entry);
		return EXIT_DONE;
	}
	name = member(l->mem, entry, "name", "");
	target = member(l->mem, entry, "target", NULL);
	l->rows = arena_grow(l->mem, l->rows, l->n, &l->cap, sizeof(*l->rows));
	l->rows[l->n++] = (struct row){ {
		target ? arena_printf(l->mem, "%s -> %s", name, target) : name,
		json_is_true(json_object_get(entry, "missing"))
			? "missing"
			: member(l->mem, entry, "type", "?"),
		member_size(l->mem, entry, "size"),
		member(l->mem, entry, "cid", "?"),
	} };
	return EXIT_DONE;
}

static int compare_names(const void *a, const void *b)
{
	return strcmp(((const struct row *)a)->cells[0], ((const struct row *)b)->cells[0]);
}

enum exit_code cmd_ls(struct invocation *in)
{
	static const char *const heads[] = { "NAME", "!TYPE", ">SIZE", "~CID" };
	struct table *table = table_new(in->mem, heads, ARRAY_LEN(heads));
	CLEANUP(source) struct source s = { 0 };
	enum exit_code code = source_stat(in, &s);
	struct listing l = { in->mem, s.client.json };

	if (code)
		return code;
	if (!strcmp(member(in->mem, s.stat, "type", ""), "directory")) {
		code = content_entries(&(struct receiver){ &s.client }, s.id, s.path, add_row, &l);
	} else {
		json_object_set_new(s.stat, "name", path_json(source_name(&s, in->mem)));
		code = add_row(&l, s.stat);
	}
	if (l.n > 0)
		qsort(l.rows, l.n, sizeof(*l.rows), compare_names);
	for (size_t i = 0; i < l.n; i++)
		table_add(table, l.rows[i].cells, 0, TONE_PLAIN);
	table_print(table);
	return code;
}

/* ---- link ---- */

enum exit_code link_to_download(struct invocation *in)
{
	CLEANUP(source) struct source s = { 0 };
	CLEANUP(json) json_t *body = json_object();
	CLEANUP(json) json_t *link = NULL;
	enum exit_code code = source_stat(in, &s);
	const char *type = member(in->mem, s.stat, "type", "");

	if (code)
		return code;
	if (json_object_set_new(body, "path", json_string(s.path)) != 0)
		return usage_error(in, "the path of a link must be UTF-8");
	if (is_given(in, "tar") && is_given(in, "car"))
		return usage_error(in, "--tar cannot be combined with --car");
	if (is_given(in, "tar"))
		json_object_set_new(body, "format", json_string("tar"));
	else if (is_given(in, "car") || !strcmp(type, "directory") || !strcmp(type, "block"))
		json_object_set_new(body, "format", json_string("car"));
	if (is_given(in, "ttl"))
		json_object_set_new(body, "ttl", json_string(given(in, "ttl")));
	code = client_post(&s.client, CALL_READS, arena_printf(in->mem, "/v1/pins/%s/links", s.id),
			   body, &link);
	return code ? code : link_print(&s.client, link);
}
