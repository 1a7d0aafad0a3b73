/* What role/worker/ promises of collections, removals, and what users pinned themselves. */
#include "contract/role/worker_roles.h"

/* ---- collection ------------------------------------------------------------------------ */

static void collect_until(struct roles *r, enum node_gc gc)
{
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	while (r->worker->nodes[0]->gc.phase != gc)
		work(r, 10 * US_PER_MS);
}

static void nothing_is_fetched_while_a_node_drains(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	struct ulid id;

	trickle(r, 1);
	collect_until(r, GC_DRAINING);
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	id = roles_pin(r, "ada", 2, NULL);
	while (seen->calls[KUBO_REPO_GC] == 0)
		roles_run(r, US_PER_S);
	assert_int_equal(seen->calls[KUBO_PIN_ADD], 1);
	roles_run(r, 30 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

/* It gets a block now and then for ever. */
static void a_collection_waits_for_no_fetch_longer_than_one_may_stall(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	struct ulid gone = roles_pin(r, "ada", 1, NULL);

	roles_run(r, 5 * US_PER_S);
	trickle(r, 1);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_S);
	roles_unpin(r, "ada", gone);
	roles_run(r, 10 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1))); /* that goes on */
	assert_int_equal(seen->adds, 1);
	assert_int_equal(seen->calls[KUBO_REPO_GC], 0);
	roles_run(r, 25 * US_PER_S);
	assert_int_equal(seen->calls[KUBO_REPO_GC], 1);
	roles_run(r, US_PER_MIN);
	assert_int_equal(seen->adds, 1);
	assert_int_equal(roles_copy(r, 100, PEER).attempts, 0);
}

/* A fetch that was begun just now has its first blocks. */
static void a_collection_breaks_off_only_what_got_nothing(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r =
		start(&(struct roles_options){ .nodes = 1, .patience_us = 20 * US_PER_S });
	const char *cid = roles_text(r, 1);
	struct ulid id;

	fake_kubo_content(r->fake, cid, 1000000, 100);
	fake_kubo_fetch(r->fake, 0, cid, 20 * US_PER_S);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, 16 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_ADD], 1);
}

/* Somebody took the pin away: its blocks are there until a collection. */
static void a_collection_first_pins_what_was_lost(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	for (unsigned i = 0; i < 50; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < 50; i++)
		fake_kubo_lose_pin(r->fake, 0, roles_text(r, i));
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER); /* from elsewhere it cannot be had */
	while (fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC] == 0)
		roles_run(r, US_PER_S);
	roles_run(r, US_PER_S);
	for (unsigned i = 0; i < 50; i++) {
		assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, i)));
		assert_true(fake_kubo_has(r->fake, 0, roles_text(r, i)));
	}
}

/* Longer than a fetch may stall: what gets something is not lost by it. */
static void a_collection_waits_for_what_was_lost_however_long_it_takes(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);

	fake_kubo_content(r->fake, cid, 1000000, 100);
	fake_kubo_fetch(r->fake, 0, cid, US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	fake_kubo_lose_repo(r->fake, 0); /* the walk through its blocks takes as long as a fetch */
	fake_kubo_fetch(r->fake, 0, cid, 5 * US_PER_MIN);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, 4 * US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], 0);
	roles_run(r, 2 * US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 0, cid));
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], 1);
}

#define HELD 100

/* One node that fetches one copy at a time has lost its pins.  Nobody else has their blocks. */
static struct roles *without_its_pins(size_t journal_max)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .max_fetches = 1 });

	for (unsigned i = 0; i < HELD; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, US_PER_MIN);
	for (unsigned i = 0; i < HELD; i++) {
		fake_kubo_withdraw(r->fake, 0, roles_text(r, i));
		fake_kubo_lose_pin(r->fake, 0, roles_text(r, i));
	}
	fake_kubo_knobs(r->fake, 0)->latency_us = 400 * US_PER_MS;
	r->worker->policy.journal_max = journal_max;
	return r;
}

static void assert_collects_only_garbage(struct roles *r)
{
	fake_kubo_knobs(r->fake, 0)->capacity_bytes = HELD * 1000;
	r->worker->policy.gc_permille = 900;
	r->worker->policy.gc_pause_us = US_PER_DAY;
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], 1);
	for (unsigned i = 0; i < HELD; i++)
		assert_true(fake_kubo_has(r->fake, 0, roles_text(r, i)));
}

static void a_collection_waits_for_the_copies_of_a_node_that_was_past_its_grace(void **state UNUSED)
{
	static const size_t journal_sizes[] = { 100000, 16 };

	for (size_t i = 0; i < ARRAY_LEN(journal_sizes); i++) {
		CLEANUP(roles_free) struct roles *r = without_its_pins(journal_sizes[i]);

		fake_kubo_restart(r->fake, 0, 5 * US_PER_MIN);
		roles_run(r, 4 * US_PER_MIN);
		assert_collects_only_garbage(r);
	}
}

static void a_collection_waits_for_the_losses_that_an_earlier_worker_found(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = without_its_pins(100000);

	fake_kubo_knobs(r->fake, 0)->break_cid = roles_text(r, 0);
	r->worker->policy.retry = r->worker_policy.retry =
		(struct retry_policy){ .min_us = 10 * US_PER_MIN, .max_us = 10 * US_PER_MIN };
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ 0 }));
	for (unsigned i = 0; i < 600 && roles_copy(r, 0, PEER).attempts == 0; i++)
		roles_run(r, US_PER_S);
	assert_int_equal(roles_copy(r, 0, PEER).failure, FAILURE_UNREACHABLE);
	*fake_kubo_knobs(r->fake, 0) = (struct fake_kubo_knobs){ 0 };
	roles_restart_worker(r);
	assert_collects_only_garbage(r);
}

/* Fetches fail there without a call, which says nothing about the blocks that the node has. */
static void a_full_disk_is_no_try_of_a_lost_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = without_its_pins(100000);

	fake_kubo_knobs(r->fake, 0)->disk_full = true;
	worker_note_disk_full(r->worker, PEER);
	roles_run(r, 10 * US_PER_S);
	assert_collects_only_garbage(r);
}

static void a_collection_that_cannot_compare_is_given_up(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct node *const *nodes = r->worker->nodes;

	fake_kubo_knobs(r->fake, 0)->no_lists = true;
	assert_int_equal(worker_order_gc(r->worker, nodes[0]->peer_no, false), WORKER_GC_ORDERED);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(worker_order_gc(r->worker, nodes[1]->peer_no, false), WORKER_GC_BUSY);
	roles_run(r, 31 * US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], 0);
	assert_int_equal(worker_order_gc(r->worker, nodes[1]->peer_no, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 1)->calls[KUBO_REPO_GC], 1);
}

static void a_collection_needs_two_blocks_to_find_a_shared_store(void **state UNUSED)
{
	static const struct {
		struct fake_kubo_knobs own, other;
		bool collects;
	} cases[] = {
		{ .other = { .shared_blocks = 2 }, .collects = false },
		{ .other = { .shared_blocks = 1 }, .collects = true },
		{ .other = { .hang = true }, .collects = true },
		{ .own = { .broken = "block/put" }, .collects = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 3 });

		*fake_kubo_knobs(r->fake, 0) = cases[i].own;
		*fake_kubo_knobs(r->fake, 2) = cases[i].other;
		assert_int_equal(worker_order_gc(r->worker, PEER, true), WORKER_GC_ORDERED);
		roles_run(r, US_PER_MIN);
		assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC],
				 cases[i].collects);
	}
}

static void a_known_sharer_prevents_a_collection_while_it_is_down(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	struct node_findings own = { .peer = PEER, .checked_at = 1 }, other = own;
	struct err err;

	other.peer = r->worker->nodes[1]->peer_no;
	sharers_add(&other.sharers, PEER);
	assert_true(node_findings_save(&docs, &own, &err) &&
		    node_findings_save(&docs, &other, &err));
	fake_kubo_knobs(r->fake, 1)->hang = true;
	roles_run(r, US_PER_MIN);
	assert_int_equal(worker_order_gc(r->worker, PEER, true), WORKER_GC_ORDERED);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], 0);
	assert_non_null(
		strstr(r->worker->nodes[0]->gc.error, "shares its block store with node 2"));
}

/* It may have read the list before the pin went. */
static void a_comparison_that_ran_already_is_not_enough_for_a_collection(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	uint64_t lists;

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	lists = seen->calls[KUBO_PIN_LIST];
	r->worker->nodes[0]->compare_at = 0;
	while (seen->calls[KUBO_PIN_LIST] < lists + 2) /* then the first has been read */
		work(r, 10 * US_PER_MS);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	while (seen->calls[KUBO_REPO_GC] == 0)
		roles_run(r, US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

/* An order is taken by what was shown last: meanwhile another node may have begun. */
static void one_node_collects_at_a_time(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct node *const *nodes = r->worker->nodes;

	for (unsigned n = 0; n < 2; n++)
		fake_kubo_knobs(r->fake, n)->latency_us = US_PER_S;
	assert_int_equal(worker_order_gc(r->worker, nodes[0]->peer_no, false), WORKER_GC_ORDERED);
	work(r, 20 * US_PER_MS);
	assert_int_not_equal(nodes[0]->gc.phase, GC_NONE);
	r->worker->gc_peer = nodes[1]->peer_no;
	while (nodes[0]->gc.phase != GC_NONE) {
		assert_int_equal(nodes[1]->gc.phase, GC_NONE);
		work(r, 10 * US_PER_MS);
	}
	while (nodes[1]->gc.phase != GC_NONE)
		work(r, 10 * US_PER_MS);
	assert_int_equal(fake_kubo_seen(r->fake, 1)->calls[KUBO_REPO_GC], 1);
}

static void the_others_collect_while_a_node_that_drained_is_lost(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct node *const *nodes = r->worker->nodes;

	fake_kubo_content(r->fake, roles_text(r, 1), 1000000, 100);
	for (unsigned n = 0; n < 2; n++)
		fake_kubo_fetch(r->fake, n, roles_text(r, 1), 2500 * US_PER_S);
	roles_pin(r, "ada", 1,
		  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
	roles_run(r, 40 * US_PER_S); /* each gets a block now and then */
	assert_int_equal(worker_order_gc(r->worker, nodes[0]->peer_no, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_S);
	assert_int_equal(nodes[0]->gc.phase, GC_DRAINING);
	fake_kubo_knobs(r->fake, 0)->hang = true;
	roles_run(r, US_PER_MIN);
	assert_int_equal(nodes[0]->gc.phase, GC_NONE);
	assert_int_equal(worker_order_gc(r->worker, nodes[1]->peer_no, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 1)->calls[KUBO_REPO_GC], 1);
}

static void nor_does_one_that_is_lost_while_it_collects_hold_them_up(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct node *const *nodes = r->worker->nodes;

	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	collect_until(r, GC_RUNNING);
	fake_kubo_knobs(r->fake, 0)->hang = true;
	roles_run(r, US_PER_MIN);
	assert_int_equal(nodes[0]->gc.phase, GC_RUNNING);
	assert_int_equal(nodes[0]->state, NODE_DOWN);
	assert_int_equal(worker_order_gc(r->worker, nodes[1]->peer_no, false), WORKER_GC_ORDERED);
	roles_run(r, US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 1)->calls[KUBO_REPO_GC], 1);
}

/* Store and repository may share the disk. */
static void a_node_collects_while_the_store_takes_no_writes(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct err err = { 0 };
	unsigned failed = 0;
	int64_t due;

	r->failing.no_room = true;
	for (unsigned i = 0; i < 6000; i++, r->now += 10 * US_PER_MS) {
		failed += !worker_step(r->worker, r->now, &due, &err);
		if (i == 3000)
			assert_int_equal(worker_order_gc(r->worker, PEER, false),
					 WORKER_GC_ORDERED);
	}
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], 1);
	assert_int_equal(err.code, ERR_NO_SPACE); /* the report of its health: told, */
	assert_in_range(failed, 2, 20);           /* but not always */
}

static void a_removal_that_cannot_be_judged_for_a_bad_row_backs_off(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);
	uint64_t looks;

	roles_run(r, 5 * US_PER_S);
	roles_unpin(r, "ada", id);
	roles_run(r, 100 * US_PER_MS);
	looks = seen->calls[KUBO_PIN_LS];
	r->failing.bad_cid = roles_cid(r, 1);
	work(r, US_PER_MIN); /* no step fails */
	assert_in_range(seen->calls[KUBO_PIN_LS] - looks, 3, 10);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	r->failing.bad_cid = (struct slice){ 0 };
	roles_run(r, 3 * US_PER_MIN);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

enum { GOING = 30 };

/* Their requests have ended, and the worker has been told. */
static void end_many(struct roles *r)
{
	struct ulid ids[GOING];

	for (unsigned i = 0; i < GOING; i++)
		ids[i] = roles_pin(r, "ada", i, NULL);
	roles_run(r, 5 * US_PER_S);
	for (unsigned i = 0; i < GOING; i++)
		roles_unpin(r, "ada", ids[i]);
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), GOING);
}

/* Facts and copies of each are read; peers and settings once for all. */
static void what_is_to_go_is_looked_at_together(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .claim_us = US_PER_MIN });
	uint64_t calls;

	end_many(r);
	calls = r->store_calls;
	work(r, 5 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 0);
	assert_in_range(r->store_calls - calls, 2 * GOING, 3 * GOING);
}

static void a_bad_row_keeps_no_other_from_going(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	end_many(r);
	r->failing.bad_cid = roles_cid(r, 7);
	work(r, 5 * US_PER_S); /* no step fails */
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 7)));
}

/* It is broken off when it runs, by a collection. */
static void what_is_asked_for_anew_never_waits_for_an_older_failure(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1, NULL);
	while (roles_copy(r, 1, PEER).state != COPY_ERROR ||
	       roles_copy(r, 1, PEER).next_at < r->now + 20 * US_PER_S)
		roles_run(r, US_PER_S);
	roles_pin(r, "bob", 1, NULL);
	roles_run(r, 500 * US_PER_MS);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNING);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(seen->calls[KUBO_REPO_GC], 1);
	assert_int_equal(seen->adds, 1);
}

static void what_could_not_be_begun_waits(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	const struct task *task = NULL;

	roles_run(r, 5 * US_PER_S);
	roles_unpin(r, "ada", id);
	roles_run(r, 100 * US_PER_MS);
	for (unsigned i = 0; i < 200; i++, r->now += 10 * US_PER_MS) {
		struct err err = { 0 };
		int64_t due;

		r->failing.fail_at = r->failing.calls + 1;
		if (worker_step(r->worker, r->now, &due, &err))
			continue;
		task = journal_find(&r->worker->nodes[0]->journal, roles_cid(r, 1));
		assert_true(!task || task->op || task->step == TASK_WAITING);
	}
	assert_non_null(task);
}

static void run_and_count_collections(struct roles *r, int64_t us, unsigned want)
{
	roles_run(r, us);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_REPO_GC], want);
}

/* Each CID has 1,000 bytes, the node room for 100 of them. */
static void a_node_collects_when_more_of_it_is_used_than_the_threshold(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid ids[50];

	fake_kubo_fetch(r->fake, 0, NULL, US_PER_MS);
	fake_kubo_knobs(r->fake, 0)->capacity_bytes = 100000;
	r->worker->policy.gc_permille = 500;
	r->worker->policy.gc_pause_us = US_PER_H;
	for (unsigned i = 0; i < 50; i++)
		ids[i] = roles_pin(r, "ada", i, NULL);
	run_and_count_collections(r, 10 * US_PER_MIN, 0); /* half of it, and no more */
	for (unsigned i = 0; i < 50; i++)
		roles_unpin(r, "ada", ids[i]);
	run_and_count_collections(r, 10 * US_PER_MIN, 0);
	assert_true(fake_kubo_has(r->fake, 0, roles_text(r, 0)));
	for (unsigned i = 50; i < 60; i++)
		roles_pin(r, "ada", i, NULL);
	run_and_count_collections(r, 10 * US_PER_MIN, 1);
	assert_false(fake_kubo_has(r->fake, 0, roles_text(r, 0)));
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 10);
	for (unsigned i = 60; i < 110; i++)
		roles_pin(r, "ada", i, NULL);
	run_and_count_collections(r, 10 * US_PER_MIN, 1); /* it was not long ago */
	run_and_count_collections(r, US_PER_H, 2);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 60);
}

static void without_a_threshold_a_full_node_does_not_collect(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	fake_kubo_fetch(r->fake, 0, NULL, US_PER_MS);
	fake_kubo_knobs(r->fake, 0)->capacity_bytes = 10000;
	for (unsigned i = 0; i < 20; i++)
		roles_pin(r, "ada", i, NULL);
	run_and_count_collections(r, US_PER_H, 0);
	assert_in_range(fake_kubo_n_pins(r->fake, 0), 10, 19); /* some found no room */
}

/* ---- the default ---- */

#define KEEP_REMOVED_US (5 * US_PER_H)

static void set_default_gc(struct roles *r)
{
	r->worker->policy.gc_permille = 900;
	r->worker->policy.gc_is_default = true;
	r->worker->policy.gc_pause_us = US_PER_H;
}

static struct roles *start_with_default_gc(void)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .claim_us = US_PER_MIN });

	fake_kubo_fetch(r->fake, 0, NULL, US_PER_MS);
	set_default_gc(r);
	cluster_set_gc(r->cluster, (struct gc_settings){ .keep_removed_us = KEEP_REMOVED_US });
	return r;
}

static void pin_and_remove(struct roles *r, unsigned n)
{
	const struct ulid id = roles_pin(r, "ada", n, NULL);

	roles_run(r, US_PER_MIN);
	roles_unpin(r, "ada", id);
	roles_run(r, US_PER_MIN);
}

static void a_node_is_collected_once_when_no_removal_can_be_undone(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_default_gc();

	fake_kubo_put_pin(r->fake, 0, "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn",
			  KUBO_RECURSIVE, "");
	pin_and_remove(r, 1);
	run_and_count_collections(r, KEEP_REMOVED_US - US_PER_H, 0);
	pin_and_remove(r, 2);
	run_and_count_collections(r, KEEP_REMOVED_US - 5 * US_PER_MIN, 0);
	run_and_count_collections(r, 20 * US_PER_MIN, 1);
	assert_false(fake_kubo_has(r->fake, 0, roles_text(r, 1)));
	run_and_count_collections(r, KEEP_REMOVED_US + US_PER_H, 1);
}

static void a_removal_just_before_a_crash_keeps_its_time_for_an_undo(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_default_gc();
	const struct ulid last = roles_pin(r, "ada", 2, NULL);

	pin_and_remove(r, 1);
	run_and_count_collections(r, KEEP_REMOVED_US - US_PER_H, 0);
	roles_unpin(r, "ada", last);
	while (fake_kubo_pin(r->fake, 0, roles_text(r, 2)))
		roles_run(r, US_PER_MS);
	roles_restart_worker(r);
	set_default_gc(r);
	run_and_count_collections(r, KEEP_REMOVED_US - 5 * US_PER_MIN, 0);
	run_and_count_collections(r, 20 * US_PER_MIN, 1);
}

static void a_foreign_pin_that_only_its_own_check_finds_calls_it_off(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_default_gc();
	struct worker_node node;

	pin_and_remove(r, 1);
	run_and_count_collections(r, KEEP_REMOVED_US - 5 * US_PER_MIN, 0);
	r->worker->nodes[0]->compare_at = INT64_MAX;
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 2), KUBO_RECURSIVE, "mine");
	run_and_count_collections(r, US_PER_H, 0);
	assert_true(worker_node_of(r->worker, PEER, &node));
	assert_true(node.gc_verdict.is_due && node.gc_verdict.hold == GC_HOLD_FOREIGN &&
		    !node.gc_failed);
}

/* ---- pins that users made themselves ------------------------------------------------------ */

/* Pins what a user has pinned already, for two owners, and ends one request after the other. */
static bool stays_with(bool take)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .take_adopted = take });
	const char *cid = roles_text(r, 1);
	struct ulid first, last;

	fake_kubo_content(r->fake, cid, 5000, 5);
	fake_kubo_put_pin(r->fake, 0, cid, KUBO_RECURSIVE, "my holiday");
	first = roles_pin(r, "ada", 1, NULL);
	last = roles_pin(r, "bob", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	assert_true(roles_copy(r, 1, PEER).adopted);
	assert_int_equal(roles_copy(r, 1, PEER).size, 5000); /* it counts for quotas */
	assert_int_equal(status(r, first), STATUS_PINNED);
	roles_unpin(r, "ada", first);
	roles_run(r, US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 0, cid));
	roles_unpin(r, "bob", last);
	roles_run(r, US_PER_MIN);
	assert_false(roles_copy(r, 1, PEER).desired);
	return fake_kubo_pin(r->fake, 0, cid) != NULL;
}

static void an_adopted_pin_outlives_the_last_request(void **state UNUSED)
{
	assert_true(stays_with(false));
}

static void a_pin_that_may_be_taken_goes_with_the_last_request(void **state UNUSED)
{
	assert_false(stays_with(true));
}

/* ---- the user's own direct pins ------------------------------------------------------------ */

static void assert_direct(struct roles *r, const char *cid, const char *name)
{
	const struct kubo_pin *pin = fake_kubo_pin(r->fake, 0, cid);

	assert_non_null(pin);
	assert_int_equal(pin->type, KUBO_DIRECT);
	assert_string_equal(pin->name, name);
}

static void a_users_direct_pin_is_put_back_when_ours_over_it_goes(void **state UNUSED)
{
	static const char *const names[] = { "", "my notes" };

	for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
		const char *cid = roles_text(r, 1);
		struct ulid id;

		fake_kubo_put_pin(r->fake, 0, cid, KUBO_DIRECT, names[i]);
		id = roles_pin(r, "ada", 1, NULL);
		roles_run(r, 5 * US_PER_S);
		assert_int_equal(status(r, id), STATUS_PINNED);
		assert_int_equal(fake_kubo_pin(r->fake, 0, cid)->type, KUBO_RECURSIVE);
		assert_false(roles_copy(r, 1, PEER).adopted);
		roles_unpin(r, "ada", id);
		roles_run(r, 10 * US_PER_S);
		assert_direct(r, cid, names[i]);
		assert_int_equal(roles_copy(r, 1, PEER).state, COPY_UNPINNED);
	}
}

static void it_is_put_back_by_another_worker_too(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);
	struct ulid id;

	fake_kubo_put_pin(r->fake, 0, cid, KUBO_DIRECT, "my notes");
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	roles_restart_worker(r);
	roles_unpin(r, "ada", id);
	roles_run(r, 20 * US_PER_S);
	assert_direct(r, cid, "my notes");
}

static void it_is_not_forgotten_when_a_new_request_overtakes_the_removal(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);
	struct ulid id;

	fake_kubo_put_pin(r->fake, 0, cid, KUBO_DIRECT, "my notes");
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	fake_kubo_knobs(r->fake, 0)->latency_us = 500 * US_PER_MS;
	roles_unpin(r, "ada", id);
	while (fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_RM] == 0)
		roles_run(r, 100 * US_PER_MS);
	id = roles_pin(r, "ada", 1, NULL); /* the answer is still under way */
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	roles_unpin(r, "ada", id);
	roles_run(r, 20 * US_PER_S);
	assert_direct(r, cid, "my notes");
}

static void nor_when_it_could_not_be_put_back_before_the_new_request(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);
	struct ulid id;

	fake_kubo_put_pin(r->fake, 0, cid, KUBO_DIRECT, "my notes");
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	fake_kubo_knobs(r->fake, 0)->latency_us = 100 * US_PER_MS;
	roles_unpin(r, "ada", id);
	while (fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_RM] == 0)
		roles_run(r, 10 * US_PER_MS);
	fake_kubo_knobs(r->fake, 0)->refuse = true;
	roles_run(r, US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, cid));
	fake_kubo_knobs(r->fake, 0)->refuse = false;
	id = roles_pin(r, "ada", 1, NULL);
	work(r, 2 * US_PER_MIN);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	roles_unpin(r, "ada", id);
	roles_run(r, 20 * US_PER_S);
	assert_direct(r, cid, "my notes");
}

/* It had failed there, and its last look finds too few others. */
static void a_removal_that_is_refused_tells_nothing_that_kubo_did_not_tell(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });

	for (unsigned n = 0; n < 2; n++)
		fake_kubo_fetch(r->fake, n, NULL, FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1,
		  &(struct pin_ask){ .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 });
	while (roles_copy(r, 1, PEER).state != COPY_ERROR)
		roles_run(r, US_PER_S);
	roles_wish(r, PEER, PEER_DRAINING);
	roles_run(r, 2 * US_PER_MIN);
	assert_false(roles_copy(r, 1, PEER).desired);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_UNPINNED);
}

static void a_direct_pin_that_was_put_back_may_be_covered_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);

	fake_kubo_put_pin(r->fake, 0, cid, KUBO_DIRECT, "mine");
	for (int i = 0; i < 3; i++) {
		struct ulid id = roles_pin(r, "ada", 1, NULL);

		roles_run(r, 5 * US_PER_S);
		assert_int_equal(status(r, id), STATUS_PINNED);
		roles_unpin(r, "ada", id);
		roles_run(r, 10 * US_PER_S);
		assert_direct(r, cid, "mine");
	}
}

#define TICK_US (100 * US_PER_MS)

static void run_with_the_root_protected(struct roles *r, const char *cid, int64_t us)
{
	for (int64_t passed = 0; passed < us; passed += TICK_US) {
		roles_run(r, TICK_US);
		assert_true(fake_kubo_pin(r->fake, 0, cid) || fake_kubo_anchor(r->fake, 0, cid));
	}
}

/* Returns false if that does not happen within 20 s. */
static bool run_until_anchored(struct roles *r, const char *cid, bool anchored)
{
	for (int64_t passed = 0; passed < 20 * US_PER_S; passed += TICK_US) {
		if ((fake_kubo_anchor(r->fake, 0, cid) != NULL) == anchored)
			return true;
		run_with_the_root_protected(r, cid, TICK_US);
	}
	return false;
}

/* The whole DAG is wanted again `after_us` into a narrowing, and given up as soon as the anchor has gone.
 * A new order makes the worker ignore the answer to the call that runs. */
static bool overtake_the_removal_of_an_anchor(int64_t after_us)
{
	CLEANUP(roles_free)
	struct roles *r = start(
		&(struct roles_options){ .nodes = 1, .dags = true, .patience_us = US_PER_MIN });
	const char *cid = roles_text(r, 1);
	struct ulid dag = roles_pin(r, "ada", 1, NULL);
	bool overtaken;

	roles_pin(r, "bob", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, 5 * US_PER_S);
	fake_kubo_knobs(r->fake, 0)->latency_us = 2 * US_PER_S;
	roles_unpin(r, "ada", dag);
	assert_true(run_until_anchored(r, cid, true));
	run_with_the_root_protected(r, cid, after_us);
	dag = roles_pin(r, "ada", 1, NULL);
	overtaken = run_until_anchored(r, cid, false);
	roles_unpin(r, "ada", dag);
	run_with_the_root_protected(r, cid, US_PER_MIN);
	assert_int_equal(fake_kubo_pin(r->fake, 0, cid)->type, KUBO_DIRECT);
	return overtaken;
}

static void a_root_that_is_lost_under_its_anchor_does_not_count(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(
		&(struct roles_options){ .nodes = 1, .dags = true, .patience_us = US_PER_MIN });
	const char *cid = roles_text(r, 1);
	const struct ulid dag = roles_pin(r, "ada", 1, NULL);
	const struct ulid root = roles_pin(r, "ada", 1, &(struct pin_ask){ .direct = true });

	roles_run(r, 5 * US_PER_S);
	fake_kubo_knobs(r->fake, 0)->latency_us = 2 * US_PER_S;
	roles_unpin(r, "ada", dag);
	assert_true(run_until_anchored(r, cid, true));
	fake_kubo_damage(r->fake, 0, cid, FAKE_MISSING);
	fake_kubo_fetch(r->fake, 0, cid, FAKE_KUBO_NEVER);
	roles_run(r, 10 * US_PER_MIN);
	assert_null(fake_kubo_pin(r->fake, 0, cid));
	assert_int_not_equal(status(r, root), STATUS_PINNED);
}

static void an_anchor_is_pinned_again_if_an_order_overtakes_its_removal(void **state UNUSED)
{
	unsigned overtaken = 0;

	for (int64_t after_us = 0; after_us < 8 * US_PER_S; after_us += US_PER_S / 2)
		overtaken += overtake_the_removal_of_an_anchor(after_us);
	assert_true(overtaken > 0);
}

/* After a crash, unpins wait for the claim, so an inventory check meets the anchor. */
static void an_anchor_in_use_is_no_stray(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1,
							 .dags = true,
							 .patience_us = US_PER_MIN,
							 .claim_us = US_PER_MIN,
							 .compare_us = 20 * US_PER_S });
	const char *cid = roles_text(r, 1);
	const struct ulid dag = roles_pin(r, "ada", 1, NULL);

	roles_pin(r, "bob", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, 5 * US_PER_S);
	roles_restart_worker(r);
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S / 4;
	roles_unpin(r, "ada", dag);
	run_with_the_root_protected(r, cid, 5 * US_PER_MIN);
	assert_int_equal(fake_kubo_pin(r->fake, 0, cid)->type, KUBO_DIRECT);
	assert_null(fake_kubo_anchor(r->fake, 0, cid));
}

static void a_users_direct_pin_serves_a_direct_request_and_stays(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);
	struct ulid id;

	fake_kubo_put_pin(r->fake, 0, cid, KUBO_DIRECT, "mine");
	id = roles_pin(r, "ada", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_true(roles_copy(r, 1, PEER).adopted);
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_S);
	assert_direct(r, cid, "mine");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_fetched_while_a_node_drains),
		cmocka_unit_test(a_collection_waits_for_no_fetch_longer_than_one_may_stall),
		cmocka_unit_test(a_collection_breaks_off_only_what_got_nothing),
		cmocka_unit_test(a_collection_first_pins_what_was_lost),
		cmocka_unit_test(a_collection_waits_for_what_was_lost_however_long_it_takes),
		cmocka_unit_test(
			a_collection_waits_for_the_copies_of_a_node_that_was_past_its_grace),
		cmocka_unit_test(a_collection_waits_for_the_losses_that_an_earlier_worker_found),
		cmocka_unit_test(a_full_disk_is_no_try_of_a_lost_pin),
		cmocka_unit_test(a_collection_that_cannot_compare_is_given_up),
		cmocka_unit_test(a_collection_needs_two_blocks_to_find_a_shared_store),
		cmocka_unit_test(a_known_sharer_prevents_a_collection_while_it_is_down),
		cmocka_unit_test(a_comparison_that_ran_already_is_not_enough_for_a_collection),
		cmocka_unit_test(one_node_collects_at_a_time),
		cmocka_unit_test(the_others_collect_while_a_node_that_drained_is_lost),
		cmocka_unit_test(nor_does_one_that_is_lost_while_it_collects_hold_them_up),
		cmocka_unit_test(a_node_collects_while_the_store_takes_no_writes),
		cmocka_unit_test(a_removal_that_cannot_be_judged_for_a_bad_row_backs_off),
		cmocka_unit_test(what_is_to_go_is_looked_at_together),
		cmocka_unit_test(a_bad_row_keeps_no_other_from_going),
		cmocka_unit_test(a_node_collects_when_more_of_it_is_used_than_the_threshold),
		cmocka_unit_test(without_a_threshold_a_full_node_does_not_collect),
		cmocka_unit_test(a_node_is_collected_once_when_no_removal_can_be_undone),
		cmocka_unit_test(a_removal_just_before_a_crash_keeps_its_time_for_an_undo),
		cmocka_unit_test(a_foreign_pin_that_only_its_own_check_finds_calls_it_off),
		cmocka_unit_test(an_adopted_pin_outlives_the_last_request),
		cmocka_unit_test(a_pin_that_may_be_taken_goes_with_the_last_request),
		cmocka_unit_test(what_is_asked_for_anew_never_waits_for_an_older_failure),
		cmocka_unit_test(what_could_not_be_begun_waits),
		cmocka_unit_test(a_users_direct_pin_is_put_back_when_ours_over_it_goes),
		cmocka_unit_test(it_is_put_back_by_another_worker_too),
		cmocka_unit_test(it_is_not_forgotten_when_a_new_request_overtakes_the_removal),
		cmocka_unit_test(nor_when_it_could_not_be_put_back_before_the_new_request),
		cmocka_unit_test(a_removal_that_is_refused_tells_nothing_that_kubo_did_not_tell),
		cmocka_unit_test(a_direct_pin_that_was_put_back_may_be_covered_again),
		cmocka_unit_test(a_root_that_is_lost_under_its_anchor_does_not_count),
		cmocka_unit_test(an_anchor_in_use_is_no_stray),
		cmocka_unit_test(an_anchor_is_pinned_again_if_an_order_overtakes_its_removal),
		cmocka_unit_test(a_users_direct_pin_serves_a_direct_request_and_stays),
	};
	return cmocka_run_group_tests_name("role/worker_removals", tests, NULL, NULL);
}
