/* pin_sync_apply.c -- sends the steps of `pin sync` to the server. */
#include <inttypes.h>
#include <stdlib.h>

#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_sync.h"
#include "cli/progress.h"
#include "json/json_reader.h"

#define BATCH_STEPS 1000
#define BATCH_BYTES (1 << 20)

struct batch {
	struct sync *sync;
	enum sync_action action;
	json_t *steps;
	size_t answered;
	struct progress progress;
};

/* `result` has the form of a line of a bulk call. */
static void report(struct batch *b, json_t *step, const json_t *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sync *sync = b->sync;
	const json_int_t status = json_integer_value(json_object_get(result, "status"));
	json_t *error = json_object_get(result, "error"), *pin = json_object_get(result, "pin");
	const bool is_done = !error || (b->action == SYNC_REMOVE && status == 404);

	sync->done[b->action] += is_done;
	sync->failed += !is_done;
	sync->has_met_quota |=
		slice_eq_str(json_slice(json_object_get(error, "code")), "quota_exceeded");
	client_count_copies(&sync->client, result);
	if (pin)
		pin_watch_add(sync->watch, pin);
	if (!is_done) {
		progress_clear(&b->progress);
		(void)fprintf(
			stderr, "%s %s: %s\n", b->action == SYNC_REMOVE ? "pin" : "line",
			member(mem, step, b->action == SYNC_REMOVE ? "id" : "line", "?"),
			text_cleaned(member(mem, error, "detail", member(mem, error, "code", "?")),
				     mem));
	}
	if (sync->client.json) {
		json_object_del(step, "request");
		json_object_set(step, "status", json_object_get(result, "status"));
		if (pin || error)
			json_object_set(step, pin ? "pin" : "error", pin ? pin : error);
		print_json(step);
	}
	progress_show(&b->progress, sync->done[b->action], sync->failed,
		      (double)sync->done[b->action] / (double)sync->steps[b->action].n);
}

static void on_result(void *ctx, const json_t *result)
{
	struct batch *b = ctx;
	json_t *step = json_array_get(b->steps, b->answered++);

	if (step)
		report(b, step, result);
}

static enum exit_code replace(struct batch *b, json_t *step)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json) json_t *pin = NULL, *result = NULL;
	struct client *client = &b->sync->client;
	const char *path = arena_printf(mem, "/v1/pins/%s/replace", member(mem, step, "id", ""));
	enum exit_code code;

	progress_clear(&b->progress);
	code = client_call(client, "POST", path, json_object_get(step, "request"), &pin);
	if (code && (client->status / 100 != 4 || client->may_be_done))
		return code;
	result = json_pack("{si sO*}", "status", (int)client->status, "pin", pin);
	if (code)
		json_object_set_new(result, "error",
				    json_pack("{ss ss}", "code", "refused", "detail",
					      "The pin was not replaced."));
	report(b, step, result);
	return EXIT_DONE;
}

static void add_line(struct buf *body, enum sync_action action, json_t *step)
{
	CLEANUP(json)
	json_t *line = action == SYNC_REMOVE ? json_pack("{sO}", "id", json_object_get(step, "id"))
					     : json_incref(json_object_get(step, "request"));
	char *text = json_dumps(line, JSON_COMPACT);

	buf_printf(body, "%s\n", text);
	free(text);
}

/* Each of these calls may be repeated: a second one finds the work done. */
static enum exit_code send_batch(struct batch *b, struct buf *body)
{
	static const char *const paths[SYNC_ACTIONS] = { [SYNC_ADD] = PIN_CREATE_OR_REUSE,
							 [SYNC_UPDATE] = "/v1/bulk/update",
							 [SYNC_REMOVE] = "/v1/bulk/delete" };
	enum exit_code code;

	b->answered = 0;
	code = client_post_lines(&b->sync->client, paths[b->action], buf_slice(body), on_result, b);
	if (!code && b->answered != json_array_size(b->steps)) {
		(void)fputs("pinfold: The server did not answer for every pin.\n", stderr);
		code = EXIT_FAILED;
	}
	json_array_clear(b->steps);
	body->len = 0;
	return code;
}

enum exit_code sync_apply(struct sync *sync, enum sync_action action)
{
	struct json_lines *lines = &sync->steps[action];
	CLEANUP(json) json_t *steps = json_array();
	struct batch b = { .sync = sync, .action = action, .steps = steps };
	enum exit_code code = json_lines_rewind(lines) ? EXIT_DONE : EXIT_FAILED;
	CLEANUP(buf_free) struct buf body = { 0 };

	progress_start(&b.progress);
	for (uint64_t i = 0; !code && i < lines->n; i++) {
		CLEANUP(json) json_t *step = json_lines_next(lines);

		if (!step) {
			code = EXIT_FAILED;
		} else if (action == SYNC_REPLACE) {
			code = replace(&b, step);
		} else {
			json_array_append(steps, step);
			add_line(&body, action, step);
			if (json_array_size(steps) == BATCH_STEPS || body.len >= BATCH_BYTES ||
			    i + 1 == lines->n)
				code = send_batch(&b, &body);
		}
	}
	progress_clear(&b.progress);
	return code;
}
