#include "cli/cmd/pin_watch.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/progress.h"
#include "cli/table.h"
#include "model/ulid.h"

#define SAMPLES_MAX 20 /* distinct placement constraints that are checked */
#define POLL_US     (10 * US_PER_S)

struct pin_watch {
	bool wait;
	json_t *samples; /* placement constraints as text -> the ID of the first pin with them */
	struct buf ids;  /* ULID_TEXT_LEN bytes each */
};

struct pin_watch *pin_watch_new(bool wait)
{
	struct pin_watch *watch = xcalloc(1, sizeof(*watch));

	watch->wait = wait;
	watch->samples = json_object();
	return watch;
}

void pin_watch_free(struct pin_watch *watch)
{
	if (!watch)
		return;
	json_decref(watch->samples);
	buf_free(&watch->ids);
	xfree(watch);
}

void pin_watch_clear(struct pin_watch *watch)
{
	json_object_clear(watch->samples);
	watch->ids.len = 0;
}

void pin_watch_add(struct pin_watch *watch, const json_t *pin)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *id = json_object_get(pin, "id");
	const char *constraints =
		arena_printf(mem, "%s/%s/%s", member_range(mem, pin, "replicas"),
			     member_list(mem, pin, "zones"), member_list(mem, pin, "peer_tags"));

	if (json_string_length(id) != ULID_TEXT_LEN)
		return;
	if (json_object_size(watch->samples) < SAMPLES_MAX &&
	    !json_object_get(watch->samples, constraints))
		json_object_set(watch->samples, constraints, id);
	if (watch->wait)
		buf_add(&watch->ids, json_string_value(id), ULID_TEXT_LEN);
}

void pin_warn_if_unplaceable(struct client *client, const char *id)
{
	struct arena *mem = client->in->mem;
	CLEANUP(json)
	json_t *pin = client_get_for_note(client, arena_printf(mem, "/v1/pins/%s", id));
	const json_t *peer;
	const char *reasons = "";
	size_t i;

	if (!json_is_true(json_object_get(pin, "lacks_minimum")))
		return;
	json_array_foreach(json_object_get(pin, "left_out"), i, peer)
	{
		const char *reason = member(mem, peer, "reason", "");

		if (!strstr(reasons, reason))
			reasons =
				arena_printf(mem, "%s%s%s", reasons, *reasons ? ", " : "", reason);
	}
	(void)fprintf(stderr,
		      "warning: No node can take %s of the requested copies (%s). The pin waits "
		      "for one; see "
		      "`pinfold pin get %s`.\n",
		      member(mem, pin, "missing_copies", "?"),
		      *reasons ? text_cleaned(reasons, mem) : "too few nodes", id);
}

enum outcome { PINNED, FAILED, UNFINISHED, OUTCOMES };

static enum exit_code wait_for_pin(struct client *client, const char *path, int64_t until_us,
				   enum outcome *out)
{
	do {
		CLEANUP(json) json_t *pin = NULL;
		int64_t left_us = until_us - mono_us();
		enum exit_code code = client_wait(client, path,
						  left_us < 0         ? 0
						  : left_us < POLL_US ? left_us
								      : POLL_US,
						  &pin);
		const char *status = json_string_value(json_object_get(pin, "status"));

		if (code && client->status != 404)
			return code;
		/* An error here means that the pin was removed or has expired. */
		*out = !status || strcmp(status, "failed") == 0 ? FAILED
		       : strcmp(status, "pinned") == 0 || strcmp(status, "expiring") == 0
			       ? PINNED
			       : UNFINISHED;
	} while (*out == UNFINISHED && mono_us() < until_us);
	return EXIT_DONE;
}

static enum exit_code wait_for_all(const struct pin_watch *watch, struct client *client)
{
	const size_t n = watch->ids.len / ULID_TEXT_LEN;
	const int64_t until_us = wait_end(client->in);
	uint64_t counts[OUTCOMES] = { 0 };
	enum exit_code code = EXIT_DONE;
	struct progress progress;

	progress_start(&progress);
	for (size_t i = 0; i < n && !code; i++) {
		char path[sizeof("/v1/pins/") + ULID_TEXT_LEN];
		enum outcome outcome = UNFINISHED;

		(void)snprintf(path, sizeof(path), "/v1/pins/%.*s", ULID_TEXT_LEN,
			       (const char *)watch->ids.ptr + i * ULID_TEXT_LEN);
		progress_show(&progress, counts[PINNED], counts[FAILED], (double)i / (double)n);
		code = wait_for_pin(client, path, until_us, &outcome);
		counts[outcome]++;
	}
	progress_clear(&progress);
	if (code)
		return code;
	(void)fprintf(stderr,
		      "%" PRIu64 " pinned, %" PRIu64 " failed, %" PRIu64
		      " unfinished after %.1f s\n",
		      counts[PINNED], counts[FAILED], counts[UNFINISHED],
		      progress_seconds(&progress));
	return counts[PINNED] == n ? EXIT_DONE : EXIT_FAILED;
}

enum exit_code pin_watch_finish(struct pin_watch *watch, struct client *client)
{
	const char *constraints;
	json_t *id;

	json_object_foreach(watch->samples, constraints, id)
		pin_warn_if_unplaceable(client, json_string_value(id));
	return watch->wait ? wait_for_all(watch, client) : EXIT_DONE;
}
