#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/rand.h"
#include "store/write_merger.h"

#define A SLICE_LIT("a")
#define B SLICE_LIT("b")

static struct write_group *land(struct write_merger *merger, struct write_group *group)
{
	struct write_group *next = write_merger_landed(merger, group);

	xfree(group);
	return next;
}

static void writers_wait_only_for_a_request_to_their_own_partition(void **state UNUSED)
{
	struct write_merger *merger = write_merger_new(8, 1000);
	struct write_part parts[4] = { [0 ... 3] = { .statements = 1 } };
	struct write_group *a = write_merger_add(merger, A, &parts[0]);
	struct write_group *b = write_merger_add(merger, B, &parts[1]);

	assert_true(a && b);
	assert_null(write_merger_add(merger, A, &parts[2]));
	assert_null(write_merger_add(merger, A, &parts[3]));
	assert_null(land(merger, b));
	a = land(merger, a);
	assert_int_equal(a->n_parts, 2);
	assert_ptr_equal(STAILQ_FIRST(&a->parts), &parts[2]);
	assert_null(land(merger, a));
	write_merger_free(merger);
}

static void a_stuck_request_holds_up_one_group_until_it_is_hurried(void **state UNUSED)
{
	struct write_merger *merger = write_merger_new(8, 1000);
	struct write_part parts[3] = { [0 ... 2] = { .statements = 1 } };
	struct write_group *stuck = write_merger_add(merger, A, &parts[0]), *group;

	assert_null(write_merger_hurry(merger, &parts[0]));
	assert_null(write_merger_add(merger, A, &parts[1]));
	group = write_merger_hurry(merger, &parts[1]);
	assert_null(land(merger, group));
	group = write_merger_add(merger, A, &parts[2]);
	assert_non_null(group);
	assert_null(land(merger, stuck));
	assert_null(land(merger, group));
	write_merger_free(merger);
}

static void a_full_group_goes_at_once(void **state UNUSED)
{
	struct write_merger *merger = write_merger_new(8, 1000);
	struct write_part parts[4] = { [0 ... 3] = { .statements = 1, .bytes = 300 } };
	struct write_group *first = write_merger_add(merger, A, &parts[0]), *full;

	assert_null(write_merger_add(merger, A, &parts[1]));
	assert_null(write_merger_add(merger, A, &parts[2]));
	full = write_merger_add(merger, A, &parts[3]);
	assert_int_equal(full->n_parts, 3);
	assert_null(land(merger, first));
	assert_null(land(merger, full));
	write_merger_free(merger);
}

struct traffic {
	struct write_group *flying[100];
	size_t n_flying, n_sent;
};

static void send_checked(struct traffic *t, struct write_group *group)
{
	size_t statements = 0, bytes = 0;
	struct write_part *part;

	if (!group)
		return;
	STAILQ_FOREACH(part, &group->parts, link)
	{
		statements += part->statements;
		bytes += part->bytes;
		assert_int_equal(part->bytes % 2, STAILQ_FIRST(&group->parts)->bytes % 2);
	}
	assert_true(group->n_parts == 1 || (statements <= 8 && bytes <= 1000));
	t->flying[t->n_flying++] = group;
	t->n_sent += group->n_parts;
}

/* The parity of a part's size names its partition. */
static void each_part_is_sent_once_within_the_limits(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 300; seed++) {
		struct write_merger *merger = write_merger_new(8, 1000);
		struct write_part parts[100];
		struct traffic t = { 0 };
		struct rand_seeded rand;
		size_t n = 0;

		rand_init_seeded(&rand, seed);
		while (n < ARRAY_LEN(parts) || t.n_flying > 0) {
			const uint64_t dice = rand_u64(&rand.base), pick = dice / 8;

			if (n < ARRAY_LEN(parts) && dice % 8 < 5) {
				parts[n] = (struct write_part){ .statements = 1 + pick % 5,
								.bytes = pick % 601 };
				send_checked(&t,
					     write_merger_add(merger, parts[n].bytes % 2 ? A : B,
							      &parts[n]));
				n++;
			} else if (n > 0 && dice % 8 == 5) {
				send_checked(&t, write_merger_hurry(merger, &parts[pick % n]));
			} else if (t.n_flying > 0) {
				struct write_group **at = &t.flying[pick % t.n_flying],
						   *group = *at;

				*at = t.flying[--t.n_flying];
				send_checked(&t, land(merger, group));
			}
		}
		assert_int_equal(t.n_sent, n);
		write_merger_free(merger);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(writers_wait_only_for_a_request_to_their_own_partition),
		cmocka_unit_test(a_stuck_request_holds_up_one_group_until_it_is_hurried),
		cmocka_unit_test(a_full_group_goes_at_once),
		cmocka_unit_test(each_part_is_sent_once_within_the_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
