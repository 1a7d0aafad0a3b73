/* Recounts of an owner whose pins change all the time.  Totals are exact where the back end has locks. */
#include "lib/failing_store.h"
#include "store/recount.h"
#include "store/totals_keeper.h"
#include "store_fixture.h"

#define OWNER    "busy"
#define PINS_MAX 4000

struct churn { /* changes a pin before every read of the store that counts */
	struct fixture *fx;
	struct failing_store failing;
	struct store *store;
	struct rand_seeded rand;
	struct ulid ids[PINS_MAX];
	bool ended[PINS_MAX];
	unsigned n;
	size_t unchecked; /* owners, by all walks */
};

static void change_a_pin(void *ctx, enum table table UNUSED)
{
	struct churn *c = ctx;
	const unsigned what = c->n == 0 ? 0 : (unsigned)rand_below(&c->rand.base, 4);
	const unsigned i = c->n == 0 ? 0 : (unsigned)rand_below(&c->rand.base, c->n);

	c->fx->clock.now_us += 10 * US_PER_MS;
	if (what == 0 || c->ended[i]) {
		assert_true(c->n < PINS_MAX);
		c->ids[c->n] =
			create_pin(c->fx, cid_no(c->fx, c->n), &(struct wish){ .owner = OWNER });
		c->n++;
	} else if (what == 1) {
		end_pin(c->fx, cid_no(c->fx, i), OWNER, c->ids[i], END_BY_OWNER, 0);
		c->ended[i] = true;
	} else {
		place_copy(c->fx, cid_no(c->fx, i), 1, true,
			   what == 2 ? COPY_PINNED : COPY_PINNING);
	}
}

static void start_churn(struct churn *c, struct fixture *fx, uint64_t seed)
{
	const struct store_options options = { .instance = 9,
					       .clock = &fx->clock.base,
					       .rand = &fx->rand };
	struct err err;

	*c = (struct churn){ .fx = fx };
	rand_init_seeded(&c->rand, seed);
	failing_store_init(&c->failing, fx->backend);
	MUST(store_open(&c->failing.base, &options, &c->store, &err));
	while (c->n < 10)
		change_a_pin(c, TABLE_OWNER_PINS);
	c->failing.before_read = change_a_pin;
	c->failing.ctx = c;
}

static void put_total_off(struct fixture *fx, int64_t by)
{
	const struct owner_total row = { .owner = SLICE_LIT(OWNER),
					 .writer = 7,
					 .status = STATUS_PINNED,
					 .pins = by,
					 .bytes = by };
	const struct store_write write = { .table = TABLE_OWNER_TOTALS,
					   .kind = WRITE_ADD,
					   .row = &row };
	struct err err;

	MUST(fx->backend->ops->write(fx->backend, &write, 1, &err));
}

static bool totals_are_right(struct fixture *fx)
{
	struct owner_usage usage, counted = { 0 };
	struct pin_page page;
	struct err err;

	MUST(store_list(fx->store, SLICE_LIT(OWNER), &(struct pin_filter){ 0 }, (struct slice){ 0 },
			PINS_MAX, fx->mem, &page, &err));
	for (size_t i = 0; i < page.n; i++) {
		counted.pins[page.rows[i].status]++;
		counted.bytes += page.rows[i].size;
	}
	MUST(store_usage(fx->store, SLICE_LIT(OWNER), &usage, &err));
	return memcmp(usage.pins, counted.pins, sizeof(usage.pins)) == 0 &&
	       usage.bytes == counted.bytes;
}

/* Returns how many totals were wrong. */
static size_t walk_round(struct churn *c, bool repair, size_t limit)
{
	CLEANUP(totals_walk_free) struct totals_walk *walk = totals_walk_new(c->store, repair);
	struct totals_step step;
	size_t wrong = 0;
	struct err err;

	do {
		MUST(totals_walk_step(walk, limit, &step, &err));
		wrong += step.wrong;
		c->unchecked += step.unchecked;
		if (step.wait_us > 0) { /* also while the writers learn of the claim */
			c->fx->clock.now_us += step.wait_us < US_PER_S ? step.wait_us : US_PER_S;
			change_a_pin(c, TABLE_OWNER_PINS);
		}
	} while (step.more);
	return wrong;
}

static void a_walk_finds_and_corrects_exactly_what_is_wrong(void **state)
{
	struct fixture *fx = *state;
	struct churn churn;

	start_churn(&churn, fx, 1);
	for (size_t limit = 3; limit <= (fx->remote ? 3 : 30); limit *= 3) {
		assert_int_equal(walk_round(&churn, true, limit), 0);
		assert_true(totals_are_right(fx));
		put_total_off(fx, 5);
		assert_int_equal(walk_round(&churn, false, 3 * limit), !fx->serial);
		assert_false(totals_are_right(fx));
		assert_int_equal(walk_round(&churn, true, 3 * limit), !fx->serial);
		if (fx->serial)
			put_total_off(fx, -5);
		assert_true(totals_are_right(fx));
	}
	store_close(churn.store);
}

static void keep_for(struct churn *c, struct totals_keeper *keeper, int64_t us)
{
	for (const int64_t end = c->fx->clock.now_us + us; c->fx->clock.now_us < end;) {
		size_t corrected;
		struct err err;
		int64_t due;

		if (!totals_keeper_step(keeper, SHARDS_ALL, &corrected, &due, &err))
			assert_int_not_equal(c->failing.fail_at, 0);
		c->fx->clock.now_us = due < end ? due : end;
	}
}

static void put_total_in_doubt(struct fixture *fx)
{
	struct err err;

	put_total_off(fx, fx->serial ? 0 : 5);
	MUST(recount_mark(fx->store, &SLICE_LIT(OWNER), 1, &err));
}

static void assert_nothing_is_left(struct fixture *fx)
{
	struct recount_claims claims;
	struct slice_list marked;
	struct err err;

	MUST(claims_read(fx->store, fx->mem, &claims, &err));
	MUST(recount_marked(fx->store, (struct slice){ 0 }, 10, fx->mem, &marked, &err));
	assert_int_equal(claims.n + marked.n, 0);
}

static void a_marked_owner_is_right_within_half_a_minute(void **state)
{
	struct fixture *fx = *state;
	CLEANUP(totals_keeper_free) struct totals_keeper *keeper = NULL;
	struct churn churn;

	start_churn(&churn, fx, 2);
	keeper = totals_keeper_new(churn.store);
	put_total_in_doubt(fx);
	keep_for(&churn, keeper, 30 * US_PER_S);
	assert_true(totals_are_right(fx));
	keep_for(&churn, keeper, US_PER_MIN);
	assert_true(totals_are_right(fx));
	assert_nothing_is_left(fx);
	store_close(churn.store);
}

static void a_walk_says_that_it_has_left_an_owner_to_a_keeper(void **state)
{
	struct fixture *fx = *state;
	CLEANUP(totals_keeper_free) struct totals_keeper *keeper = NULL;
	struct churn churn;

	start_churn(&churn, fx, 5);
	keeper = totals_keeper_new(churn.store);
	put_total_in_doubt(fx);
	keep_for(&churn, keeper, 2 * US_PER_S);
	assert_int_equal(walk_round(&churn, false, 3), 0);
	assert_int_equal(churn.unchecked, !fx->serial);
	store_close(churn.store);
}

static void another_keeper_takes_over_from_a_dead_one(void **state)
{
	struct fixture *fx = *state;
	struct churn churn;

	start_churn(&churn, fx, 3);
	for (int64_t life = US_PER_S; life < (fx->remote ? 2 : 20) * US_PER_S;
	     life += 14 * US_PER_S) {
		CLEANUP(totals_keeper_free)
		struct totals_keeper *dead = totals_keeper_new(churn.store);
		CLEANUP(totals_keeper_free)
		struct totals_keeper *next = totals_keeper_new(churn.store);

		put_total_in_doubt(fx);
		keep_for(&churn, dead, life);
		keep_for(&churn, next, US_PER_S);
		assert_int_equal(totals_keeper_is_busy(next), totals_keeper_is_busy(dead));
		keep_for(&churn, next, 2 * US_PER_MIN);
		assert_true(totals_are_right(fx));
		keep_for(&churn, next, 30 * US_PER_S);
		assert_nothing_is_left(fx);
		assert_false(totals_keeper_is_busy(next));
	}
	store_close(churn.store);
}

static void any_call_of_a_recount_may_fail(void **state)
{
	struct fixture *fx = *state;
	const unsigned stride = fx->remote ? 7 : 1;
	struct churn churn;

	start_churn(&churn, fx, 4);
	churn.failing.before_read = NULL;
	for (unsigned i = 0; i < 60; i += stride) {
		CLEANUP(totals_keeper_free)
		struct totals_keeper *keeper = totals_keeper_new(churn.store);

		put_total_in_doubt(fx);
		churn.failing.fail_at = churn.failing.calls + 1 + i / 2;
		churn.failing.after = i % 2;
		keep_for(&churn, keeper, 2 * US_PER_MIN);
		assert_true(totals_are_right(fx));
		keep_for(&churn, keeper, 30 * US_PER_S);
		assert_nothing_is_left(fx);
	}
	store_close(churn.store);
}

int main(int argc, char **argv)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
	const struct CMUnitTest tests[] = {
		CASE(a_walk_finds_and_corrects_exactly_what_is_wrong),
		CASE(a_marked_owner_is_right_within_half_a_minute),
		CASE(a_walk_says_that_it_has_left_an_owner_to_a_keeper),
		CASE(another_keeper_takes_over_from_a_dead_one),
		CASE(any_call_of_a_recount_may_fail),
	};

	return contract_main(argc, argv, tests, ARRAY_LEN(tests));
}
