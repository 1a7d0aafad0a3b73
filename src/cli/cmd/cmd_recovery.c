/* The commands that follow a restore or a jump of the clock. */
#include "cli/cmd/cmd_recovery.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/ask.h"
#include "cli/client_pages.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/outcome.h"
#include "cli/progress.h"
#include "model/lost_found.h"
#include "model/pin_settings.h"
#include "model/time_text.h"
#include "json/json_reader.h"

/* ---- status ---- */

static const char *outstanding_nodes(struct arena *mem, const json_t *reply)
{
	const json_t *nodes = json_object_get(reply, "outstanding");
	const char *list = "";

	for (size_t i = 0; i < json_array_size(nodes); i++)
		list = arena_printf(mem, "%s%s%s", list, i ? ", " : "",
				    text_cleaned(member_peer(mem, json_array_get(nodes, i)), mem));
	return list;
}

json_int_t held_back_beside_entries(const json_t *status)
{
	const json_int_t all = json_integer_value(json_object_get(status, "held_back"));

	if (!json_object_get(status, "restored"))
		return all;
	return all - json_integer_value(json_object_get(status, "lost_found"));
}

bool warn_of_outstanding(struct arena *mem, const json_t *reply, const char *consequence)
{
	const char *nodes = outstanding_nodes(mem, reply);

	if (*nodes)
		(void)fprintf(stderr,
			      "warning: These nodes are outstanding: they have not been checked "
			      "since the restore, so %s: %s\n",
			      consequence, nodes);
	return *nodes;
}

/* ---- adopting ---- */

struct adoption {
	struct client *client;
	json_t *batch;    /* the lines that were sent last */
	json_t *entries;  /* for each of them, the id of its entry or null */
	struct buf moved; /* the lines that remove the entries of adopted CIDs */
	uint64_t sent, adopted, refused, left;
	struct progress progress;
};

static void take_result(void *ctx, const json_t *result)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct adoption *a = ctx;
	const size_t line = (size_t)json_integer_value(json_object_get(result, "line"));

	if (json_integer_value(json_object_get(result, "status")) / 100 == 2) {
		const char *entry = json_string_value(json_array_get(a->entries, line - 1));

		if (entry)
			buf_printf(&a->moved, "{\"id\":\"%s\"}\n", entry);
		a->adopted++;
		return;
	}
	a->refused++;
	progress_clear(&a->progress);
	(void)fprintf(
		stderr, "pinfold: %s: %s\n",
		member(mem, json_array_get(a->batch, line - 1), "cid", "?"),
		text_cleaned(member(mem, json_object_get(result, "error"), "detail", "refused"),
			     mem));
}

static void take_removal(void *ctx, const json_t *result)
{
	const json_int_t status = json_integer_value(json_object_get(result, "status"));

	((struct adoption *)ctx)->left += status / 100 != 2 && status != 404;
}

static enum exit_code remove_moved(struct adoption *a)
{
	const char *owner = a->client->owner;
	enum exit_code code;

	if (a->moved.len == 0)
		return EXIT_DONE;
	a->client->owner = LOST_FOUND;
	code = client_post_lines(a->client, "/v1/bulk/delete", buf_slice(&a->moved), take_removal,
				 a);
	a->client->owner = owner;
	buf_free(&a->moved);
	return code;
}

/* Asks for as many replicas as there are copies, so that none of them is surplus.  The gateway is off,
 * because the pins that the store has lost may have opted out of it. */
static enum exit_code adopt_page(struct adoption *a, const json_t *copies)
{
	CLEANUP(buf_free) struct buf body = { 0 };
	const json_t *previous = NULL;

	json_array_clear(a->batch);
	json_array_clear(a->entries);
	for (size_t i = 0; i < json_array_size(copies); i++) {
		json_t *cid = json_object_get(json_array_get(copies, i), "cid");
		json_int_t n =
			json_integer_value(json_object_get(json_array_get(copies, i), "replicas"));
		json_t *entry = json_object_get(json_array_get(copies, i), "entry");
		json_t *line;
		char *text;

		if (!cid || json_equal(cid, previous))
			continue;
		previous = cid;
		line = json_pack("{sO s[s] s{ss} s{si sI}}", "cid", cid, "tags", "adopted", "meta",
				 PIN_META_GATEWAY, "off", "replicas", "min", 1, "max",
				 n > 0 ? n : 1);
		if (entry)
			json_object_set(line, "mode",
					json_object_get(json_array_get(copies, i), "mode"));
		json_object_set_new(line, "key", json_string(client_new_key(a->client)));
		json_array_append(a->entries, entry ? entry : json_null());
		text = json_dumps(line, JSON_COMPACT);
		buf_printf(&body, "%s\n", text);
		free(text);
		json_array_append_new(a->batch, line);
	}
	a->sent += json_array_size(a->batch);
	return body.len == 0 ? EXIT_DONE
			     : client_post_lines(a->client, "/v1/bulk/create", buf_slice(&body),
						 take_result, a);
}

enum exit_code adopt_held_back(struct client *client)
{
	CLEANUP(json) json_t *batch = json_array(), *entries = json_array(), *summary = NULL;
	CLEANUP(pages)
	struct pages pages = { .client = client, .path = "/v1/drift/held-back?limit=1000" };
	struct adoption a = { .client = client, .batch = batch, .entries = entries };
	enum exit_code code = EXIT_DONE;

	progress_start(&a.progress);
	while (!code && pages_next(&pages)) {
		code = adopt_page(&a, json_object_get(pages.page, "copies"));
		if (!code)
			code = remove_moved(&a);
		progress_show(&a.progress, a.adopted, a.refused, -1);
	}
	code = code ? code : pages.code;
	progress_clear(&a.progress);
	buf_free(&a.moved);
	if (a.left > 0)
		(void)fprintf(stderr,
			      "warning: %" PRIu64
			      " adopted entries could not be removed from " LOST_FOUND ".\n",
			      a.left);
	summary = json_pack("{sI sI}", "adopted", (json_int_t)a.adopted, "refused",
			    (json_int_t)a.refused);
	if (client->json)
		print_json(summary);
	else
		printf("Created %s for %s, with the tag \"adopted\" and the gateway off; %" PRIu64
		       " were refused.\n",
		       counted(a.adopted, "pin").text, client->owner, a.refused);
	return code ? code : a.adopted < a.sent ? EXIT_FAILED : EXIT_DONE;
}

/* ---- billing and the clock ---- */

bool operator_agrees(const struct invocation *in, const char *question)
{
	char answer[16] = "";

	if (is_given(in, "yes"))
		return true;
	(void)fflush(stdout);
	if (!isatty(STDIN_FILENO))
		return false;
	(void)fprintf(stderr, "%s [y/N] ", question);
	return fgets(answer, sizeof(answer), stdin) && (*answer == 'y' || *answer == 'Y');
}

static bool warn_of_months(const struct invocation *in, const json_t *months)
{
	const char *list = "";

	for (size_t i = 0; i < json_array_size(months); i++)
		list = arena_printf(in->mem, "%s%s%.*s", list, i ? ", " : "",
				    SLICE_FMT(json_slice(json_array_get(months, i))));
	if (*list)
		(void)fprintf(stderr,
			      is_given(in, "skip-months")
				      ? "These months will count as invoiced: %s.\n"
				      : "These months will be invoiced now: %s. If they were "
					"invoiced after the backup, add --skip-months.\n",
			      list);
	return *list;
}

static bool show_open(struct client *client, const json_t *open)
{
	static const struct column columns[] = {
		{ "OWNER", "owner" },
		{ "!NUMBER", "number" },
		{ "STATUS", "status", COLUMN_STATE },
		{ ">TOTAL", "total" },
		{ "CURRENCY", "currency" },
		{ "DUE", "due" },
		{ "PROVIDER", "provider" },
	};
	const json_t *invoices = json_object_get(open, "invoices");

	print_rows(client, invoices, columns, ARRAY_LEN(columns));
	if (json_array_size(invoices) == 0)
		say_empty(client, "no open invoices");
	if (!warn_of_months(client->in, json_object_get(open, "months")) &&
	    json_array_size(invoices) == 0)
		return false;
	(void)fflush(stdout);
	if (!is_given(client->in, "yes"))
		(void)fputs("Invoices may have been paid since the backup. Record manual payments "
			    "first, with `pinfold invoice mark-paid NUMBER --owner OWNER`.\n",
			    stderr);
	return true;
}

enum exit_code show_paused_billing(struct client *client)
{
	CLEANUP(json) json_t *open = NULL;
	enum exit_code code = client_call(client, "GET", "/v1/billing/open-invoices", NULL, &open);

	if (!code)
		show_open(client, open);
	return code;
}

/* Invoices may have been issued after the backup, so there is no safe default. */
static enum exit_code ask_for_serial(struct client *client, json_t *body)
{
	CLEANUP(json) json_t *open = NULL;
	const enum exit_code code =
		client_find_if_allowed(client, "/v1/billing/open-invoices", &open);
	const char *known = member(client->in->mem, open, "lowest_last_serial", NULL);
	char answer[24] = "";

	if (!known)
		return code;
	if (isatty(STDIN_FILENO) && !is_given(client->in, "yes")) {
		(void)fprintf(stderr,
			      "The last serial number that was issued (%s, if there was no invoice "
			      "after the backup): ",
			      known);
		if (fgets(answer, sizeof(answer), stdin) && isdigit((unsigned char)*answer) &&
		    answer[strspn(answer, "0123456789")] == '\n') {
			json_object_set_new(body, "last_serial",
					    json_integer(strtoll(answer, NULL, 10)));
			return EXIT_DONE;
		}
	}
	(void)fprintf(stderr,
		      "pinfold: Billing stays paused until you confirm the last serial number that "
		      "was issued; `pinfold invoice reconcile` finds those that the providers "
		      "know. If there was no invoice after the backup, run `pinfold resume "
		      "--last-serial %s --yes`.\n",
		      known);
	return EXIT_FAILED;
}

enum exit_code resume_billing(struct client *client)
{
	struct invocation *in = client->in;
	CLEANUP(json) json_t *reply = NULL;
	CLEANUP(json)
	json_t *body = json_pack("{sbsb}", "skip_months", is_given(in, "skip-months"), "force",
				 is_given(in, "force"));
	enum exit_code code = ask_build(
		in, &(struct ask_member){ "last-serial", "last_serial", ASK_NUMBER }, 1, body);

	if (!code && !is_given(in, "last-serial"))
		code = ask_for_serial(client, body);
	if (!code)
		code = client_call(client, "POST", "/v1/billing/resume", body, &reply);
	if (!code)
		(void)fprintf(stderr,
			      "Billing has resumed. Debtors whose grace starts again: %s.\n",
			      member(in->mem, reply, "debtors", "?"));
	return code;
}

enum exit_code cmd_billing_resume(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *open = NULL;
	enum exit_code code = client_open(in, &client);

	if (!code)
		code = client_call(&client, "GET", "/v1/billing/open-invoices", NULL, &open);
	if (code)
		return code;
	if (!json_is_true(json_object_get(open, "paused"))) {
		(void)fputs("Billing is not paused by a restore.\n", stderr);
		return EXIT_DONE;
	}
	if (!show_open(&client, open) || operator_agrees(in, "Resume billing now?"))
		return resume_billing(&client);
	(void)fputs("Billing stays paused. To resume it, run this command with --yes.\n", stderr);
	return EXIT_FAILED;
}

enum exit_code confirm_clock(struct client *client, bool compare)
{
	CLEANUP(json) json_t *body = json_object(), *reply = NULL;
	char now[TIME_TEXT_MAX];
	enum exit_code code;
	struct clock clock;

	clock_init_system(&clock);
	time_text_ms(clock_wall_us(&clock), now);
	if (compare)
		json_object_set_new(body, "time", json_string(now));
	code = client_call(client, "POST", "/v1/clock/confirm", body, &reply);
	if (!code && client->json)
		print_json(reply);
	else if (!code)
		printf("Confirmed that the time is %s.\n",
		       member(client->in->mem, reply, "time", "?"));
	return code;
}

enum exit_code cmd_clock_confirm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);

	return code ? code : confirm_clock(&client, !is_given(in, "force"));
}

enum exit_code cmd_store_open(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = client_open(in, &client);

	if (!code)
		code = client_call(&client, "POST", "/v1/store/open", NULL, &reply);
	if (code)
		return code;
	if (client.json)
		print_json(reply);
	say_done(in, "The service is open.");
	return EXIT_DONE;
}
