#include "cql/streams.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int calls[CQL_STREAMS];

static void answers_find_their_call(void **state)
{
	struct cql_streams s = { 0 };
	int a = cql_streams_take(&s, &calls[1]), b = cql_streams_take(&s, &calls[2]);
	void *call = NULL;

	(void)state;
	assert_int_not_equal(a, b);
	assert_int_equal(cql_streams_busy(&s), 2);
	assert_int_equal(cql_streams_answer(&s, b, &call), CQL_STREAM_CALL);
	assert_ptr_equal(call, &calls[2]);
	assert_int_equal(cql_streams_answer(&s, b, &call), CQL_STREAM_WRONG);
	assert_int_equal(cql_streams_answer(&s, 0, &call), CQL_STREAM_WRONG);
	assert_int_equal(cql_streams_answer(&s, a, &call), CQL_STREAM_CALL);
	assert_ptr_equal(call, &calls[1]);
	assert_int_equal(cql_streams_answer(&s, CQL_EVENT_STREAM, &call), CQL_STREAM_WRONG);
	assert_int_equal(cql_streams_answer(&s, CQL_STREAMS - 1, &call), CQL_STREAM_WRONG);
	cql_streams_free(&s);
}

/* Or the next call would be given the rows of the last one. */
static void a_stream_that_was_given_up_stays_taken_until_its_answer_comes(void **state)
{
	struct cql_streams s = { 0 };
	int late = cql_streams_take(&s, &calls[0]);
	void *call = NULL;

	(void)state;
	cql_streams_give_up(&s, late);
	assert_int_equal(s.n_given_up, 1);
	for (unsigned i = 2; i < CQL_STREAMS; i++) /* nor is stream 0 given out */
		assert_in_range(cql_streams_take(&s, &calls[i]), late + 1, CQL_STREAMS - 1);
	assert_true(cql_streams_take(&s, &calls[0]) < 0);
	assert_int_equal(cql_streams_answer(&s, late, &call), CQL_STREAM_LATE);
	assert_null(call);
	assert_int_equal(s.n_given_up, 0);
	assert_int_equal(cql_streams_take(&s, &calls[0]), late);
	cql_streams_free(&s);
}

static void when_a_connection_ends_all_who_wait_are_found(void **state)
{
	struct cql_streams s = { 0 };
	unsigned found = 0, from = 0;

	(void)state;
	for (unsigned i = 0; i < 300; i++)
		cql_streams_take(&s, &calls[i]);
	cql_streams_give_up(&s, 7);
	while (cql_streams_next(&s, &from))
		found++;
	assert_int_equal(found, 299);
	assert_int_equal(cql_streams_busy(&s), 0);
	assert_int_equal(s.n_given_up, 1);
	cql_streams_free(&s);
	from = 0;
	assert_null(cql_streams_next(&s, &from));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(answers_find_their_call),
		cmocka_unit_test(a_stream_that_was_given_up_stays_taken_until_its_answer_comes),
		cmocka_unit_test(when_a_connection_ends_all_who_wait_are_found),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
