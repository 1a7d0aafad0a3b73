#include "migrate/peer_map.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "json/json_test.h"

/* Cluster peers and Kubo nodes. */
#define C1 "12D3KooWFeU9ZMESo9teSCvNZNrudFi9Tqg5m44JHieGqXu2S1gU"
#define C2 "12D3KooWH1Fa8AtwLCjTY8yyQX7vZeTRUagjgBUb8U1TChPYFPQK"
#define K1 "QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N"
#define K2 "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA"
/* K1 as a CID, from peer-ids/peer-ids.md of github.com/libp2p/specs. */
#define K1_CID "bafzbeie5745rpv2m6tjyuugywy4d5ewrqgqqhfnf445he3omzpjbx5xqxe"

#define PEER(cluster, kubo) "{'id':'" cluster "','ipfs':{'id':'" kubo "'}}"
#define BOTH                C1 " " K1 "\n" C2 " " K2 "\n"

static struct peer_map parsed(const char *text, struct arena *mem)
{
	struct peer_map map = { 0 };
	struct err err;

	if (!peer_map_parse(test_json_text(text, mem), mem, &map, &err))
		fail_msg("%s: %s", text, err.text);
	return map;
}

static void every_input_format_gives_the_same_pairs(void **state UNUSED)
{
	static const struct {
		const char *text, *pairs;
		size_t offline;
	} cases[] = {
		{ "", "" },
		{ BOTH, BOTH },
		{ "# peers\r\n\r\n " C1 ", " K1 "\r\n" C2 "\t" K2, BOTH },
		{ "host,cluster,kubo,note\na," C1 "," K1 ",old rack\n," C2 "," K2 ",", BOTH },
		{ "kubo;zone;cluster\n" K1 ";eu;" C1 "\n" K2 ";us;" C2, BOTH },
		{ C1 " " K1_CID, C1 " " K1 "\n" },
		{ "[" PEER(C1, K1) "," PEER(C2, K2) "]", BOTH },
		{ PEER(C1, K1) PEER(C2, K2), BOTH },
		{ PEER(C1, K2) "\n" BOTH, BOTH },
		{ "[" PEER(C1, "") ",{'id':'" C2 "','error':'down'}]", "", 2 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct peer_map map = parsed(cases[i].text, mem);

		assert_string_equal((const char *)peer_map_text(&map, mem).ptr, cases[i].pairs);
		assert_int_equal(map.offline, cases[i].offline);
	}
}

static void a_malformed_map_is_refused_with_the_reason(void **state UNUSED)
{
	static const struct {
		const char *text, *error;
	} cases[] = {
		{ C1, "on each line" },
		{ "\n# peers\n" C1 " " K1 "\nnonsense", "line 4: " },
		{ "only,header", "line 1: " },
		{ "peer " K1, "cluster peer" },
		{ C1 " node", "Kubo node" },
		{ C1 " " K1 " " K2, "Kubo node" },
		{ "cluster,kubo,spare\n" C1 "," K1 "," K2, "line 2: " },
		{ "[" PEER(C1, K1), "ends inside" },
		{ "[7]", "must be a JSON object" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct peer_map map = { 0 };
		struct err err = { 0 };

		if (peer_map_parse(test_json_text(cases[i].text, mem), mem, &map, &err) ||
		    !strstr(err.text, cases[i].error))
			fail_msg("%s: %s", cases[i].text, err.text);
	}
}

static void holders_are_known_only_if_every_allocation_is_mapped(void **state UNUSED)
{
	static const struct {
		const char *map, *allocations, *holders;
		int32_t rf_max;
	} cases[] = {
		{ BOTH, C2, K2 " ", 1 },
		{ BOTH, C2 " " C1, K2 " " K1 " ", 2 },
		{ BOTH, "", "", 1 },
		{ BOTH, "", K1 " " K2 " ", REPLICAS_EVERYWHERE },
		{ C1 " " K1, C1 " " C2, "", 2 },
		{ C1 " " K1 "\n" C2 " " K1, C1 " " C2, K1 " ", 2 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct peer_map map = parsed(cases[i].map, mem);
		struct slice ids[2];
		struct cluster_pin pin = { .allocations = { ids }, .rf_max = cases[i].rf_max };
		struct slice_list holders;
		const char *text = "";

		for (struct slice rest = slice_str(cases[i].allocations); rest.len > 0;)
			ids[pin.allocations.n++] = peer_binary_of(slice_cut(&rest, ' '), mem);
		holders = peer_map_holders(&map, &pin, mem);
		for (size_t k = 0; k < holders.n; k++)
			text = arena_printf(mem, "%s%s ", text,
					    (const char *)peer_text_of(holders.at[k], mem).ptr);
		assert_string_equal(text, cases[i].holders);
	}
}

static void a_node_belongs_to_the_cluster_peer_that_was_paired_last(void **state UNUSED)
{
	static const struct {
		const char *map, *cluster;
	} cases[] = {
		{ BOTH, C1 },
		{ C2 " " K2, "" },
		{ "Our peers\nipfs-cluster peer;Kubo node\n" C2 "; " K1 " # rack 1", C2 },
		{ "// swapped\nkubo_id,cluster_id\n\"" K1 "\",\"" C2 "\"", C2 },
		{ C1 " " K1 "\n" C2 " " K1, C2 },
		{ C1 " " K1 "\n" C2 " " K1 "\n" C1 " " K1, C1 },
		{ C1 " " K2 "\n" C2 " " K1 "\n" C1 " " K1, C1 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice node = peer_binary_of(SLICE_LIT(K1), mem);

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct peer_map map = parsed(cases[i].map, mem);

		assert_string_equal(
			(const char *)peer_text_of(peer_map_cluster(&map, node), mem).ptr,
			cases[i].cluster);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_input_format_gives_the_same_pairs),
		cmocka_unit_test(a_malformed_map_is_refused_with_the_reason),
		cmocka_unit_test(holders_are_known_only_if_every_allocation_is_mapped),
		cmocka_unit_test(a_node_belongs_to_the_cluster_peer_that_was_paired_last),
	};

	return cmocka_run_group_tests_name("migrate/peer_map", tests, NULL, NULL);
}
