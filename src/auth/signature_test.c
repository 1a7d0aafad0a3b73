#include "auth/signature.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_the_signed_message_verifies_and_only_for_a_while(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct rand_seeded rand;
	struct err err;

	rand_init_seeded(&rand, 1);
	for (int i = 0; i < 500; i++) {
		const struct slice secret = slice_str(webhook_secret_new(&rand.base, mem));
		const int64_t offset = (int64_t)rand_below(&rand.base, 800) - 400;
		uint8_t body[40];
		const struct signed_message m = { SLICE_LIT("msg_1"), SLICE_LIT("1000"),
						  SLICE_OF(body, sizeof(body)) };
		struct slice header;

		rand_fill(&rand.base, body, sizeof(body));
		header = slice_str(arena_printf(mem, "v1,b2xk %s", webhook_sign(secret, &m, mem)));
		assert_int_equal(webhook_verify(secret, &m, header, 1000 + offset, &err),
				 offset >= -300 && offset <= 300);
		body[rand_below(&rand.base, sizeof(body))] ^= 1;
		assert_false(webhook_verify(secret, &m, header, 1000, &err));
	}
}

static void nothing_verifies_without_a_secret(void **state UNUSED)
{
	/* The HMAC of "1." under an empty key. */
	const struct slice header = SLICE_LIT(
		"t=1,v1=c026d3e9b78f258f71e236d9191954480d6b609fd93524964f0643741eaf81b3");
	const struct signed_message m = { SLICE_LIT(""), SLICE_LIT("1"), SLICE_LIT("") };
	struct err err;

	assert_false(stripe_verify(SLICE_LIT(""), m.body, header, 1, &err));
	assert_false(webhook_verify(SLICE_LIT(""), &m, SLICE_LIT(" "), 1, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_signed_message_verifies_and_only_for_a_while),
		cmocka_unit_test(nothing_verifies_without_a_secret),
	};

	return cmocka_run_group_tests_name("signature", tests, NULL, NULL);
}
