#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/rand.h"
#include "bus/local/cid_queue.h"

static void add(struct cid_queue *q, const char *owner, const char *cid)
{
	cid_queue_add(q, &(struct bus_msg){ .cid = slice_str(cid), .owner = slice_str(owner) });
}

/* Takes messages whose CIDs are the letters of `cids`. */
static void expect(struct cid_queue *q, const char *cids)
{
	for (; *cids; cids++) {
		struct message *m = cid_queue_take(q);

		assert_non_null(m);
		assert_int_equal(m->msg.cid.ptr[0], *cids);
		xfree(m);
	}
}

static void owners_take_turns(void **state UNUSED)
{
	struct cid_queue q;

	cid_queue_init(&q);
	add(&q, "importer", "a");
	add(&q, "importer", "b");
	add(&q, "importer", "c");
	add(&q, "other", "x");
	add(&q, "", "y");
	expect(&q, "axybc");
	assert_null(cid_queue_take(&q));
	cid_queue_free(&q);
}

static void the_messages_of_a_cid_leave_together_and_later_ones_wait(void **state UNUSED)
{
	struct cid_queue q;

	cid_queue_init(&q);
	add(&q, "o", "a");
	add(&q, "o", "b");
	add(&q, "other", "a");
	expect(&q, "a");
	add(&q, "o", "a");
	expect(&q, "aba");
	cid_queue_free(&q);
}

static void every_hint_keeps_its_fields(void **state UNUSED)
{
	const struct bus_msg hints[] = {
		{ .cid = SLICE_LIT("a"), .owner = SLICE_LIT("o"), .cause = 2, .checked = true },
		{ .cid = SLICE_LIT("a"), .owner = SLICE_LIT("other"), .cause = 1 },
	};
	struct cid_queue q;

	cid_queue_init(&q);
	for (size_t i = 0; i < ARRAY_LEN(hints); i++)
		cid_queue_add(&q, &hints[i]);
	for (size_t i = 0; i < ARRAY_LEN(hints); i++) {
		struct message *m = cid_queue_take(&q);

		assert_true(slice_eq(m->msg.owner, hints[i].owner));
		assert_int_equal(m->msg.cause, hints[i].cause);
		assert_int_equal(m->msg.checked, hints[i].checked);
		xfree(m);
	}
	cid_queue_free(&q);
}

static void a_cid_can_be_taken_ahead_of_its_turn(void **state UNUSED)
{
	struct message_list taken = STAILQ_HEAD_INITIALIZER(taken);
	struct cid_queue q;

	cid_queue_init(&q);
	add(&q, "o", "a");
	add(&q, "o", "a");
	add(&q, "o", "b");
	add(&q, "o", "c");
	expect(&q, "a");
	add(&q, "o", "a");
	assert_int_equal(cid_queue_take_cid(&q, SLICE_LIT("c"), &taken), 1);
	assert_int_equal(cid_queue_take_cid(&q, SLICE_LIT("a"), &taken), 2);
	assert_int_equal(cid_queue_take_cid(&q, SLICE_LIT("a"), &taken), 0);
	expect(&q, "b");
	assert_null(cid_queue_take(&q));
	while (!STAILQ_EMPTY(&taken))
		xfree(message_list_pop(&taken));
	cid_queue_free(&q);
}

static void only_the_newest_report_of_a_copy_waits(void **state UNUSED)
{
	struct bus_msg report = {
		.topic = BUS_PIN_STATUS, .cid = SLICE_LIT("a"), .peer_no = 1, .copy = { .stamp = 5 }
	};
	struct cid_queue q;
	struct message *m;

	cid_queue_init(&q);
	assert_false(cid_queue_merge_report(&q, &report));
	cid_queue_add(&q, &report);
	report.copy.stamp = 7;
	assert_true(cid_queue_merge_report(&q, &report));
	report.copy.stamp = 6;
	assert_true(cid_queue_merge_report(&q, &report));
	report.peer_no = 2;
	assert_false(cid_queue_merge_report(&q, &report));
	m = cid_queue_take(&q);
	assert_int_equal(m->msg.copy.stamp, 7);
	xfree(m);
	assert_null(cid_queue_take(&q));
	cid_queue_free(&q);
}

static size_t count_all(const struct cid_queue *q)
{
	struct map counts = { 0 };
	size_t n = 0;

	cid_queue_count_owners(q, &counts);
	for (const size_t *each = map_first(&counts); each; each = map_next(each))
		n += *each;
	map_free(&counts);
	return n;
}

/* `due_at` numbers the messages of each CID. */
static void each_message_leaves_once_and_in_the_order_of_its_cid(void **state UNUSED)
{
	static const char names[] = "abcdefgh";

	for (uint64_t seed = 1; seed <= 200; seed++) {
		int64_t added[8] = { 0 }, taken[8] = { 0 };
		struct cid_queue q;
		struct rand_seeded rand;
		size_t n = 0;

		rand_init_seeded(&rand, seed);
		cid_queue_init(&q);
		for (int step = 0; step < 200 || n > 0; step++) {
			struct message_list out = STAILQ_HEAD_INITIALIZER(out);
			const uint64_t dice = rand_u64(&rand.base), i = dice % 8;
			const struct slice cid = SLICE_OF(names + i, 1);
			struct message *m;

			if (step < 200 && dice / 8 % 8 < 5) {
				cid_queue_add(&q,
					      &(struct bus_msg){
						      .cid = cid,
						      .owner = SLICE_OF(names + dice / 64 % 3, 1),
						      .due_at = ++added[i] });
				n++;
			} else if (dice / 8 % 8 == 7) {
				cid_queue_take_cid(&q, cid, &out);
			} else if ((m = cid_queue_take(&q))) {
				STAILQ_INSERT_TAIL(&out, m, link);
			}
			for (; (m = message_list_pop(&out)); n--) {
				assert_int_equal(m->msg.due_at, ++taken[m->msg.cid.ptr[0] - 'a']);
				xfree(m);
			}
			assert_true(count_all(&q) <= n);
		}
		assert_memory_equal(added, taken, sizeof(added));
		cid_queue_free(&q);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(owners_take_turns),
		cmocka_unit_test(the_messages_of_a_cid_leave_together_and_later_ones_wait),
		cmocka_unit_test(every_hint_keeps_its_fields),
		cmocka_unit_test(a_cid_can_be_taken_ahead_of_its_turn),
		cmocka_unit_test(only_the_newest_report_of_a_copy_waits),
		cmocka_unit_test(each_message_leaves_once_and_in_the_order_of_its_cid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
