/* `pinfold resume`: shows everything that waits for an operator, and ends it. */
#include <inttypes.h>

#include "cli/cmd/cmd_recovery.h"
#include "cli/commands.h"
#include "cli/table.h"
#include "model/lost_found.h"

struct waits {
	const char *restored; /* when; NULL: restore mode is off */
	bool clock, billing;
	json_int_t held_back, entries;
	json_int_t overdue; /* pins past their expiry */
	bool more_overdue;
};

static json_int_t number(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

static bool waits_for(const json_t *status, const char *work, const char *reason, struct arena *mem)
{
	const json_t *waiting = json_object_get(status, "waiting");

	for (size_t i = 0; i < json_array_size(waiting); i++) {
		const json_t *item = json_array_get(waiting, i);

		if (strcmp(member(mem, item, "work", ""), work) == 0 &&
		    strcmp(member(mem, item, "reason", ""), reason) == 0)
			return true;
	}
	return false;
}

static void count_overdue(struct client *client, const json_t *status, struct waits *w)
{
	struct arena *mem = client->in->mem;
	const char *now = client_escape(client, member(mem, status, "time", ""));
	CLEANUP(json)
	json_t *page = client_get_for_note(
		client,
		arena_printf(mem, "/v1/pins?all_owners=true&limit=1000&expires_before=%s", now));

	w->overdue = page ? (json_int_t)json_array_size(json_object_get(page, "pins")) : -1;
	w->more_overdue = json_object_get(page, "next") != NULL;
}

static struct waits read_waits(struct client *client, const json_t *status)
{
	struct arena *mem = client->in->mem;
	struct waits w = {
		.restored = member(mem, status, "restored", NULL),
		.clock = json_is_true(json_object_get(status, "clock_in_doubt")),
		.billing = waits_for(status, "billing", "restore", mem),
		.held_back = held_back_beside_entries(status),
		.entries = number(status, "lost_found"),
	};

	if (w.restored || w.clock)
		count_overdue(client, status, &w);
	return w;
}

static void print_overdue(const struct waits *w)
{
	if (w->overdue < 0)
		puts("  Pins that have passed their expiry will end.");
	else if (w->overdue == 1 && !w->more_overdue)
		puts("  1 pin has passed its expiry and will end.");
	else if (w->overdue > 0)
		printf("  %s%s expiry and will end.\n", w->more_overdue ? "At least " : "",
		       counted((uint64_t)w->overdue, "pin has passed its|pins have passed their")
			       .text);
	if (w->overdue != 0 && w->restored)
		puts("  The content will stay in " LOST_FOUND ", with the tag \"overdue\".");
	if (w->overdue != 0)
		puts("  To renew any first, see `pinfold pin ls --all-owners --expires-before "
		     "0s`.");
}

static void print_waits(struct arena *mem, const json_t *status, const struct waits *w)
{
	if (w->restored)
		printf("The store was restored from a backup, rolled back or copied; that was "
		       "noticed at %s.\n"
		       "  Unpinning, expiry and the deletion of old records will start again.\n",
		       w->restored);
	if (json_object_get(status, "closed"))
		puts("The service is closed, and will open.\n"
		     "  Whatever was revoked, suspended, denied or kept off the gateway since the "
		     "backup will be accessible, unless you have repeated that.");
	if (w->clock)
		printf("The server's clock shows %s, far from the last trusted time %s.\n"
		       "  It will be trusted if the clock of this machine agrees.\n",
		       member(mem, status, "time", "?"),
		       member(mem, status, "last_trusted_time", "?"));
	print_overdue(w);
	if (w->held_back > 0)
		printf("%lld held-back %s that no pin needs will be unpinned.\n"
		       "  `pinfold drift --held-back` lists them.\n",
		       (long long)w->held_back, w->held_back == 1 ? "copy" : "copies");
	if (w->billing)
		puts("Billing is paused since a restore.\n"
		     "  The invoices will be compared with the payment providers, billing will go "
		     "on, "
		     "and every debtor's grace will start again.");
	if (w->entries == 0 && w->restored)
		puts("The owner " LOST_FOUND " keeps any entries that are found later.");
	else if (w->entries > 0)
		printf("The owner " LOST_FOUND
		       " keeps its %lld %s, and any that are found later.\n",
		       (long long)w->entries, w->entries == 1 ? "entry" : "entries");
}

/* The clock comes first: if it is wrong, nothing else may go on. */
static enum exit_code end_waits(struct client *client, const struct waits *w)
{
	enum exit_code code = w->clock ? confirm_clock(client, true) : EXIT_DONE;

	if (!code && (w->restored || w->held_back > 0)) {
		code = client_call(client, "POST", "/v1/resume", NULL, NULL);
		if (!code)
			puts(w->restored ? "Restore mode has ended."
					 : "The held-back copies are released.");
	}
	if (code || !w->billing)
		return code;
	(void)fflush(stdout);
	code = cmd_invoice_reconcile(client->in);
	return code && !is_given(client->in, "force") ? code : resume_billing(client);
}

enum exit_code cmd_resume(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *status = NULL;
	enum exit_code code = client_open(in, &client);
	struct waits w;

	if (!code && client.json)
		return usage_error(in, "resume has no JSON output; `pinfold status --json` shows "
				       "what waits");
	if (!code)
		code = client_call(&client, "GET", "/v1/status", NULL, &status);
	if (code)
		return code;
	if (!json_object_get(status, "clock_in_doubt")) {
		(void)fputs("pinfold: This needs an operator's key.\n", stderr);
		return EXIT_FAILED;
	}
	w = read_waits(&client, status);
	if (!(w.restored || w.clock) && !w.billing && w.held_back == 0) {
		puts("Nothing waits.");
		return EXIT_DONE;
	}
	print_waits(in->mem, status, &w);
	(void)fflush(stdout);
	code = w.billing ? show_paused_billing(&client) : EXIT_DONE;
	if (code)
		return code;
	if (!operator_agrees(in, "Resume now?")) {
		(void)fputs("Nothing was changed. To resume, run this command with --yes.\n",
			    stderr);
		return EXIT_FAILED;
	}
	return end_waits(&client, &w);
}
