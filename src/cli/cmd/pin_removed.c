/* `pinfold pin ls --removed` and `pinfold pin restore`. */
#include <inttypes.h>

#include "base/clock.h"
#include "cli/ask.h"
#include "cli/client_pages.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_ref.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "model/cid.h"
#include "model/duration.h"
#include "model/lost_found.h"
#include "model/origin_url.h"
#include "model/pin_settings.h"
#include "model/time_text.h"
#include "json/json_reader.h"

#define WAIT_US (30 * US_PER_S) /* without any pin coming back, unless --timeout says otherwise */

static const struct column removed_columns[] = {
	{ .head = "!ID", .name = "id" },
	{ .head = "CID", .name = "cid" },
	{ .head = "REMOVED", .name = "removed", .kind = COLUMN_WHEN },
	{ .head = "WHY", .name = "cause" },
	{ .head = ">SIZE", .name = "size", .kind = COLUMN_SIZE },
	{ .head = "NAME", .name = "name" },
	{ .head = "RESTORED AS", .name = "restored_as" },
	{ .head = "OWNER", .name = "owner" },
};

/* The last column is the owner, which only --all-owners shows. */
static void print_owned(struct client *client, const json_t *rows, const struct column *columns,
			size_t n)
{
	print_rows(client, rows, columns, n - !is_given(client->in, "all-owners"));
}

/* ---- finding records ---- */

/* --since as a query parameter.  A duration counts back from now. */
static const char *since_query(struct client *client)
{
	const char *text = given(client->in, "since");
	char time[TIME_TEXT_MAX];
	struct clock clock;
	struct err not_one;
	int64_t us;

	if (!text)
		return "";
	if (duration_parse(slice_str(text), &us, &not_one)) {
		clock_init_system(&clock);
		time_text_ms(us < clock_wall_us(&clock) ? clock_wall_us(&clock) - us : 0, time);
		text = time;
	}
	return arena_printf(client->in->mem, "&since=%s", client_escape(client, text));
}

static enum exit_code each_removed(struct client *client, const char *query, pin_page_fn *each,
				   void *ctx)
{
	return pin_pages_at(client, "/v1/removed",
			    arena_printf(client->in->mem, "%s%s", query, since_query(client)), each,
			    ctx);
}

struct listing {
	struct client *client;
	uint64_t shown, limit;
};

static enum exit_code print_page(void *ctx, json_t *pins)
{
	struct listing *l = ctx;

	while (json_array_size(pins) > l->limit - l->shown)
		json_array_remove(pins, json_array_size(pins) - 1);
	l->shown += json_array_size(pins);
	print_owned(l->client, pins, removed_columns, ARRAY_LEN(removed_columns));
	return EXIT_DONE;
}

enum exit_code pin_ls_removed(struct client *client, uint64_t limit)
{
	struct listing l = { .client = client, .limit = limit };
	const enum exit_code code = each_removed(client, pin_list_query(client, 0), print_page, &l);

	if (!code && l.shown == 0)
		say_empty(client, "no removed pins");
	return code;
}

/* ---- restoring ---- */

struct restore {
	struct client client;
	json_t *expiry; /* the members of each call beside "refs" */
	json_t *made;   /* the new pins: id, cid and name */
	uint64_t existed, refused, skipped, listed;
	struct progress progress;
};

static bool is(const json_t *object, const char *name, const char *value)
{
	return slice_eq_str(json_slice(json_object_get(object, name)), value);
}

static void note_made(struct restore *r, json_t *id, const json_t *old)
{
	json_array_append_new(r->made, json_pack("{sO sO sO* sO sO*}", "id", id, "cid",
						 json_object_get(old, "cid"), "name",
						 json_object_get(old, "name"), "restored_from",
						 json_object_get(old, "id"), "owner",
						 json_object_get(old, "owner")));
}

static void take_result(struct restore *r, const json_t *old, const json_t *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (is(result, "result", "restored")) {
		note_made(r, json_object_get(result, "id"), old);
	} else if (is(result, "result", "exists")) {
		r->existed++;
	} else {
		r->refused++;
		progress_clear(&r->progress);
		(void)fprintf(stderr, "pinfold: pin %s: %s\n", member(mem, old, "id", "?"),
			      text_cleaned(member(mem, result, "detail", "refused"), mem));
	}
}

/* Restores the records from *next on that have one owner, in one call, and moves *next past them. */
static enum exit_code restore_batch(struct restore *r, const json_t *records, size_t *next)
{
	CLEANUP(json) json_t *body = json_copy(r->expiry), *reply = NULL;
	const size_t first = *next;
	const char *owner =
		member(r->client.in->mem, json_array_get(records, first), "owner", NULL);
	const char *own = r->client.owner;
	json_t *refs = json_array();
	enum exit_code code;

	json_object_set_new(body, "refs", refs);
	for (; *next < json_array_size(records); ++*next) {
		const json_t *record = json_array_get(records, *next);

		if (owner && !is(record, "owner", owner))
			break;
		json_array_append(refs, json_object_get(record, "ref"));
	}
	r->client.owner = owner ? owner : own;
	code = client_call(&r->client, "POST", "/v1/removed/restore", body, &reply);
	r->client.owner = own;
	for (size_t i = first; !code && i < *next; i++)
		take_result(r, json_array_get(records, i),
			    json_array_get(json_object_get(reply, "results"), i - first));
	progress_show(&r->progress, json_array_size(r->made), r->refused, -1);
	if (code != EXIT_FAILED || !owner)
		return code;
	/* One owner's policy or rate limit must not stop the restore for the others. */
	(void)fprintf(stderr, "pinfold: The restore failed for owner %s.\n",
		      text_cleaned(owner, r->client.in->mem));
	r->refused += *next - first;
	return EXIT_DONE;
}

static enum exit_code restore_records(struct restore *r, json_t *records)
{
	enum exit_code code = EXIT_DONE;

	if (is_given(r->client.in, "dry-run")) {
		r->listed += json_array_size(records);
		print_owned(&r->client, records, removed_columns, ARRAY_LEN(removed_columns));
		return EXIT_DONE;
	}
	for (size_t next = 0; !code && next < json_array_size(records);)
		code = restore_batch(r, records, &next);
	return code;
}

/* A filter skips pins that something newer took the place of. */
static enum exit_code restore_matches(void *ctx, json_t *records)
{
	CLEANUP(json) json_t *chosen = json_array();
	struct restore *r = ctx;

	for (size_t i = 0; i < json_array_size(records); i++) {
		json_t *record = json_array_get(records, i);

		if (is(record, "cause", "replaced") || is(record, "cause", "follow"))
			r->skipped++;
		else if (json_object_get(record, "restored_as"))
			r->existed++;
		else
			json_array_append(chosen, record);
	}
	return restore_records(r, chosen);
}

/* ---- by reference ---- */

/* Replaces a pin by an earlier version: a removed pin, or the content that the pin still keeps. */
static enum exit_code go_back(struct restore *r, const json_t *pin, const json_t *kept)
{
	struct arena *mem = r->client.in->mem;
	CLEANUP(json) json_t *made = NULL;
	CLEANUP(json)
	json_t *body =
		json_pack("{sO sO sO?}", "cid", json_object_get(kept, "cid"), "mode",
			  json_object_get(kept, "mode"), "expires",
			  json_object_get(json_object_get(kept, "cause") ? kept : pin, "expires"));
	enum exit_code code;

	if (is_given(r->client.in, "dry-run")) {
		printf("Pin %s would go back to %s.\n", member(mem, pin, "id", "?"),
		       member(mem, kept, "cid", "?"));
		r->listed++;
		return EXIT_DONE;
	}
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (json_object_get(kept, s->name))
			json_object_set(body, s->name, json_object_get(kept, s->name));
	}
	if (json_object_get(kept, ORIGIN_URLS))
		json_object_set(body, ORIGIN_URLS, json_object_get(kept, ORIGIN_URLS));
	if (json_object_size(r->expiry) > 0)
		json_object_del(body, "expires");
	json_object_update(body, r->expiry);
	code = client_call(&r->client, "POST",
			   arena_printf(mem, "/v1/pins/%s/replace", member(mem, pin, "id", "")),
			   body, &made);
	if (!code)
		note_made(r, json_object_get(made, "id"), kept);
	return code;
}

/* *out is the live pin with this id if it keeps older content, and otherwise NULL. */
static enum exit_code waiting_pin(struct client *client, const char *id, json_t **out)
{
	const enum exit_code code =
		client_find(client,
			    arena_printf(client->in->mem, "/v1/pins/%s", client_escape(client, id)),
			    out);

	if (!json_object_get(*out, "kept"))
		json_decref(TAKE(*out));
	return code;
}

/* A replacement whose content never arrived does not hide the pin that it has replaced. */
static enum exit_code keep_last(void *last, json_t *pins)
{
	json_t **kept = last;

	for (size_t i = 0; i < json_array_size(pins); i++) {
		json_t *pin = json_array_get(pins, i);

		if (json_equal(json_object_get(*kept, "replaced_by"), json_object_get(pin, "id")) &&
		    !json_object_get(pin, "size"))
			continue;
		json_decref(*kept);
		*kept = json_incref(pin);
	}
	return EXIT_DONE;
}

static const char *ref_query(struct client *client, const char *ref)
{
	struct arena *mem = client->in->mem;
	const char *cid = plain_cid(ref, mem);
	struct err not_one;
	struct cid parsed;

	if (pin_ref_is_id(ref))
		return arena_printf(mem, "&id=%s", client_escape(client, ref));
	if (cid_parse(slice_str(cid), &parsed, NULL, &not_one))
		return arena_printf(mem, "&cid=%s", client_escape(client, cid));
	return arena_printf(mem, "&name=%s", client_escape(client, ref));
}

/* The same for the only live pin that `ref` names.  A search may return an empty page before a match. */
static enum exit_code waiting_pin_named(struct client *client, const char *ref, json_t **out)
{
	struct arena *mem = client->in->mem;
	CLEANUP(pages) struct pages pages = { .client = client };
	CLEANUP(json) json_t *pins = json_array();

	if (pin_ref_is_id(ref))
		return waiting_pin(client, ref, out);
	pages.path = arena_printf(mem, "/v1/pins?limit=2%s", ref_query(client, ref));
	while (json_array_size(pins) < 2 && pages_next(&pages))
		json_array_extend(pins, json_object_get(pages.page, "pins"));
	if (pages.code || json_array_size(pins) != 1)
		return pages.code;
	return waiting_pin(client, member(mem, json_array_get(pins, 0), "id", ""), out);
}

/* Follows the replacements of a removed pin.  *live stays NULL if the last of them has ended too. */
static enum exit_code find_successor(struct client *client, const json_t *record, json_t **live)
{
	struct arena *mem = client->in->mem;
	const char *id = member(mem, record, "replaced_by", NULL);
	enum exit_code code = EXIT_DONE;

	while (id && !code) {
		CLEANUP(json) json_t *next = NULL;

		code = client_find(client, arena_printf(mem, "/v1/pins/%s", id), live);
		if (code || *live)
			break;
		code = each_removed(client, ref_query(client, id), keep_last, &next);
		id = member(mem, next, "replaced_by", member(mem, next, "restored_as", NULL));
	}
	return code;
}

static enum exit_code replace_successor(struct restore *r, const json_t *record,
					const json_t *successor)
{
	struct arena *mem = r->client.in->mem;
	const char *restored = member(mem, record, "restored_as", NULL);
	const char *id = member(mem, successor, "id", "");
	CLEANUP(json) json_t *live = NULL;
	enum exit_code code = EXIT_DONE;

	if (json_equal(json_object_get(successor, "cid"), json_object_get(record, "cid"))) {
		r->existed++;
		return EXIT_DONE;
	}
	if (restored)
		code = client_find(&r->client, arena_printf(mem, "/v1/pins/%s", restored), &live);
	if (code)
		return code;
	if (live) {
		(void)fprintf(stderr,
			      "pinfold: The old version is pinned again already, as %s. Remove its "
			      "successor with `pinfold pin rm %s`.\n",
			      restored, id);
		return EXIT_FAILED;
	}
	code = go_back(r, successor, record);
	if (!code && !is_given(r->client.in, "dry-run"))
		(void)fprintf(stderr, "Replaced pin %s.\n", id);
	return code;
}

static enum exit_code restore_record(struct restore *r, json_t *record)
{
	CLEANUP(json) json_t *records = json_pack("[O]", record);
	CLEANUP(json) json_t *successor = NULL;
	const size_t made_before = json_array_size(r->made);
	enum exit_code code = find_successor(&r->client, record, &successor);

	if (code)
		return code;
	if (successor && is_given(r->client.in, "replace"))
		return replace_successor(r, record, successor);
	code = restore_records(r, records);
	progress_clear(&r->progress);
	if (is_given(r->client.in, "replace"))
		(void)fputs("note: The pin has no successor, so nothing was replaced.\n", stderr);
	else if (successor && json_array_size(r->made) > made_before)
		(void)fprintf(stderr,
			      "note: Both versions are pinned now, and a name that they share is "
			      "ambiguous. Remove the newer one with `pinfold pin rm %s`. Next "
			      "time, add --replace to do both in one step.\n",
			      member(r->client.in->mem, successor, "id", ""));
	return code;
}

/* Of several removed pins with that CID or name, it takes the one that ended last. */
static enum exit_code restore_ref(struct restore *r, const char *ref)
{
	struct arena *mem = r->client.in->mem;
	CLEANUP(json) json_t *waiting = NULL;
	CLEANUP(json) json_t *record = NULL;
	enum exit_code code = waiting_pin_named(&r->client, ref, &waiting);

	if (code)
		return code;
	if (waiting)
		return go_back(r, waiting, json_object_get(waiting, "kept"));
	code = each_removed(&r->client, ref_query(&r->client, ref), keep_last, &record);
	if (code)
		return code;
	if (!record) {
		(void)fprintf(stderr,
			      "pinfold: No removed pin has the id, CID or name \"%s\". List them "
			      "with `pinfold pin ls --removed`.\n",
			      text_cleaned(ref, mem));
		return EXIT_FAILED;
	}
	if (json_object_get(record, "replaced_by"))
		code = waiting_pin(&r->client, member(mem, record, "replaced_by", ""), &waiting);
	if (code)
		return code;
	if (json_equal(json_object_get(json_object_get(waiting, "kept"), "id"),
		       json_object_get(record, "id")))
		return go_back(r, waiting, json_object_get(waiting, "kept"));
	return restore_record(r, record);
}

/* ---- the outcome ---- */

static enum exit_code await_pin(struct client *client, const json_t *made, int64_t left_us,
				json_t **pin)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *path = arena_printf(mem, "/v1/pins/%s", member(mem, made, "id", ""));
	const char *own = client->owner;
	enum exit_code code;

	client->owner = member(mem, made, "owner", own);
	if (left_us < US_PER_MS)
		code = client_call(client, "GET", path, NULL, pin);
	else
		code = client_wait(client, path, left_us < WAIT_US ? left_us : WAIT_US, pin);
	client->owner = own;
	return code;
}

/* Gives each new pin its status.  The wait ends when none has come back for a while. */
static enum exit_code await_pins(struct restore *r, uint64_t *back)
{
	struct invocation *in = r->client.in;
	const bool has_timeout = is_given(in, "timeout");
	int64_t until_us = has_timeout ? wait_end(in) : mono_us() + WAIT_US;

	for (size_t i = 0; i < json_array_size(r->made); i++) {
		json_t *made = json_array_get(r->made, i);
		const int64_t left_us = until_us - mono_us();
		CLEANUP(json) json_t *pin = NULL;
		const enum exit_code code = await_pin(&r->client, made, left_us, &pin);

		if (code == EXIT_UNREACHABLE)
			return code;
		json_object_set(made, "status", json_object_get(pin, "status"));
		if (is(pin, "status", "pinned") || is(pin, "status", "expiring")) {
			++*back;
			until_us = has_timeout || left_us <= 0 ? until_us : mono_us() + WAIT_US;
		} else if (pin && !is(pin, "status", "failed") && mono_us() < until_us) {
			i--;
		}
		progress_show(&r->progress, *back, 0,
			      (double)*back / (double)json_array_size(r->made));
	}
	return EXIT_DONE;
}

static void print_count(uint64_t count, const char *what)
{
	if (count > 0)
		(void)fprintf(stderr, "; %" PRIu64 " %s", count, what);
}

static bool awaits_entry(const struct restore *r)
{
	const char *own = r->client.owner ? r->client.owner : "";

	for (size_t i = 0; i < json_array_size(r->made); i++) {
		const json_t *made = json_array_get(r->made, i);

		if (is(made, "status", "pinned") || is(made, "status", "expiring"))
			continue;
		if (is(made, "owner", LOST_FOUND) || owner_is_lost_found(slice_str(own)))
			return true;
	}
	return false;
}

static enum exit_code report(struct restore *r, enum exit_code code)
{
	static const struct column columns[] = {
		{ .head = "!ID", .name = "id" },
		{ .head = "CID", .name = "cid" },
		{ .head = "STATUS", .name = "status", .kind = COLUMN_STATE },
		{ .head = "NAME", .name = "name" },
		{ .head = "OWNER", .name = "owner" },
	};
	const bool dry_run = is_given(r->client.in, "dry-run");
	const uint64_t n = dry_run ? r->listed : json_array_size(r->made);
	uint64_t back = 0;
	const enum exit_code waited = code == EXIT_UNREACHABLE ? code : await_pins(r, &back);

	progress_clear(&r->progress);
	print_owned(&r->client, r->made, columns, ARRAY_LEN(columns));
	(void)fflush(stdout);
	(void)fprintf(stderr, "%s %" PRIu64 " pin%s", dry_run ? "Would restore" : "Restored", n,
		      n == 1 ? "" : "s");
	print_count(r->existed, "restored before or still pinned");
	print_count(r->skipped, "skipped as replaced or as versions of follows");
	print_count(r->refused, "refused");
	(void)fputs(".\n", stderr);
	if (back < json_array_size(r->made))
		(void)fprintf(stderr,
			      "%" PRIu64 " of them are not pinned yet. If their blocks were "
			      "collected, they are fetched from the network or an off-site copy; "
			      "see `pinfold pin get "
			      "ID`.\n",
			      json_array_size(r->made) - back);
	if (awaits_entry(r))
		(void)fputs("An entry of " LOST_FOUND " is never fetched. If its blocks are gone, "
			    "pin its CID for another owner.\n",
			    stderr);
	if (code || waited)
		return code ? code : waited;
	return r->refused > 0 || back < json_array_size(r->made) ? EXIT_FAILED : EXIT_DONE;
}

static enum exit_code check_options(struct client *client)
{
	const struct invocation *in = client->in;
	const char *query = pin_list_query(client, in->n_args);
	const bool has_filter = *query && strcmp(query, "&all_owners=true") != 0;

	for (const struct given_option *o = in->given; o < in->given + in->n_given; o++)
		if (o->value && !o->value[strspn(o->value, ",")])
			return usage_error(in, "--%s is empty", o->name);
	if (in->n_args > 0 && is_given(in, "all-owners"))
		return usage_error(
			in,
			"--all-owners cannot be combined with arguments; select a CID with --cid");
	if (in->n_args > 0)
		return has_filter ? usage_error(in, "filters cannot be combined with arguments")
				  : EXIT_DONE;
	if (is_given(in, "replace"))
		return usage_error(in, "--replace needs ID|CID|NAME, and takes no filter");
	if (!has_filter && !is_given(in, "since"))
		return usage_error(in, "pin restore wants ID|CID|NAME..., or a filter such as "
				       "--since or --tag");
	return EXIT_DONE;
}

enum exit_code cmd_pin_restore(struct invocation *in)
{
	static const struct ask_member members[] = {
		{ .option = "ttl", .name = "ttl", .kind = ASK_TEXT },
		{ .option = "expires", .name = "expires", .kind = ASK_EXPIRES },
	};
	CLEANUP(json) json_t *expiry = json_object(), *made = json_array();
	struct restore r = { .expiry = expiry, .made = made };
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), expiry);

	if (!code)
		code = client_open(in, &r.client);
	if (!code)
		code = check_options(&r.client);
	if (code) {
		client_close(&r.client);
		return code;
	}
	progress_start(&r.progress);
	if (in->n_args == 0)
		code = each_removed(&r.client, pin_list_query(&r.client, 0), restore_matches, &r);
	for (size_t i = 0; i < in->n_args && code != EXIT_UNREACHABLE; i++) {
		const enum exit_code one = restore_ref(&r, in->args[i]);

		code = one ? one : code;
	}
	code = report(&r, code);
	client_close(&r.client);
	return code;
}
