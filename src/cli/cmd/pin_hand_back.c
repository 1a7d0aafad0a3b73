/* `pin hand-back`: pins the content of entries of lost+found for their former owners, and then ends the entries. */
#include <inttypes.h>
#include <string.h>

#include "base/clock.h"
#include "base/counted.h"
#include "cli/client_pages.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "model/lost_found.h"
#include "model/time_text.h"
#include "model/ulid.h"
#include "json/json_reader.h"

#define WAIT_US (30 * US_PER_S) /* without --timeout, for the next pin */

struct hand_back {
	struct client client;
	json_t *entries; /* newest first */
	json_t *rows;    /* one for each entry, oldest first */
	json_t *owner_since; /* by owner: the earliest time at which it is known to have existed, in microseconds */
	uint64_t given, kept;
};

static const struct column columns[] = {
	{ .head = "!ENTRY", .name = "entry" },  { .head = "!CID", .name = "cid" },
	{ .head = "OWNER", .name = "owner" },   { .head = "NAME", .name = "name" },
	{ .head = "NEW PIN", .name = "id" },    { .head = "RESULT", .name = "result" },
	{ .head = "REASON", .name = "reason" },
};

static bool is(const json_t *object, const char *name, const char *value)
{
	return slice_eq_str(json_slice(json_object_get(object, name)), value);
}

static void keep(struct hand_back *h, json_t *row, const char *reason)
{
	json_object_set_new(row, "result", json_string("kept"));
	json_object_set_new(row, "reason", json_string(reason));
	h->kept++;
}

/* ---- whether the owner is the former one ---- */

static int64_t earlier(int64_t us, const json_t *object, const char *name)
{
	int64_t other;

	return time_text_parse(json_slice(json_object_get(object, name)), &other,
			       &(struct err){ 0 }) &&
			       other < us
		       ? other
		       : us;
}

/* An owner has no time of creation, so its settings and keys stand for that. */
static enum exit_code first_trace(struct client *client, struct arena *mem, int64_t *since)
{
	CLEANUP(pages) struct pages pages = { .client = client, .path = "/v1/keys?limit=1000" };
	CLEANUP(json) json_t *owner = NULL;
	const enum exit_code code = client_find(
		client, arena_printf(mem, "/v1/owners/%s", client_escape(client, client->owner)),
		&owner);

	*since = earlier(INT64_MAX, owner, "updated");
	while (!code && pages_next(&pages)) {
		const json_t *keys = json_object_get(pages.page, "keys");

		for (size_t i = 0; i < json_array_size(keys); i++)
			*since = earlier(*since, json_array_get(keys, i), "created");
	}
	return code ? code : pages.code;
}

static enum exit_code lists_a_pin(struct client *client, const char *path, bool *out)
{
	CLEANUP(pages) struct pages pages = { .client = client, .path = path };

	while (!*out && pages_next(&pages))
		*out = json_array_size(json_object_get(pages.page, "pins")) > 0;
	return pages.code;
}

static enum exit_code owner_existed(struct hand_back *h, const struct ulid *former,
				    struct arena *mem, bool *out)
{
	struct client *client = &h->client;
	const json_t *known = json_object_get(h->owner_since, client->owner);
	int64_t since = json_integer_value(known);
	enum exit_code code = known ? EXIT_DONE : first_trace(client, mem, &since);
	char time[TIME_TEXT_MAX], id[ULID_TEXT_MAX];

	time_text_ms(ulid_us(former) + US_PER_MS, time);
	ulid_text(former, id);
	*out = since <= ulid_us(former);
	if (!code)
		code = lists_a_pin(client, arena_printf(mem, "/v1/pins?limit=1&before=%s", time),
				   out);
	if (!code)
		code = lists_a_pin(client, arena_printf(mem, "/v1/removed?id=%s", id), out);
	if (code)
		return code;
	if (*out && since > ulid_us(former))
		since = ulid_us(former);
	json_object_set_new(h->owner_since, client->owner, json_integer(since));
	return EXIT_DONE;
}

/* ---- making the pins ---- */

/* The pin that an earlier run has made for this entry. */
static enum exit_code find_successor(struct client *client, const json_t *entry,
				     const char *former_id, json_t **out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(pages)
	struct pages pages = { .client = client,
			       .path = arena_printf(mem, "/v1/pins?limit=1000&cid=%s",
						    member(mem, entry, "cid", "")) };

	while (!*out && pages_next(&pages)) {
		const json_t *pins = json_object_get(pages.page, "pins");

		for (size_t i = 0; !*out && i < json_array_size(pins); i++)
			if (is(json_object_get(json_array_get(pins, i), "meta"), META_FORMER_ID,
			       former_id))
				*out = json_incref(json_array_get(pins, i));
	}
	return pages.code;
}

static enum exit_code create_pin(struct client *client, const json_t *entry, const char *former_id,
				 json_t **out)
{
	static const char *const copied[] = { "cid", "name", "mode" };
	CLEANUP(json)
	json_t *body = json_pack("{ss s{ss}}", "gateway", "off", "meta", META_FORMER_ID, former_id);

	for (size_t i = 0; i < ARRAY_LEN(copied); i++)
		if (json_object_get(entry, copied[i]))
			json_object_set(body, copied[i], json_object_get(entry, copied[i]));
	if (json_array_size(json_object_get(entry, "zones")) > 0)
		json_object_set(body, "zones", json_object_get(entry, "zones"));
	return client_call(client, "POST", "/v1/pins", body, out);
}

/* Sets *why if the entry must stay.  The client acts for the former owner. */
static enum exit_code find_obstacle(struct hand_back *h, const char *former_id, struct arena *mem,
				    const char **why)
{
	enum exit_code code;
	struct ulid former;
	bool existed;

	if (!h->client.owner || !ulid_parse(slice_str(former_id), &former, &(struct err){ 0 })) {
		*why = "its former owner is not known";
		return EXIT_DONE;
	}
	code = owner_existed(h, &former, mem, &existed);
	if (!code && !existed)
		*why = owner_is_new(&h->client, h->client.owner)
			       ? "the owner does not exist"
			       : "the owner is newer than the pin";
	return code;
}

static enum exit_code offer(struct hand_back *h, const json_t *entry, json_t *row)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *pin = NULL;
	const char *former_id = member(mem, json_object_get(entry, "meta"), META_FORMER_ID, ""),
		   *why = NULL;
	enum exit_code code = EXIT_DONE;

	h->client.owner = json_string_value(json_object_get(row, "owner"));
	h->client.refusal = "the server did not answer";
	if (json_is_true(json_object_get(json_object_get(entry, "entry"), "denied")))
		why = "it is on the deny list";
	else
		code = find_obstacle(h, former_id, mem, &why);
	if (why) {
		keep(h, row, why);
		return EXIT_DONE;
	}
	if (!code)
		code = find_successor(&h->client, entry, former_id, &pin);
	if (!code && !pin && !is_given(h->client.in, "dry-run"))
		code = create_pin(&h->client, entry, former_id, &pin);
	if (code)
		keep(h, row, h->client.refusal);
	else if (pin)
		json_object_set(row, "id", json_object_get(pin, "id"));
	return code == EXIT_UNREACHABLE ? code : EXIT_DONE;
}

static json_t *row_of(const json_t *entry)
{
	json_t *owner = json_object_get(json_object_get(entry, "meta"), META_FORMER_OWNER);

	return json_pack("{sO sO sO* sO*}", "entry", json_object_get(entry, "id"), "cid",
			 json_object_get(entry, "cid"), "owner",
			 owner_is_lost_found(json_slice(owner)) ? NULL : owner, "name",
			 json_object_get(entry, "name"));
}

/* ---- ending the entries ---- */

static bool is_pinned(const json_t *pin)
{
	return is(pin, "status", "pinned") || is(pin, "status", "expiring");
}

static enum exit_code await_pin(struct client *client, const char *path, int64_t until_us,
				json_t **pin)
{
	for (;;) {
		const int64_t left_us = until_us - mono_us();
		const enum exit_code code =
			left_us < US_PER_MS
				? client_call(client, "GET", path, NULL, pin)
				: client_wait(client, path, left_us < WAIT_US ? left_us : WAIT_US,
					      pin);

		if (code || left_us < US_PER_MS)
			return code;
		if (is_pinned(*pin) || is(*pin, "status", "failed"))
			return EXIT_DONE;
		json_decref(TAKE(*pin));
	}
}

static enum exit_code end_entry(struct hand_back *h, json_t *row, int64_t until_us)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *pin = NULL;
	enum exit_code code;

	h->client.owner = json_string_value(json_object_get(row, "owner"));
	code = await_pin(&h->client, arena_printf(mem, "/v1/pins/%s", member(mem, row, "id", "")),
			 until_us, &pin);
	if (!is_pinned(pin)) {
		keep(h, row, "the new pin is not pinned yet; run the command again");
		return code;
	}
	h->client.owner = LOST_FOUND;
	code = client_call(&h->client, "DELETE",
			   arena_printf(mem, "/v1/pins/%s", member(mem, row, "entry", "")), NULL,
			   NULL);
	if (code) {
		keep(h, row, "the new pin is pinned, but the entry could not be removed");
		return code;
	}
	json_object_set_new(row, "result", json_string("given back"));
	h->given++;
	return EXIT_DONE;
}

static enum exit_code end_entries(struct hand_back *h, struct progress *progress)
{
	const bool has_timeout = is_given(h->client.in, "timeout");
	int64_t until_us = has_timeout ? wait_end(h->client.in) : mono_us() + WAIT_US;

	for (size_t i = 0; i < json_array_size(h->rows); i++) {
		json_t *row = json_array_get(h->rows, i);
		const uint64_t before = h->given;

		if (json_object_get(row, "result"))
			continue;
		if (is_given(h->client.in, "dry-run")) {
			json_object_set_new(row, "result", json_string("would be given back"));
			h->given++;
			continue;
		}
		if (end_entry(h, row, until_us) == EXIT_UNREACHABLE)
			return EXIT_UNREACHABLE;
		if (!has_timeout && h->given > before && mono_us() < until_us)
			until_us = mono_us() + WAIT_US;
		progress_show(progress, h->given, h->kept,
			      (double)i / (double)json_array_size(h->rows));
	}
	return EXIT_DONE;
}

/* ---- the command ---- */

static enum exit_code collect(void *entries, json_t *page)
{
	json_array_extend(entries, page);
	return EXIT_DONE;
}

static enum exit_code hand_back(struct hand_back *h)
{
	struct progress progress;
	enum exit_code code;

	h->client.owner = LOST_FOUND;
	code = pin_pages_at(&h->client, "/v1/pins", "", collect, h->entries);
	progress_start(&progress);
	for (size_t i = json_array_size(h->entries); !code && i-- > 0;) {
		json_t *row = row_of(json_array_get(h->entries, i));

		json_array_append_new(h->rows, row);
		code = offer(h, json_array_get(h->entries, i), row);
		progress_show(&progress, 0, h->kept, -1);
	}
	if (!code)
		code = end_entries(h, &progress);
	progress_clear(&progress);
	return code;
}

enum exit_code cmd_pin_hand_back(struct invocation *in)
{
	CLEANUP(json)
	json_t *entries = json_array(), *rows = json_array(), *owner_since = json_object();
	struct hand_back h = { .entries = entries, .rows = rows, .owner_since = owner_since };
	enum exit_code code;

	if (is_given(in, "owner"))
		return usage_error(in, "--owner does not apply; each entry names its former owner");
	code = client_open(in, &h.client);
	if (!code)
		code = hand_back(&h);
	if (json_array_size(rows) > 0)
		print_rows(&h.client, rows, columns, ARRAY_LEN(columns));
	(void)fflush(stdout);
	if (!code)
		(void)fprintf(stderr, "%s %s; %" PRIu64 " kept in " LOST_FOUND ".\n",
			      is_given(in, "dry-run") ? "Would give back" : "Gave back",
			      counted(h.given, "pin").text, h.kept);
	client_close(&h.client);
	return !code && h.kept > 0 ? EXIT_FAILED : code;
}
