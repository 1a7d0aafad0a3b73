#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/counted.h"
#include "cli/ask.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_kept.h"
#include "cli/cmd/pin_ref.h"
#include "cli/cmd/pin_rm_matching.h"
#include "cli/cmd/pin_watch.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/table.h"
#include "model/cid_ref.h"
#include "model/duration.h"
#include "model/pin.h"
#include "model/pin_settings.h"
#include "model/time_text.h"

#define PAGE_MAX      1000
#define WAIT_ROUND_US US_PER_MIN     /* one long poll */
#define LOOK_US       (2 * US_PER_S) /* the same where somebody looks on */

static const struct ask_member other_members[] = {
	{ .option = "ttl", .name = "ttl", .kind = ASK_TEXT },
	{ .option = "peer", .name = "allocations", .kind = ASK_TEXTS },
	{ .option = "mode", .name = "mode", .kind = ASK_TEXT },
};

static struct ask_member member_of(const struct pin_setting *s, struct arena *mem)
{
	static const enum ask_kind kinds[] = {
		[KIND_TEXT] = ASK_TEXT,       [KIND_PAIRS] = ASK_PAIRS,   [KIND_WORDS] = ASK_TEXTS,
		[KIND_RANGE] = ASK_REPLICAS,  [KIND_NUMBER] = ASK_NUMBER, [KIND_TIME] = ASK_EXPIRES,
		[KIND_ADDRESSES] = ASK_TEXTS, [KIND_SWITCH] = ASK_TEXT,
	};
	char *flag = arena_printf(mem, "%s", s->option);

	for (char *at = flag; (at = strchr(at, '_'));)
		*at = '-';
	return (struct ask_member){ .option = flag, .name = s->name, .kind = kinds[s->kind] };
}

/* Adds the pin options that were given to `body`, a PinPatch. */
static enum exit_code pin_changes(const struct invocation *in, json_t *body)
{
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		const struct ask_member member = member_of(s, in->mem);
		enum exit_code code = ask_build(in, &member, 1, body);

		if (code)
			return code;
	}
	return ask_build(in, other_members, ARRAY_LEN(other_members), body);
}

/* A new pin has its gateway setting in the metadata, which servers of earlier releases accept too. */
enum exit_code pin_body(const struct invocation *in, json_t *body)
{
	enum exit_code code = pin_changes(in, body);

	if (code || !is_given(in, "gateway") || is_given(in, "replace"))
		return code;
	json_object_del(body, "gateway");
	if (!json_object_get(body, "meta"))
		json_object_set_new(body, "meta", json_object());
	json_object_set_new(json_object_get(body, "meta"), PIN_META_GATEWAY,
			    json_string(given(in, "gateway")));
	return EXIT_DONE;
}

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
	static const char *const heads[] = { "~PEER|NODE", "!STATE",    ">ATTEMPTS",
					     "!RETRY",     "!SCRUBBED", "ERROR" };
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
	static const char *const heads[] = { "EXCLUDED PEER|EXCLUDED NODE", "BECAUSE" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));
	const json_t *peers = json_object_get(pin, "left_out"), *peer;
	bool others = json_array_size(peers) > 0;
	bool some = json_array_size(json_object_get(pin, "copies")) > 0;
	const char *remedy = "";
	size_t i;

	if (!peers)
		return;
	printf("\n%s more wanted, but no %s%s can take %s%s\n",
	       member(mem, pin, "missing_copies", "?"), some && !others ? "other " : "",
	       node_word(),
	       json_integer_value(json_object_get(pin, "missing_copies")) > 1 ? "them" : "it",
	       some || others ? "" : "; see `pinfold peer ls`");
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

static void print_pin(struct client *client, const json_t *pin)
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
	print_line("owner", client->owner ? client->owner : "", mem);
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (s->kind == KIND_WORDS || s->kind == KIND_ADDRESSES)
			print_line(s->label, member_list(mem, pin, s->name), mem);
	}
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

/* `widths` as table_piece() takes it. */
static void print_pins(struct client *client, json_t *const *pins, size_t n,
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

/* Below the table, so that its columns stay as scripts know them. */
static void print_urls(const struct client *client, json_t *const *pins, size_t n)
{
	struct arena *mem = client->in->mem;

	fflush(stdout);
	for (size_t i = 0; i < n && !client->json && !is_given(client->in, "quieter"); i++)
		if (json_object_get(pins[i], "url"))
			fprintf(stderr, "Link: %s\n",
				text_cleaned(member(mem, pins[i], "url", ""), mem));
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

/* ---- waiting ------------------------------------------------------------------------------ */

int64_t mono_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_mono_us(&clock);
}

int64_t wait_end(const struct invocation *in)
{
	int64_t us = given_duration(in, "timeout", INT64_MAX), now_us = mono_us();

	return us < INT64_MAX - now_us ? now_us + us : INT64_MAX;
}

/* "ID queued, 0 of 2 copies" */
static const char *waiting_line(struct arena *mem, const json_t *pin)
{
	const char *missing = member(mem, pin, "missing_copies", "0");
	const char *wanted = member_range(mem, pin, "replicas");

	return arena_printf(mem, "%s %s, %s of %s %s%s", member(mem, pin, "id", "?"),
			    member(mem, pin, "status", "?"), member(mem, pin, "pinned_copies", "?"),
			    wanted, strcmp(wanted, "1") == 0 ? "copy" : "copies",
			    !strcmp(missing, "0")
				    ? ""
				    : arena_printf(mem, "; no node for %s: see pinfold pin get",
						   missing));
}

/* Tells who waits at a terminal how it is, unless that is as it was. */
static void tell_waiting(const json_t *pin, const json_t *before)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *now = waiting_line(mem, pin);

	if (isatty(STDERR_FILENO) && (!before || strcmp(now, waiting_line(mem, before)) != 0))
		fprintf(stderr, "%s\n", now);
}

/* How long the server may keep the next answer back; `pin` is NULL before the first. */
static int64_t wait_round(const json_t *pin, int64_t until_us)
{
	int64_t left_us = until_us - mono_us(), most_us = WAIT_ROUND_US;

	if (isatty(STDERR_FILENO))
		most_us = pin ? LOOK_US : 0;
	return left_us < 0 ? 0 : left_us > most_us ? most_us : left_us;
}

/* Waits until it is pinned or failed.  *pin becomes what was seen last. */
static enum exit_code wait_for(struct client *client, const char *id, int64_t until_us,
			       json_t **pin)
{
	const char *path = arena_printf(client->in->mem, "/v1/pins/%s", id);
	const char *status;

	do {
		json_t *seen = NULL;
		enum exit_code code = client_wait(client, path, wait_round(*pin, until_us), &seen);

		if (code)
			return code;
		tell_waiting(seen, *pin);
		json_decref(*pin);
		*pin = seen;
		status = member(client->in->mem, seen, "status", "");
		if (!strcmp(status, "pinned") || !strcmp(status, "expiring"))
			return EXIT_DONE;
	} while (strcmp(status, "failed") != 0 && mono_us() < until_us);
	if (strcmp(status, "failed") != 0)
		fprintf(stderr, "pinfold: %s is still %s\n", id, status);
	else
		fprintf(stderr, "pinfold: %s failed and will be retried; see pinfold pin get %s\n",
			id, id);
	return EXIT_FAILED;
}

/* Waits for each of `pins` in turn, replacing it by what became of it. */
static enum exit_code wait_all(struct client *client, int64_t until_us, json_t **pins, size_t n)
{
	enum exit_code worst = EXIT_DONE;

	for (size_t i = 0; i < n; i++) /* whoever interrupts it has every id */
		tell_waiting(pins[i], NULL);
	for (size_t i = 0; i < n; i++) {
		const char *id = member(client->in->mem, pins[i], "id", "");
		enum exit_code code = wait_for(client, id, until_us, &pins[i]);

		if (code == EXIT_UNREACHABLE)
			return code;
		worst = code ? code : worst;
	}
	return worst;
}

/* ---- the commands -------------------------------------------------------------------------- */

static enum exit_code create_all(struct client *client, json_t **pins, size_t *n)
{
	struct invocation *in = client->in;
	enum exit_code worst = EXIT_DONE;

	for (size_t i = 0; i < in->n_args; i++) {
		CLEANUP(json) json_t *body = json_object();
		enum exit_code code;

		json_object_set_new(body, "cid", json_string(plain_cid(in->args[i], in->mem)));
		code = pin_body(in, body);
		if (code)
			return code;
		code = client_call(client, "POST", "/v1/pins", body, &pins[*n]);
		if (code == EXIT_UNREACHABLE)
			return code;
		worst = code ? code : worst;
		*n += code == EXIT_DONE;
	}
	return worst;
}

/* What would be passed over without a word, or be found wrong behind pins that were made. */
static enum exit_code check_add(const struct invocation *in)
{
	for (size_t i = 0; i < in->n_args && in->n_args > 1; i++)
		if (!strcmp(in->args[i], "-"))
			return usage_error(
				in, "- (read CIDs from stdin) cannot be combined with other CIDs");
	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout requires --wait");
	return EXIT_DONE;
}

static void warn_about(struct client *client, const json_t *pin)
{
	CLEANUP(pin_watch_free) struct pin_watch *watch = pin_watch_new(false);

	pin_watch_add(watch, pin);
	pin_watch_finish(watch, client);
}

enum exit_code pin_report_created(struct client *client, enum exit_code code, int64_t until_us,
				  json_t **pins, size_t n)
{
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	enum exit_code waited = EXIT_DONE;

	if (n > 0 && code != EXIT_UNREACHABLE)
		warn_about(client, pins[0]); /* the options are the same for all */
	if (is_given(client->in, "wait") && code != EXIT_UNREACHABLE)
		waited = wait_all(client, until_us, pins, n);
	print_pins(client, pins, n, widths);
	if (n > 0)
		say_done(client->in, "Added %s.", counted(n, "pin").text);
	print_urls(client, pins, n);
	for (size_t i = 0; i < n; i++)
		json_decref(pins[i]);
	return code ? code : waited;
}

enum exit_code cmd_pin_add(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	json_t **pins = arena_new_array(in->mem, json_t *, in->n_args + 1);
	int64_t until_us = wait_end(in);
	enum exit_code code;
	size_t n = 0;
	bool is_new;

	code = check_add(in);
	if (!code && !strcmp(in->args[0], "-"))
		return pin_add_stdin(in);
	if (!code)
		code = client_open(in, &client);
	if (code)
		return code;
	is_new = owner_is_new(&client, client.owner);
	code = create_all(&client, pins, &n);
	if (is_new)
		say_new_owner(&client, client.owner);
	return pin_report_created(&client, code, until_us, pins, n);
}

/* --expires-before as a time: a duration counts from now. */
static const char *expires_before(const struct invocation *in)
{
	const char *text = given(in, "expires-before");
	char time[TIME_TEXT_MAX];
	struct clock clock;
	struct err not_one;
	int64_t us, now_us;

	if (!text || !duration_parse(slice_str(text), &us, &not_one))
		return text;
	clock_init_system(&clock);
	now_us = clock_wall_us(&clock);
	time_text_ms(us < TIME_TEXT_END - now_us ? now_us + us : TIME_TEXT_END - 1, time);
	return arena_printf(in->mem, "%s", time);
}

const char *pin_list_query(struct client *client, size_t first_arg)
{
	static const struct {
		const char *name;
		bool list;
	} filters[] = {
		{ "cid", true },    { "status", true },  { "tag", true },    { "name", false },
		{ "match", false }, { "before", false }, { "after", false }, { "peer", false },
	};
	struct invocation *in = client->in;
	const char *query = "";

	if (given(in, "expires-before"))
		query = arena_printf(in->mem, "&expires_before=%s",
				     client_escape(client, expires_before(in)));
	if (is_given(in, "all-owners"))
		query = arena_printf(in->mem, "%s&all_owners=true", query);
	if (is_given(in, "lost"))
		query = arena_printf(in->mem, "%s&lost=true", query);

	for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
		struct texts values = given_all(in, filters[i].name);
		const char *joined = given(in, filters[i].name);

		for (size_t k = 0; filters[i].list && k < values.n; k++) {
			const char *value =
				i == 0 ? plain_cid(values.items[k], in->mem) : values.items[k];

			joined = k ? arena_printf(in->mem, "%s,%s", joined, value) : value;
		}
		for (size_t k = first_arg; i == 0 && k < in->n_args; k++) {
			const char *cid = plain_cid(in->args[k], in->mem);

			joined = joined ? arena_printf(in->mem, "%s,%s", joined, cid) : cid;
		}
		if (joined)
			query = arena_printf(in->mem, "%s&%s=%s", query, filters[i].name,
					     client_escape(client, joined));
	}
	return query;
}

enum exit_code pin_each_page(struct client *client, size_t first_arg, pin_page_fn *each, void *ctx)
{
	return pin_pages_at(client, "/v1/pins", pin_list_query(client, first_arg), each, ctx);
}

enum exit_code pin_pages_at(struct client *client, const char *path, const char *query,
			    pin_page_fn *each, void *ctx)
{
	struct arena *mem = client->in->mem;
	const char *cursor = "";
	enum exit_code code = EXIT_DONE;

	while (cursor && !code) {
		CLEANUP(json) json_t *page = NULL;
		const char *next;

		code = client_call(client, "GET",
				   arena_printf(mem, "%s?limit=%d%s%s", path, PAGE_MAX, query,
						cursor),
				   NULL, &page);
		if (code)
			return code;
		kept_check_support(query, page);
		code = each(ctx, kept_with_pins(page));
		next = member(mem, page, "next", NULL);
		cursor = next ? arena_printf(mem, "&cursor=%s", client_escape(client, next)) : NULL;
	}
	return code;
}

static enum exit_code list_pages(struct client *client, size_t left)
{
	struct invocation *in = client->in;
	const char *query = pin_list_query(client, 0), *cursor = "";
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	size_t shown = 0;

	while (left > 0) {
		CLEANUP(json) json_t *page = NULL;
		size_t limit = left < PAGE_MAX ? left : PAGE_MAX, n;
		const char *path = arena_printf(in->mem, "/v1/pins?limit=%zu%s%s%s%s", limit, query,
						kept_query(in), *cursor ? "&cursor=" : "", cursor);
		enum exit_code code = client_call(client, "GET", path, NULL, &page);
		json_t *pins = kept_with_pins(page);

		if (code)
			return code;
		n = json_array_size(pins);
		/* An older server ignores the filter. */
		if (n > 0 && is_given(in, "lost") &&
		    !json_object_get(json_array_get(pins, 0), "lost")) {
			(void)fputs("pinfold: The server is too old for --lost.\n", stderr);
			return EXIT_FAILED;
		}
		cursor = client_escape(client, member(in->mem, page, "next", ""));
		shown += n;
		if (shown == 0 && !*cursor)
			say_empty(client, *query && strcmp(query, "&all_owners=true") != 0
						  ? "no matching pins"
						  : "no pins");
		print_pin_page(client, pins, widths);
		if (!*cursor)
			return EXIT_DONE;
		left -= n < left ? n : left;
	}
	fflush(stdout); /* the remark stands behind the rows, wherever both go */
	fprintf(stderr, "More pins exist; use --all to list them.\n");
	return EXIT_DONE;
}

enum exit_code cmd_pin_ls(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code;
	uint64_t limit;

	if (!given_number(in, "limit", 100, UINT32_MAX, &limit, &code))
		return code;
	if (is_given(in, "since") && !is_given(in, "removed"))
		return usage_error(in, "--since requires --removed");
	if (is_given(in, "lost") && is_given(in, "removed"))
		return usage_error(in, "--lost cannot be combined with --removed");
	code = client_open(in, &client);
	if (code)
		return code;
	if (is_given(in, "removed"))
		return pin_ls_removed(&client, is_given(in, "limit") ? limit : UINT64_MAX);
	return list_pages(&client, is_given(in, "all") ? SIZE_MAX : (size_t)limit);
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

/* Calls `method` on each argument and prints the pin that comes back. */
static enum exit_code each(struct invocation *in, const char *method, const char *behind,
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
			before = client_try_get(&client, path);
		if (!code)
			code = client_call(&client, method, path, body, &pin);
		if (pin && i > 0 && !client.json)
			putchar('\n');
		if (pin)
			print_pin(&client, pin);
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
	return each(in, "GET", "", NULL);
}

/* The new origins come first, and the oldest go if there are too many. */
static enum exit_code add_origins(struct client *client, const char *what)
{
	CLEANUP(json) json_t *body = json_object(), *pin = NULL;
	enum exit_code code = pin_body(client->in, body);
	json_t *origins = json_object_get(body, "origins"), *old;
	const char *path;
	size_t i;

	if (!code)
		code = pin_path(client, what, "", &path);
	if (!code)
		code = client_call(client, "GET", path, NULL, &pin);
	if (code)
		return code;
	json_array_foreach(json_object_get(pin, "origins"), i, old)
	{
		size_t k = 0;

		while (k < json_array_size(origins) && !json_equal(json_array_get(origins, k), old))
			k++;
		if (k == json_array_size(origins) && k < PIN_ORIGINS_MAX)
			json_array_append(origins, old);
		else if (k == json_array_size(origins))
			fprintf(stderr, "A pin has at most %d origins, so %s is dropped.\n",
				PIN_ORIGINS_MAX,
				text_cleaned(json_is_string(old) ? json_string_value(old) : "one",
					     client->in->mem));
	}
	return client_call(client, "PATCH", path, body, NULL);
}

enum exit_code cmd_pin_retry(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = is_given(in, "origin") ? client_open(in, &client) : EXIT_DONE;

	for (size_t i = 0; is_given(in, "origin") && i < in->n_args && !code; i++)
		code = add_origins(&client, in->args[i]);
	return code ? code : each(in, "POST", "/retry", NULL);
}

static enum exit_code remove_listed(struct client *client, const json_t *pins)
{
	struct arena *mem = client->in->mem;
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(pins) && !code; i++) {
		const char *id =
			client_escape(client, member(mem, json_array_get(pins, i), "id", ""));

		if (kept_is(json_array_get(pins, i)))
			code = kept_remove(client, json_array_get(pins, i));
		else
			code = client_call(client, "DELETE", arena_printf(mem, "/v1/pins/%s", id),
					   NULL, NULL);
	}
	return code;
}

/* Until a look finds none: what is removed is listed no longer. */
static enum exit_code remove_all(struct client *client, const char *cid)
{
	for (size_t removed = 0;;) {
		CLEANUP(json) json_t *pins = json_array();
		CLEANUP(json) json_t *other = json_array();
		enum exit_code code = pin_ref_list_cid(client, cid, pins, other);

		if (code)
			return code;
		if (json_array_size(pins) == 0 && json_array_size(other) > 0) {
			if (removed > 0 && !is_given(client->in, "yes"))
				pin_ref_say_kept(other, client->in->mem);
			else if (pin_ref_confirm_other(client, cid, other) == EXIT_DONE)
				json_array_extend(pins, other);
			else
				return EXIT_FAILED;
		}
		if (json_array_size(pins) == 0) {
			say_done(client->in, "Removed %s of %s.", counted(removed, "pin").text,
				 text_cleaned(cid, client->in->mem));
			return EXIT_DONE;
		}
		removed += json_array_size(pins);
		code = remove_listed(client, pins);
		if (code)
			return code;
	}
}

enum exit_code cmd_pin_rm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code worst;

	if (pin_rm_is_by_filter(in))
		return pin_rm_matching(in);
	if (in->n_args == 1 && !strcmp(in->args[0], "-"))
		return pin_rm_stdin(in);
	if (!is_given(in, "all"))
		return each(in, "DELETE", "", NULL);
	worst = client_open(in, &client);
	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		enum exit_code code;

		if (pin_ref_is_id(in->args[i]))
			return usage_error(in, "--all applies to CIDs, but \"%s\" is a pin id",
					   in->args[i]);
		code = remove_all(&client, in->args[i]);
		worst = code ? code : worst;
	}
	client_report_copies(&client);
	return worst;
}

static enum exit_code replace_cid(struct invocation *in, json_t *body)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *pin = NULL;
	enum exit_code code;
	const char *id;

	if (in->n_args > 1)
		return usage_error(in, "--cid replaces one pin at a time");
	code = client_open(in, &client);
	if (!code)
		code = pin_ref_id(&client, in->args[0], &id);
	if (code)
		return code;
	json_object_set_new(body, "inherit", json_true());
	json_object_set_new(body, "cid", json_string(plain_cid(given(in, "cid"), in->mem)));
	code = client_call(&client, "POST",
			   arena_printf(in->mem, "/v1/pins/%s/replace", client_escape(&client, id)),
			   body, &pin);
	if (pin)
		print_pin(&client, pin);
	if (!code)
		say_done(in, "Replaced pin %s with %s.", id, member(in->mem, pin, "id", "?"));
	return code;
}

enum exit_code cmd_pin_update(struct invocation *in)
{
	CLEANUP(json) json_t *body = json_object();
	enum exit_code code = pin_changes(in, body);

	if (code)
		return code;
	if (is_given(in, "cid"))
		return replace_cid(in, body);
	if (json_object_size(body) == 0)
		return usage_error(in, "nothing to change; pass an option such as --name or --ttl");
	return each(in, "PATCH", "", body);
}

enum exit_code cmd_pin_wait(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	int64_t until_us = wait_end(in);
	enum exit_code worst = client_open(in, &client);

	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		CLEANUP(json) json_t *pin = NULL;
		const char *id = in->args[i];
		enum exit_code code = pin_ref_id(&client, id, &id);

		if (!code)
			code = wait_for(&client, id, until_us, &pin);
		if (pin)
			print_pins(&client, &pin, 1, widths);
		worst = code ? code : worst;
	}
	return worst;
}
