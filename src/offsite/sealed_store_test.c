#include "offsite/sealed_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void many_backups_on_one_day_do_not_displace_those_of_other_days(void **state UNUSED)
{
	static const char days[] = "99999887654321", whole[] = "-wwww-wwwwwwww",
			  kept[] = "-kk---kkkkkk--";
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sealed_backup all[sizeof(days) - 1];
	const struct sealed_backups list = { .at = all, .n = ARRAY_LEN(all) };

	for (size_t i = 0; i < list.n; i++)
		all[i] =
			(struct sealed_backup){ .name = arena_printf(mem, "%08zu-2027010%cT000000Z",
								     list.n - i, days[i]),
						.manifest = { .n_parts = whole[i] == 'w' } };
	for (size_t i = 0; i < list.n; i++)
		assert_int_equal(sealed_is_kept(list, i), kept[i] == 'k');
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(many_backups_on_one_day_do_not_displace_those_of_other_days),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
