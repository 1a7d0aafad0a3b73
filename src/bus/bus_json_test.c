#include "bus/bus_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "model/cid.h"

#define CID "bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"

static struct copy some_copy(struct rand *r)
{
	struct copy copy = { .gen = rand_below(r, 1ULL << 53),
			     .state_gen = rand_below(r, 1ULL << 53),
			     .stamp = 1 + rand_below(r, 1ULL << 52),
			     .desired = rand_below(r, 2),
			     .mode = (uint8_t)rand_below(r, 2),
			     .priority = (int32_t)rand_u64(r),
			     .state = (uint8_t)rand_below(r, COPY_UNPINNED + 1),
			     .size = rand_below(r, 1ULL << 60),
			     .attempts = (uint16_t)rand_u64(r),
			     .adopted = rand_below(r, 2),
			     .error = SLICE_LIT("\"quoted\"\n\xc3\xa9") };

	copy.check = (uint8_t)rand_below(r, CHECK_DAMAGED + 1);
	copy.finding = slice_str(copy.check != CHECK_NONE ? "block b; \"c\"" : "");
	copy.found = (uint8_t)rand_below(r, FOUND_UPLOADED + 1);
	copy.is_estimate = rand_below(r, 2);
	copy.failure = (uint8_t)rand_below(r, FAILURE_QUOTA + 1);
	copy.held = (enum copy_holding)rand_below(r, HOLDS_DAG + 1);
	if (rand_below(r, 2))
		copy.partial = (struct copy_partial){
			.state = 1 + (uint8_t)rand_below(r, PARTIAL_COLLECTED),
			.limit = (uint8_t)rand_below(r, FETCH_LIMIT_QUOTA + 1),
			.bytes = rand_below(r, 1ULL << 60),
			.min_size = rand_below(r, 1ULL << 60)
		};
	return copy;
}

static void hints_and_reports_may_name_an_owner(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err;
	struct cid cid;

	assert_true(cid_parse(SLICE_LIT(CID), &cid, NULL, &err));
	for (int i = 0; i < 4; i++) {
		const struct bus_msg sent = { .topic = i & 1 ? BUS_PIN_REQUEST : BUS_PIN_STATUS,
					      .cid = cid_slice(&cid),
					      .peer_no = 1,
					      .copy = { .stamp = 1 },
					      .owner = slice_str(i & 2 ? "a\"b" : "") };
		CLEANUP(buf_free) struct buf json = { 0 };
		struct bus_msg got;

		bus_json_write(&sent, &json);
		assert_true(bus_json_read(buf_slice(&json), mem, &got, &err));
		assert_true(slice_eq(got.owner, sent.owner));
	}
}

static void an_assignment_survives_the_round_trip(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;
	struct err err;
	struct cid cid;

	rand_init_seeded(&rand, 1);
	assert_true(cid_parse(SLICE_LIT(CID), &cid, NULL, &err));
	for (int i = 0; i < 1000; i++) {
		const struct bus_msg sent = { BUS_PIN_ASSIGN, cid_slice(&cid),
					      1 + (uint32_t)rand_below(&rand.base, UINT32_MAX),
					      .copy = some_copy(&rand.base),
					      .owner = SLICE_LIT("a\"b") };
		const struct copy *a = &sent.copy, *b;
		CLEANUP(buf_free) struct buf json = { 0 };
		struct bus_msg got;

		bus_json_write(&sent, &json);
		if (!bus_json_read(buf_slice(&json), mem, &got, &err))
			fail_msg("%s", err.text);
		b = &got.copy;
		assert_true(slice_eq(got.cid, sent.cid) && slice_eq(got.owner, sent.owner) &&
			    got.peer_no == sent.peer_no);
		assert_true(a->gen == b->gen && a->desired == b->desired && a->mode == b->mode &&
			    a->priority == b->priority);
		assert_true(a->state_gen == b->state_gen && a->stamp == b->stamp &&
			    a->state == b->state && a->size == b->size);
		assert_true(a->attempts == b->attempts && a->adopted == b->adopted &&
			    slice_eq(a->error, b->error));
		assert_true(a->check == b->check && slice_eq(a->finding, b->finding));
		assert_true(a->found == b->found && a->is_estimate == b->is_estimate);
		assert_int_equal(a->failure, b->failure);
		assert_int_equal(a->held, b->held);
		assert_int_equal(a->partial.state, b->partial.state);
		assert_int_equal(a->partial.limit, b->partial.limit);
		assert_int_equal(a->partial.bytes, b->partial.bytes);
		assert_int_equal(a->partial.min_size, b->partial.min_size);
	}
}

static void only_an_earlier_version_is_outdated(void **state UNUSED)
{
	assert_true(bus_json_is_outdated(SLICE_LIT("{\"v\":1}")));
	assert_false(bus_json_is_outdated(SLICE_LIT("{\"v\":2}")));
	assert_false(bus_json_is_outdated(SLICE_LIT("{\"v\":3}")));
	assert_false(bus_json_is_outdated(SLICE_LIT("{}")));
	assert_false(bus_json_is_outdated(SLICE_LIT("{\"v\":1")));
}

static void the_check_of_a_query_is_optional(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct err err;
	struct cid cid;

	assert_true(cid_parse(SLICE_LIT(CID), &cid, NULL, &err));
	for (unsigned check = CONFIRM_PIN; check <= CONFIRM_DOUBT; check++) {
		const struct bus_msg sent = { .topic = BUS_PIN_CONFIRM,
					      .cid = cid_slice(&cid),
					      .peer_no = 1,
					      .confirm = { .sender = 2, .check = (uint8_t)check } };
		CLEANUP(buf_free) struct buf json = { 0 };
		struct bus_msg got;

		bus_json_write(&sent, &json);
		assert_int_equal(memmem(json.ptr, json.len, "check", 5) != NULL,
				 check != CONFIRM_PIN);
		assert_true(bus_json_read(buf_slice(&json), mem, &got, &err));
		assert_int_equal(got.confirm.check, check);
	}
}

static void a_refusal_names_the_member(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "{\"v\":3}", "v is 3" },
		{ "[]", "v is missing" },
		{ "{\"v\":2,\"type\":\"pin.eat\"}", "type is" },
		{ "{\"v\":2,\"type\":\"pin.status\",\"cid\":\"" CID "\",\"peer\":0}", "peer is 0" },
		{ "{\"v\":2,\"type\":\"pin.request\",\"cid\":\"" CID
		  "\",\"action\":\"change\",\"due_at\":-1}",
		  "due_at is -1" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct bus_msg msg;
		struct err err;

		assert_false(bus_json_read(slice_str(cases[i][0]), mem, &msg, &err));
		if (!strstr(err.text, cases[i][1]))
			fail_msg("%s: %s", cases[i][0], err.text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(hints_and_reports_may_name_an_owner),
		cmocka_unit_test(an_assignment_survives_the_round_trip),
		cmocka_unit_test(the_check_of_a_query_is_optional),
		cmocka_unit_test(only_an_earlier_version_is_outdated),
		cmocka_unit_test(a_refusal_names_the_member),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
