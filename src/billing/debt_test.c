#include "billing/debt.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

/* Reviews come on any day, also on earlier ones, and the debt is now and then paid. */
static void unpinning_needs_the_whole_grace_and_a_confirmation(void **state UNUSED)
{
	unsigned unpinned = 0;

	for (uint64_t seed = 1; seed <= 300; seed++) {
		const struct debt_policy policy = { (int64_t)seed % 4, 7,
						    (enum debt_unpin)(seed % 3) };
		int64_t today = 100, due = 99, days_seen = 0, latest = 0;
		struct debt debt = { DEBT_NONE };
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		for (int i = 0; i < 200; i++) {
			const bool confirmed = rand_below(&rand.base, 2);
			const struct debt was = debt;

			today += (int64_t)rand_below(&rand.base, i % 20 ? 4 : 400) - 1;
			if (rand_below(&rand.base, 60) == 0)
				due = today;
			debt = debt_step(&policy, was,
					 (struct debt_review){ today, today - due, today - due,
							       .confirmed = confirmed,
							       .accepted_on = today });
			days_seen = was.stage == DEBT_NONE ? 0 : days_seen + (today > latest);
			latest = was.stage == DEBT_NONE || today > latest ? today : latest;
			assert_int_equal(debt.stage == DEBT_NONE, today <= due);
			if (debt.stage >= DEBT_RESTRICTED)
				assert_true(policy.restrict_days > 0 &&
					    days_seen >= policy.restrict_days);
			if (debt.stage < DEBT_DRY_RUN)
				continue;
			assert_int_equal(policy.unpin,
					 debt.stage == DEBT_DRY_RUN ? UNPIN_DRY_RUN : UNPIN_ON);
			assert_true(days_seen >= policy.restrict_days + policy.unpin_days);
			assert_true(today - due > policy.restrict_days + policy.unpin_days);
			assert_true(confirmed || was.stage == debt.stage);
			unpinned += debt.stage == DEBT_UNPINNING;
		}
	}
	assert_true(unpinned > 0);
}

static void removal_needs_a_final_notice_a_large_debt_and_no_payment(void **state UNUSED)
{
	static const struct debt_policy policy = { 7, 45, UNPIN_ON };
	static const struct {
		struct debt was;
		struct debt_review review;
		int64_t removal_day;
		bool removes;
	} cases[] = {
		{ { DEBT_RESTRICTED, 43, 99 }, { 100, 99, 99, 0, false, true } },
		{ { DEBT_RESTRICTED, 44, 99 }, { 100, 99, 99, 0, false, true }, 107 },
		{ { DEBT_RESTRICTED, 90, 99 },
		  { 100, 99, 99, 0, false, true },
		  107 }, /* just turned on */
		{ { DEBT_UNPINNING, 90, 99 },
		  { 100, 99, 99, 0, false, true },
		  107 }, /* an earlier release's */
		{ { DEBT_RESTRICTED, 90, 99, 100, 6 }, { 100, 99, 99, 0, false, true }, 100, true },
		{ { DEBT_RESTRICTED, 90, 60, 67, 0 },
		  { 100, 99, 99, 0, false, true },
		  67 }, /* downtime */
		{ { DEBT_RESTRICTED, 90, 99, 100, 6 }, { 100, 99, 99, 0, false, false }, 100 },
		{ { DEBT_UNPINNING, 90, 99, 100, 7 }, { 100, 99, 99, 0, true, true }, 100 },
		{ { DEBT_UNPINNING, 90, 99, 100, 7 },
		  { 100, 99, 99, 1, false, true, .large_payments = 1 },
		  107 },
		/* A small payment starts nothing again. */
		{ { DEBT_UNPINNING, 90, 99, 100, 7 }, { 100, 99, 99, 1, false, true }, 100, true },
		/* The notice has not been accepted; then it has, yesterday. */
		{ { DEBT_RESTRICTED, 90, 99, 80, .notice_waits = true },
		  { 100, 99, 99, 0, false, true },
		  80 },
		{ { DEBT_RESTRICTED, 90, 99, 80, .notice_waits = true },
		  { 100, 99, 99, 0, false, true, .accepted_on = 99 },
		  106 },
		{ { DEBT_RESTRICTED, 90, 99, 100, 6 }, { 100, 99, 0, 0, false, true } },
		{ { DEBT_RESTRICTED, 90, 99, 100, 6 }, { 100, 99, 20, 0, false, true } },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct debt is = debt_step(&policy, cases[i].was, cases[i].review);

		assert_int_equal(is.removal_day, cases[i].removal_day);
		assert_int_equal(debt_allows_removal(is, cases[i].review), cases[i].removes);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(unpinning_needs_the_whole_grace_and_a_confirmation),
		cmocka_unit_test(removal_needs_a_final_notice_a_large_debt_and_no_payment),
	};

	return cmocka_run_group_tests_name("debt", tests, NULL, NULL);
}
