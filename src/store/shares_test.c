#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/shares.h"

#define FROM (20000 * US_PER_DAY)

static const struct recount_claim on_ada = { .slot = 3, .owner = SLICE_LIT("ada"), .from = FROM };

static struct write_list writes_of(const struct owner_pin *was, const struct owner_pin *is,
				   const struct recount_claim *claim, uint64_t version,
				   struct arena *mem)
{
	struct write_list out = { .mem = mem };
	const struct derivation how = { .out = &out,
					.version = version,
					.claims = { .at = claim, .n = claim != NULL } };

	share_writes(&how, was, is);
	return out;
}

static const struct owner_pin *random_row(struct rand *rand, struct arena *mem)
{
	struct owner_pin *row = arena_new_of(mem, struct owner_pin);

	row->owner = on_ada.owner;
	row->status = (uint8_t)(rand_u64(rand) % STATUS_COUNT);
	row->size = rand_u64(rand) % 2 ? rand_u64(rand) : 0;
	row->replaced_by.bytes[0] = rand_u64(rand) % 4 == 0;
	return rand_u64(rand) % 5 == 0 ? NULL : row;
}

static void writes_add_the_difference_and_note_the_share_before(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 2000; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct owner_pin *was = random_row(&rand.base, mem);
		const struct owner_pin *is = random_row(&rand.base, mem);
		const bool claimed = i % 2;
		const struct write_list out =
			writes_of(was, is, claimed ? &on_ada : NULL, FROM, mem);
		const struct share before = share_of(was), after = share_of(is);
		uint64_t pins[STATUS_COUNT] = { 0 }, bytes[STATUS_COUNT] = { 0 };
		struct share noted;

		pins[before.status] = before.is_pin;
		bytes[before.status] = before.bytes;
		for (size_t k = claimed; k < out.n; k++) {
			const struct owner_total *more = out.at[k].row;

			assert_int_equal(more->status >= TOTAL_ASIDE, claimed);
			pins[total_status(more)] += (uint64_t)more->pins;
			bytes[total_status(more)] += (uint64_t)more->bytes;
		}
		for (unsigned s = 0; s < STATUS_COUNT; s++) {
			assert_int_equal(pins[s], s == after.status ? after.is_pin : 0);
			assert_int_equal(bytes[s], s == after.status ? after.bytes : 0);
		}
		if (!claimed || out.n == 0)
			continue;
		assert_true(journal_share(out.at[0].row, &noted));
		assert_int_equal(noted.status, before.status);
		assert_int_equal(noted.is_pin, before.is_pin);
		assert_int_equal(noted.bytes, before.bytes);
	}
}

static void only_the_claimed_owner_and_versions_are_set_aside(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_pin ada = { .owner = on_ada.owner }, bob = { .owner = SLICE_LIT("bob") };
	struct recount_claim ending = on_ada;

	ending.ending = true;
	assert_int_equal(writes_of(NULL, &ada, &on_ada, FROM, mem).n, 2);
	assert_int_equal(writes_of(NULL, &ada, &on_ada, FROM - 1, mem).n, 1);
	assert_int_equal(writes_of(NULL, &bob, &on_ada, FROM, mem).n, 1);
	assert_int_equal(writes_of(NULL, &ada, &ending, FROM, mem).n, 1);
	/* The record of the earlier change outranks that of a later one. */
	assert_true(writes_of(NULL, &ada, &on_ada, FROM + 1, mem).at[0].version >
		    writes_of(&ada, NULL, &on_ada, FROM + 2, mem).at[0].version);
}

static void a_record_with_an_impossible_share_is_refused(void **state UNUSED)
{
	struct share share;

	assert_false(journal_share(&(struct event_row){ .amount = STATUS_COUNT << 1 }, &share));
	assert_false(journal_share(&(struct event_row){ .amount = -512 }, &share));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(writes_add_the_difference_and_note_the_share_before),
		cmocka_unit_test(only_the_claimed_owner_and_versions_are_set_aside),
		cmocka_unit_test(a_record_with_an_impossible_share_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
