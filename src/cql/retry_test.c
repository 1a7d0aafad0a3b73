#include "cql/retry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

enum { PLAIN, IDEMPOTENT, CONDITIONAL, N_KINDS };

#define GIVES_UP(code) (-(int)(code))

/* The first try of a plain statement, of one that can be repeated, and of one with an IF. */
static const struct {
	const char *name;
	struct cql_error error;
	int want[N_KINDS]; /* enum cql_next, or GIVES_UP() */
} answers[] = {
	{ "too few alive",
	  { .code = CQL_UNAVAILABLE, .consistency = CQL_QUORUM },
	  { CQL_OTHER_NODE, CQL_OTHER_NODE, GIVES_UP(ERR_TIMEOUT) } },
	{ "too few alive to decide",
	  { .code = CQL_UNAVAILABLE, .consistency = CQL_LOCAL_SERIAL },
	  { CQL_OTHER_NODE, CQL_OTHER_NODE, CQL_OTHER_NODE } },
	{ "bootstrapping",
	  { .code = CQL_BOOTSTRAPPING },
	  { CQL_OTHER_NODE, CQL_OTHER_NODE, CQL_OTHER_NODE } },
	{ "overloaded",
	  { .code = CQL_OVERLOADED },
	  { GIVES_UP(ERR_TIMEOUT), CQL_OTHER_NODE, GIVES_UP(ERR_TIMEOUT) } },
	{ "write timeout",
	  { .code = CQL_WRITE_TIMEOUT, .write_type = SLICE_LIT("SIMPLE") },
	  { GIVES_UP(ERR_TIMEOUT), CQL_OTHER_NODE, GIVES_UP(ERR_TIMEOUT) } },
	{ "counter",
	  { .code = CQL_WRITE_TIMEOUT, .write_type = SLICE_LIT("COUNTER") },
	  { GIVES_UP(ERR_TIMEOUT), GIVES_UP(ERR_TIMEOUT), GIVES_UP(ERR_TIMEOUT) } },
	{ "a code of the future",
	  { .code = 0x1700 },
	  { GIVES_UP(ERR_TIMEOUT), CQL_OTHER_NODE, GIVES_UP(ERR_TIMEOUT) } },
	{ "only the rows were late",
	  { .code = CQL_READ_TIMEOUT, .received = 2, .required = 2 },
	  { CQL_SAME_NODE, CQL_SAME_NODE, CQL_SAME_NODE } },
	{ "too few have read",
	  { .code = CQL_READ_TIMEOUT, .received = 1, .required = 2 },
	  { CQL_OTHER_NODE, CQL_OTHER_NODE, CQL_OTHER_NODE } },
	{ "read failure",
	  { .code = CQL_READ_FAILURE },
	  { CQL_OTHER_NODE, CQL_OTHER_NODE, CQL_OTHER_NODE } },
	{ "too many deleted rows",
	  { .code = CQL_READ_FAILURE,
	    .message = SLICE_LIT("1 failures: READ_TOO_MANY_TOMBSTONES from /10.0.0.1:7000") },
	  { GIVES_UP(ERR_TOO_MUCH), GIVES_UP(ERR_TOO_MUCH), GIVES_UP(ERR_TOO_MUCH) } },
	{ "not prepared",
	  { .code = CQL_UNPREPARED },
	  { CQL_PREPARE_AGAIN, CQL_PREPARE_AGAIN, CQL_PREPARE_AGAIN } },
	{ "syntax",
	  { .code = CQL_SYNTAX_ERROR },
	  { GIVES_UP(ERR_INVALID), GIVES_UP(ERR_INVALID), GIVES_UP(ERR_INVALID) } },
	{ "rights",
	  { .code = CQL_UNAUTHORIZED },
	  { GIVES_UP(ERR_DENIED), GIVES_UP(ERR_DENIED), GIVES_UP(ERR_DENIED) } },
	{ "too many attempts",
	  { .code = 0xf000 },
	  { GIVES_UP(ERR_EXHAUSTED), GIVES_UP(ERR_EXHAUSTED), GIVES_UP(ERR_EXHAUSTED) } },
	{ "too many attempts, without a code for that",
	  { .code = CQL_CONFIG_ERROR,
	    .message = SLICE_LIT("Per-partition rate limit reached for read in table k.t, "
				 "rejected by replicas") },
	  { GIVES_UP(ERR_EXHAUSTED), GIVES_UP(ERR_EXHAUSTED), GIVES_UP(ERR_EXHAUSTED) } },
	{ "too many attempts for some replicas, without a code for that",
	  { .code = CQL_CONFIG_ERROR,
	    .message = SLICE_LIT("Per-partition rate limit reached for write in table k.t, "
				 "rejected by replicas") },
	  { GIVES_UP(ERR_TIMEOUT), GIVES_UP(ERR_TIMEOUT), GIVES_UP(ERR_TIMEOUT) } },
	{ "a wrong option",
	  { .code = CQL_CONFIG_ERROR, .message = SLICE_LIT("Unable to find compaction strategy") },
	  { GIVES_UP(ERR_INVALID), GIVES_UP(ERR_INVALID), GIVES_UP(ERR_INVALID) } },
	{ "the node has stopped reading in the middle of it",
	  { .code = CQL_PROTOCOL_ERROR,
	    .message = SLICE_LIT("truncated frame: expected 2 bytes, length is 0") },
	  { CQL_OTHER_NODE, CQL_OTHER_NODE, CQL_OTHER_NODE } },
	{ "a wrong paging state",
	  { .code = CQL_PROTOCOL_ERROR,
	    .message = SLICE_LIT("Invalid value for the paging state") },
	  { GIVES_UP(ERR_INVALID), GIVES_UP(ERR_INVALID), GIVES_UP(ERR_INVALID) } },
};

static int ask(struct cql_try t, unsigned kind)
{
	struct err err = { 0 };
	enum cql_next next;

	t.idempotent = kind != PLAIN; /* who says so of a conditional one is not believed */
	t.conditional = kind == CONDITIONAL;
	next = cql_retry(&t, &err);
	assert_int_equal(next == CQL_GIVE_UP, err.code != ERR_NONE);
	return next == CQL_GIVE_UP ? GIVES_UP(err.code) : (int)next;
}

static void what_an_error_leads_to(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(answers); i++) {
		struct cql_try t = { .fate = CQL_REFUSED,
				     .error = &answers[i].error,
				     .retries_max = 1,
				     .statements = 1,
				     .rate_limit = 0xf000 };

		for (unsigned kind = 0; kind < N_KINDS; kind++)
			if (ask(t, kind) != answers[i].want[kind])
				fail_msg("%s, kind %u: %d, not %d", answers[i].name, kind,
					 ask(t, kind), answers[i].want[kind]);
	}
}

static void what_a_lost_connection_leads_to(void **state)
{
	struct cql_try t = { .fate = CQL_CUT_OFF, .retries_max = 1 };

	(void)state;
	assert_int_equal(ask(t, PLAIN), GIVES_UP(ERR_TIMEOUT));
	assert_int_equal(ask(t, IDEMPOTENT), CQL_OTHER_NODE);
	assert_int_equal(ask(t, CONDITIONAL), GIVES_UP(ERR_TIMEOUT));
	t.fate = CQL_NOT_SENT;
	for (unsigned kind = 0; kind < N_KINDS; kind++)
		assert_int_equal(ask(t, kind), CQL_OTHER_NODE);
}

static void there_is_a_last_try(void **state)
{
	static const struct cql_error unprepared = { .code = CQL_UNPREPARED },
				      dead = { .code = CQL_UNAVAILABLE },
				      late = { .code = CQL_READ_TIMEOUT };
	struct cql_try t = {
		.fate = CQL_REFUSED, .error = &dead, .retries = 2, .retries_max = 3, .statements = 1
	};

	(void)state;
	assert_int_equal(ask(t, IDEMPOTENT), CQL_OTHER_NODE);
	t.retries++;
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_UNAVAILABLE));
	t.error = &late;
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_UNAVAILABLE));
	t.fate = CQL_CUT_OFF;
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_TIMEOUT));
	t.fate = CQL_NOT_SENT;
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_UNAVAILABLE));
	/* What only has to be prepared again has an end of its own. */
	t.fate = CQL_REFUSED;
	t.error = &unprepared;
	t.prepared_again = 1;
	assert_int_equal(ask(t, PLAIN), CQL_PREPARE_AGAIN);
	t.prepared_again = 2;
	assert_int_equal(ask(t, PLAIN), GIVES_UP(ERR_UNAVAILABLE));
	t.statements = 2; /* each of a batch may be unknown */
	assert_int_equal(ask(t, PLAIN), CQL_PREPARE_AGAIN);
	t.prepared_again = 4;
	assert_int_equal(ask(t, PLAIN), GIVES_UP(ERR_UNAVAILABLE));
	t.no_more_now = false;
	t.retries = t.retries_max;
	t.has_time = true;
	assert_int_equal(ask(t, PLAIN), GIVES_UP(ERR_UNAVAILABLE));
	assert_int_equal(ask(t, IDEMPOTENT), CQL_OTHER_NODE); /* until its deadline */
	t.no_more_now = true;
	/* What was sent as a text cannot be prepared again, whatever a server says. */
	t.prepared_again = t.statements = 0;
	assert_int_equal(ask(t, PLAIN), GIVES_UP(ERR_UNAVAILABLE));
	/* That the last one was not carried out says nothing of those before. */
	t.error = &dead;
	t.maybe_done = true;
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_TIMEOUT));
	t.error = &(struct cql_error){ .code = CQL_UNAUTHORIZED };
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_TIMEOUT));
}

static void what_may_have_been_carried_out(void **state)
{
	static const struct {
		int32_t code;
		bool maybe;
	} cases[] = {
		{ CQL_UNAVAILABLE, false },  { CQL_BOOTSTRAPPING, false },
		{ CQL_READ_TIMEOUT, false }, { CQL_WRITE_TIMEOUT, true },
		{ CQL_OVERLOADED, true },    { 0x1700, true },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct cql_error error = { .code = cases[i].code, .consistency = CQL_QUORUM };
		struct cql_try t = { .fate = CQL_REFUSED, .error = &error };

		assert_int_equal(cql_try_maybe_done(&t), cases[i].maybe);
	}
	assert_true(cql_try_maybe_done(&(struct cql_try){ .fate = CQL_CUT_OFF }));
	assert_false(cql_try_maybe_done(&(struct cql_try){ .fate = CQL_NOT_SENT }));
}

static void a_cluster_in_trouble_is_left_alone(void **state)
{
	static const struct cql_error overloaded = { .code = CQL_OVERLOADED };
	struct cql_try t = {
		.fate = CQL_REFUSED, .error = &overloaded, .retries_max = 3, .no_more_now = true
	};

	(void)state;
	assert_int_equal(ask(t, IDEMPOTENT), GIVES_UP(ERR_TIMEOUT));
	t.fate = CQL_CUT_OFF; /* that another node is asked costs it nothing */
	assert_int_equal(ask(t, IDEMPOTENT), CQL_OTHER_NODE);
}

static void pauses_grow_and_differ(void **state)
{
	static const uint64_t most[] = { 200, 400, 800, 1600, 3200, 6400, 10000, 10000 };
	struct rand_seeded rand;

	(void)state;
	rand_init_seeded(&rand, 1);
	for (unsigned number = 0; number < ARRAY_LEN(most); number++) {
		uint64_t least = UINT64_MAX, longest = 0;

		for (unsigned i = 0; i < 1000; i++) {
			uint64_t ms = cql_pause_ms(100, 10000, number, &rand.base);

			least = ms < least ? ms : least;
			longest = ms > longest ? ms : longest;
		}
		assert_in_range(least, 100, 100 + most[number] / 50);
		assert_in_range(longest, most[number] - most[number] / 50, most[number]);
	}
	assert_int_equal(cql_pause_ms(7, 7, 5, &rand.base), 7);
	assert_int_equal(cql_pause_ms(7, 3, 5, &rand.base), 3);
}

static void errors_say_how_many_replicas_have_answered(void **state)
{
	struct cql_error e = { .code = CQL_WRITE_TIMEOUT,
			       .consistency = CQL_LOCAL_QUORUM,
			       .received = 1,
			       .required = 2,
			       .message = SLICE_LIT("late") };
	struct cql_try t = { .fate = CQL_REFUSED, .error = &e };
	struct err err = { 0 };

	(void)state;
	assert_int_equal(cql_retry(&t, &err), CQL_GIVE_UP);
	assert_string_equal(err.text, "write timeout at LOCAL_QUORUM, 1 of 2 replicas: late");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_an_error_leads_to),
		cmocka_unit_test(what_a_lost_connection_leads_to),
		cmocka_unit_test(there_is_a_last_try),
		cmocka_unit_test(what_may_have_been_carried_out),
		cmocka_unit_test(a_cluster_in_trouble_is_left_alone),
		cmocka_unit_test(pauses_grow_and_differ),
		cmocka_unit_test(errors_say_how_many_replicas_have_answered),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
