#include "cli/outcome.h"

#include <stdarg.h>
#include <string.h>

#include "cli/table.h"

/* "{}" stands for the argument. */
struct outcome {
	const char *words, *text;
};

static const struct outcome for_each_argument[] = {
	{ "pin update", "Updated pin {}." },
	{ "pin retry", "Retrying the failed copies of pin {}." },
	{ "pin rm", "Removed pin {}." },
	{ "node set", "Updated node {}." },
	{ "node drain", "Started to drain node {}." },
	{ "node pause", "Paused node {}; it gets no new copies." },
	{ "node resume", "Returned node {} to service." },
	{ "node gc", "Scheduled a garbage collection on node {}." },
	{ "node unbind", "Unbound node {} from its worker." },
	{ "node rm", "Removed node {}." },
	{ "key revoke", "Revoked key {}." },
	{ "session revoke", "Revoked session {}." },
	{ "owner set", "Updated owner {}." },
	{ "owner rm", "Closed owner {}." },
	{ "deny add", "Added {} to the deny list." },
	{ "deny rm", "Removed {} from the deny list." },
	{ "throttle rm", "Removed the throttle of prefix {}." },
};

static const struct outcome for_the_command[] = {
	{ "follow add", "Following {}." },
	{ "node add", "Added the node." }, /* its URL may hold a password */
	{ "key rotate", "Rotated key {}." },
	{ "logout", "Signed out." },
	{ "totp disable", "Removed the second factor." },
	{ "role add", "Granted the roles to {}." },
	{ "policy set", "Replaced the policy." },
	{ "policy rm", "Removed the policy." },
	{ "audit erase", "Erased the personal fields in the audit records of {}." },
	{ "usage recompute", "Recomputed the daily usage." },
	{ "price rm", "Removed the selected versions of price {}." },
	{ "price assign", "Assigned price {}." },
	{ "invoice void", "Voided {}." },
	{ "invoice mark-paid", "Recorded the payment for {}." },
	{ "invoice write-off", "Wrote off invoice {}." },
	{ "invoice undo", "Undid the entry on invoice {}." },
	{ "account set", "Updated the billing details." },
	{ "seller set", "Updated the seller's details." },
	{ "webhook add", "Added the webhook." },
	{ "webhook rotate", "Rotated the secret of webhook {}." },
	{ "webhook replay", "Queued the messages of webhook {} again." },
	{ "webhook rm", "Removed webhook {}." },
	{ "throttle add", "Throttled prefix {}." },
};

/* What to do if the outcome is unknown, for the commands that cannot always repeat their request. */
static const struct outcome if_unknown[] = {
	{ .words = "pin add", .text = "Check `pinfold pin ls` before you repeat the command." },
	{ .words = "pin rm", .text = "Check `pinfold pin ls`, or run the command again." },
	{ .words = "deny add", .text = "Check `pinfold deny ls`, or run the command again." },
	{ .words = "key create",
	  .text = "If `pinfold key ls` shows a new key, revoke it. Then run the command again." },
	{ .words = "key rotate",
	  .text = "The old secret may now expire after the overlap. Create a new key, or rotate "
		  "again, which ends the old secret at once." },
	{ .words = "webhook add",
	  .text = "If `pinfold webhook ls` shows the webhook, get a secret with `pinfold webhook "
		  "rotate`." },
	{ .words = "webhook rotate", .text = "Run the command again to get a secret." },
	{ .words = "invoice credit",
	  .text = "Look for the credit note in `pinfold invoice ls` before you repeat the "
		  "command." },
	{ .words = "login", .text = "Run the command again. An unused session expires by itself." },
	{ .words = "console", .text = "Run the command again. An unused link expires by itself." },
	{ .words = "link", .text = "Run the command again. An unused link expires by itself." },
	{ .words = "totp enable", .text = "Run the command again." },
	{ .words = "totp confirm",
	  .text = "If TOTP is enabled now, its recovery codes are lost. Run `pinfold totp "
		  "disable` and set it up again." },
};

void say_outcome_unknown(const struct invocation *in)
{
	const char *advice = "Check that before you repeat the command.";

	for (size_t i = 0; i < ARRAY_LEN(if_unknown); i++)
		if (strcmp(if_unknown[i].words, in->command->words) == 0)
			advice = if_unknown[i].text;
	(void)fprintf(stderr, "The outcome is unknown: the server may have made the change. %s\n",
		      advice);
}

void say_done(const struct invocation *in, const char *fmt, ...)
{
	va_list ap;

	if (is_given(in, "json") || is_given(in, "quieter"))
		return;
	(void)fflush(stdout);
	va_start(ap, fmt);
	(void)vfprintf(stderr, fmt, ap);
	va_end(ap);
	(void)fputc('\n', stderr);
}

static void say_from(const struct invocation *in, const struct outcome *table, size_t n,
		     const char *argument)
{
	for (const struct outcome *o = table; o < table + n; o++) {
		const char *hole = strstr(o->text, "{}");

		if (strcmp(o->words, in->command->words) != 0)
			continue;
		if (hole)
			say_done(in, "%.*s%s%s", (int)(hole - o->text), o->text,
				 text_cleaned(argument, in->mem), hole + 2);
		else
			say_done(in, "%s", o->text);
	}
}

void say_outcome_for(const struct invocation *in, const char *argument)
{
	say_from(in, for_each_argument, ARRAY_LEN(for_each_argument), argument);
}

void say_outcome(const struct invocation *in)
{
	say_from(in, for_the_command, ARRAY_LEN(for_the_command), in->n_args ? in->args[0] : "");
}
