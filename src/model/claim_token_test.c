#include "model/claim_token.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/rand.h"

#define STORE "0123456789abcdef0123456789"

static void a_token_survives_its_cid(void **state UNUSED)
{
	struct rand_seeded r;

	rand_init_seeded(&r, 1);
	for (int i = 0; i < 1000; i++) {
		struct claim_token token, read;
		struct cid cid;
		struct err err;

		token.counter = 1 + rand_below(&r.base, CLAIM_COUNTER_MAX);
		token.random = rand_u64(&r.base) >> 1;
		token.interval_us = (int64_t)rand_below(&r.base, CLAIM_INTERVAL_MAX_US);
		cid = claim_token_cid(STORE, &token);
		assert_true(cid_check_pinnable(&cid, &err));
		assert_true(claim_token_parse(STORE, &cid, &read));
		assert_true(claim_token_eq(&token, &read));
		assert_false(claim_token_parse("1123456789abcdef0123456789", &cid, &read));
	}
}

static void a_token_out_of_range_is_no_claim(void **state UNUSED)
{
	const struct claim_token bad[] = {
		{ .counter = 0 },
		{ .counter = CLAIM_COUNTER_MAX + 1 },
		{ .counter = 1, .random = UINT64_MAX },
		{ .counter = 1, .interval_us = -1 },
		{ .counter = 1, .interval_us = CLAIM_INTERVAL_MAX_US + 1 },
	};
	struct claim_token read;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		const struct cid cid = claim_token_cid(STORE, &bad[i]);

		assert_false(claim_token_parse(STORE, &cid, &read));
	}
}

static void a_list_keeps_the_highest_counters(void **state UNUSED)
{
	struct claim_tokens tokens = { 0 };

	for (uint64_t i = 0; i < 40; i++)
		claim_tokens_add(&tokens, (struct claim_token){ .counter = 1 + i * 7 % 20 });
	assert_int_equal(tokens.n, CLAIM_TOKENS_MAX);
	for (size_t i = 0; i < tokens.n; i++)
		assert_int_equal(tokens.at[i].counter, 20 - i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_token_survives_its_cid),
		cmocka_unit_test(a_token_out_of_range_is_no_claim),
		cmocka_unit_test(a_list_keeps_the_highest_counters),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
