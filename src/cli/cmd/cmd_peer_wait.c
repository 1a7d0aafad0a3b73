#include "cli/cmd/cmd_peer_wait.h"

#include <inttypes.h>
#include <poll.h>

#include "base/clock.h"
#include "base/counted.h"
#include "cli/cmd/cmd_pin.h"
#include "cli/cmd/peer_dependents.h"
#include "cli/commands.h"
#include "cli/listing.h"
#include "cli/progress.h"

#define POLL_MS    250
#define STALLED_US (30 * US_PER_S) /* without progress, before a drain suggests where to look */

enum exit_code peer_check_wait(const struct invocation *in)
{
	if (is_given(in, "timeout") && !is_given(in, "wait"))
		return usage_error(in, "--timeout requires --wait.");
	return EXIT_DONE;
}

typedef enum exit_code peer_fn(struct client *client, const char *peer, int64_t until_us);

static enum exit_code for_each_peer(struct invocation *in, peer_fn *run)
{
	CLEANUP(client_close) struct client client = { 0 };
	enum exit_code worst = client_open(in, &client);
	int64_t until_us = wait_end(in);

	if (worst)
		return worst;
	for (size_t i = 0; i < in->n_args && worst != EXIT_UNREACHABLE; i++) {
		enum exit_code code = run(&client, in->args[i], until_us);

		worst = code ? code : worst;
	}
	return worst;
}

static const char *peer_path(struct client *client, const char *peer, const char *suffix)
{
	return arena_printf(client->in->mem, "/v1/peers/%s%s", client_escape(client, peer), suffix);
}

static uint64_t count(const json_t *object, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(object, name));
}

static bool member_is(const json_t *object, const char *name, const char *value)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text && strcmp(text, value) == 0;
}

/* ---- drain ---- */

static enum exit_code copies_left(struct client *client, const char *path, uint64_t *left)
{
	CLEANUP(json) json_t *peer = NULL;
	enum exit_code code = client_call(client, "GET", path, NULL, &peer);
	const json_t *copies = json_object_get(peer, "copies");

	if (code)
		return code;
	if (!copies || !member_is(peer, "wish", "draining")) {
		(void)fprintf(stderr, "pinfold: %s\n",
			      copies ? "The node is no longer draining."
				     : "The server does not report copy counts.");
		return EXIT_FAILED;
	}
	*left = count(copies, "pinned") + count(copies, "pending") + count(copies, "leaving");
	return EXIT_DONE;
}

static void print_stuck(struct client *client, const char *peer, uint64_t left)
{
	(void)fprintf(stderr,
		      "Node %s still has %s. The drain continues; `pinfold drift` shows copies "
		      "that are moving or that no other node can take. A last copy stays until its "
		      "replacement has been read whole.\n",
		      peer, counted(left, "copy|copies").text);
	print_drain_blockers(client, peer);
}

static enum exit_code wait_drained(struct client *client, const char *peer, int64_t until_us)
{
	const char *path = peer_path(client, peer, "?copies=true");
	uint64_t most = 0, left = 0, before = 0;
	int64_t hint_at = INT64_MAX;
	struct progress progress;
	enum exit_code code;

	progress_start(&progress);
	for (;;) {
		int64_t asked_us = mono_us();

		code = copies_left(client, path, &left);
		if (code || left == 0 || asked_us >= until_us)
			break;
		most = left > most ? left : most;
		if (left != before)
			hint_at = asked_us + STALLED_US;
		if (asked_us >= hint_at) {
			progress_clear(&progress);
			print_stuck(client, peer, left);
			hint_at = INT64_MAX;
		}
		before = left;
		progress_show(&progress, most - left, 0, (double)(most - left) / (double)most);
		/* Counting reads the peer's rows: spend at most a fifth of the time on it. */
		poll(NULL, 0, POLL_MS + (int)(4 * (mono_us() - asked_us) / US_PER_MS));
	}
	progress_clear(&progress);
	if (code)
		return code;
	if (left > 0) {
		print_stuck(client, peer, left);
		return EXIT_FAILED;
	}
	(void)fprintf(stderr,
		      "Node %s is empty. Remove it with `pinfold node rm %s`.\nBefore you erase "
		      "it, `pinfold node verify --deep` on the other nodes shows that their copies "
		      "are whole.\n",
		      peer, peer);
	return EXIT_DONE;
}

enum exit_code peer_wait_drained(struct invocation *in)
{
	return for_each_peer(in, wait_drained);
}

/* ---- verify ---- */

static bool is_running(const json_t *report)
{
	return report && !member_is(report, "state", "done") &&
	       !member_is(report, "state", "failed");
}

static enum exit_code print_verification(struct client *client, const char *name,
					 const json_t *peer)
{
	const json_t *report = json_object_get(peer, "verification");
	uint64_t lost = count(report, "lost"), repaired = count(report, "repaired");
	const json_t *deep = json_object_get(report, "deep");
	bool done = member_is(report, "state", "done");

	if (client->json)
		print_json(peer);
	else if (done)
		printf("node %s: %s found (%" PRIu64 " foreign, %" PRIu64 " stray), %" PRIu64
		       " lost, %" PRIu64 " repaired\n",
		       name, counted(count(report, "found"), "pin").text, count(report, "foreign"),
		       count(report, "stray"), lost, repaired);
	if (done && deep && !client->json)
		printf("node %s: %s read; %s intact, %" PRIu64 " damaged, %" PRIu64
		       " repaired, %" PRIu64 " not checked\n",
		       name, member_size(client->in->mem, deep, "bytes"),
		       counted(count(deep, "intact"), "copy|copies").text, count(deep, "damaged"),
		       count(deep, "repaired"), count(deep, "skipped"));
	if (done && count(deep, "still_damaged") > 0) {
		(void)fprintf(stderr,
			      "pinfold: node %s: %s not repaired yet. The repair is retried; see "
			      "`pinfold drift`.\n",
			      name,
			      counted(count(deep, "still_damaged"),
				      "damaged copy is|damaged copies are")
				      .text);
		return EXIT_FAILED;
	}
	if (done && repaired >= lost)
		return EXIT_DONE;
	(void)fprintf(
		stderr, "pinfold: node %s: %s\n", name,
		done ? "Some lost pins are not repaired yet. They are retried; see `pinfold drift`."
		: is_running(report) ? "The check is still running."
		: report ? "The check failed: the node went down or could not list its pins."
			 : "The server restarted during the check. Run it again.");
	return EXIT_FAILED;
}

static const char *verify_path(struct client *client)
{
	const char *store = given(client->in, "acknowledge");
	const bool deep = is_given(client->in, "deep");

	if (!store)
		return deep ? "/verify?deep=true" : "/verify";
	return arena_printf(client->in->mem, "/verify?acknowledge=%s%s",
			    client_escape(client, store), deep ? "&deep=true" : "");
}

static enum exit_code verify(struct client *client, const char *name, int64_t until_us)
{
	CLEANUP(json) json_t *peer = NULL;
	const char *path = peer_path(client, name, "");
	const char *order = verify_path(client);
	enum exit_code code =
		client_call(client, "POST", peer_path(client, name, order), NULL, &peer);
	struct progress progress;

	if (!code && !is_given(client->in, "wait")) {
		if (client->json)
			print_json(peer);
		else
			printf("Started the check of node %s. Use --wait to see its result.\n",
			       name);
		return EXIT_DONE;
	}
	progress_start(&progress);
	while (!code && is_running(json_object_get(peer, "verification")) && mono_us() < until_us) {
		const json_t *deep = json_object_get(json_object_get(peer, "verification"), "deep");
		const uint64_t read = count(deep, "bytes"), used = count(peer, "used_bytes");

		if (deep) /* blocks that copies share are read for each */
			progress_show_hashed(&progress, read, read < used ? used : 0);
		poll(NULL, 0, POLL_MS);
		json_decref(peer);
		peer = NULL;
		code = client_call(client, "GET", path, NULL, &peer);
	}
	progress_clear(&progress);
	return code ? code : print_verification(client, name, peer);
}

enum exit_code cmd_peer_verify(struct invocation *in)
{
	enum exit_code code = peer_check_wait(in);

	return code ? code : for_each_peer(in, verify);
}

/* ---- garbage collection ---- */

#define UNSEEN_US (15 * US_PER_S) /* after which an order counts as lost with its worker */

static enum exit_code print_collection(struct client *client, const char *name, const json_t *peer)
{
	const json_t *report = json_object_get(peer, "collection");
	struct arena *mem = client->in->mem;
	const bool ok = member_is(report, "state", "done");

	if (client->json)
		print_json(peer);
	else if (ok)
		printf("Node %s has removed %s.\n", name,
		       counted(count(report, "blocks"), "block").text);
	if (!ok)
		(void)fprintf(stderr, "pinfold: The collection on node %s has failed: %s\n", name,
			      text_cleaned(member(mem, report, "error", "see its worker's log"),
					   mem));
	return ok ? EXIT_DONE : EXIT_FAILED;
}

/* `previous` is when the collection before this one has finished. */
static enum exit_code await_collection(struct client *client, const char *name,
				       const char *previous, int64_t until_us)
{
	const char *path = peer_path(client, name, "");
	int64_t seen_at = mono_us();
	bool has_said_postponed = false;

	while (mono_us() < until_us && mono_us() - seen_at < UNSEEN_US) {
		CLEANUP(json) json_t *peer = NULL;
		const json_t *report;
		enum exit_code code;

		poll(NULL, 0, POLL_MS);
		code = client_call(client, "GET", path, NULL, &peer);
		if (code)
			return code;
		report = json_object_get(peer, "collection");
		if (member_is(report, "state", "running") ||
		    member_is(report, "state", "postponed"))
			seen_at = mono_us();
		else if (report && !member_is(report, "finished", previous))
			return print_collection(client, name, peer);
		if (member_is(report, "state", "postponed") && !has_said_postponed) {
			(void)fputs(
				"The collection waits for a fetch whose blocks it would delete.\n",
				stderr);
			has_said_postponed = true;
		}
	}
	(void)fprintf(stderr, "pinfold: %s\n",
		      mono_us() >= until_us
			      ? "Timed out. The collection continues in the background."
			      : "The collection has no result: its worker has restarted.");
	return EXIT_FAILED;
}

static enum exit_code collect(struct client *client, const char *name, int64_t until_us)
{
	CLEANUP(json) json_t *peer = NULL;
	const char *order = is_given(client->in, "force") ? "/gc?force=true" : "/gc";
	enum exit_code code = client_call(client, "GET", peer_path(client, name, ""), NULL, &peer);

	if (!code)
		code = client_call(client, "POST", peer_path(client, name, order), NULL, NULL);
	if (code)
		return code;
	return await_collection(client, name,
				member(client->in->mem, json_object_get(peer, "collection"),
				       "finished", ""),
				until_us);
}

enum exit_code peer_wait_collected(struct invocation *in)
{
	return for_each_peer(in, collect);
}
