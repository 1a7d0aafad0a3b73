#include "role/worker/read_queue.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct cid cid_of(unsigned n)
{
	struct cid cid = { .len = 36, .bytes = { 1, 0x55, 0x12, 0x20 } };

	memcpy(cid.bytes + 4, &n, sizeof(n));
	return cid;
}

static struct queued_read *add(struct read_queue *q, const char *owner, unsigned n, size_t max)
{
	const struct cid cid = cid_of(n);

	return read_queue_add(q, &cid, &(struct copy){ .assigned_at = n }, slice_str(owner), max);
}

static void an_owner_who_fills_the_queue_keeps_no_other_out(void **state UNUSED)
{
	const struct queued_read *of_bob;
	struct queued_read *first;
	struct read_queue q;

	read_queue_init(&q, 1);
	for (unsigned i = 0; i < 20; i++)
		add(&q, "ada", i, 10);
	of_bob = add(&q, "bob", 100, 10);
	for (unsigned i = 20; i < 40; i++)
		add(&q, "ada", i, 10);
	assert_int_equal(q.queued.n, 10);
	first = read_queue_next(&q);
	assert_true(first == of_bob || read_queue_next(&q) == of_bob);
	read_queue_clear(&q);
}

static void a_repeated_query_replaces_the_earlier_one(void **state UNUSED)
{
	struct queued_read *read;
	struct read_queue q;

	read_queue_init(&q, 1);
	read = add(&q, "ada", 1, 10);
	read_queue_attach(read, &(struct bus_confirm){ .sender = 1, .token = 1 });
	read_queue_attach(read, &(struct bus_confirm){ .sender = 2, .token = 2 });
	read_queue_attach(add(&q, "ada", 1, 10), &(struct bus_confirm){ .sender = 1, .token = 3 });
	assert_int_equal(read->n_queries, 2);
	assert_int_equal(read->queries[0].token, 3);
	read_queue_clear(&q);
}

static void a_result_holds_for_its_mode_and_its_time(void **state UNUSED)
{
	const struct cid root = cid_of(0), dag = cid_of(1), odd = cid_of(2);
	struct read_queue q;

	read_queue_init(&q, 1);
	recent_note(&q, &root, PIN_DIRECT, RECENT_WHOLE, 0);
	recent_note(&q, &dag, PIN_RECURSIVE, RECENT_WHOLE, 0);
	recent_note(&q, &odd, PIN_RECURSIVE, RECENT_FAILED, 0);
	assert_int_equal(recent_find(&q, &root, PIN_RECURSIVE, 0), RECENT_NONE);
	assert_int_equal(recent_find(&q, &dag, PIN_DIRECT, READ_WHOLE_US), RECENT_WHOLE);
	assert_int_equal(recent_find(&q, &dag, PIN_DIRECT, READ_WHOLE_US + 1), RECENT_NONE);
	assert_int_equal(recent_find(&q, &odd, PIN_RECURSIVE, READ_FAILED_US), RECENT_FAILED);
	assert_int_equal(recent_find(&q, &odd, PIN_RECURSIVE, READ_FAILED_US + 1), RECENT_NONE);
	for (unsigned i = 0; i < READS_RECENT_MAX; i++) {
		const struct cid other = cid_of(10 + i);

		recent_note(&q, &other, PIN_RECURSIVE, RECENT_WHOLE, 0);
	}
	assert_int_equal(q.recent.n, READS_RECENT_MAX);
	assert_int_equal(recent_find(&q, &dag, PIN_DIRECT, 0), RECENT_NONE);
	read_queue_clear(&q);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_owner_who_fills_the_queue_keeps_no_other_out),
		cmocka_unit_test(a_repeated_query_replaces_the_earlier_one),
		cmocka_unit_test(a_result_holds_for_its_mode_and_its_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
