#include "service/peer_copies.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static size_t rows_read;

/* Replaces the store: a drained peer with one row in each bucket, of which only the last is live. */
bool store_peer_pins(struct store *store UNUSED, uint32_t peer_no UNUSED, uint16_t pb,
		     uint16_t last_pb, struct slice after, size_t limit, struct arena *mem,
		     struct peer_pin **out, size_t *n, struct err *err UNUSED)
{
	*out = arena_new_array(mem, struct peer_pin, limit);
	*n = 0;
	for (unsigned b = pb + (after.len > 0); b <= last_pb && *n < limit; b++)
		(*out)[(*n)++] =
			(struct peer_pin){ .pb = (uint16_t)b,
					   .cid = SLICE_LIT("cid"),
					   .state = b == last_pb ? COPY_PINNED : COPY_UNPINNED };
	rows_read += *n;
	return true;
}

/* Peer 2 has two copies whose rows are deferred. */
const uint32_t *store_deferred_copies(struct store *store UNUSED, struct arena *mem UNUSED,
				      size_t *n)
{
	static const uint32_t peers[] = { 2, 2, 3 };

	*n = ARRAY_LEN(peers);
	return peers;
}

static void deferred_copies_are_pending(void **state UNUSED)
{
	struct peer_copies copies;
	struct err err;

	assert_true(peer_copies_count(NULL, 2, 0, PEER_COPIES_FIND_ANY, &copies, &err));
	assert_int_equal(copies.pending, 2);
}

static void ended_rows_count_towards_the_bound_of_a_sample(void **state UNUSED)
{
	struct peer_copies copies;
	struct err err;

	rows_read = 0;
	assert_true(peer_copies_count(NULL, 1, 1500, PEER_COPIES_SAMPLE, &copies, &err));
	assert_int_equal(rows_read, 2000);
	assert_true(copies.estimated);
}

static void a_copy_after_many_ended_rows_is_found(void **state UNUSED)
{
	struct peer_copies copies;
	struct err err;

	assert_true(peer_copies_count(NULL, 1, 0, PEER_COPIES_FIND_ANY, &copies, &err));
	assert_int_equal(copies.leaving, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(deferred_copies_are_pending),
		cmocka_unit_test(ended_rows_count_towards_the_bound_of_a_sample),
		cmocka_unit_test(a_copy_after_many_ended_rows_is_found),
	};

	return cmocka_run_group_tests_name("service/peer_copies", tests, NULL, NULL);
}
