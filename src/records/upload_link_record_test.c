#include "records/upload_link_record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"

static void a_link_works_only_during_its_lifetime(void **state UNUSED)
{
	const struct upload_link link = { .created_at = US_PER_DAY,
					  .expires_at = US_PER_DAY + US_PER_H,
					  .uses = 1 };

	assert_null(upload_link_refusal(&link, link.created_at - US_PER_S));
	assert_null(upload_link_refusal(&link, link.expires_at - 1));
	assert_non_null(upload_link_refusal(&link, link.expires_at));
	assert_non_null(upload_link_refusal(&link, link.created_at - US_PER_H));
}

static void a_link_ends_with_its_last_use(void **state UNUSED)
{
	struct upload_link link = { .expires_at = US_PER_H, .uses = 2, .used = 1 };

	assert_null(upload_link_refusal(&link, 0));
	link.used++;
	assert_string_equal(upload_link_refusal(&link, 0), UPLOAD_LINK_USED_UP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_link_works_only_during_its_lifetime),
		cmocka_unit_test(a_link_ends_with_its_last_use),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
