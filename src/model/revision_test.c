#include "model/revision.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "model/setting_samples_test.h"

#define FIRST   1000
#define CHANGES 6

struct history {
	struct arena *mem;
	struct fact facts[3 + CHANGES];
	size_t n;
};

static struct history begin(struct arena *mem)
{
	return (struct history){
		.mem = mem,
		.facts = { { .kind = FACT_CREATE },
			   { .kind = FACT_REVISION,
			     .rev = FIRST,
			     .settings = sample_settings(2, mem) } },
		.n = 2,
	};
}

/* Adds the revision of a writer that has read the first `seen` records. */
static void revise(struct history *h, size_t seen, uint64_t rev, struct revision_change change)
{
	const struct request r = request_fold(h->facts, seen, h->mem);

	h->facts[h->n++] = revision_next(r.revision, &change, rev, h->mem);
}

static struct revision_change set(struct history *h, unsigned sets, unsigned sample)
{
	return (struct revision_change){ .values = sample_settings(sample, h->mem), .sets = sets };
}

static void expect(struct history *h, unsigned settings, unsigned sample)
{
	const struct pin_settings wanted = sample_settings(sample, h->mem);
	const struct request r = request_fold(h->facts, h->n, h->mem);

	assert_int_equal(pin_settings_diff(&r.revision->settings, &wanted) & settings, 0);
}

static void a_conditional_change_loses_to_a_concurrent_one(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct history h = begin(mem);
	struct revision_change conditional = set(&h, SETTING_NAME | SETTING_TAGS, 4);

	conditional.conditional = true;
	revise(&h, 2, FIRST + 1, set(&h, SETTING_NAME, 3));
	revise(&h, 2, 9000, conditional);
	expect(&h, SETTING_NAME, 3);
	expect(&h, SETTING_TAGS, 4);
}

static void a_conditional_change_loses_to_an_older_one_that_lands_late(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct history h = begin(mem);
	struct revision_change conditional = set(&h, SETTING_EXPIRY, 5);

	conditional.conditional = true;
	revise(&h, 2, 3000, set(&h, SETTING_NAME, 4));
	revise(&h, 3, 4000, conditional);
	revise(&h, 2, 2000, set(&h, SETTING_EXPIRY, 3));
	expect(&h, SETTING_EXPIRY, 3);
}

static void a_revision_without_stamps_sets_everything(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct history h = begin(mem);

	h.facts[h.n++] = (struct fact){ .kind = FACT_REVISION,
					.rev = 3000,
					.settings = sample_settings(5, mem) };
	revise(&h, 2, 2000, set(&h, SETTING_NAME, 3));
	revise(&h, 2, 4000, set(&h, SETTING_TAGS, 4));
	expect(&h, SETTINGS_ALL & ~(unsigned)SETTING_TAGS, 5);
	expect(&h, SETTING_TAGS, 4);
}

static void stamps_of_any_length_are_read(void **state UNUSED)
{
	const struct fact first = { .kind = FACT_REVISION, .rev = FIRST };
	uint8_t bytes[256];

	memset(bytes, 1, sizeof(bytes));
	for (size_t len = 1; len <= sizeof(bytes); len++) {
		const struct fact fact = { .kind = FACT_REVISION, .stamps = SLICE_OF(bytes, len) };

		assert_int_equal(revision_covers(&fact, &first),
				 len / 8 >= __builtin_ctz(SETTINGS_END));
		assert_int_equal(revision_covers(&first, &fact), len < 8);
	}
}

static void a_late_renewal_beats_the_expiry_of_a_newer_revision(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct history h = begin(mem);

	revise(&h, 2, 3000, set(&h, SETTING_NAME, 3));
	h.facts[h.n++] = (struct fact){ .kind = FACT_END,
					.cause = END_BY_TTL,
					.rev = 4000,
					.judged_rev = 3000,
					.stamps = h.facts[2].stamps };
	assert_int_equal(request_fold(h.facts, h.n, mem).life, REQUEST_ENDED);
	revise(&h, 2, 2000, set(&h, SETTING_EXPIRY, 4));
	assert_int_equal(request_fold(h.facts, h.n, mem).life, REQUEST_LIVE);
	expect(&h, SETTING_EXPIRY, 4);
}

static void expect_same_without_outdone(const struct history *h, const struct fact *newer)
{
	const struct request all = request_fold(h->facts, h->n, h->mem);
	struct history rest = { .mem = h->mem };
	struct request r;

	for (size_t i = h->n; i-- > 0;)
		if (!fact_outdone(&h->facts[i], newer))
			rest.facts[rest.n++] = h->facts[i];
	r = request_fold(rest.facts, rest.n, h->mem);
	assert_true(pin_settings_equal(&r.revision->settings, &all.revision->settings));
	assert_int_equal(r.revision->retry_at, all.revision->retry_at);
}

/* Each writer has read only some of the earlier revisions. */
static void each_setting_has_its_last_change_in_any_history(void **state UNUSED)
{
	for (uint64_t seed = 0; seed < 2000; seed++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct history h = begin(mem);
		unsigned sets[CHANGES], later = 0;
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		for (unsigned i = 0; i < CHANGES; i++) {
			struct revision_change change = set(&h, 0, 3 + i);

			sets[i] = (unsigned)rand_below(&rand.base, SETTINGS_END);
			sets[i] &= (unsigned)rand_below(&rand.base, SETTINGS_END);
			change.sets = sets[i];
			change.retry_at = 1 + i;
			revise(&h, 2 + rand_below(&rand.base, i + 1), 2000 + i, change);
		}
		for (unsigned i = CHANGES; i-- > 0; later |= sets[i]) {
			expect(&h, sets[i] & ~later, 3 + i);
			if (sets[i] & ~later & SETTING_RETRY)
				assert_int_equal(request_fold(h.facts, h.n, mem).revision->retry_at,
						 1 + i);
			expect_same_without_outdone(&h, &h.facts[2 + i]);
		}
		expect(&h, ~later, 2);
		revise(&h, h.n, 9000, set(&h, 0, 1));
		assert_false(request_fold(h.facts, h.n, mem).combined);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_conditional_change_loses_to_a_concurrent_one),
		cmocka_unit_test(a_conditional_change_loses_to_an_older_one_that_lands_late),
		cmocka_unit_test(a_revision_without_stamps_sets_everything),
		cmocka_unit_test(stamps_of_any_length_are_read),
		cmocka_unit_test(a_late_renewal_beats_the_expiry_of_a_newer_revision),
		cmocka_unit_test(each_setting_has_its_last_change_in_any_history),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
