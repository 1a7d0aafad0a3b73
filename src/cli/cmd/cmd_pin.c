/* `pin get`, and how the pin commands print pins. */
#include <string.h>

#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_kept.h"
#include "cli/cmd/pin_ref.h"
#include "cli/cmd/pin_unfinished.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/table.h"
#include "model/cid_ref.h"
#include "model/pin.h"
#include "model/pin_settings.h"

/* ---- printing -------------------------------------------------------------------------- */

/* Pinned ones and wanted ones: "1 of 3", or in a pipe "1/2-3". */
static const char *replicas(struct arena *mem, const json_t *pin)
{
	const char *pinned = member(mem, pin, "pinned_copies", "?"),
		   *range = member_range(mem, pin, "replicas");

	if (!stdout_is_terminal())
		return arena_printf(mem, "%s/%s", pinned, range);
	if (strcmp(range, "all") == 0)
		return arena_printf(mem, "%s (all)", pinned);
	return arena_printf(mem, "%s of %s", pinned,
			    member(mem, json_object_get(pin, "replicas"), "max", "?"));
}

static const char *minimum_note(struct arena *mem, const json_t *pin)
{
	const json_t *range = json_object_get(pin, "replicas");

	if (!stdout_is_terminal() ||
	    json_equal(json_object_get(range, "min"), json_object_get(range, "max")))
		return "";
	return arena_printf(mem, ", at least %s", member(mem, range, "min", "?"));
}

static const char *pin_size(struct arena *mem, const json_t *pin)
{
	return arena_printf(mem, "%s%s", member_size(mem, pin, "size"),
			    json_is_true(json_object_get(pin, "size_estimated")) ? " (estimated)"
										 : "");
}

/* The owner, where they are not all of one, stands last. */
static struct table *pins_table(struct arena *mem, bool owners)
{
	static const char *const heads[] = { "!ID",  "~CID",     "!STATUS",  ">COPIES", ">SIZE",
					     "NAME", "!CREATED", "!EXPIRES", "OWNER" };

	return table_new(mem, heads, ARRAY_LEN(heads) - !owners);
}

/* An entry of lost+found rarely has a name, so its notes share that column. */
static const char *with_entry_notes(struct arena *mem, const json_t *pin, const char *text)
{
	static const char *const notes[] = { "denied", "removed", "redundant" };

	for (size_t i = 0; i < ARRAY_LEN(notes); i++)
		if (json_is_true(json_object_get(json_object_get(pin, "entry"), notes[i])))
			text = arena_printf(mem, "%s%s(%s)", text, *text ? " " : "", notes[i]);
	return text;
}

static void add_pin(struct table *table, struct arena *mem, const json_t *pin)
{
	const char *status = member(mem, pin, "status", "?");
	const bool lost = json_is_true(json_object_get(pin, "lost"));
	const char *cells[] = { member(mem, pin, "id", "?"),
				member(mem, pin, "cid", "?"),
				status,
				replicas(mem, pin),
				lost ? "lost" : pin_size(mem, pin),
				with_entry_notes(mem, pin, member(mem, pin, "name", "")),
				member_when(mem, pin, "created"),
				member_when(mem, pin, "expires"),
				member(mem, pin, "owner", "") };

	table_add(table, cells, 2, lost ? TONE_BAD : tone_of(status));
}

static const char *harm_of(const json_t *pin)
{
	const json_t *copies = json_object_get(pin, "copies");
	bool down = false, up = false;

	if (json_is_true(json_object_get(pin, "lost")))
		return " (lost: no whole copy is left)";
	for (size_t i = 0; i < json_array_size(copies); i++) {
		const json_t *copy = json_array_get(copies, i);
		const char *state = json_string_value(json_object_get(copy, "state"));

		if (!state || strcmp(state, "pinned") != 0)
			continue;
		if (json_is_false(json_object_get(copy, "peer_up")))
			down = true;
		else
			up = true;
	}
	return down && !up ? " (unavailable: every copy is on a node that is down)" : "";
}

static void print_copies(struct arena *mem, const json_t *pin)
{
	static const char *const heads[] = { "~NODE",  "!STATE",    ">ATTEMPTS",
					     "!RETRY", "!SCRUBBED", "ERROR" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	const json_t *copy;
	size_t i;

	json_array_foreach(json_object_get(pin, "copies"), i, copy)
	{
		const json_t *scrub = json_object_get(copy, "scrub");
		const char *result = member(mem, scrub, "result", "");
		const char *state = json_is_true(json_object_get(copy, "lost")) ? "lost"
				    : !strcmp(result, "damaged")                ? result
								 : member(mem, copy, "state", "?");
		bool down = json_is_false(json_object_get(copy, "peer_up"));
		const char *cells[] = {
			member_peer(mem, copy),
			down ? arena_printf(mem, "%s (node down)", state) : state,
			member(mem, copy, "attempts", ""),
			member_when(mem, copy, "next_retry"),
			!strcmp(result, "skipped") ? "skipped" : member_when(mem, scrub, "time"),
			member(mem, copy, "error", member(mem, scrub, "reason", ""))
		};

		table_add(table, cells, 1, down ? TONE_BAD : tone_of(state));
	}
	table_print(table);
}

/* Copies that have no peer, and why. */
static void print_shortage(struct arena *mem, const json_t *pin)
{
	static const char *const heads[] = { "EXCLUDED NODE", "BECAUSE" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	const json_t *peers = json_object_get(pin, "left_out"), *peer;
	bool others = json_array_size(peers) > 0;
	bool some = json_array_size(json_object_get(pin, "copies")) > 0;
	const char *remedy = "";
	size_t i;

	if (!peers)
		return;
	printf("\n%s more wanted, but no %snode can take %s%s\n",
	       member(mem, pin, "missing_copies", "?"), some && !others ? "other " : "",
	       json_integer_value(json_object_get(pin, "missing_copies")) > 1 ? "them" : "it",
	       some || others ? "" : "; see `pinfold node ls`");
	json_array_foreach(peers, i, peer)
	{
		const char *cells[] = { member_peer(mem, peer), member(mem, peer, "reason", "?") };

		table_add(table, cells, 1, TONE_BAD);
		remedy = member(mem, peer, "remedy", remedy);
	}
	if (others)
		table_print(table);
	if (*remedy)
		printf("\n%s\n", text_cleaned(remedy, mem));
}

static void print_line(const char *head, const char *value, struct arena *mem)
{
	if (*value)
		printf("%-9s %s\n", head, text_cleaned(value, mem));
}

/* One pin with everything about it. */
static void print_kept(struct arena *mem, const json_t *pin)
{
	const json_t *kept = json_object_get(pin, "kept");

	if (kept)
		printf("\nUntil this content is pinned, the replaced content %s (%s) is kept and "
		       "charged. `pinfold pin restore %s` goes back to it.\n",
		       member(mem, kept, "cid", "?"), member_size(mem, kept, "size"),
		       member(mem, pin, "id", "?"));
}

static void print_outside(struct arena *mem, const json_t *pin)
{
	static const char *const reasons[][2] = {
		{ "damaged", "damaged; it is written again if a node has the content" },
		{ "denied", "neither written nor read, because the content is denied" },
		{ "left_out", "not written, because its owner is left out" },
		{ "other_zone", "not written, because its zones do not include offsite.zone" },
		{ "over_quota",
		  "waiting, because the owner's removed content there exceeds its byte quota" },
	};
	const json_t *origins = json_object_get(pin, "origin_status");
	const char *state = member(mem, pin, "offsite", "");

	print_line("gateways", member_list(mem, pin, "origin_urls"), mem);
	for (size_t i = 0; i < json_array_size(origins); i++) {
		const json_t *origin = json_array_get(origins, i);

		print_line("fetch",
			   arena_printf(mem, "%s, %s: %s", member(mem, origin, "url", "?"),
					member_when(mem, origin, "time"),
					member(mem, origin, "status", "?")),
			   mem);
	}
	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		if (strcmp(state, reasons[i][0]) == 0)
			state = reasons[i][1];
	print_line("off-site", state, mem);
}

void print_pin(struct client *client, const json_t *pin)
{
	static const char *const texts[] = { "id",   "cid",     "status",         "mode",
					     "name", "created", "source_created", "expires" };
	struct arena *mem = client->in->mem;

	if (client->json) {
		print_json(pin);
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		print_line(texts[i], member(mem, pin, texts[i], ""), mem);
	FOR_EACH_SETTING (s, SETTINGS_BESIDE_CLUSTER) {
		if (s->kind != KIND_WORDS)
			print_line(s->label, member(mem, pin, s->name, ""), mem);
	}
	print_line("entry", with_entry_notes(mem, pin, ""), mem);
	print_line("revision", member(mem, pin, "revision", ""), mem);
	print_line("url", member(mem, pin, "url", ""), mem);
	if (json_object_get(pin, "gateway"))
		print_line("gateway", "off, because the pin was made while there was no gateway",
			   mem);
	print_line("owner", client->owner ? client->owner : "", mem);
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (s->kind == KIND_WORDS || s->kind == KIND_ADDRESSES)
			print_line(s->label, member_list(mem, pin, s->name), mem);
	}
	print_outside(mem, pin);
	print_line("prefers", member_list(mem, pin, "allocations"), mem);
	printf("%-9s %s%s%s\n%-9s %s\n", "copies", replicas(mem, pin), minimum_note(mem, pin),
	       harm_of(pin), "size", pin_size(mem, pin));
	if (json_array_size(json_object_get(pin, "copies")) > 0) {
		putchar('\n');
		print_copies(mem, pin);
	}
	print_shortage(mem, pin);
	print_kept(mem, pin);
}

void print_pins(struct client *client, json_t *const *pins, size_t n,
		unsigned widths[TABLE_PIECE_LEN])
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct table *table = pins_table(mem, is_given(client->in, "all-owners"));

	table_piece(table, widths);
	for (size_t i = 0; i < n; i++) {
		if (client->json)
			print_json(pins[i]);
		else if (is_given(client->in, "quieter"))
			puts(text_cleaned(member(mem, pins[i], "cid", "?"), mem));
		else
			add_pin(table, mem, pins[i]);
	}
	table_print(table);
}

void print_pin_page(struct client *client, const json_t *pins, unsigned widths[TABLE_PIECE_LEN])
{
	const size_t n = json_array_size(pins);
	json_t **rows = arena_new_array(client->in->mem, json_t *, n + 1);

	for (size_t i = 0; i < n; i++)
		rows[i] = json_array_get(pins, i);
	print_pins(client, rows, n, widths);
	for (size_t i = 0; i < n && !client->json; i++)
		if (kept_is(rows[i]))
			kept_say_keeper(rows[i]);
}

/* ---- one pin by its id, CID or name ------------------------------------------------------- */

const char *plain_cid(const char *text, struct arena *mem)
{
	struct cid_ref ref = cid_ref_split(slice_str(text));

	return ref.path.len > 0 ? text : (const char *)arena_copy(mem, ref.cid).ptr;
}

enum exit_code pin_path(struct client *client, const char *what, const char *behind,
			const char **path)
{
	enum exit_code code = pin_ref_id(client, what, &what);

	if (code)
		return code;
	*path = arena_printf(client->in->mem, "/v1/pins/%s%s", client_escape(client, what), behind);
	return code;
}

static const char *expiry_text(const json_t *pin, struct arena *mem)
{
	const char *at = member(mem, pin, "expires", "");

	return *at ? arena_printf(mem, "%.10s %.5s UTC (%s)", at, strlen(at) > 11 ? at + 11 : "",
				  member_when(mem, pin, "expires"))
		   : "never";
}

static bool changes_expiry(const json_t *body)
{
	return json_object_get(body, "ttl") || json_object_get(body, "expires");
}

enum exit_code pin_call_each(struct invocation *in, const char *method, const char *behind,
			     const json_t *body)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code worst = client_open(in, &client);

	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		CLEANUP(json) json_t *pin = NULL, *before = NULL, *kept = NULL;
		const char *path, *ref = in->args[i];
		enum exit_code code = strcmp(method, "DELETE") == 0
					      ? pin_ref_to_remove(&client, ref, &ref, &kept)
					      : EXIT_DONE;

		if (!code && kept) {
			code = kept_remove(&client, kept);
			worst = code ? code : worst;
			continue;
		}
		if (!code)
			code = pin_path(&client, ref, behind, &path);
		if (!code && changes_expiry(body))
			before = client_get_for_note(&client, path);
		if (!code)
			code = client_call(&client, method, path, body, &pin);
		if (pin && i > 0 && !client.json)
			putchar('\n');
		if (pin)
			print_pin(&client, pin);
		if (pin && !client.json && strcmp(method, "GET") == 0)
			unfinished_print(&client, pin);
		if (!code)
			say_outcome_for(in, in->args[i]);
		if (before && pin)
			say_done(in, "The expiry was %s, and is now %s.",
				 expiry_text(before, in->mem), expiry_text(pin, in->mem));
		if (code == EXIT_FAILED && strcmp(method, "GET") == 0)
			pin_ref_say_owners(&client, in->args[i]);
		worst = code ? code : worst;
	}
	client_report_copies(&client);
	return worst;
}

enum exit_code cmd_pin_get(struct invocation *in)
{
	return pin_call_each(in, "GET", "", NULL);
}
