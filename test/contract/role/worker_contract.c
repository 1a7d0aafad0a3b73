/* What role/worker/ promises, on fake Kubo nodes. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "contract/role/worker_roles.h"

/* ---- fetches ------------------------------------------------------------------------- */

static void
a_fetch_that_lasts_shows_as_pinning_long_before_its_patience_is_over(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r =
		start(&(struct roles_options){ .nodes = 1, .patience_us = 20 * US_PER_S });
	struct ulid id;

	fake_kubo_fetch(r->fake, 0, NULL, 5 * US_PER_S);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(status(r, id), STATUS_QUEUED);
	roles_run(r, 300 * US_PER_MS);
	assert_int_equal(status(r, id), STATUS_PINNING);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

/* The hot path: one write of the observed half for what is done at once, two for the rest. */
static void a_fetch_is_reported_as_running_once_and_only_if_it_lasts(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	uint64_t before = r->reports;

	fake_kubo_fetch(r->fake, 0, NULL, 200 * US_PER_MS);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_int_equal(r->reports - before, 1);
	fake_kubo_fetch(r->fake, 0, NULL, 3 * US_PER_S);
	roles_pin(r, "ada", 2, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_PINNED);
	assert_int_equal(r->reports - before, 3);
}

/* How many of the CIDs from `first` to `last` are being fetched. */
static unsigned fetching(struct roles *r, unsigned first, unsigned last)
{
	struct kubo_progress progress;
	unsigned n = 0;

	for (unsigned i = first; i <= last; i++)
		n += worker_progress(r->worker, PEER, roles_cid(r, i), &progress);
	return n;
}

static void an_owner_fetches_as_many_at_once_as_his_row_says(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r =
		start(&(struct roles_options){ .nodes = 1, .patience_us = 60 * US_PER_S });
	const struct owner_row few = { .owner = SLICE_LIT("ada"), .max_fetches = 1 };
	const struct owner_row more = { .owner = SLICE_LIT("ada"), .max_fetches = 2 };
	struct err err;
	bool done;

	assert_true(store_swap_row(r->store, TABLE_OWNERS, NULL, &few, &done, &err) && done);
	fake_kubo_fetch(r->fake, 0, NULL, 30 * US_PER_S);
	for (unsigned i = 1; i <= 3; i++) {
		roles_pin(r, "ada", i, NULL);
		roles_pin(r, "bob", 10 + i, NULL);
	}
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(fetching(r, 1, 3), 1);
	assert_int_equal(fetching(r, 11, 13), 3);
	assert_true(store_swap_row(r->store, TABLE_OWNERS, &few, &more, &done, &err) && done);
	roles_run(r, OWNER_BOUND_US + 5 * US_PER_S);
	assert_int_equal(fetching(r, 1, 3), 2);
}

static void the_bound_of_an_owner_is_read_now_and_then(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct owner_row row = { .owner = SLICE_LIT("ada"), .max_fetches = 3 };
	struct fetch_bounds *b =
		&(struct fetch_bounds){ .cluster = r->cluster, .clock = &r->clock, .most = 5 };
	struct err err;
	unsigned calls;
	bool done;

	assert_true(store_swap_row(r->store, TABLE_OWNERS, NULL, &row, &done, &err) && done);
	assert_int_equal(owner_bound(b, SLICE_LIT("ada")), 3);
	assert_int_equal(owner_bound(b, SLICE_LIT("bob")), 5);
	calls = r->failing.calls;
	r->now += OWNER_BOUND_US - 1;
	assert_int_equal(owner_bound(b, SLICE_LIT("ada")), 3);
	assert_int_equal(r->failing.calls, calls);
	r->now++;
	assert_int_equal(owner_bound(b, SLICE_LIT("ada")), 3);
	assert_int_equal(r->failing.calls, calls + 1);
}

/* Each question may take until a time-out: what was known, or the bound of all, has to do. */
static void a_store_that_does_not_answer_is_asked_for_one_bound_a_step(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct owner_row row = { .owner = SLICE_LIT("ada"), .max_fetches = 3 };
	struct fetch_bounds *b =
		&(struct fetch_bounds){ .cluster = r->cluster, .clock = &r->clock, .most = 5 };
	struct err err;
	unsigned calls;
	bool done;

	assert_true(store_swap_row(r->store, TABLE_OWNERS, NULL, &row, &done, &err) && done);
	assert_int_equal(owner_bound(b, SLICE_LIT("ada")), 3);
	r->now += OWNER_BOUND_US;
	calls = r->failing.calls;
	r->failing.fail_at = calls + 1;
	assert_int_equal(owner_bound(b, SLICE_LIT("ada")), 3);
	assert_int_equal(owner_bound(b, SLICE_LIT("bob")), 5);
	assert_int_equal(r->failing.calls, calls + 1);
	b->silent = false; /* the next step */
	assert_int_equal(owner_bound(b, SLICE_LIT("bob")), 5);
	assert_int_equal(r->failing.calls, calls + 2);
}

static void owners_who_wait_cost_no_reads(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 1 });
	unsigned calls;

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < 100; i++)
		roles_pin(r, arena_printf(r->mem, "owner-%u", i), i, NULL);
	roles_run(r, US_PER_MIN);
	assert_in_range(r->worker->nodes[0]->journal.tasks.n, 100, 100);
	fake_kubo_knobs(r->fake, 0)->hang = true;
	calls = r->failing.calls;
	work(r, US_PER_MIN);
	assert_in_range(r->failing.calls - calls, 1, 500);
}

/* ---- slots ------------------------------------------------------------------------------- */

enum { SLOTS = 4 };

static void fetches_that_trickle_hold_no_slot(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = SLOTS });
	struct ulid id;

	trickle(r, SLOTS);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->adds, SLOTS);
}

static void a_node_fetches_as_many_at_once_as_its_operator_says_now(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){
		.nodes = 1, .max_fetches = 2, .patience_us = 60 * US_PER_MIN });

	fake_kubo_fetch(r->fake, 0, NULL, US_PER_H);
	for (unsigned i = 1; i <= 9; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(fetching(r, 1, 9), 2);
	roles_max_fetches(r, PEER, 5);
	roles_run(r, r->worker_policy.report_us + 5 * US_PER_S);
	assert_int_equal(fetching(r, 1, 9), 5);
	roles_max_fetches(r, PEER, 0);
	roles_run(r, r->worker_policy.report_us + US_PER_S);
	assert_int_equal(node_slots(r->worker->nodes[0], false), 2);
}

static void the_first_fetch_of_an_owner_does_not_wait_for_those_of_another(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 2 });

	for (unsigned i = 0; i < 5; i++) { /* each gets a block every 100 ms for long */
		fake_kubo_content(r->fake, roles_text(r, i), 1000000, 100000);
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), 10000 * US_PER_S);
		roles_pin(r, "ada", i, NULL);
	}
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->adds, 2);
	roles_pin(r, "bob", 10, NULL);
	roles_run(r, US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 10)));
	assert_int_equal(fake_kubo_seen(r->fake, 0)->adds, 2);
}

static void a_removal_needs_no_slot(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 1 });
	const char *big = roles_text(r, 2);
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	fake_kubo_content(r->fake, big, 1000000, 100000);
	fake_kubo_fetch(r->fake, 0, big, 10000 * US_PER_S); /* a block each 100 ms */
	roles_pin(r, "ada", 2, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_PINNING);
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

static void what_is_cancelled_while_it_waits_is_never_fetched(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(
		&(struct roles_options){ .nodes = 1, .max_fetches = 1, .patience_us = US_PER_H });
	struct ulid id;

	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), 20 * US_PER_S); /* it has the slot */
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_S);
	id = roles_pin(r, "ada", 2, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_QUEUED);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 1);
	assert_int_equal(roles_copy(r, 2, PEER).state, COPY_UNPINNED);
	assert_int_equal(r->worker->nodes[0]->journal.tasks.n, 0);
}

static void a_mass_of_removals_leaves_fetches_their_places(void **state UNUSED)
{
	enum { MASS = 1000 };
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid ids[MASS], id;

	for (unsigned i = 0; i < MASS; i++)
		ids[i] = roles_pin(r, "ada", 100 + i, NULL);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), MASS);
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	for (unsigned i = 0; i < MASS; i++)
		roles_unpin(r, "ada", ids[i]);
	roles_run(r, 10 * US_PER_S); /* all are due */
	id = roles_pin(r, "bob", 1, NULL);
	roles_run(r, 15 * US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	assert_in_range(fake_kubo_n_pins(r->fake, 0), 100, MASS);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	roles_unpin(r, "bob", id);
}

static void hopeless_retries_leave_a_new_fetch_its_time(void **state UNUSED)
{
	enum { HOPELESS = 200 };
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *slow = roles_text(r, 1);
	struct ulid id;

	for (unsigned i = 0; i < HOPELESS; i++) {
		fake_kubo_fetch(r->fake, 0, roles_text(r, 100 + i), FAKE_KUBO_NEVER);
		roles_pin(r, "ada", 100 + i, NULL);
	}
	roles_run(r, 5 * US_PER_MIN);
	fake_kubo_fetch(r->fake, 0, slow, 25 * US_PER_S); /* a single block, and the stall is 30 */
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 40 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

/* Each second one owner asks for one more that nobody has; `n` is the next. */
static void flood(struct roles *r, unsigned *n, unsigned seconds)
{
	while (seconds-- > 0) {
		roles_pin(r, "ada", (*n)++, NULL);
		roles_run(r, US_PER_S);
	}
}

/* Another has one that failed, and that takes longer than the patience now. */
static void retries_have_their_turn_while_new_hopeless_ones_keep_coming(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	unsigned n = 100;

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	roles_pin(r, "bob", 1, NULL);
	while (n < 200 || roles_copy(r, 1, PEER).state != COPY_ERROR) {
		flood(r, &n, 1);
		assert_in_range(n, 0, 2000);
	}
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), 4 * r->worker_policy.patience_us);
	flood(r, &n, 120);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_int_equal(r->worker->nodes[0]->n_patient, r->worker_policy.max_patient);
}

/* ---- retries of many owners beside a flood */

enum { OWNERS = 10, EACH = 20, FLOOD = 1000 }; /* CIDs from 0 and from FLOOD on, all hopeless */

static struct roles *start_retries(unsigned *n)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	*n = FLOOD;
	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < OWNERS * EACH; i++)
		roles_pin(r, (char[]){ (char)('b' + i / EACH), '\0' }, i, NULL);
	flood(r, n, 5 * 60);
	return r;
}

static unsigned tries_of(struct roles *r, unsigned owner)
{
	unsigned sum = 0;

	for (unsigned i = owner * EACH; i < (owner + 1) * EACH; i++)
		sum += roles_copy(r, i, PEER).attempts;
	return sum;
}

static void no_owners_retries_stop_beside_those_of_others_and_a_flood(void **state UNUSED)
{
	unsigned n, before[OWNERS];
	CLEANUP(roles_free) struct roles *r = start_retries(&n);

	for (unsigned i = 0; i < OWNERS; i++)
		before[i] = tries_of(r, i);
	flood(r, &n, 120);
	for (unsigned i = 0; i < OWNERS; i++)
		assert_in_range(tries_of(r, i), before[i] + EACH / 4, UINT_MAX);
}

/* Its first block takes `patiences`. */
static void comes_to_its_end(unsigned patiences, unsigned minutes)
{
	unsigned n;
	CLEANUP(roles_free) struct roles *r = start_retries(&n);

	fake_kubo_fetch(r->fake, 0, roles_text(r, 0), patiences * r->worker_policy.patience_us);
	for (unsigned i = 0; roles_copy(r, 0, PEER).state != COPY_PINNED; i++) {
		assert_in_range(i, 0, minutes);
		flood(r, &n, 60);
	}
}

static void what_can_be_had_again_is_soon_pinned_beside_hopeless_retries(void **state UNUSED)
{
	comes_to_its_end(3, 20);
}

/* Not all could have so much time. */
static void a_retry_gets_more_time_than_there_is_for_each_now_and_then(void **state UNUSED)
{
	comes_to_its_end(5, 120);
}

/* CIDs from `first` on, of one owner, that get a block each 100 ms for so long. */
static void go_on_for(struct roles *r, const char *owner, unsigned first, unsigned n, int64_t us)
{
	for (unsigned i = first; i < first + n; i++) {
		fake_kubo_content(r->fake, roles_text(r, i), 1000000,
				  (uint32_t)(us / (100 * US_PER_MS)));
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), us);
		roles_pin(r, owner, i, NULL);
	}
}

static void what_goes_on_for_ever_lends_its_slot_to_what_waits(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 2 });

	go_on_for(r, "ada", 100, 2, 100 * US_PER_H);
	roles_run(r, US_PER_S);
	go_on_for(r, "bob", 200, 1, 100 * US_PER_H); /* a newcomer's place */
	roles_run(r, US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	roles_pin(r, "eve", 2, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 0);
	roles_run(r, 15 * r->worker_policy.patience_us);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 2);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->adds, 3);
	assert_int_equal(r->worker->nodes[0]->failed, 0);
}

static void what_goes_on_is_never_broken_off_however_many_wait(void **state UNUSED)
{
	enum { HUGE_ONES = 30, HOPELESS = 30 };
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 2 });
	const struct node *node = r->worker->nodes[0];

	go_on_for(r, "ada", 100, HUGE_ONES, 10 * US_PER_MIN);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(node->n_patient, r->worker_policy.max_patient);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->adds, 2 + r->worker_policy.max_patient);
	for (unsigned i = 200; i < 200 + HOPELESS; i++) {
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), FAKE_KUBO_NEVER);
		roles_pin(r, "bob", i, NULL);
	}
	roles_run(r, US_PER_H);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), HUGE_ONES);
	for (unsigned i = 100; i < 100 + HUGE_ONES; i++)
		assert_int_equal(roles_copy(r, i, PEER).attempts, 0);
}

/* Not only when something else happens to the node. */
static void a_slot_that_is_taken_away_is_given_at_once(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 1 });
	int64_t end = r->now + r->worker_policy.patience_us + 10 * US_PER_MS;

	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MS);
	roles_pin(r, "ada", 2, NULL);
	roles_run(r, US_PER_MS);
	while (r->now < end) { /* only when the worker wants to be called */
		struct err err = { 0 };
		int64_t due;

		assert_true(worker_step(r->worker, r->now, &due, &err));
		if (fake_kubo_due(r->fake) < due)
			due = fake_kubo_due(r->fake);
		r->now = due > r->now ? due : r->now + 1;
		if (fake_kubo_pin(r->fake, 0, roles_text(r, 2)))
			return;
	}
	fail_msg("it waits for something else");
}

/* ---- several nodes ---------------------------------------------------------------------- */

static void what_goes_wrong_with_one_node_keeps_no_other_from_its_step(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct err err = { 0 };
	int64_t due;

	for (unsigned n = 0; n < 2; n++)
		r->worker->nodes[n]->state = NODE_DOWN;
	while (!r->worker->nodes[0]->id_op || !r->worker->nodes[1]->id_op) {
		r->now += US_PER_MS;
		assert_true(worker_step(r->worker, r->now, &due, &err));
	}
	r->worker->nodes[0]->peer_no = 0; /* it joins anew */
	r->failing.fail_at = r->failing.calls + 1;
	r->now += US_PER_MS;
	assert_false(worker_step(r->worker, r->now, &due, &err));
	assert_int_equal(r->worker->nodes[0]->state, NODE_DOWN);
	assert_int_equal(r->worker->nodes[1]->state, NODE_UP);
}

/* ---- origins ------------------------------------------------------------------------------ */

static void addresses_that_do_not_answer_are_dialled_a_few_at_once(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct slice origins[10];
	uint64_t before;

	for (size_t i = 0; i < ARRAY_LEN(origins); i++)
		origins[i] = slice_str(
			arena_printf(r->mem,
				     "/ip4/1.2.3.%zu/tcp/4001/p2p/"
				     "12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp",
				     i));
	fake_kubo_fetch(r->fake, 0, NULL, 5 * US_PER_S);
	before = fake_kubo_seen(r->fake, 0)->calls[KUBO_SWARM_CONNECT];
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	for (unsigned i = 0; i < 20; i++)
		roles_pin(r, "ada", i,
			  &(struct pin_ask){ .origins = { origins, ARRAY_LEN(origins) } });
	while (fake_kubo_seen(r->fake, 0)->calls[KUBO_SWARM_CONNECT] == before)
		roles_run(r, 100 * US_PER_MS);
	roles_run(r, 500 * US_PER_MS);
	assert_in_range(fake_kubo_seen(r->fake, 0)->calls[KUBO_SWARM_CONNECT] - before, 10,
			r->worker_policy.max_dials);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 20);
	assert_int_equal(r->worker->nodes[0]->n_dials, 0);
}

static void addresses_of_a_second_request_are_dialled_for_what_is_under_way(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const uint64_t *dials = &fake_kubo_seen(r->fake, 0)->calls[KUBO_SWARM_CONNECT];
	struct slice origin = SLICE_LIT("/ip4/1.2.3.4/tcp/4001/p2p/"
					"12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp");
	const struct pin_ask with = { .origins = { &origin, 1 } };
	uint64_t before = *dials;

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNING);
	roles_pin(r, "bob", 1, &with);
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(*dials, before + 1);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 1);
	while (roles_copy(r, 1, PEER).state != COPY_ERROR)
		roles_run(r, US_PER_S);
	before = *dials;
	roles_pin(r, "eve", 1, &with);
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(*dials, before + 1);
}

/* ---- who a node is ---------------------------------------------------------------------- */

static void what_was_seen_of_a_kubo_is_not_told_of_another_at_its_url(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	const struct node *node = r->worker->nodes[0];
	struct peer_row *rows;
	struct err err;
	size_t n;

	fake_kubo_knobs(r->fake, 0)->capacity_bytes = 1000000;
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 7), KUBO_RECURSIVE, "mine");
	roles_run(r, 30 * US_PER_S);
	assert_true(store_peers(r->store, r->mem, &rows, &n, &err));
	assert_int_equal(n, 1);
	assert_int_equal(rows[0].capacity_bytes, 1000000);
	assert_true(rows[0].compared_at > 0);
	assert_int_equal(node->foreign, 1);

	fake_kubo_knobs(r->fake, 0)->replaced = true;
	for (int i = 0; i < 10000 && node->peer_no == PEER; i++)
		work(r, 10 * US_PER_MS);
	assert_int_equal(node->peer_no, PEER + 1);
	assert_true(store_peers(r->store, r->mem, &rows, &n, &err));
	assert_int_equal(n, 2);
	assert_int_equal(rows[1].capacity_bytes, 0);
	assert_int_equal(rows[1].free_bytes, 0);
	assert_int_equal(rows[1].compared_at, 0);
	assert_int_equal(node->foreign, 0);
	roles_run(r, 30 * US_PER_S);
	assert_true(store_peers(r->store, r->mem, &rows, &n, &err));
	assert_int_equal(rows[1].capacity_bytes, 1000000);
	assert_true(rows[1].compared_at > 0);
}

/* ---- calls that break off --------------------------------------------------------------- */

/* A proxy in front that will not pass it, a CID that a daemon dies of. */
static void a_cid_whose_calls_break_each_time_fails_and_holds_nothing_up(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	uint64_t lists = seen->calls[KUBO_PIN_LIST], ids = seen->calls[KUBO_ID];
	struct ulid id;

	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_MS;
	fake_kubo_knobs(r->fake, 0)->break_cid = roles_text(r, 1);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 30 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_ERROR);
	assert_int_equal(roles_copy(r, 1, PEER).failure, FAILURE_UNREACHABLE);
	assert_int_equal(seen->calls[KUBO_PIN_LIST], lists);
	assert_in_range(seen->calls[KUBO_ID] - ids, 5, 50);
	fake_kubo_knobs(r->fake, 0)->break_cid = NULL;
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

/* Its supervisor starts it again each time, and it is down meanwhile. */
static void a_cid_that_the_daemon_dies_of_fails(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct fake_kubo_knobs *knobs = fake_kubo_knobs(r->fake, 0);

	knobs->break_cid = roles_text(r, 1);
	knobs->break_down_us = 2 * US_PER_S;
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_ERROR);
	assert_int_equal(roles_copy(r, 1, PEER).failure, FAILURE_UNREACHABLE);
}

static void a_restart_of_the_node_is_no_failure_of_what_runs(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid id;

	fake_kubo_content(r->fake, roles_text(r, 1), 1000000, 100);
	fake_kubo_fetch(r->fake, 0, NULL, US_PER_MIN);
	id = roles_pin(r, "ada", 1, NULL);
	for (int i = 0; i < 5; i++) {
		roles_run(
			r,
			(10 + 10 * i) *
				US_PER_S); /* Kubo keeps its blocks, so each attempt gets further */
		fake_kubo_restart(r->fake, 0, 3 * US_PER_S);
		roles_run(r, 10 * US_PER_MS);
		assert_int_equal(roles_copy(r, 1, PEER).attempts, 0);
	}
	roles_run(r, 80 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

/* Of what was asked last Kubo has told nothing yet. */
static void an_old_assignment_is_answered_with_no_older_state(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	struct bus_msg old = { .topic = BUS_PIN_ASSIGN, .peer_no = PEER, .cid = roles_cid(r, 1) };
	struct err err;

	roles_run(r, 5 * US_PER_S);
	old.copy = roles_copy(r, 1, PEER);
	assert_int_equal(old.copy.state, COPY_PINNED);
	roles_unpin(r, "ada", id);
	roles_run(r, 100 * US_PER_MS); /* its grace is a second */
	assert_true(bus_publish(r->bus, &old, 1, &err));
	roles_run(r, 100 * US_PER_MS);
	assert_true(roles_copy(r, 1, PEER).gen > old.copy.gen);
	assert_int_equal(roles_copy(r, 1, PEER).state_gen, roles_copy(r, 1, PEER).gen);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_QUEUED);
}

/* Planners take from a report how long its worker waits, and remind no one before that. */
static void a_reported_wait_is_bounded_though_the_clock_is_set_back(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct bus_msg old = { .topic = BUS_PIN_ASSIGN, .peer_no = PEER, .cid = roles_cid(r, 1) };
	struct copy told;
	struct err err;

	r->ahead = US_PER_DAY;
	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1, NULL);
	for (int s = 0; roles_copy(r, 1, PEER).next_at < r->now + r->ahead + 5 * US_PER_S; s++) {
		assert_true(s < 3600);
		roles_run(r, US_PER_S);
	}
	r->ahead = 0;
	old.copy = roles_copy(r, 1, PEER);
	old.copy.gen--;
	assert_true(bus_publish(r->bus, &old, 1, &err));
	roles_run(r, 100 * US_PER_MS);
	told = roles_copy(r, 1, PEER);
	assert_int_equal(told.state, COPY_ERROR);
	assert_true(told.observed_at <= r->now);
	assert_in_range(told.next_at - told.observed_at, 1, r->worker_policy.retry.max_us);
}

/* Eight hang.  What waits is read together, and one of it cannot be. */
static void a_worker_that_starts_takes_up_what_can_be_read(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < 20; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_S);
	fake_kubo_fetch(r->fake, 0, NULL, US_PER_MS);
	r->failing.bad_cid = roles_cid(r, 15);
	roles_restart_worker(r);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 20 - 8 - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			a_fetch_that_lasts_shows_as_pinning_long_before_its_patience_is_over),
		cmocka_unit_test(a_fetch_is_reported_as_running_once_and_only_if_it_lasts),
		cmocka_unit_test(an_owner_fetches_as_many_at_once_as_his_row_says),
		cmocka_unit_test(the_bound_of_an_owner_is_read_now_and_then),
		cmocka_unit_test(a_store_that_does_not_answer_is_asked_for_one_bound_a_step),
		cmocka_unit_test(owners_who_wait_cost_no_reads),
		cmocka_unit_test(fetches_that_trickle_hold_no_slot),
		cmocka_unit_test(a_node_fetches_as_many_at_once_as_its_operator_says_now),
		cmocka_unit_test(the_first_fetch_of_an_owner_does_not_wait_for_those_of_another),
		cmocka_unit_test(a_removal_needs_no_slot),
		cmocka_unit_test(what_is_cancelled_while_it_waits_is_never_fetched),
		cmocka_unit_test(a_mass_of_removals_leaves_fetches_their_places),
		cmocka_unit_test(hopeless_retries_leave_a_new_fetch_its_time),
		cmocka_unit_test(retries_have_their_turn_while_new_hopeless_ones_keep_coming),
		cmocka_unit_test(no_owners_retries_stop_beside_those_of_others_and_a_flood),
		cmocka_unit_test(what_can_be_had_again_is_soon_pinned_beside_hopeless_retries),
		cmocka_unit_test(a_retry_gets_more_time_than_there_is_for_each_now_and_then),
		cmocka_unit_test(what_goes_on_for_ever_lends_its_slot_to_what_waits),
		cmocka_unit_test(what_goes_on_is_never_broken_off_however_many_wait),
		cmocka_unit_test(a_slot_that_is_taken_away_is_given_at_once),
		cmocka_unit_test(what_goes_wrong_with_one_node_keeps_no_other_from_its_step),
		cmocka_unit_test(addresses_that_do_not_answer_are_dialled_a_few_at_once),
		cmocka_unit_test(addresses_of_a_second_request_are_dialled_for_what_is_under_way),
		cmocka_unit_test(what_was_seen_of_a_kubo_is_not_told_of_another_at_its_url),
		cmocka_unit_test(a_cid_whose_calls_break_each_time_fails_and_holds_nothing_up),
		cmocka_unit_test(a_cid_that_the_daemon_dies_of_fails),
		cmocka_unit_test(a_restart_of_the_node_is_no_failure_of_what_runs),
		cmocka_unit_test(an_old_assignment_is_answered_with_no_older_state),
		cmocka_unit_test(a_reported_wait_is_bounded_though_the_clock_is_set_back),
		cmocka_unit_test(a_worker_that_starts_takes_up_what_can_be_read),
	};
	return cmocka_run_group_tests_name("role/worker", tests, NULL, NULL);
}
