/* Whether tables and their version go together. */
#include "store/scylla/tables.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "cql/token.h"
#include "store/random_row_test.h"
#include "store/scylla/layout.h"

#define ROWS 20

/* If this fails, a table has changed, or rows lie at other places.  Raise tables_newest unless
 * it is unreleased, and write here what is found. */
static void other_tables_have_another_version(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf all = { 0 };
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (enum table t = 0; t < TABLE_COUNT; t++) {
		layout_create(t, "k", &all);
		for (unsigned i = 0; i < ROWS; i++) {
			struct layout_range at = layout_tokens(t, random_row(t, &rand.base, mem),
							       table_schema(t)->n_key);

			buf_add(&all, &at, sizeof(at));
		}
	}
	assert_int_equal(tables_newest, 9);
	assert_int_equal(cql_token(buf_slice(&all)), 0xbe2e6ecbcce84cf8);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(other_tables_have_another_version),
	};
	return cmocka_run_group_tests_name("store/tables", tests, NULL, NULL);
}
