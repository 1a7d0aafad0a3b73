#include "nodes/verdicts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "nodes/gaps.h"

#define DENIED "a Kubo node refuses x: RPC Access Denied"

static void answer(struct batch_call *call, enum err_code code, const char *text)
{
	*call = (struct batch_call){ .reply = slice_str(code == ERR_NONE ? text : "") };
	if (code != ERR_NONE)
		err_set(&call->err, code, "%s", text);
}

static void answer_as_a_sound_node(struct batch_call *calls)
{
	static const char *const replies[PROBE_LARGE_BODY] = {
		[PROBE_VERSION] = "{\"Version\":\"0.43.2\"}",
		[PROBE_REPO] = "{\"RepoSize\":1000000000000,\"StorageMax\":2000000000000}",
		[PROBE_HASH_ON_READ] = "{\"Value\":true}",
		[PROBE_IMPORT] = "{\"Value\":{}}",
		[PROBE_NO_FETCH] = "{\"Value\":true}",
		[PROBE_FILESTORE] = "{\"Value\":false}",
		[PROBE_ROUTING] = "{\"Value\":\"auto\"}",
		[PROBE_PROVIDING] = ("{\"Sweep\":{\"connectivity\":{\"status\":\"online\"},"
				     "\"queues\":{\"pending_key_provides\":7}}}"),
		[PROBE_REACHABILITY] = "{\"reachability\":\"Public\"}",
		[PROBE_COMMAND_LINE] = "{\"cmdline\":[\"ipfs\",\"daemon\",\"--enable-gc=false\"]}",
		[PROBE_GATEWAY] = "HTTP/1.1 200 OK\r\nServer: kubo\r\n\r\n",
	};

	for (unsigned probe = 0; probe < KUBO_PROBES; probe++)
		if (probe < ARRAY_LEN(replies))
			answer(&calls[probe], ERR_NONE, replies[probe]);
		else
			answer(&calls[probe], ERR_INVALID, "Kubo: could not convert value");
	answer(&calls[PROBE_BOOTSTRAP], ERR_NONE, "{\"Value\":[\"auto\"]}");
	answer(&calls[PROBE_STRATEGY], ERR_NONE, "{\"Value\":\"all\"}");
	answer(&calls[PROBE_SYSTEM], ERR_NONE,
	       "{\"diskinfo\":{\"free_space\":9e11,\"total_space\":8.1e11}}");
}

static void one_reply_changes_one_result(void **state UNUSED)
{
	static const struct {
		unsigned probe;
		enum err_code code;
		const char *text;
		enum node_check check;
		enum node_verdict verdict;
		const char *says;
	} cases[] = {
		{ PROBE_VERSION, ERR_NONE, "{\"Version\":\"0.42.0\"}", NODE_CHECK_VERSION,
		  VERDICT_FAILED, "0.42.0" },
		{ PROBE_VERSION, ERR_NONE, "{\"Version\":\"0.43.1\"}", NODE_CHECK_VERSION,
		  VERDICT_FAILED, "leaks" },
		{ PROBE_VERSION, ERR_NONE, "{\"Version\":\"0.43.10\"}", NODE_CHECK_VERSION,
		  VERDICT_OK, "0.43.10" },
		{ PROBE_VERSION, ERR_NONE, "[", NODE_CHECK_VERSION, VERDICT_NOT_CHECKED,
		  "malformed" },
		{ PROBE_REPO, ERR_NONE, "{\"StorageMax\":10000000000}", NODE_CHECK_STORAGE_MAX,
		  VERDICT_FAILED, "10 GB" },
		{ PROBE_HASH_ON_READ, ERR_DENIED, DENIED, NODE_CHECK_HASH_ON_READ,
		  VERDICT_NOT_CHECKED, "allow config" },
		{ PROBE_HASH_ON_READ, ERR_INVALID,
		  "Kubo: failed to get config value: \"x not found\"", NODE_CHECK_HASH_ON_READ,
		  VERDICT_FAILED, "off" },
		{ PROBE_NO_FETCH, ERR_NONE, "{\"Value\":false}", NODE_CHECK_GATEWAY, VERDICT_NOTE,
		  "fetches" },
		{ PROBE_GATEWAY, ERR_NONE, "HTTP/1.1 406 No\r\nA: b\r\n\r\n", NODE_CHECK_GATEWAY,
		  VERDICT_FAILED, "only blocks" },
		{ PROBE_GATEWAY, ERR_UNAVAILABLE, "is empty", NODE_CHECK_GATEWAY, VERDICT_FAILED,
		  "is empty" },
		{ PROBE_COMMAND_LINE, ERR_NONE, "{\"cmdline\":[\"--enable-gc\"]}",
		  NODE_CHECK_OWN_GC, VERDICT_FAILED, "garbage" },
		{ PROBE_PROVIDING, ERR_INVALID, "Kubo: routing system *node.NoopProvider",
		  NODE_CHECK_PROVIDING, VERDICT_NOTE, "off" },
		{ PROBE_REPO, ERR_NONE, "{\"StorageMax\":1}", NODE_CHECK_PROVIDING, VERDICT_OK,
		  "7 CIDs wait" },
		{ PROBE_REACHABILITY, ERR_NONE, "{\"reachability\":\"Private\"}",
		  NODE_CHECK_REACHABILITY, VERDICT_NOTE, "cannot" },
		{ .probe = PROBE_SYSTEM,
		  .text = "{\"diskinfo\":{\"free_space\":9e11,\"total_space\":7.9e11}}",
		  .check = NODE_CHECK_DISK,
		  .verdict = VERDICT_FAILED,
		  .says = "can hold only 1.6 TiB" },
		{ .probe = PROBE_SYSTEM,
		  .code = ERR_DENIED,
		  .text = DENIED,
		  .check = NODE_CHECK_DISK,
		  .verdict = VERDICT_NOT_CHECKED,
		  .says = "allow diag/sys" },
		{ .probe = PROBE_REPO,
		  .text = "{\"StorageMax\":18446744073709551615}",
		  .check = NODE_CHECK_DISK,
		  .verdict = VERDICT_NOTE,
		  .says = "no Datastore.StorageMax" },
		{ .probe = PROBE_FILESTORE,
		  .text = "{\"Value\":true}",
		  .check = NODE_CHECK_FILESTORE,
		  .verdict = VERDICT_NOTE,
		  .says = "outside" },
		{ .probe = PROBE_FILES_CP,
		  .code = ERR_DENIED,
		  .text = DENIED,
		  .check = NODE_CHECK_COMMANDS,
		  .verdict = VERDICT_NOTE,
		  .says = "refuses files/cp, so" },
		{ PROBE_LARGE_BODY, ERR_DENIED, "413", NODE_CHECK_COMMANDS, VERDICT_FAILED, "413" },
		{ PROBE_COMMANDS, ERR_DENIED, DENIED, NODE_CHECK_COMMANDS, VERDICT_FAILED,
		  "Node 2 refuses add: RPC Access Denied" },
		{ PROBE_COMMANDS, ERR_UNAVAILABLE, "old worker", NODE_CHECK_COMMANDS,
		  VERDICT_NOT_CHECKED, "old worker" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct batch_call calls[KUBO_PROBES];

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct node_findings f = { .peer = 2 };

		/* Other functions judge these two. */
		f.results[NODE_CHECK_ADDRESS].verdict = VERDICT_OK;
		f.results[NODE_CHECK_BLOCK_STORE].verdict = VERDICT_OK;
		answer_as_a_sound_node(calls);
		answer(&calls[cases[i].probe], cases[i].code, cases[i].text);
		verdicts_judge(&(struct verdict_facts){ .replies = calls, .has_gateway = true },
			       mem, &f);
		for (enum node_check check = NODE_CHECK_CONNECT + 1; check < NODE_CHECKS; check++)
			if (f.results[check].verdict !=
			    (check == cases[i].check ? cases[i].verdict : VERDICT_OK))
				fail_msg("case %zu: %s", i, node_check_name(check));
		assert_non_null(strstr(f.results[cases[i].check].detail, cases[i].says));
	}
}

static void only_a_node_of_the_public_network_must_be_found(void **state UNUSED)
{
	static const struct {
		const char *bootstrap, *old_strategy;
		bool is_offline;
		enum node_verdict findable, browsers;
	} cases[] = {
		{ .bootstrap = "auto",
		  .old_strategy = "all",
		  .findable = VERDICT_OK,
		  .browsers = VERDICT_NOTE },
		{ .bootstrap = "auto",
		  .old_strategy = "mfs",
		  .findable = VERDICT_FAILED,
		  .browsers = VERDICT_NOTE },
		{ .bootstrap = "auto",
		  .old_strategy = "mfs",
		  .is_offline = true,
		  .findable = VERDICT_OK,
		  .browsers = VERDICT_OK },
		{ .bootstrap = "/ip4/10.0.0.1/tcp/4001",
		  .old_strategy = "mfs",
		  .findable = VERDICT_OK,
		  .browsers = VERDICT_OK },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice address = SLICE_LIT("/ip4/45.0.0.1/tcp/4001");
	struct batch_call calls[KUBO_PROBES];

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct verdict_facts facts = {
			.replies = calls, .addresses = { .at = &address, .n = !cases[i].is_offline }
		};
		struct node_findings f = { .peer = 2 };

		answer_as_a_sound_node(calls);
		answer(&calls[PROBE_BOOTSTRAP], ERR_NONE,
		       arena_printf(mem, "{\"Value\":[\"%s\"]}", cases[i].bootstrap));
		answer(&calls[PROBE_STRATEGY], ERR_INVALID,
		       "Kubo: failed to get config value: \"x not found\"");
		answer(&calls[PROBE_OLD_STRATEGY], ERR_NONE,
		       arena_printf(mem, "{\"Value\":\"%s\"}", cases[i].old_strategy));
		verdicts_judge(&facts, mem, &f);
		assert_int_equal(f.results[NODE_CHECK_FINDABLE].verdict, cases[i].findable);
		assert_int_equal(f.results[NODE_CHECK_BROWSERS].verdict, cases[i].browsers);
	}
}

static void one_answer_of_another_node_fails_the_address(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct peer_row peer = { .peer_no = 2, .peer_id = SLICE_LIT("own") };
	struct batch_call calls[PROBE_ID_CALLS];

	for (size_t i = 0; i < PROBE_ID_CALLS; i++)
		answer(&calls[i], ERR_UNAVAILABLE, "no answer");
	assert_int_equal(verdicts_judge_address(calls, &peer, mem).verdict, VERDICT_NOT_CHECKED);
	answer(&calls[0], ERR_NONE, "{\"ID\":\"own\"}");
	assert_int_equal(verdicts_judge_address(calls, &peer, mem).verdict, VERDICT_OK);
	answer(&calls[PROBE_ID_CALLS - 1], ERR_NONE, "{\"ID\":\"other\"}");
	assert_int_equal(verdicts_judge_address(calls, &peer, mem).verdict, VERDICT_FAILED);
}

static void an_old_version_on_loopback_without_routing_is_a_note(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct batch_call calls[KUBO_PROBES];
	struct node_findings f = { .peer = 2 };

	answer_as_a_sound_node(calls);
	answer(&calls[PROBE_VERSION], ERR_NONE, "{\"Version\":\"0.40.1\"}");
	answer(&calls[PROBE_ROUTING], ERR_NONE, "{\"Value\":\"none\"}");
	verdicts_judge(&(struct verdict_facts){ .replies = calls, .only_loopback = true }, mem, &f);
	assert_int_equal(f.results[NODE_CHECK_VERSION].verdict, VERDICT_NOTE);
	verdicts_judge(&(struct verdict_facts){ .replies = calls }, mem, &f);
	assert_int_equal(f.results[NODE_CHECK_VERSION].verdict, VERDICT_FAILED);
}

static void a_storage_max_within_the_reserve_is_noted(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct batch_call calls[KUBO_PROBES];
	struct verdict_facts facts = { .replies = calls, .keep_free_bytes = 1000 };
	struct node_findings f = { .peer = 2 };

	answer_as_a_sound_node(calls);
	answer(&calls[PROBE_REPO], ERR_NONE, "{\"StorageMax\":1000}");
	verdicts_judge(&facts, mem, &f);
	assert_int_equal(f.results[NODE_CHECK_STORAGE_MAX].verdict, VERDICT_NOTE);
	assert_non_null(strstr(f.results[NODE_CHECK_STORAGE_MAX].detail, "planner.keep_free"));
	facts.keep_free_bytes--;
	verdicts_judge(&facts, mem, &f);
	assert_int_equal(f.results[NODE_CHECK_STORAGE_MAX].verdict, VERDICT_OK);
}

static void a_server_may_probe_but_not_change_or_read_secrets(void **state UNUSED)
{
	static const char *const refused[] = {
		"config?arg=Datastore.HashOnRead&arg=false",
		"config?arg=Identity",
		"config?arg=API",
		"repo/gc",
		"repo/gc?x=?offline=check",
		"pin/rm?arg=bafkqaaa&y=?offline=check",
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (unsigned probe = 0; probe < KUBO_PROBES; probe++)
		assert_true(node_command_allowed(kubo_probe_command(probe, mem)));
	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		assert_false(node_command_allowed(refused[i]));
}

static bool is_neighbour(const struct peer_row *const *rows, size_t n, size_t at, size_t other)
{
	const struct peer_row *near[GAPS_NEIGHBOURS];
	size_t found = gaps_neighbours(rows, n, at, near);

	assert_int_equal(found, n <= GAPS_NEIGHBOURS ? n - 1 : GAPS_NEIGHBOURS);
	while (found > 0 && near[found - 1] != rows[other])
		found--;
	return found > 0;
}

/* Otherwise one node would close a gap that the other opens. */
static void being_neighbours_is_mutual(void **state UNUSED)
{
	struct peer_row rows[20];
	const struct peer_row *ring[ARRAY_LEN(rows)];

	for (size_t n = 1; n <= ARRAY_LEN(rows); n++) {
		ring[n - 1] = &rows[n - 1];
		for (size_t a = 0; a < n; a++)
			for (size_t b = 0; b < n; b++)
				assert_int_equal(is_neighbour(ring, n, a, b),
						 is_neighbour(ring, n, b, a));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_reply_changes_one_result),
		cmocka_unit_test(only_a_node_of_the_public_network_must_be_found),
		cmocka_unit_test(one_answer_of_another_node_fails_the_address),
		cmocka_unit_test(an_old_version_on_loopback_without_routing_is_a_note),
		cmocka_unit_test(a_storage_max_within_the_reserve_is_noted),
		cmocka_unit_test(a_server_may_probe_but_not_change_or_read_secrets),
		cmocka_unit_test(being_neighbours_is_mutual),
	};
	return cmocka_run_group_tests_name("nodes/verdicts", tests, NULL, NULL);
}
