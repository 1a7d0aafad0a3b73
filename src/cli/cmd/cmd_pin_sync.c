/* `pin sync`: makes the pins that have one tag match a list. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/cmd_recovery.h"
#include "cli/cmd/pin_sync.h"
#include "cli/commands.h"
#include "cli/list_encoding.h"
#include "cli/listing.h"
#include "cli/sync/sync_rules.h"

#define PIECE_ROWS 1000
#define SHOWN_ROWS 100 /* of each action, except in a dry run */

static enum exit_code check_options(const struct invocation *in)
{
	const struct texts tags = given_all(in, "tag");
	struct err err;

	if (tags.n != 1)
		return usage_error(in,
				   "pin sync needs one --tag, which marks the pins of the list");
	if (!sync_check_tag(slice_str(tags.items[0]), in->mem, &err))
		return usage_error(in, "--tag: %s", text_cleaned(err.text, in->mem));
	if (is_given(in, "force") && !is_given(in, "yes"))
		return usage_error(in, "--force requires --yes");
	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout requires --wait");
	return list_encoding_check(in, true);
}

/* ---- the plan ---- */

static void add_row(struct table *table, const json_t *step, struct arena *mem)
{
	const char *old_cid = member(mem, step, "old_cid", NULL);
	const char *cells[] = { member(mem, step, "action", ""), member(mem, step, "cid", ""),
				member(mem, step, "name", ""),
				old_cid ? arena_printf(mem, "was %s", old_cid)
					: member_list(mem, step, "changes") };

	table_add(table, cells, 0, json_object_get(step, "request") ? TONE_PLAIN : TONE_BAD);
}

/* The next `n` steps. */
static bool print_steps(const struct sync *sync, struct json_lines *steps, uint64_t n,
			unsigned widths[TABLE_PIECE_LEN])
{
	static const char *const heads[] = { "!ACTION", "~CID", "NAME", "CHANGES" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));

	table_piece(table, widths);
	for (uint64_t i = 0; i < n; i++) {
		CLEANUP(json) json_t *step = json_lines_next(steps);

		if (!step)
			return false;
		if (sync->client.json) {
			json_object_del(step, "request");
			print_json(step);
		} else {
			add_row(table, step, mem);
		}
	}
	table_print(table);
	return true;
}

/* With --json, a real run prints each step with its result instead. */
static bool print_plan(struct sync *sync, enum sync_action end)
{
	const bool is_dry_run = is_given(sync->client.in, "dry-run");
	const uint64_t most = is_dry_run ? UINT64_MAX : sync->client.json ? 0 : SHOWN_ROWS;
	unsigned widths[TABLE_PIECE_LEN] = { 0 };
	uint64_t counts[SYNC_ACTIONS] = { 0 }, hidden = 0;

	for (enum sync_action action = 0; action < end; action++) {
		struct json_lines *steps = &sync->steps[action];
		const uint64_t shown = steps->n < most ? steps->n : most;

		if (!json_lines_rewind(steps))
			return false;
		for (uint64_t i = 0; i < shown; i += PIECE_ROWS)
			if (!print_steps(sync, steps,
					 shown - i < PIECE_ROWS ? shown - i : PIECE_ROWS, widths))
				return false;
		counts[action] = steps->n;
		hidden += steps->n - shown;
	}
	(void)fflush(stdout);
	if (hidden > 0 && !sync->client.json)
		(void)fprintf(stderr, "%s not shown; --dry-run lists all.\n",
			      counted(hidden, "more step is|more steps are").text);
	(void)fprintf(stderr,
		      "Plan: %" PRIu64 " to add, %" PRIu64 " to update, %" PRIu64
		      " to replace, %" PRIu64 " to remove; %" PRIu64 " unchanged.\n",
		      counts[SYNC_ADD], counts[SYNC_UPDATE], counts[SYNC_REPLACE],
		      counts[SYNC_REMOVE], sync->unchanged);
	return true;
}

static void print_notes(const struct sync *sync)
{
	if (sync->entries.n + sync->refused == 0)
		(void)fputs("note: The list has no entries.\n", stderr);
	if (sync->repeated > 0)
		(void)fprintf(stderr, "note: Skipped %s.\n",
			      counted(sync->repeated, "repeated entry|repeated entries").text);
	if (sync->versions > 0)
		(void)fprintf(stderr, "note: Left %s of follows or sites alone.\n",
			      counted(sync->versions, "version").text);
	if (sync->failed_pins > 0)
		(void)fprintf(
			stderr, "note: %s failed; see `pinfold pin ls --status failed`.\n",
			counted(sync->failed_pins, "unchanged pin has|unchanged pins have").text);
	if (sync->expired > 0)
		(void)fprintf(stderr, "note: Skipped %s whose expiry has passed.\n",
			      counted(sync->expired, "entry|entries").text);
}

/* Says which steps from `first` on are left out.  False if there are none. */
static bool say_held_back(const struct sync *sync, enum sync_action first, const char *why)
{
	uint64_t n = 0;

	for (enum sync_action action = first; action < SYNC_ACTIONS; action++)
		n += sync->steps[action].n;
	if (n > 0)
		(void)fprintf(stderr, "pinfold: Kept %s that the list lacks, because %s.\n",
			      counted(n, "pin").text, why);
	return n > 0;
}

static bool may_remove(const struct sync *sync)
{
	const struct invocation *in = sync->client.in;
	const struct sync_removal removal = { .pins = sync->pins,
					      .removals = sync->steps[SYNC_REMOVE].n,
					      .has_yes = is_given(in, "yes"),
					      .has_force = is_given(in, "force") };
	const char *what =
		arena_printf(in->mem, "%" PRIu64 " of %s with the tag %s", removal.removals,
			     counted(removal.pins, "pin").text, text_cleaned(sync->tag, in->mem));

	if (removal.removals == 0)
		return true;
	if (sync_needs_force(removal)) {
		(void)fprintf(stderr,
			      "pinfold: Nothing was changed, because the list would remove %s. If "
			      "that is right, add --force.\n",
			      what);
		return false;
	}
	if (operator_agrees(in, arena_printf(in->mem, "Remove %s?", what)))
		return true;
	(void)fprintf(stderr, "pinfold: Nothing was changed. To remove %s, add --yes.\n", what);
	return false;
}

/* ---- the run ---- */

static enum exit_code apply(struct sync *sync, enum sync_action end)
{
	enum exit_code code = EXIT_DONE;
	uint64_t steps = 0;

	for (enum sync_action action = 0; action < end && !code; action++) {
		if (action == SYNC_REMOVE && sync->failed > 0) {
			if (say_held_back(sync, action, "an entry has failed") &&
			    sync->has_met_quota)
				(void)fputs("To make room first, sync the list without its new "
					    "entries.\n",
					    stderr);
			break;
		}
		steps += sync->steps[action].n;
		code = sync_apply(sync, action);
	}
	(void)fflush(stdout);
	client_report_copies(&sync->client);
	if (steps > 0)
		(void)fprintf(stderr,
			      "Added %" PRIu64 ", updated %" PRIu64 ", replaced %" PRIu64
			      " and removed %" PRIu64 "; %" PRIu64 " failed.\n",
			      sync->done[SYNC_ADD], sync->done[SYNC_UPDATE],
			      sync->done[SYNC_REPLACE], sync->done[SYNC_REMOVE], sync->failed);
	if (code)
		(void)fputs("The sync is not finished. Run the command again.\n", stderr);
	return code ? code : pin_watch_finish(sync->watch, &sync->client);
}

static enum exit_code run(struct sync *sync, int fd, const json_t *defaults)
{
	enum exit_code code = sync_read_list(sync, fd, defaults);
	enum sync_action end = SYNC_ACTIONS;
	bool has_kept = false;

	if (!code)
		code = sync_plan(sync);
	if (code)
		return code;
	print_notes(sync);
	if (sync->refused > 0)
		sync->defect = "it has a refused entry";
	if (sync->defect) /* a replacement also ends a pin that a missing entry may want */
		end = SYNC_REPLACE;
	if (!print_plan(sync, end))
		return EXIT_FAILED;
	if (sync->defect)
		has_kept = say_held_back(sync, end, sync->defect);
	if (!is_given(sync->client.in, "dry-run"))
		code = sync->defect || may_remove(sync) ? apply(sync, end) : EXIT_FAILED;
	if (code)
		return code;
	return has_kept || sync->refused + sync->failed > 0 ? EXIT_FAILED : EXIT_DONE;
}

static enum exit_code run_with_files(struct sync *sync, const json_t *defaults)
{
	const struct invocation *in = sync->client.in;
	const bool is_stdin = strcmp(in->args[0], "-") == 0;
	const int fd = is_stdin ? STDIN_FILENO : open(in->args[0], O_RDONLY | O_CLOEXEC);
	enum exit_code code = EXIT_FAILED;
	bool ok;

	if (fd < 0) {
		(void)fprintf(stderr, "pinfold: Cannot open %s: %s\n",
			      text_cleaned(in->args[0], in->mem), strerror(errno));
		return EXIT_FAILED;
	}
	ok = json_lines_open(&sync->entries, in->mem);
	for (size_t i = 0; ok && i < SYNC_ACTIONS; i++)
		ok = json_lines_open(&sync->steps[i], in->mem);
	if (ok)
		code = run(sync, fd, defaults);
	for (size_t i = 0; i < SYNC_ACTIONS; i++)
		json_lines_close(&sync->steps[i]);
	json_lines_close(&sync->entries);
	entry_index_free(&sync->index);
	if (!is_stdin)
		close(fd);
	return code;
}

enum exit_code cmd_pin_sync(struct invocation *in)
{
	CLEANUP(pin_watch_free) struct pin_watch *watch = pin_watch_new(is_given(in, "wait"));
	struct sync sync = { .tag = given(in, "tag"), .watch = watch };
	CLEANUP(json) json_t *defaults = json_object();
	enum exit_code code = check_options(in);
	struct clock clock;

	if (!code)
		code = pin_body(in, defaults);
	if (!code)
		code = client_open(in, &sync.client);
	if (code) {
		client_close(&sync.client);
		return code;
	}
	json_object_del(defaults, "tags");
	clock_init_system(&clock);
	sync.now_us = clock_wall_us(&clock);
	if (owner_is_new(&sync.client, sync.client.owner))
		(void)fprintf(stderr, "Owner %s is new, and its first pin creates it.\n",
			      text_cleaned(sync.client.owner, in->mem));
	code = run_with_files(&sync, defaults);
	client_close(&sync.client);
	return code;
}
