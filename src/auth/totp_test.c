#include "auth/totp.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/clock.h"

#define SECRET SLICE_LIT("12345678901234567890")

static void the_vectors_of_rfc_6238_match_once_within_one_step(void **state UNUSED)
{
	static const struct {
		int64_t seconds;
		const char *code;
	} vectors[] = { { 59, "287082" },
			{ 1111111109, "081804" },
			{ 1234567890, "005924" },
			{ 20000000000, "353130" } };

	for (size_t i = 0; i < ARRAY_LEN(vectors); i++) {
		int64_t at = vectors[i].seconds * US_PER_S, step = vectors[i].seconds / 30;
		struct slice code = slice_str(vectors[i].code);

		assert_int_equal(totp_match(SECRET, code, at, 0), step);
		assert_int_equal(totp_match(SECRET, code, at + 30 * US_PER_S, 0), step);
		assert_int_equal(totp_match(SECRET, code, at + 60 * US_PER_S, 0), 0);
		assert_int_equal(totp_match(SECRET, code, at, step), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_vectors_of_rfc_6238_match_once_within_one_step),
	};

	return cmocka_run_group_tests_name("auth/totp", tests, NULL, NULL);
}
