#include "store/row_pack.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "store/random_row_test.h"

static void rows_of_every_table_come_back_in_order(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 3);
	for (unsigned round = 0; round < 100 * TABLE_COUNT; round++) {
		const enum table table = (enum table)(round % TABLE_COUNT);
		const size_t size = table_schema(table)->row_size;
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const void *rows[] = { random_row(table, &rand.base, mem), arena_alloc(mem, size),
				       random_row(table, &rand.base, mem) };
		CLEANUP(buf_free) struct buf bytes = { 0 };
		struct slice packed;

		for (size_t i = 0; i < ARRAY_LEN(rows); i++)
			row_pack(table, rows[i], &bytes);
		packed = buf_slice(&bytes);
		for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
			void *back = arena_alloc(mem, size);

			row_unpack(table, &packed, mem, back);
			assert_true(row_eq(table, rows[i], back));
		}
		assert_int_equal(packed.len, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rows_of_every_table_come_back_in_order),
	};

	return cmocka_run_group_tests_name("store/row_pack", tests, NULL, NULL);
}
