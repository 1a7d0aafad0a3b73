#include "store/document_kinds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void every_kind_of_release_430903fe_is_known(void **state UNUSED)
{
	static const char *const released[] = {
		"audit",
		"audit_key",
		"billing_account",
		"billing_events",
		"closed_month",
		"cluster_fill",
		"evm_transfer",
		"grant",
		"member",
		"metering",
		"nonce",
		"open_invoice",
		"opening_balance",
		"owner_price",
		"policy",
		"price",
		"session",
		"sign_in_link",
		"storage_usage",
		"storage_usage_cursor",
		"totp",
		"webhook",
		"webhook_expiry",
		"webhook_queue",
		"worker",
	};

	for (size_t i = 0; i < ARRAY_LEN(released); i++)
		if (!document_schema_find(slice_str(released[i])))
			fail_msg("the kind %s is missing", released[i]);
}

static void only_an_exact_name_is_found(void **state UNUSED)
{
	assert_null(document_schema_find((struct slice){ 0 }));
	assert_null(document_schema_find(SLICE_LIT("gran")));
	assert_null(document_schema_find(SLICE_LIT("Grant")));
	assert_null(document_schema_find(SLICE_LIT("grant\0")));
}

static void every_row_is_complete_and_has_its_own_name(void **state UNUSED)
{
	for (enum document_kind i = 0; i < DOCUMENT_KINDS; i++) {
		const struct document_schema *kind = document_schema(i);

		assert_true(kind->name && kind->purpose && kind->scope && kind->key);
		assert_true(kind->owner && kind->backup && kind->migration && kind->removal);
		assert_ptr_equal(document_schema_find(slice_str(kind->name)), kind);
		for (const struct field *field = kind->fields; field->name; field++) {
			assert_true(slice_ends_with(slice_str(field->description), "."));
			for (const struct field *other = kind->fields; other < field; other++)
				assert_string_not_equal(other->name, field->name);
		}
	}
}

static void the_rules_of_a_kind_agree(void **state UNUSED)
{
	for (enum document_kind i = 0; i < DOCUMENT_KINDS; i++) {
		const struct document_schema *kind = document_schema(i);
		bool has_owner_field = false;

		for (const struct field *field = kind->fields; field->name; field++)
			has_owner_field |= strcmp(field->name, "owner") == 0;
		assert_true(has_owner_field || kind->owner != DOC_OWNER_BODY);
		assert_int_equal(kind->owner == DOC_OWNER_NONE,
				 kind->removal == DOC_REMOVAL_UNAFFECTED);
		if (kind->migration == DOC_MIGRATE_LEDGER)
			assert_true(kind->removal == DOC_REMOVAL_RETAIN ||
				    kind->removal == DOC_REMOVAL_BLOCKS);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_kind_of_release_430903fe_is_known),
		cmocka_unit_test(only_an_exact_name_is_found),
		cmocka_unit_test(every_row_is_complete_and_has_its_own_name),
		cmocka_unit_test(the_rules_of_a_kind_agree),
	};

	return cmocka_run_group_tests_name("store/document_kinds", tests, NULL, NULL);
}
