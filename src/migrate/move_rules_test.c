#include "migrate/move_rules.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/attr.h"

static const struct move fresh = { .whole = true }, merge = { .whole = false };
static const struct move again = { .whole = true, .stage = STAGE_COMPLETE };

static enum move_action action(const struct move *move, enum document_kind kind, const char *owner)
{
	return move_rule_of(move, kind, slice_str(owner), false).action;
}

static enum move_step step(enum document_kind kind)
{
	return move_rule_of(&fresh, kind, SLICE_LIT("acme"), false).step;
}

static void every_kind_moves_into_an_empty_store(void **state UNUSED)
{
	for (enum document_kind kind = 0; kind < DOCUMENT_KINDS; kind++) {
		enum move_action a = action(&fresh, kind, "");

		assert_int_equal(a == MOVE_ADD || a == MOVE_REPLACE,
				 document_schema(kind)->migration != DOC_MIGRATE_LOCAL);
	}
}

static void only_a_first_run_into_an_empty_store_overwrites(void **state UNUSED)
{
	const struct move resumed = { .whole = true, .stage = STAGE_LEDGER_MOVED };

	for (enum document_kind kind = 0; kind < DOCUMENT_KINDS; kind++) {
		assert_int_not_equal(action(&merge, kind, "acme"), MOVE_REPLACE);
		assert_int_not_equal(action(&again, kind, "acme"), MOVE_REPLACE);
	}
	assert_int_equal(action(&resumed, DOCUMENT_INVOICE, "acme"), MOVE_ADD);
	assert_int_equal(action(&resumed, DOCUMENT_METERING, ""), MOVE_REPLACE);
}

static void finished_work_does_not_come_back(void **state UNUSED)
{
	assert_int_equal(action(&again, DOCUMENT_WEBHOOK_QUEUE, ""), MOVE_SKIP);
	assert_int_equal(action(&again, DOCUMENT_OPEN_INVOICE, "acme"), MOVE_SKIP);
	assert_int_equal(action(&again, DOCUMENT_SESSION, "acme"), MOVE_SKIP);
	assert_int_equal(move_rule_of(&fresh, DOCUMENT_SESSION, SLICE_LIT("acme"), true).action,
			 MOVE_SKIP);
}

static void a_merge_changes_nothing_for_the_existing_tenants(void **state UNUSED)
{
	assert_int_equal(action(&merge, DOCUMENT_POLICY, "acme"), MOVE_ADD);
	assert_int_equal(action(&merge, DOCUMENT_POLICY, ""), MOVE_REQUIRE);
	assert_int_equal(action(&merge, DOCUMENT_WEBHOOK, ""), MOVE_REQUIRE);
	assert_int_equal(action(&merge, DOCUMENT_PRICE, ""), MOVE_REQUIRE);
	assert_int_equal(action(&merge, DOCUMENT_INVOICE, "acme"), MOVE_LEAVE);
}

static void each_step_is_safe_without_the_next(void **state UNUSED)
{
	assert_true(step(DOCUMENT_INVOICE) < step(DOCUMENT_OPEN_INVOICE));
	assert_true(step(DOCUMENT_PRICE) < step(DOCUMENT_METERING));
	assert_true(step(DOCUMENT_CLOSED_MONTH) < step(DOCUMENT_METERING));
	assert_true(step(DOCUMENT_POLICY) < step(DOCUMENT_SESSION));
	assert_true(step(DOCUMENT_TOTP) < step(DOCUMENT_GRANT));
	assert_int_equal(step(DOCUMENT_FOLLOW), STEP_QUEUES); /* after the pins of its versions */
	assert_true(move_restricts(DOCUMENT_POLICY) && move_restricts(DOCUMENT_TOTP) &&
		    move_restricts(DOCUMENT_GRANT));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_kind_moves_into_an_empty_store),
		cmocka_unit_test(only_a_first_run_into_an_empty_store_overwrites),
		cmocka_unit_test(finished_work_does_not_come_back),
		cmocka_unit_test(a_merge_changes_nothing_for_the_existing_tenants),
		cmocka_unit_test(each_step_is_safe_without_the_next),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
