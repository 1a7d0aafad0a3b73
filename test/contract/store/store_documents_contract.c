/* What service/documents.h promises, on every back end. */
#include "service/documents.h"
#include "store/handle.h"
#include "store_fixture.h"

static int64_t fixed_time(struct clock *clock UNUSED)
{
	return 1000;
}

static struct clock fixed_clock = { fixed_time, fixed_time };

static struct documents documents_of(const struct fixture *fx)
{
	return (struct documents){ fx->store, &fixed_clock };
}

static struct doc_name name(enum document_kind kind, const char *scope, const char *key)
{
	return (struct doc_name){ kind, slice_str(scope), slice_str(key) };
}

static bool create(const struct documents *docs, struct doc_name at, int n, int64_t expires_at)
{
	CLEANUP(json_decref) json_t *body = json_pack("{si}", "n", n);
	struct err err;
	bool created;

	MUST(documents_create(docs, at, body, expires_at, &created, &err));
	return created;
}

/* -1: there is no such document. */
static json_int_t number_in(const struct documents *docs, struct doc_name at)
{
	CLEANUP(json_decref) json_t *body = NULL;
	struct err err;

	MUST(documents_get(docs, at, &body, &err));
	return body ? json_integer_value(json_object_get(body, "n")) : -1;
}

static void a_document_is_created_and_deleted_once(void **state)
{
	const struct documents docs = documents_of(*state);
	const struct doc_name at = name(DOCUMENT_NONCE, "a", "b");
	struct err err;
	bool found;

	assert_true(create(&docs, at, 1, 0));
	assert_false(create(&docs, at, 2, 0));
	assert_int_equal(number_in(&docs, at), 1);
	MUST(documents_delete(&docs, at, &found, &err));
	assert_true(found);
	MUST(documents_delete(&docs, at, &found, &err));
	assert_false(found);
	assert_int_equal(number_in(&docs, at), -1);
}

/* Adds 1, but the first time another writer sets the number to 10 meanwhile. */
static enum doc_step increment_with_a_rival(void *docs, struct doc_edit *edit)
{
	json_int_t n = json_integer_value(json_object_get(edit->body, "n"));

	if (!edit->exists)
		assert_true(create(docs, name(DOCUMENT_METERING, "a", "b"), 10, 0));
	json_object_set_new(edit->body, "n", json_integer(n + 1));
	return DOC_PUT;
}

static void an_edit_is_repeated_after_a_concurrent_change(void **state)
{
	struct documents docs = documents_of(*state);
	struct err err;

	MUST(documents_edit(&docs, name(DOCUMENT_METERING, "a", "b"), increment_with_a_rival, &docs,
			    &err));
	assert_int_equal(number_in(&docs, name(DOCUMENT_METERING, "a", "b")), 11);
}

static void a_listing_has_the_live_documents_of_one_scope(void **state)
{
	const struct documents docs = documents_of(*state);
	CLEANUP(json_decref) json_t *first = NULL;
	CLEANUP(json_decref) json_t *second = NULL;
	struct err err;

	create(&docs, name(DOCUMENT_MEMBER, "acme", "d"), 4, 0);
	create(&docs, name(DOCUMENT_MEMBER, "acme", "b"), 2, 999);
	create(&docs, name(DOCUMENT_MEMBER, "acme", "a"), 1, 1001);
	create(&docs, name(DOCUMENT_MEMBER, "acme", "c"), 3, 0);
	create(&docs, name(DOCUMENT_MEMBER, "acme2", "a"), 9, 0);
	create(&docs, name(DOCUMENT_SESSION, "acme", "e"), 9, 0);
	MUST(documents_list(&docs, name(DOCUMENT_MEMBER, "acme", ""), 2, &first, &err));
	assert_int_equal(json_object_size(first), 2);
	assert_true(json_object_get(first, "a") && json_object_get(first, "c"));
	MUST(documents_list(&docs, name(DOCUMENT_MEMBER, "acme", "c"), 2, &second, &err));
	assert_int_equal(json_object_size(second), 1);
	assert_non_null(json_object_get(second, "d"));
}

static void expired_documents_are_invisible_and_swept(void **state)
{
	struct fixture *fx = *state;
	const struct documents docs = documents_of(fx);
	const void *after = NULL;
	struct err err;

	create(&docs, name(DOCUMENT_SESSION, "a", "old"), 1, 1000);
	create(&docs, name(DOCUMENT_SESSION, "b", "old"), 1, 1);
	create(&docs, name(DOCUMENT_SESSION, "b", "new"), 1, 1001);
	create(&docs, name(DOCUMENT_SESSION, "c", "again"), 1, 1);
	assert_int_equal(number_in(&docs, name(DOCUMENT_SESSION, "a", "old")), -1);
	assert_true(create(&docs, name(DOCUMENT_SESSION, "c", "again"), 2, 0));
	do
		MUST(documents_sweep(&docs, 3, fx->mem, &after, &err));
	while (after);
	assert_int_equal(rows_in(fx, TABLE_DOCUMENTS), 2);
}

static void an_unknown_kind_cannot_be_written(void **state)
{
	struct fixture *fx = *state;
	const struct document row = { SLICE_LIT("sessions"), SLICE_LIT("a"), SLICE_LIT("b"),
				      SLICE_LIT("{}") };
	struct err err;
	bool done;

	assert_false(store_swap_row(fx->store, TABLE_DOCUMENTS, NULL, &row, &done, &err));
	assert_int_equal(err.code, ERR_INVALID);
	assert_int_equal(rows_in(fx, TABLE_DOCUMENTS), 0);
}

static void a_document_of_a_newer_release_is_left_alone(void **state)
{
	struct fixture *fx = *state;
	const struct documents docs = documents_of(fx);
	const struct document row = { SLICE_LIT("newer"), SLICE_LIT("a"), SLICE_LIT("b"),
				      SLICE_LIT("not JSON"), .expires_at = 1 };
	const void *after = NULL, *found;
	struct err err;
	bool done;

	MUST(fx->store->ops->swap(fx->store->backend, TABLE_DOCUMENTS, NULL, &row, &done, &err));
	create(&docs, name(DOCUMENT_MEMBER, "a", "expired"), 1, 1);
	create(&docs, name(DOCUMENT_SESSION, "a", "expired"), 1, 1);
	assert_false(store_swap_row(fx->store, TABLE_DOCUMENTS, &row, NULL, &done, &err));
	do
		MUST(documents_sweep(&docs, 1, fx->mem, &after, &err));
	while (after);
	assert_int_equal(rows_in(fx, TABLE_DOCUMENTS), 1);
	MUST(store_row(fx->store, TABLE_DOCUMENTS, &row, fx->mem, &found, &err));
	assert_true(found && slice_eq(((const struct document *)found)->body, row.body));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)

int main(int argc, char **argv)
{
	static const struct CMUnitTest tests[] = {
		TEST(a_document_is_created_and_deleted_once),
		TEST(an_edit_is_repeated_after_a_concurrent_change),
		TEST(a_listing_has_the_live_documents_of_one_scope),
		TEST(expired_documents_are_invisible_and_swept),
		TEST(an_unknown_kind_cannot_be_written),
		TEST(a_document_of_a_newer_release_is_left_alone),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}
