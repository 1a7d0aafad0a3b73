#include "service/peers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"
#include "service/bindings.h"
#include "service/recovery.h"
#include "service/refusals.h"
#include "service/store_test.h"

struct world {
	struct test_store s;
	struct peer_watch *watch;
	uint64_t version;
	uint32_t peer_no;
};

static const struct health_policy policy = { .suspect_us = 30 * US_PER_S,
					     .down_us = 2 * US_PER_MIN,
					     .grace_us = 10 * US_PER_MIN };

static void restart(struct world *w)
{
	peer_watch_free(w->watch);
	w->watch = peer_watch_new(&policy, &w->s.clock);
}

static int set_up(void **state)
{
	static struct world world;
	struct world *w = &world;
	struct err err;

	*w = (struct world){ .version = 1000 };
	test_store_open(&w->s, NULL);
	assert_true(store_peer_no(w->s.store, SLICE_LIT("12D3KooWpeer"), &w->peer_no, &err));
	restart(w);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	peer_watch_free(w->watch);
	test_store_close(&w->s);
	return 0;
}

static void answer(struct world *w)
{
	struct err err;

	w->version += 1000;
	assert_true(store_peer_report(w->s.store,
				      &(struct peer_row){ .peer_no = w->peer_no,
							  .report_version = w->version,
							  .last_seen = w->s.now },
				      &err));
}

static enum peer_health look(struct world *w)
{
	struct peers peers;
	struct err err;

	assert_true(peers_load(w->s.store, w->watch, w->s.mem, &peers, &err));
	assert_int_equal(peers.n, 1);
	return peers.at[0].health;
}

static void pass(struct world *w, int64_t us)
{
	w->s.now += us;
}

/* Looks every few seconds meanwhile, as the reconciler does. */
static void watch_for(struct world *w, int64_t us)
{
	for (int64_t end = w->s.now + us; w->s.now < end; look(w))
		pass(w, 5 * US_PER_S);
}

static void lively(struct world *w)
{
	for (int i = 0; i < 3; i++) {
		answer(w);
		assert_int_equal(look(w), HEALTH_UP);
		pass(w, 10 * US_PER_S);
	}
}

static void a_peer_that_falls_silent_is_given_up_step_by_step(void **state)
{
	struct world *w = *state;

	lively(w);
	assert_int_equal(look(w), HEALTH_UP);
	watch_for(w, 20 * US_PER_S);
	assert_int_equal(look(w), HEALTH_SUSPECT);
	watch_for(w, 90 * US_PER_S);
	assert_int_equal(look(w), HEALTH_DOWN);
	watch_for(w, 10 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DEAD);
	answer(w);
	assert_int_equal(look(w), HEALTH_UP);
}

/* The machine was off: nobody looked, so nobody knows. */
static void after_an_outage_no_peer_is_dead_before_it_was_looked_for(void **state)
{
	struct world *w = *state;

	lively(w);
	pass(w, US_PER_H);
	restart(w);
	assert_int_equal(look(w), HEALTH_SUSPECT);
	watch_for(w, 11 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DOWN);
	watch_for(w, 2 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DEAD);
}

static void a_clock_that_is_set_changes_nothing_about_peers_that_were_seen(void **state)
{
	static const int64_t steps[] = { US_PER_H, -US_PER_H, 365 * US_PER_DAY };
	struct world *w = *state;

	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		lively(w);
		w->s.now += steps[i];
		w->s.set += steps[i];
		assert_int_equal(look(w), HEALTH_UP);
		watch_for(w, 40 * US_PER_S);
		assert_int_equal(look(w), HEALTH_SUSPECT);
		watch_for(w, 13 * US_PER_MIN);
		assert_int_equal(look(w), HEALTH_DEAD);
	}
}

/* The store was away, or the machine stood still: nothing was looked for in vain meanwhile. */
static void time_in_which_nobody_looked_is_no_silence(void **state)
{
	struct world *w = *state;

	lively(w);
	pass(w, US_PER_H);
	assert_int_equal(look(w), HEALTH_SUSPECT);
	watch_for(w, 11 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DOWN);
	watch_for(w, 2 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DEAD);
}

static void time_in_which_the_embedded_worker_is_held_up_is_no_silence(void **state)
{
	struct world *w = *state;

	lively(w);
	peer_watch_worked(w->watch);
	watch_for(w, US_PER_H);
	assert_int_equal(look(w), HEALTH_SUSPECT);
	for (int64_t end = w->s.now + 12 * US_PER_MIN; w->s.now < end; watch_for(w, 5 * US_PER_S))
		peer_watch_worked(w->watch);
	assert_int_equal(look(w), HEALTH_DEAD);
}

/* A change that is noticed late is no sign of life now. */
static void what_changed_while_nobody_looked_may_be_old(void **state)
{
	struct world *w = *state;

	lively(w);
	answer(w);
	pass(w, 5 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_SUSPECT);
	answer(w);
	assert_int_equal(look(w), HEALTH_UP);
}

static void a_silent_majority_is_spared_for_a_day_even_across_a_restart(void **state)
{
	struct health_policy sparing = policy;
	struct world *w = *state;

	sparing.spares_majority = true;
	lively(w);
	pass(w, 23 * US_PER_H);
	peer_watch_free(w->watch);
	w->watch = peer_watch_new(&sparing, &w->s.clock);
	watch_for(w, 55 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DOWN);
	watch_for(w, 10 * US_PER_MIN);
	assert_int_equal(look(w), HEALTH_DEAD);
}

static void a_clock_in_doubt_does_not_end_that_day(void **state)
{
	struct health_policy sparing = policy;
	struct world *w = *state;
	const struct documents docs = { .store = w->s.store, .clock = &w->s.clock };
	struct holds holds = { 0 };
	struct err err;

	sparing.spares_majority = true;
	peer_watch_free(w->watch);
	w->watch = peer_watch_new(&sparing, &w->s.clock);
	assert_true(recovery_step(&docs, 7 * US_PER_DAY, w->s.mem, &holds, &err));
	lively(w);
	w->s.now += 365 * US_PER_DAY;
	w->s.set += 365 * US_PER_DAY;
	watch_for(w, US_PER_H);
	assert_int_equal(look(w), HEALTH_DOWN);
}

/* The health of the first of three peers, after `us` in which only the last `n_answering` report. */
static enum peer_health first_of_three(struct world *w, unsigned n_answering, int64_t us)
{
	static const char *const ids[] = { "12D3KooWpeer", "12D3KooWsecond", "12D3KooWthird" };
	struct peers peers = { 0 };
	struct err err;

	for (const int64_t end = w->s.now + us; w->s.now < end; pass(w, 10 * US_PER_S)) {
		for (size_t i = ARRAY_LEN(ids) - n_answering; i < ARRAY_LEN(ids); i++) {
			assert_true(
				store_peer_no(w->s.store, slice_str(ids[i]), &w->peer_no, &err));
			answer(w);
		}
		assert_true(peers_load(w->s.store, w->watch, w->s.mem, &peers, &err));
	}
	assert_int_equal(peers.n, 3);
	return peers.at[0].health;
}

static void start_three(struct world *w)
{
	struct health_policy sparing = policy;

	sparing.spares_majority = true;
	peer_watch_free(w->watch);
	w->watch = peer_watch_new(&sparing, &w->s.clock);
	assert_int_equal(first_of_three(w, 3, US_PER_MIN), HEALTH_UP);
}

static void the_last_peer_to_return_from_an_outage_has_its_grace(void **state)
{
	static const int64_t outages[] = { US_PER_H, US_PER_DAY - US_PER_MIN, 2 * US_PER_DAY };
	struct world *w = *state;

	for (size_t i = 0; i < ARRAY_LEN(outages); i++) {
		start_three(w);
		first_of_three(w, 0, outages[i]);
		assert_int_equal(first_of_three(w, 2, 11 * US_PER_MIN), HEALTH_DOWN);
		assert_int_equal(first_of_three(w, 2, US_PER_MIN), HEALTH_DEAD);
	}
}

static void repeated_short_outages_do_not_keep_a_dead_peer(void **state)
{
	struct world *w = *state;

	start_three(w);
	for (int i = 0; i < 4; i++) {
		first_of_three(w, 2, 4 * US_PER_MIN);
		first_of_three(w, 1, US_PER_MIN);
	}
	assert_int_equal(first_of_three(w, 2, US_PER_MIN), HEALTH_DEAD);
}

static void refuse_for(struct world *w, const char *credential, int64_t us)
{
	const struct documents docs = { .store = w->s.store, .clock = &w->s.clock };
	struct worker_refusal refusal = { .credential = credential, .address = "192.0.2.1" };
	struct err err;

	for (const int64_t end = w->s.now + us; w->s.now < end; watch_for(w, REFUSAL_WRITE_US)) {
		refusal.at_us = w->s.now;
		assert_true(refusals_put(&docs, &refusal, &err));
	}
}

static void the_grace_of_a_node_begins_when_its_refused_worker_stops(void **state)
{
	struct world *w = *state;
	const struct documents docs = { .store = w->s.store, .clock = &w->s.clock };
	struct err err;

	assert_true(binding_claim(&docs, w->peer_no, "key:ours", &err));
	lively(w);
	refuse_for(w, "key:ours", US_PER_H);
	assert_int_equal(look(w), HEALTH_DOWN);
	refuse_for(w, "key:another", policy.down_us + policy.grace_us);
	assert_int_equal(look(w), HEALTH_DOWN);
	refuse_for(w, "key:another", REFUSAL_CURRENT_US);
	assert_int_equal(look(w), HEALTH_DEAD);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define T(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
		T(a_peer_that_falls_silent_is_given_up_step_by_step),
		T(after_an_outage_no_peer_is_dead_before_it_was_looked_for),
		T(time_in_which_nobody_looked_is_no_silence),
		T(time_in_which_the_embedded_worker_is_held_up_is_no_silence),
		T(a_clock_that_is_set_changes_nothing_about_peers_that_were_seen),
		T(what_changed_while_nobody_looked_may_be_old),
		T(a_silent_majority_is_spared_for_a_day_even_across_a_restart),
		T(a_clock_in_doubt_does_not_end_that_day),
		T(the_last_peer_to_return_from_an_outage_has_its_grace),
		T(repeated_short_outages_do_not_keep_a_dead_peer),
		T(the_grace_of_a_node_begins_when_its_refused_worker_stops),
	};
	return cmocka_run_group_tests_name("role/peers", tests, NULL, NULL);
}
