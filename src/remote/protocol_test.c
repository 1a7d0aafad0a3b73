#include "remote/protocol.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void *through_the_wire(const ProtobufCMessage *message, struct arena *mem)
{
	return grpc_unpack(message->descriptor, grpc_pack(message, mem), mem);
}

static void a_node_arrives_as_it_was_sent(void **state UNUSED)
{
	static const struct worker_node sent = {
		.state = NODE_DOWN,
		.peer_no = 7,
		.peer_id = "12D3KooW",
		.url = "http://kubo:5001",
		.down_reason = "connection refused",
		.queued = 11,
		.retrying = 12,
		.active = 13,
		.failed = 14,
		.lost = 15,
		.foreign = 16,
		.compared_at = 17,
		.free_bytes = UINT64_C(1) << 50,
		.used_bytes = UINT64_C(1) << 51,
		.gc = GC_DRAINING,
		.gc_at = 18,
		.gc_collected = 19,
		.gc_failed = true,
		.gc_verdict = { true, GC_HOLD_FOREIGN },
		.verification = { VERIFY_REPAIRING, 20, 21, 22, 23, 24, 25, 26 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct worker_node got =
		pb_to_node(through_the_wire(&pb_of_node(&sent, mem)->base, mem));

#define SAME(member) assert_int_equal(got.member, sent.member)
	SAME(state);
	SAME(peer_no);
	SAME(queued);
	SAME(retrying);
	SAME(active);
	SAME(failed);
	SAME(lost);
	SAME(foreign);
	SAME(gc_verdict.is_due);
	SAME(gc_verdict.hold);
	SAME(compared_at);
	SAME(free_bytes);
	SAME(used_bytes);
	SAME(gc);
	SAME(gc_at);
	SAME(gc_collected);
	SAME(gc_failed);
	SAME(verification.state);
	SAME(verification.started_at);
	SAME(verification.finished_at);
	SAME(verification.found);
	SAME(verification.foreign);
	SAME(verification.stray);
	SAME(verification.lost);
	SAME(verification.repaired);
	assert_string_equal(got.peer_id, sent.peer_id);
	assert_string_equal(got.url, sent.url);
	assert_string_equal(got.down_reason, sent.down_reason);
}

static void unknown_enum_values_and_long_texts_are_bounded(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbNodeState *sent = PB_NEW(node_state, mem);
	struct worker_node got;

	sent->state = NODE_GONE + 1;
	sent->gc = GC_RUNNING + 1;
	sent->verify_state = VERIFY_STATES;
	sent->peer_id = sent->url = sent->down_reason = arena_printf(mem, "%05000d", 0);
	got = pb_to_node(sent);
	assert_int_equal(got.state, NODE_UNKNOWN);
	assert_int_equal(got.gc, GC_NONE);
	assert_int_equal(got.verification.state, VERIFY_NONE);
	assert_int_equal(strlen(got.peer_id), sizeof(got.peer_id) - 1);
	assert_int_equal(strlen(got.url), sizeof(got.url) - 1);
	assert_int_equal(strlen(got.down_reason), sizeof(got.down_reason) - 1);
}

static void witnesses_keep_their_generation_and_mode(void **state UNUSED)
{
	const struct witness sent[] = { { 3, UINT64_C(1) << 55, PIN_RECURSIVE },
					{ 4, 9, PIN_DIRECT } };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbUnpinCheck *check = PB_NEW(unpin_check, mem);
	const struct witness *got;

	pb_set_witnesses(check, sent, ARRAY_LEN(sent), mem);
	check = through_the_wire(&check->base, mem);
	assert_int_equal(check->n_witnesses, ARRAY_LEN(sent));
	got = pb_witnesses(check, mem);
	for (size_t i = 0; i < ARRAY_LEN(sent); i++) {
		assert_int_equal(got[i].peer_no, sent[i].peer_no);
		assert_int_equal(got[i].gen, sent[i].gen);
		assert_int_equal(got[i].mode, sent[i].mode);
	}
}

static void texts_are_terminated_copies(void **state UNUSED)
{
	struct slice sent[] = { SLICE_OF("ssd,eu", 3), SLICE_LIT("") };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char **texts = pb_texts((struct slice_list){ sent, 2 }, mem);
	const struct slice_list got = pb_slices(texts, 2, mem);

	assert_string_equal(texts[0], "ssd");
	assert_int_equal(got.n, 2);
	assert_true(slice_eq(got.at[0], sent[0]) && slice_eq(got.at[1], sent[1]));
}

static void a_header_without_a_number_has_protocol_0(void **state UNUSED)
{
	static const char *const others[] = { "", "1:5", "x:store:5", "4294967297:store:5",
					      "1:store:5:6" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct worker_header header =
		worker_header_parse(slice_str(worker_header_text("store", 5, mem)), mem);

	assert_int_equal(header.protocol, PINFOLD_PROTOCOL);
	assert_true(slice_eq_str(header.store_id, "store"));
	assert_int_equal(header.started, 5);
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		assert_int_equal(worker_header_parse(slice_str(others[i]), mem).protocol, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_arrives_as_it_was_sent),
		cmocka_unit_test(unknown_enum_values_and_long_texts_are_bounded),
		cmocka_unit_test(witnesses_keep_their_generation_and_mode),
		cmocka_unit_test(texts_are_terminated_copies),
		cmocka_unit_test(a_header_without_a_number_has_protocol_0),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
