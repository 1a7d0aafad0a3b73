/* `pin verify` and `pin replicate`. */
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "cli/cmd/cmd_peer_wait.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/progress.h"
#include "model/pin.h"

#define POLL_MS       250
#define REPEAT_US     (10 * US_PER_S)
#define REPEAT_MAX_US (5 * US_PER_MIN)

/* ---- verify ---- */

static const json_t *copy_on(const json_t *pin, const json_t *peer)
{
	const json_t *copies = json_object_get(pin, "copies");

	for (size_t i = 0; i < json_array_size(copies); i++)
		if (json_equal(json_object_get(json_array_get(copies, i), "peer"), peer))
			return json_array_get(copies, i);
	return NULL;
}

/* What became of the check of copy `i` of the order; NULL while it runs. */
static const char *result_of(struct arena *mem, const json_t *order, size_t i, const json_t *pin)
{
	const json_t *was =
		json_array_get(json_object_get(json_object_get(order, "pin"), "copies"), i);
	const json_t *is = copy_on(pin, json_object_get(was, "peer")),
		     *scrub = json_object_get(is, "scrub");
	const json_t *check = json_array_get(json_object_get(order, "checks"), i);
	const char *result = member(mem, scrub, "result", "");

	if (!json_is_true(json_object_get(check, "started")))
		return arena_printf(mem, "not checked: %s", member(mem, check, "reason", "?"));
	if (!is)
		return "not checked: it has moved";
	if (!scrub || json_equal(scrub, json_object_get(was, "scrub")))
		return NULL;
	if (strcmp(result, "skipped") == 0)
		return arena_printf(mem, "not checked: %s",
				    member(mem, scrub, "reason", "the node cannot read it"));
	if (strcmp(result, "damaged") != 0)
		return result;
	/* A corrupt block is deleted after the first attempt, and fetched in the second. */
	if (json_integer_value(json_object_get(is, "attempts")) < 2 &&
	    strcmp(member(mem, json_object_get(was, "scrub"), "result", ""), "damaged") != 0)
		return NULL;
	return member(mem, is, "error", result);
}

static bool all_ended(const json_t *order, const json_t *pin)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < json_array_size(json_object_get(order, "checks")); i++)
		if (!result_of(mem, order, i, pin))
			return false;
	return true;
}

static enum exit_code print_results(struct client *client, const json_t *order, const json_t *pin)
{
	static const struct column columns[] = { { "!ID", "id" },
						 { "NODE", "peer", COLUMN_PEER },
						 { "RESULT", "result" } };
	const json_t *copies = json_object_get(json_object_get(order, "pin"), "copies");
	const bool waited = is_given(client->in, "wait");
	CLEANUP(json) json_t *rows = json_array();
	struct arena *mem = client->in->mem;
	bool good = json_array_size(copies) > 0;

	for (size_t i = 0; i < json_array_size(copies); i++) {
		const json_t *copy = json_array_get(copies, i),
			     *now = copy_on(pin, json_object_get(copy, "peer"));
		const char *result = result_of(mem, order, i, pin);
		const bool is_damaged =
			strcmp(member(mem, json_object_get(now, "scrub"), "result", ""),
			       "damaged") == 0;

		if (!result)
			result = !waited      ? "started"
				 : is_damaged ? member(mem, now, "error", "damaged")
					      : "still running";
		good &= strcmp(result, "intact") == 0 || strcmp(result, "repaired") == 0 ||
			strcmp(result, "started") == 0;
		json_array_append_new(
			rows, json_pack("{sO sO sO* ss}", "id", json_object_get(pin, "id"), "peer",
					json_object_get(copy, "peer"), "peer_name",
					json_object_get(copy, "peer_name"), "result", result));
	}
	if (json_array_size(copies) == 0)
		(void)fprintf(stderr, "pinfold: %s has no copy to check.\n",
			      member(mem, pin, "id", "?"));
	print_rows(client, rows, columns, ARRAY_LEN(columns));
	return good ? EXIT_DONE : EXIT_FAILED;
}

/* A worker that restarts forgets an order.  A check that is refused this time will have no result. */
static enum exit_code repeat_order(struct client *client, const char *path, const json_t *order)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *again = NULL;
	const enum exit_code code =
		client_call(client, "POST", arena_printf(mem, "%s/verify", path), NULL, &again);
	const json_t *pin = json_object_get(again, "pin"), *copies = json_object_get(pin, "copies");
	const json_t *first = json_object_get(json_object_get(order, "pin"), "copies");

	for (size_t i = 0; i < json_array_size(first); i++) {
		const json_t *copy =
			copy_on(pin, json_object_get(json_array_get(first, i), "peer"));

		for (size_t k = 0; k < json_array_size(copies); k++)
			if (json_array_get(copies, k) == copy && !result_of(mem, order, i, pin))
				json_array_set(json_object_get(order, "checks"), i,
					       json_array_get(json_object_get(again, "checks"), k));
	}
	return code;
}

static void pause_poll(unsigned earlier)
{
	const struct backoff pause_ms = { .first = 10, .max = POLL_MS, .factor = 2 };

	poll(NULL, 0, (int)backoff_delay(pause_ms, earlier));
}

/* *pin is the pin as it was seen last, and is to be released. */
static enum exit_code await_results(struct client *client, const json_t *order, int64_t until_us,
				    json_t **pin)
{
	struct arena *mem = client->in->mem;
	int64_t repeat_us = REPEAT_US, ordered_at = mono_us();
	enum exit_code code = EXIT_DONE;
	const char *path;

	*pin = json_incref(json_object_get(order, "pin"));
	path = arena_printf(mem, "/v1/pins/%s", member(mem, *pin, "id", ""));
	for (unsigned polls = 0; !code && !all_ended(order, *pin) && mono_us() < until_us;
	     polls++) {
		if (mono_us() - ordered_at > repeat_us) {
			code = repeat_order(client, path, order);
			if (code)
				return code;
			ordered_at = mono_us();
			repeat_us = repeat_us < REPEAT_MAX_US ? 2 * repeat_us : repeat_us;
		}
		pause_poll(polls);
		json_decref(*pin);
		code = client_call(client, "GET", path, NULL, pin);
	}
	return code;
}

enum exit_code cmd_pin_verify(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code worst = peer_check_wait(in);
	const int64_t until_us = wait_end(in);

	if (!worst)
		worst = client_open(in, &client);
	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		CLEANUP(json) json_t *order = NULL, *pin = NULL;
		const char *path;
		enum exit_code code = pin_path(&client, in->args[i], "/verify", &path);

		if (!code)
			code = client_call(&client, "POST", path, NULL, &order);
		if (!code)
			code = await_results(&client, order, is_given(in, "wait") ? until_us : 0,
					     &pin);
		if (!code)
			code = print_results(&client, order, pin);
		worst = code ? code : worst;
	}
	return worst;
}

/* ---- replicate ---- */

struct replication {
	struct client *client;
	json_int_t copies;
	uint64_t raised, enough, refused;
	struct progress progress;
};

/* The minimum stays, so that the pin counts as pinned while its new copies are fetched. */
static enum exit_code raise_one(struct replication *r, const json_t *pin)
{
	const json_t *replicas = json_object_get(pin, "replicas");
	const json_int_t most = json_integer_value(json_object_get(replicas, "max"));
	const char *owner = r->client->owner;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *body = NULL;
	enum exit_code code = EXIT_DONE;

	if (most == REPLICAS_EVERYWHERE || most >= r->copies) {
		r->enough++;
		return EXIT_DONE;
	}
	body = json_pack("{s{sO sI}}", "replicas", "min", json_object_get(replicas, "min"), "max",
			 r->copies);
	r->client->owner = member(mem, pin, "owner", owner);
	if (!is_given(r->client->in, "dry-run"))
		code = client_call(r->client, "PATCH",
				   arena_printf(mem, "/v1/pins/%s", member(mem, pin, "id", "")),
				   body, NULL);
	r->client->owner = owner;
	r->raised += code == EXIT_DONE;
	r->refused += code != EXIT_DONE;
	progress_show(&r->progress, r->raised + r->enough, r->refused, -1);
	return code == EXIT_UNREACHABLE ? code : EXIT_DONE;
}

static enum exit_code raise_page(void *replication, json_t *pins)
{
	enum exit_code code = EXIT_DONE;

	for (size_t i = 0; i < json_array_size(pins) && !code; i++)
		code = raise_one(replication, json_array_get(pins, i));
	return code;
}

enum exit_code cmd_pin_replicate(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *summary = NULL;
	struct replication r = { &client };
	enum exit_code code;
	char *end;

	r.copies = strtol(in->args[0], &end, 10);
	if (*end || r.copies < 2 || r.copies > PIN_REPLICAS_MAX)
		return usage_error(in, "COPIES must be a number from 2 to %d.", PIN_REPLICAS_MAX);
	code = client_open(in, &client);
	if (code)
		return code;
	progress_start(&r.progress);
	code = pin_each_page(&client, 1, raise_page, &r);
	progress_clear(&r.progress);
	summary = json_pack("{sI sI sI}", "raised", (json_int_t)r.raised, "unchanged",
			    (json_int_t)r.enough, "refused", (json_int_t)r.refused);
	if (client.json)
		print_json(summary);
	else
		printf("%s %s to %lld copies; %" PRIu64 " had enough, and %" PRIu64
		       " were refused.\n",
		       is_given(in, "dry-run") ? "Would raise" : "Raised",
		       counted(r.raised, "pin").text, (long long)r.copies, r.enough, r.refused);
	return code ? code : r.refused > 0 ? EXIT_FAILED : EXIT_DONE;
}
