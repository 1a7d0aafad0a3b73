#include "service/claim_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define INTERVAL US_PER_MIN

static struct claim_token token(uint64_t counter, uint64_t random)
{
	return (struct claim_token){ .counter = counter,
				     .random = random,
				     .interval_us = INTERVAL };
}

/* The node has had token 10, and token 11 is issued. */
static struct claim_record usual_record(void)
{
	return (struct claim_record){ .seen = token(10, 1),
				      .issued = { .at = { token(11, 1), token(10, 1) }, .n = 2 } };
}

static struct claim_sight listing_of(struct claim_token t, int64_t still_us)
{
	return (struct claim_sight){ .tokens = { .at = { t }, .n = t.counter > 0 },
				     .is_listed = true,
				     .still_us = still_us,
				     .first_counter = t.counter,
				     .wants_token = true,
				     .random = 77,
				     .interval_us = INTERVAL };
}

static void each_sight_has_its_verdict(void **state UNUSED)
{
	const struct claim_token stopped = { .counter = 40, .random = 2 };
	const struct {
		struct claim_token on_node;
		int64_t still_us;
		bool is_holder, is_resumed;
		enum claim_verdict verdict;
		uint64_t next;
		bool went_back;
	} cases[] = {
		{ token(11, 1), .is_holder = true, .verdict = CLAIM_HELD, .next = 12 },
		{ token(10, 1), .is_holder = true, .verdict = CLAIM_HELD, .next = 11 },
		/* after a crash */
		{ token(11, 1), 2 * INTERVAL - 1, .verdict = CLAIM_WATCHING },
		{ token(11, 1), 2 * INTERVAL, .verdict = CLAIM_HELD, .next = 12 },
		/* a copy, or a rollback of the store */
		{ token(12, 1), .verdict = CLAIM_FORKED },
		{ token(11, 2), .is_holder = true, .verdict = CLAIM_FORKED },
		{ token(10, 2), .is_holder = true, .verdict = CLAIM_FORKED },
		{ stopped, .verdict = CLAIM_FORKED },
		/* a rollback of the node */
		{ token(3, 9), .is_holder = true, .verdict = CLAIM_HELD, .next = 11,
		  .went_back = true },
		{ { 0 }, .verdict = CLAIM_HELD, .next = 11, .went_back = true },
		/* after `resume` */
		{ stopped, .is_resumed = true, .verdict = CLAIM_HELD, .next = 41 },
		{ token(40, 2), 3 * INTERVAL - 1, .is_resumed = true, .verdict = CLAIM_WATCHING },
		{ token(40, 2), .is_holder = true, .is_resumed = true, .verdict = CLAIM_WATCHING },
		{ token(11, 1), 3 * INTERVAL - 1, .is_resumed = true, .verdict = CLAIM_WATCHING },
		{ token(40, 2), 3 * INTERVAL, .is_resumed = true, .verdict = CLAIM_HELD,
		  .next = 41 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct claim_sight sight = listing_of(cases[i].on_node, cases[i].still_us);
		const struct holds holds = { .epoch = cases[i].is_resumed ? 5 : 0 };
		struct claim_record record = usual_record();
		struct claim_answer answer;
		bool has_changed;

		sight.is_holder = cases[i].is_holder;
		has_changed = claim_judge(&sight, &holds, &record, &answer);
		if (answer.verdict != cases[i].verdict || answer.next.counter != cases[i].next ||
		    answer.went_back != cases[i].went_back)
			fail_msg("case %zu: verdict %d", i, answer.verdict);
		assert_int_equal(has_changed, answer.verdict == CLAIM_HELD);
		assert_int_equal(claim_tokens_have(&record.issued, &answer.next), has_changed);
		assert_int_equal(record.epoch, has_changed ? holds.epoch : 0);
	}
}

static void restore_mode_issues_no_token(void **state UNUSED)
{
	const struct holds holds = { .restored_at = 5, .epoch = 5 };
	const struct claim_sight sight = listing_of((struct claim_token){ 0 }, 0);
	struct claim_record record = { 0 };
	struct claim_answer answer;

	assert_false(claim_judge(&sight, &holds, &record, &answer));
	assert_int_equal(answer.verdict, CLAIM_RESTORING);
	assert_int_equal(answer.next.counter, 0);
}

static void only_a_holder_may_judge_without_a_listing(void **state UNUSED)
{
	struct claim_sight sight = listing_of(token(11, 1), US_PER_H);
	struct claim_record record = usual_record();
	struct claim_answer answer;

	sight.is_listed = sight.wants_token = false;
	assert_false(claim_judge(&sight, &(struct holds){ 0 }, &record, &answer));
	assert_int_equal(answer.verdict, CLAIM_UNKNOWN);
	sight.is_holder = true;
	assert_false(claim_judge(&sight, &(struct holds){ 0 }, &record, &answer));
	assert_int_equal(answer.verdict, CLAIM_HELD);
}

/* A full node keeps the tokens of the lost past. */
static void tokens_that_were_taken_over_are_known(void **state UNUSED)
{
	struct claim_sight sight = listing_of(token(40, 2), US_PER_H);
	const struct holds holds = { .epoch = 5 };
	struct claim_record record = usual_record();
	struct claim_answer answer;

	claim_tokens_add(&sight.tokens, token(40, 3));
	sight.wants_token = false;
	assert_true(claim_judge(&sight, &holds, &record, &answer));
	assert_false(claim_judge(&sight, &holds, &record, &answer));
	assert_int_equal(answer.verdict, CLAIM_HELD);
}

static void an_image_from_before_a_takeover_knows_its_own_future(void **state UNUSED)
{
	const struct holds holds = { .epoch = UINT64_C(1800000000000000) };
	struct claim_record record = usual_record(), image = record;
	struct claim_sight sight = listing_of((struct claim_token){ .counter = 40 }, 0);
	struct claim_answer answer;

	assert_true(claim_judge(&sight, &holds, &record, &answer));
	sight = listing_of(answer.next, 3 * INTERVAL);
	assert_false(claim_judge(&sight, &holds, &image, &answer));
	assert_int_equal(answer.verdict, CLAIM_FORKED);
}

static void a_rival_that_was_seen_running_gets_time_to_restart(void **state UNUSED)
{
	struct claim_sight sight =
		listing_of((struct claim_token){ .counter = 40 }, 3 * INTERVAL - 1);
	struct claim_record record = usual_record();
	const struct holds holds = { .epoch = 7 };
	struct claim_answer answer;

	sight.first_counter = 38;
	assert_false(claim_judge(&sight, &holds, &record, &answer));
	sight.still_us++;
	assert_true(claim_judge(&sight, &holds, &record, &answer));
}

static void a_second_worker_of_the_store_need_not_wait_for_ever(void **state UNUSED)
{
	struct claim_sight sight = listing_of(token(11, 1), 0);
	struct claim_record record = usual_record();
	struct claim_answer answer;

	sight.first_counter = 10;
	assert_false(claim_judge(&sight, &(struct holds){ 0 }, &record, &answer));
	sight.first_counter = 9;
	assert_true(claim_judge(&sight, &(struct holds){ 0 }, &record, &answer));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_sight_has_its_verdict),
		cmocka_unit_test(restore_mode_issues_no_token),
		cmocka_unit_test(only_a_holder_may_judge_without_a_listing),
		cmocka_unit_test(tokens_that_were_taken_over_are_known),
		cmocka_unit_test(an_image_from_before_a_takeover_knows_its_own_future),
		cmocka_unit_test(a_rival_that_was_seen_running_gets_time_to_restart),
		cmocka_unit_test(a_second_worker_of_the_store_need_not_wait_for_ever),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
