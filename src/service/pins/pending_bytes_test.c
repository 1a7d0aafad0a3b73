#include "service/pins/pending_bytes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

#define QUOTA 100

static void open_claim(struct pending_bytes *sizes, struct byte_claim *claim, const char *owner,
		       const char *key)
{
	byte_claim_open(sizes, claim, slice_str(owner), slice_str(key));
	byte_claim_recount(sizes, claim);
	claim->quota.bytes = QUOTA;
}

static void the_older_claim_wins_until_the_younger_is_final(void **state UNUSED)
{
	struct pending_bytes *sizes = pending_bytes_new();
	struct byte_claim old = { 0 }, young = { 0 };
	struct claim_room room;

	open_claim(sizes, &old, "ada", "");
	open_claim(sizes, &young, "ada", "");
	assert_true(byte_claim_raise(sizes, &young, 60, false).fits);
	assert_true(byte_claim_raise(sizes, &old, 50, false).fits);
	room = byte_claim_raise(sizes, &young, 0, true);
	assert_false(room.fits);
	assert_int_equal(room.bytes, 50);
	assert_int_equal(room.of_others, 50);
	byte_claim_close(sizes, &young);
	open_claim(sizes, &young, "ada", "");
	assert_true(byte_claim_raise(sizes, &young, 40, true).fits);
	assert_false(byte_claim_raise(sizes, &old, 61, false).fits);
	byte_claim_spend(sizes, &young, (struct ulid){ 0 }, 30);
	byte_claim_close(sizes, &young);
	assert_int_equal(byte_claim_raise(sizes, &old, 70, false).bytes, 70);
	byte_claim_close(sizes, &old);
	pending_bytes_free(sizes);
}

static void other_owners_and_repeated_attempts_take_no_room(void **state UNUSED)
{
	struct pending_bytes *sizes = pending_bytes_new();
	struct byte_claim claims[3] = { 0 };

	open_claim(sizes, &claims[0], "bob", "");
	open_claim(sizes, &claims[1], "ada", "key");
	open_claim(sizes, &claims[2], "ada", "key");
	for (size_t i = 0; i < ARRAY_LEN(claims); i++)
		assert_true(byte_claim_raise(sizes, &claims[i], QUOTA, true).fits);
	for (size_t i = 0; i < ARRAY_LEN(claims); i++)
		byte_claim_close(sizes, &claims[i]);
	pending_bytes_free(sizes);
}

/* One random step of an upload.  Returns the bytes that it has stored. */
static uint64_t step(struct pending_bytes *sizes, struct byte_claim *claim, struct rand *rand)
{
	const uint64_t bytes = claim->bytes;

	if (!claim->is_open) {
		open_claim(sizes, claim, "ada", "");
	} else if (claim->is_final) {
		byte_claim_spend(sizes, claim, (struct ulid){ 0 }, bytes);
		byte_claim_close(sizes, claim);
		return bytes;
	} else if (!byte_claim_raise(sizes, claim, bytes + rand_below(rand, 20),
				     rand_below(rand, 3) == 0)
			    .fits) {
		byte_claim_close(sizes, claim);
	}
	return 0;
}

static void no_order_of_steps_exceeds_the_quota(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		struct pending_bytes *sizes = pending_bytes_new();
		struct byte_claim claims[6] = { 0 };
		uint64_t stored = 0;
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		for (unsigned i = 0; i < 300; i++)
			stored += step(sizes, &claims[rand_below(&rand.base, ARRAY_LEN(claims))],
				       &rand.base);
		assert_in_range(stored, QUOTA / 2, QUOTA);
		assert_int_equal(pending_bytes_sum(sizes, SLICE_LIT("ada")), stored);
		for (size_t i = 0; i < ARRAY_LEN(claims); i++)
			byte_claim_close(sizes, &claims[i]);
		pending_bytes_free(sizes);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_older_claim_wins_until_the_younger_is_final),
		cmocka_unit_test(other_owners_and_repeated_attempts_take_no_room),
		cmocka_unit_test(no_order_of_steps_exceeds_the_quota),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
