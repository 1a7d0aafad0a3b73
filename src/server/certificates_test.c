#include "server/certificates.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void the_warning_begins_14_days_or_a_quarter_ahead(void **state UNUSED)
{
	static const struct {
		int64_t life_days, warning_days;
	} rows[] = { { 365, 14 }, { 56, 14 }, { 40, 10 }, { 4, 1 } };

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct validity v = { .from_us = 5,
					    .until_us = 5 + rows[i].life_days * US_PER_DAY };
		const int64_t warning_at = v.until_us - rows[i].warning_days * US_PER_DAY;

		assert_int_equal(certificate_state(v, warning_at - 1), CERTIFICATE_VALID);
		assert_int_equal(certificate_state(v, warning_at), CERTIFICATE_EXPIRING);
		assert_int_equal(certificate_state(v, v.until_us), CERTIFICATE_EXPIRING);
		assert_int_equal(certificate_state(v, v.until_us + 1), CERTIFICATE_EXPIRED);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_warning_begins_14_days_or_a_quarter_ahead),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
