/* `pinfold offsite status`, `sync` and `rm`, which ask a server. */
#include <unistd.h>

#include "base/clock.h"
#include "cli/client.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/commands.h"
#include "cli/progress.h"
#include "cli/table.h"

#define POLL_US 200000

static uint64_t count_of(const json_t *status, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(status, name));
}

static void print_line(const char *head, const char *text, struct arena *mem)
{
	if (*text)
		printf("%-12s %s\n", head, text_cleaned(text, mem));
}

static const char *backup_text(const json_t *status, struct arena *mem)
{
	const char *backups = member(mem, status, "backups", "");

	if (strcmp(backups, "no_key") == 0)
		return "none, because offsite.backup_key is not set";
	if (strcmp(backups, "on") != 0)
		return "none; back up the database separately";
	if (json_object_get(status, "backup_error"))
		return arena_printf(mem, "failed: %s", member(mem, status, "backup_error", ""));
	return member_when(mem, status, "last_backup");
}

static const char *other_writer_text(const json_t *status, struct arena *mem)
{
	const char *host = member(mem, status, "other_writer", "");

	return *host ? arena_printf(mem, "another installation, on %s", host) : "";
}

static const char *deletions_text(const json_t *status, const char *subject, struct arena *mem)
{
	const char *hold = member(mem, status, "deletions_wait_for", "");

	return *hold ? arena_printf(mem, "%swait for %s", subject, hold) : "";
}

static void print_status(const struct client *client, const json_t *status)
{
	static const char *const others[][3] = {
		{ "damaged", "pins_damaged", "" },
		{ "not written", "pins_left_out", " of owners that are left out" },
		{ "not written", "pins_other_zone", " whose zones do not include offsite.zone" },
		{ "denied", "pins_denied", "" },
		{ "waiting", "pins_over_quota",
		  " of owners whose removed content there exceeds their byte quota" },
	};
	struct arena *mem = client->in->mem;
	const char *backlog = "none";

	if (client->json) {
		print_json(status);
		return;
	}
	if (count_of(status, "backlog") > 0)
		backlog = arena_printf(mem, "%s, the oldest from %s",
				       counted(count_of(status, "backlog"), "CID").text,
				       member_when(mem, status, "backlog_since"));
	print_line("url", member(mem, status, "url", ""), mem);
	print_line("written",
		   arena_printf(mem, "%s, %s",
				counted(count_of(status, "pins_written"), "pin").text,
				counted(count_of(status, "cids"), "CID").text),
		   mem);
	print_line("size",
		   arena_printf(mem, "%s, of which %s is removed content",
				member_size(mem, status, "bytes"),
				member_size(mem, status, "ended_bytes")),
		   mem);
	print_line("backlog",
		   arena_printf(mem, "%s%s", backlog,
				json_is_true(json_object_get(status, "searching"))
					? "; more may be found"
					: ""),
		   mem);
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (count_of(status, others[i][1]) > 0)
			print_line(others[i][0],
				   arena_printf(mem, "%s%s",
						counted(count_of(status, others[i][1]), "pin").text,
						others[i][2]),
				   mem);
	print_line("over quota", member_list(mem, status, "over_quota_owners"), mem);
	print_line("damaged CIDs", member_list(mem, status, "damaged_cids"), mem);
	if (count_of(status, "abandoned") > 0)
		print_line("abandoned",
			   arena_printf(mem, "%s, %s: %s",
					counted(count_of(status, "abandoned"), "CID").text,
					member_size(mem, status, "abandoned_bytes"),
					member_list(mem, status, "abandoned_cids")),
			   mem);
	print_line("deletions", deletions_text(status, "", mem), mem);
	print_line("written by", other_writer_text(status, mem), mem);
	print_line("store backup", backup_text(status, mem), mem);
	print_line("last check", member_when(mem, status, "last_check"), mem);
	print_line("error", member(mem, status, "error", ""), mem);
}

static enum exit_code read_status(struct client *client, json_t **status)
{
	json_decref(TAKE(*status));
	return client_call(client, "GET", "/v1/offsite", NULL, status);
}

enum exit_code cmd_offsite_status(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *status = NULL;
	enum exit_code code = client_open(in, &client);

	if (!code)
		code = read_status(&client, &status);
	if (!code)
		print_status(&client, status);
	return code;
}

static bool is_syncing(const json_t *status)
{
	return json_is_true(json_object_get(status, "syncing"));
}

static bool is_removing(const json_t *status)
{
	return json_array_size(json_object_get(status, "removing")) > 0;
}

/* After a fire the mark of the lost server is still there. */
static bool awaits_take_over(const json_t *status)
{
	if (json_object_get(status, "error") || json_object_get(status, "other_writer_active"))
		return false;
	return json_object_get(status, "other_writer") != NULL;
}

static bool is_backing_up(const json_t *status)
{
	return json_is_true(json_object_get(status, "backing_up")) &&
	       !json_object_get(status, "backup_error");
}

static const char *cause_of_wait(const json_t *status, struct arena *mem)
{
	const char *cause = deletions_text(status, "Deletions ", mem);

	if (json_object_get(status, "other_writer"))
		cause = arena_printf(mem, "The copy is written by %s.",
				     other_writer_text(status, mem));
	return member(mem, status, "error", cause);
}

/* EXIT_FAILED at the time limit. */
static enum exit_code wait_while(struct client *client, typeof(is_syncing) *is_busy,
				 int64_t until_us, json_t **status)
{
	enum exit_code code = read_status(client, status);
	const uint64_t first = count_of(*status, "sent_bytes");
	struct progress progress;

	progress_start(&progress);
	while (!code && is_busy(*status) && mono_us() < until_us) {
		if (count_of(*status, "sent_bytes") > first)
			progress_show_bytes(&progress, count_of(*status, "sent_bytes") - first, 0);
		usleep(POLL_US);
		code = read_status(client, status);
	}
	progress_clear(&progress);
	if (code || !is_busy(*status))
		return code;
	(void)fprintf(stderr, "pinfold: The time limit is reached, and the server continues. %s\n",
		      text_cleaned(cause_of_wait(*status, client->in->mem), client->in->mem));
	return EXIT_FAILED;
}

static const char *problem_of(const json_t *status, struct arena *mem)
{
	const char *problem = NULL;

	if (json_object_get(status, "other_writer") && !json_object_get(status, "error"))
		return arena_printf(mem,
				    "it is written by %s. If that is a rehearsal, stop it. To "
				    "write from here again, run "
				    "`pinfold offsite sync --take-over`.",
				    other_writer_text(status, mem));
	if (count_of(status, "pins_over_quota") > 0)
		problem = "some pins wait because of their owner's quota";
	if (count_of(status, "pins_damaged") > 0)
		problem = arena_printf(mem, "damaged files cannot be written again: %s",
				       member_list(mem, status, "damaged_cids"));
	return member(mem, status, "error", member(mem, status, "backup_error", problem));
}

static enum exit_code run_sync(struct client *client, json_t *body, int64_t until_us,
			       json_t **status)
{
	const enum exit_code code = client_call(client, "POST", "/v1/offsite/sync", body, NULL);

	return code ? code : wait_while(client, is_syncing, until_us, status);
}

static enum exit_code sync_after_take_over(struct client *client, json_t *body, int64_t until_us,
					   json_t **status)
{
	struct arena *mem = client->in->mem;
	enum exit_code code;

	(void)fprintf(stderr,
		      "The off-site copy is marked by %s. Waiting up to ten minutes to see whether "
		      "that one still runs. If it is "
		      "gone for good, --take-over skips the wait.\n",
		      text_cleaned(other_writer_text(*status, mem), mem));
	code = wait_while(client, awaits_take_over, until_us, status);
	return code || json_object_get(*status, "other_writer")
		       ? code
		       : run_sync(client, body, until_us, status);
}

enum exit_code cmd_offsite_sync(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	CLEANUP(json) json_t *body = json_pack("{s[]}", "cids"), *status = NULL;
	enum exit_code code = client_open(in, &client);
	const int64_t until_us = wait_end(in);
	const char *problem;

	if (is_given(in, "take-over"))
		json_object_set_new(body, "take_over", json_true());
	for (size_t i = 0; i < in->n_args; i++)
		json_array_append_new(
			json_object_get(body, "cids"),
			json_string(text_cleaned(plain_cid(in->args[i], in->mem), in->mem)));
	if (!code)
		code = run_sync(&client, body, until_us, &status);
	if (!code && awaits_take_over(status))
		code = sync_after_take_over(&client, body, until_us, &status);
	if (code)
		return code;
	print_status(&client, status);
	problem = problem_of(status, in->mem);
	if (problem)
		(void)fprintf(stderr, "pinfold: The off-site copy is not complete: %s\n",
			      text_cleaned(problem, in->mem));
	return problem ? EXIT_FAILED : EXIT_DONE;
}

/* The files are deleted, so this never fails the command. */
static void await_backup(struct client *client, int64_t until_us)
{
	CLEANUP(json) json_t *status = NULL;

	if (wait_while(client, is_backing_up, until_us, &status) ||
	    json_object_get(status, "backing_up"))
		(void)fputs("warning: The new backup of the store is not written yet. Until then, "
			    "`pinfold offsite "
			    "check` may report the deleted content as missing.\n",
			    stderr);
}

/* True if files of the CID may be left. */
static bool report_other_folders(const json_t *reply, const char *cid, struct arena *mem)
{
	const char *folders = member_list(mem, reply, "other_folders"),
		   *error = member(mem, reply, "other_folders_error", "");

	(void)fflush(stdout);
	if (*folders)
		(void)fprintf(stderr,
			      "pinfold: The folders of other stores still have %s: %s. Run this "
			      "command on those installations, or delete "
			      "FOLDER/content/%s/ and FOLDER/index/%s/ yourself.\n",
			      cid, text_cleaned(folders, mem), cid, cid);
	if (*error)
		(void)fprintf(stderr,
			      "pinfold: Cannot look for %s in the folders of other stores: %s. Run "
			      "this command again.\n",
			      cid, text_cleaned(error, mem));
	return *folders || *error;
}

enum exit_code cmd_offsite_rm(struct invocation *in)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code code = client_open(in, &client);
	bool is_left = false;

	for (size_t i = 0; i < in->n_args && !code; i++) {
		const char *cid = client_escape(&client, plain_cid(in->args[i], in->mem));
		CLEANUP(json) json_t *reply = NULL, *status = NULL;

		code = client_call(&client, "DELETE",
				   arena_printf(in->mem, "/v1/offsite/content/%s", cid), NULL,
				   &reply);
		if (!code)
			code = wait_while(&client, is_removing,
					  mono_us() + given_duration(in, "timeout", US_PER_MIN),
					  &status);
		if (code)
			break;
		if (client.json)
			print_json(reply);
		else if (count_of(reply, "bytes") > 0)
			printf("Deleted %s (%s) from the off-site copy.\n", cid,
			       member_size(in->mem, reply, "bytes"));
		else
			printf("The off-site copy has no files of %s.\n", cid);
		is_left |= report_other_folders(reply, cid, in->mem);
	}
	if (!code)
		await_backup(&client, mono_us() + given_duration(in, "timeout", US_PER_MIN));
	return !code && is_left ? EXIT_FAILED : code;
}
