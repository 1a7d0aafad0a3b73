#include "service/billing/resumption.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "service/billing/accounts.h"
#include "service/recovery.h"
#include "store/mem/store_mem.h"

#define T0 INT64_C(1800000000000000)

static int64_t fixed_time(struct clock *clock UNUSED)
{
	return T0;
}

static void resuming_billing_restarts_the_grace(void **state UNUSED)
{
	const struct owner_row owner = { .owner = SLICE_LIT("ada") };
	CLEANUP(json_decref) json_t *account = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct clock clock = { fixed_time, fixed_time };
	struct documents docs = { .clock = &clock };
	struct store_mem *data = store_mem_new();
	struct rand_seeded rand;
	struct account stored;
	uint64_t debtors;
	enum hold reason;
	struct err err;

	rand_init_seeded(&rand, 1);
	assert_true(store_open(store_mem_attach(data, &clock, 0, NULL),
			       &(struct store_options){ .clock = &clock, .rand = &rand.base },
			       &docs.store, &err));
	account = json_pack("{s{sssi}}", "debt", "stage", "unpinning", "days", 60);
	assert_true(store_swap_row(docs.store, TABLE_OWNERS, NULL, &owner, &(bool){ false }, &err));
	assert_true(documents_put(&docs, account_name(owner.owner), account, 0, &err));
	assert_true(recovery_resume_billing(&docs, &debtors, &err));
	assert_int_equal(debtors, 0);

	assert_true(recovery_mark_restored(&docs, 0, &err));
	assert_true(recovery_resume_billing(&docs, &debtors, &err));
	assert_int_equal(debtors, 1);
	assert_true(recovery_hold(&docs, WORK_BILLING, &reason, &err));
	assert_int_equal(reason, NOT_HELD);
	assert_true(accounts_get(&docs, owner.owner, mem, &stored, &err));
	assert_int_equal(stored.debt.stage, DEBT_NOTICE);
	assert_int_equal(stored.debt.days, 0);
	assert_int_equal(stored.debt.last_day, T0 / US_PER_DAY);
	store_close(docs.store);
	store_mem_free(data);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(resuming_billing_restarts_the_grace),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
