/* `pin wait`, and the --wait of the commands that create pins. */
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/pin_ref.h"
#include "cli/cmd/pin_unfinished.h"
#include "cli/commands.h"
#include "cli/table.h"

#define WAIT_ROUND_US US_PER_MIN     /* one long poll */
#define LOOK_US       (2 * US_PER_S) /* the same where somebody looks on */

int64_t mono_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_mono_us(&clock);
}

int64_t wait_end(struct invocation *in)
{
	int64_t us = given_duration(in, "timeout", INT64_MAX), now_us = mono_us();

	in->wait_until_us = us < INT64_MAX - now_us ? now_us + us : INT64_MAX;
	return in->wait_until_us;
}

/* "ID queued, 0 of 2 copies" */
static const char *waiting_line(struct arena *mem, const json_t *pin)
{
	const char *missing = member(mem, pin, "missing_copies", "0");
	const char *wanted = member_range(mem, pin, "replicas");

	return arena_printf(mem, "%s %s, %s of %s %s%s%s", member(mem, pin, "id", "?"),
			    member(mem, pin, "status", "?"), member(mem, pin, "pinned_copies", "?"),
			    wanted, strcmp(wanted, "1") == 0 ? "copy" : "copies",
			    !strcmp(missing, "0")
				    ? ""
				    : arena_printf(mem, "; no node for %s: see `pinfold pin get`",
						   missing),
			    unfinished_lines(pin, mem));
}

void pin_show_progress(const json_t *pin, const json_t *before)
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
		pin_show_progress(seen, *pin);
		json_decref(*pin);
		*pin = seen;
		status = member(client->in->mem, seen, "status", "");
		if (!strcmp(status, "pinned") || !strcmp(status, "expiring"))
			return EXIT_DONE;
	} while (strcmp(status, "failed") != 0 && mono_us() < until_us);
	if (strcmp(status, "failed") != 0)
		fprintf(stderr, "pinfold: %s is still %s\n", id, status);
	else
		fprintf(stderr,
			"pinfold: %s failed and will be retried; see `pinfold pin get %s`\n", id,
			id);
	return EXIT_FAILED;
}

enum exit_code pin_wait_all(struct client *client, int64_t until_us, json_t **pins, size_t n)
{
	enum exit_code worst = EXIT_DONE;

	for (size_t i = 0; i < n; i++) /* print all ids first, in case the wait is interrupted */
		pin_show_progress(pins[i], NULL);
	for (size_t i = 0; i < n; i++) {
		const char *id = member(client->in->mem, pins[i], "id", "");
		enum exit_code code = wait_for(client, id, until_us, &pins[i]);

		if (code == EXIT_UNREACHABLE)
			return code;
		worst = code ? code : worst;
	}
	return worst;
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
