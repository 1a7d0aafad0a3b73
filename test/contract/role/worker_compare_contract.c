/* What role/worker/ promises of comparisons with a node's whole list, and of many nodes. */
#include "contract/role/worker_roles.h"
#include "service/restored.h"

#define OURS ROLES_PIN_NAME /* the name of the worker's pins */

static void each_of_many_nodes_is_told(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 300 });
	struct worker_node node, same;
	unsigned n = 0;

	roles_run(r, 20 * US_PER_S);
	for (; worker_node_at(r->worker, n, &node); n++) {
		assert_int_equal(node.state, NODE_UP);
		assert_true(worker_node_of(r->worker, node.peer_no, &same));
		assert_string_equal(same.url, node.url);
	}
	assert_int_equal(n, 300);
	assert_false(worker_node_of(r->worker, 301, &same));
}

/* The next comparison may be an hour away. */
static void who_asks_to_try_again_learns_of_a_copy_that_is_lost(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	uint64_t looks;

	roles_run(r, US_PER_MIN);
	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	roles_run(r, 5 * US_PER_MIN);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	roles_retry(r, "ada", id);
	roles_run(r, 2 * US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	roles_retry(r, "ada", id);
	looks = fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_LS];
	roles_run(r, 5 * US_PER_MIN); /* what is there is looked at once */
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_LS], looks + 1);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
}

static void a_late_report_from_a_clock_that_was_ahead_hides_no_loss(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	struct err err = { 0 };
	struct copy late;

	roles_run(r, US_PER_MIN);
	late = roles_copy(r, 1, PEER);
	late.stamp += 12 * US_PER_H;
	fake_kubo_lose_repo(r->fake, 0);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_run(r, US_PER_H + 5 * US_PER_MIN); /* the inventory check finds the loss */
	assert_int_not_equal(status(r, id), STATUS_PINNED);
	late.gen = late.state_gen = roles_copy(r, 1, PEER).gen;
	assert_true(node_report_copy(r->worker->nodes[0], roles_cid(r, 1), &late, &err));
	roles_run(r, US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	roles_run(r, 3 * US_PER_H);
	assert_int_not_equal(status(r, id), STATUS_PINNED);
}

/* Else a node with 10^7 pins takes gigabytes. */
static void a_comparison_takes_no_memory_for_each_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	enum { PINS = 3000 };
	size_t most = 0;

	for (unsigned i = 0; i < PINS; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), PINS);
	r->now += US_PER_H + US_PER_MIN;
	for (bool begun = false; !begun || r->worker->nodes[0]->inventory;) {
		struct err err = { 0 };
		int64_t due;

		assert_true(worker_step(r->worker, r->now, &due, &err));
		begun |= r->worker->nodes[0]->inventory != NULL;
		if (arena_size(r->worker->mem) > most)
			most = arena_size(r->worker->mem);
		r->now += US_PER_MS;
	}
	assert_in_range(most, 0, 100000);
	assert_int_equal(r->worker->nodes[0]->foreign + r->worker->nodes[0]->surplus, 0);
}

/* Else a repository that is lost takes memory for each of its pins at once. */
static void a_lost_repository_is_fetched_anew_in_parts(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	enum { PINS = 3000, MOST = 8 };
	size_t most = 0;

	for (unsigned i = 0; i < PINS; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), PINS);
	r->worker_policy.journal_max = MOST;
	roles_restart_worker(r);
	roles_run(r, 20 * US_PER_S); /* with a comparison */
	fake_kubo_lose_repo(r->fake, 0);
	r->now += US_PER_H + US_PER_MIN;
	for (unsigned i = 0; i < 1000000 && fake_kubo_n_pins(r->fake, 0) < PINS; i++) {
		struct err err = { 0 };
		int64_t due;

		assert_true(worker_step(r->worker, r->now, &due, &err));
		if (r->worker->nodes[0]->journal.tasks.n > most)
			most = r->worker->nodes[0]->journal.tasks.n;
		r->now += US_PER_MS;
	}
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), PINS);
	assert_in_range(most, 1, MOST);
}

/* Its tasks take an hour. */
static void a_comparison_ends_although_the_journal_is_full(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r =
		start(&(struct roles_options){ .nodes = 1, .compare_us = 5 * US_PER_MIN });
	struct node *node = r->worker->nodes[0];
	int64_t compared_at;

	for (unsigned i = 0; i < 20; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_S);
	r->worker->policy.journal_max = 5;
	for (unsigned i = 100; i < 200; i++) { /* a block every 300 ms */
		fake_kubo_content(r->fake, roles_text(r, i), 1000000, 1000);
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), 5 * US_PER_MIN);
		roles_pin(r, "ada", i, NULL);
	}
	roles_run(r, US_PER_S);
	compared_at = node->compared_at;
	roles_run(r, 20 * US_PER_MIN);
	assert_true(node->compared_at > compared_at);
	assert_in_range(node->journal.tasks.n, 5, 100);
}

/* Planners remind of each, and each reminder takes the place of another. */
static void what_fails_for_ever_is_not_read_for_ever(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	unsigned syncs = 0, run = r->worker_policy.max_fetches + r->worker_policy.max_patient;

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < 100; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_MIN);
	r->worker->policy.journal_max = 5;
	r->worker->policy.resync_us = 0; /* a poll that finds no room also waits as a sync */
	roles_run(r, 10 * US_PER_MIN);
	for (unsigned i = 0; i < 600; i++, roles_run(r, US_PER_S))
		syncs += r->worker->nodes[0]->syncing;
	assert_in_range(syncs, 0, 20);
	assert_in_range(r->worker->nodes[0]->journal.tasks.n, 1, run + 5); /* what runs stays */
	for (unsigned i = 0; i < 100; i++)
		fake_kubo_fetch(r->fake, 0, roles_text(r, i), FAKE_KUBO_LOCAL);
	roles_run(r, US_PER_H);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 100);
}

static void lose(void *ctx UNUSED, const struct bus_msg *msg UNUSED)
{
}

/* Its tasks are of such as wait for another try; no planner reminds of what is behind them. */
static void what_can_be_begun_is_found_behind_more_that_wait_than_fit(void **state UNUSED)
{
	enum { HOPELESS = 400, LAST = 0xffff };
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct err err = { 0 };
	int64_t due;
	size_t n;

	fake_kubo_fetch(r->fake, 0, roles_text(r, LAST), FAKE_KUBO_LOCAL);
	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < HOPELESS; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 20 * US_PER_MIN);
	roles_pin(r, "ada", LAST, NULL);
	assert_true(planner_step(r->planner, &due, &err));
	assert_true(roles_copy(r, LAST, PEER).desired);
	assert_true(bus_take(r->bus, BUS_PIN_ASSIGN, PEER, 1000, lose, NULL, &n, &err));
	r->worker_policy.journal_max = 30;
	roles_restart_worker(r);
	work(r, 5 * US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, LAST)));
}

/* In Kubo's order each would be a read from anywhere in the store. */
static void a_comparison_reads_pages_of_rows_and_not_a_row_for_each_pin(void **state UNUSED)
{
	enum { PINS = 600 };
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){
		.nodes = 1, .compare_us = US_PER_MIN, .claim_us = US_PER_MIN });
	uint64_t before;

	for (unsigned i = 1; i <= PINS; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 30 * US_PER_S);
	before = r->store_calls;
	work(r, 90 * US_PER_S); /* one comparison at least, and some reports of the node */
	assert_in_range(r->store_calls - before, 1, PINS / 2);
}

struct slow_reads {
	struct roles *roles;
	enum table table;
	int64_t first_at, last_at, total_us;
};

static void read_slowly(void *ctx, enum table table)
{
	struct slow_reads *reads = ctx;

	if (table != reads->table)
		return;
	if (reads->first_at == 0)
		reads->first_at = reads->roles->now;
	reads->roles->now += 10 * US_PER_MS;
	reads->total_us += 10 * US_PER_MS;
	reads->last_at = reads->roles->now;
}

/* The share of its time that the next inventory check of a large node keeps the worker reading. */
static unsigned percent_spent_reading(struct roles *r)
{
	struct slow_reads reads = { .roles = r, .table = TABLE_PINS_BY_PEER };
	struct node *node = r->worker->nodes[0];

	r->failing.before_read = read_slowly;
	r->failing.ctx = &reads;
	node->compare_at = r->now;
	do
		work(r, 10 * US_PER_MS);
	while (node->inventory);
	r->failing.before_read = NULL;
	assert_true(reads.total_us > 0);
	return (unsigned)(100 * reads.total_us / (reads.last_at - reads.first_at));
}

/* The worker has one thread, so no fetch begins or ends while it waits for the store. */
static void an_inventory_check_leaves_most_of_the_time_to_fetches(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	enum { PINS = 8100 }; /* three steps, of which the last is short */

	for (unsigned i = 0; i < PINS; i++) {
		roles_pin(r, "ada", 1000 + i, NULL);
		if (i % 1000 == 0)
			roles_run(r, 2 * US_PER_S);
	}
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), PINS);
	assert_in_range(percent_spent_reading(r), 90, 100);
	trickle(r, 1);
	assert_in_range(percent_spent_reading(r), 20, 30);
	/* A collection is skipped if its check takes too long, and a full node always has tasks. */
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	assert_in_range(percent_spent_reading(r), 90, 100);
}

static bool is_any_checking(const struct worker *w)
{
	for (unsigned i = 0; i < w->n_nodes; i++)
		if (w->nodes[i]->inventory)
			return true;
	return false;
}

static void the_checks_of_several_nodes_share_one_budget(void **state UNUSED)
{
	enum { NODES = 3, PINS = 8100 };
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = NODES });
	const struct pin_ask all = { .given = ASK_REPLICAS, .rf_min = NODES, .rf_max = NODES };
	struct slow_reads reads = { .roles = r, .table = TABLE_PINS_BY_PEER };

	for (unsigned i = 0; i < PINS; i++) {
		roles_pin(r, "ada", 1000 + i, &all);
		if (i % 1000 == 0)
			roles_run(r, 2 * US_PER_S);
	}
	trickle(r, 1);
	r->failing.before_read = read_slowly;
	r->failing.ctx = &reads;
	for (unsigned i = 0; i < NODES; i++) {
		assert_int_equal(fake_kubo_n_pins(r->fake, i), PINS);
		r->worker->nodes[i]->compare_at = r->now;
	}
	do
		work(r, 10 * US_PER_MS);
	while (is_any_checking(r->worker));
	r->failing.before_read = NULL;
	assert_in_range(100 * reads.total_us / (reads.last_at - reads.first_at), 20, 30);
}

/* With a long backlog one poll follows the other, and each fetch slot would make one call for each page. */
static void a_poll_of_a_backlog_leaves_most_of_the_time_to_fetches(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct slow_reads reads = { .roles = r, .table = TABLE_PEER_OPEN };
	struct node *node = r->worker->nodes[0];

	fake_kubo_fetch(r->fake, 0, NULL, FAKE_KUBO_NEVER);
	for (unsigned i = 0; i < 2600; i++) /* eleven pages */
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 20 * US_PER_S);
	r->failing.before_read = read_slowly;
	r->failing.ctx = &reads;
	node->poll_at = r->now;
	do {
		struct err err;
		int64_t due;

		r->now += US_PER_MS;
		assert_true(worker_step(r->worker, r->now, &due, &err));
	} while (node->polling);
	r->failing.before_read = NULL;
	assert_true(reads.total_us >= 100 * US_PER_MS);
	assert_in_range(100 * reads.total_us / (reads.last_at - reads.first_at), 20, 30);
}

/* A backlog leaves a tombstone for each copy.  Crossing them all at once would stop the worker, or a
 * planner that counts the copies on their way, for many seconds. */
static void polls_cross_tombstones_one_page_at_a_time(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	roles_run(r, US_PER_MIN);
	r->failing.dead_pages = 25;
	for (unsigned i = 0; i < 30; i++) {
		roles_pin(r, "ada", i, NULL);
		roles_run(r, 10 * US_PER_S);
	}
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 30);
	assert_int_equal(r->failing.most_crossed, 1);
}

/* The reply to a client then lacks the pin's place in the queue, and does not wait for it. */
static void a_glance_gives_up_after_a_few_pages_of_tombstones(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct peer_open *rows;
	struct err err;
	size_t n;

	r->failing.dead_pages = 4;
	assert_true(store_glance_at_open_copies(r->store, PEER, 9, r->mem, &rows, &n, &err));
	r->failing.dead_pages = 25;
	assert_false(store_glance_at_open_copies(r->store, PEER, 9, r->mem, &rows, &n, &err));
	assert_int_equal(r->failing.most_crossed, 5);
}

/* No planner runs meanwhile, so no reminder brings the assignment. */
static void a_poll_finds_a_lost_assignment_behind_tombstones(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct err err = { 0 };
	int64_t due;
	size_t n;

	roles_run(r, US_PER_MIN);
	r->failing.dead_pages = 25;
	roles_pin(r, "ada", 1, NULL);
	assert_true(planner_step(r->planner, &due, &err));
	r->now += 20 * US_PER_S; /* the row of the open copy is deferred */
	assert_true(planner_step(r->planner, &due, &err));
	assert_true(bus_take(r->bus, BUS_PIN_ASSIGN, PEER, 10, lose, NULL, &n, &err));
	assert_true(n >= 1);
	r->worker->nodes[0]->poll_at = r->now;
	work(r, 5 * US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

/* The second list is read for what the first one and the rows leave in doubt. */
static void a_pin_under_our_name_that_nobody_asked_for_gets_an_entry(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .compare_us = US_PER_MIN });
	const char *kept = roles_text(r, 1), *stray = roles_text(r, 2);

	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_put_pin(r->fake, 0, stray, KUBO_RECURSIVE, fake_kubo_pin(r->fake, 0, kept)->name);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(roles_entries(r), 1);
	assert_non_null(fake_kubo_pin(r->fake, 0, stray));
	assert_non_null(fake_kubo_pin(r->fake, 0, kept));
}

static void so_does_a_direct_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *stray = roles_text(r, 1);

	fake_kubo_put_pin(r->fake, 0, stray, KUBO_DIRECT, OURS);
	r->worker->nodes[0]->compare_at = 0;
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(roles_entries(r), 1);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_int_equal(fake_kubo_pin(r->fake, 0, stray)->type, KUBO_DIRECT);
}

/* Two workers of one node, or a pin/add that ended late. */
static void a_cancelled_fetch_that_ends_late_is_removed_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const char *cid = roles_text(r, 1);
	struct ulid id;

	fake_kubo_fetch(r->fake, 0, cid, FAKE_KUBO_NEVER);
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	roles_unpin(r, "ada", id);
	roles_run(r, 5 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, cid));
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_UNPINNED);
	fake_kubo_put_pin(r->fake, 0, cid, KUBO_RECURSIVE, OURS);
	r->worker->nodes[0]->compare_at = 0;
	work(r, 20 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, cid));
	assert_int_equal(r->worker->nodes[0]->surplus, 0); /* its row is known */
}

static void lose_last_report(struct roles *r, uint64_t state_gen)
{
	const uint64_t ahead = (uint64_t)(r->now + US_PER_DAY);
	struct err err;

	roles_wish(r, PEER, PEER_PAUSED);
	roles_run(r, 10 * US_PER_S);
	roles_pin(r, "ada", 1, NULL);
	assert_true(node_report_copy(
		r->worker->nodes[0], roles_cid(r, 1),
		&(struct copy){ .stamp = ahead, .state = COPY_PINNING, .state_gen = state_gen },
		&err));
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, OURS);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNING);
	r->worker->nodes[0]->compare_at = 0;
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
}

static void a_stray_whose_last_report_was_lost_is_reported_as_pinned(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	lose_last_report(r, 1);
}

static void so_is_a_stray_above_an_earlier_removal(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct ulid id = roles_pin(r, "ada", 1, NULL);

	roles_run(r, 10 * US_PER_S);
	roles_unpin(r, "ada", id);
	roles_run(r, 30 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_UNPINNED);
	lose_last_report(r, roles_copy(r, 1, PEER).gen + 1);
}

static void what_is_still_to_be_removed_is_no_stray(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const uint64_t *lists = &fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_LIST];
	struct ulid id = roles_pin(r, "ada", 1, NULL);
	uint64_t before;

	roles_run(r, 5 * US_PER_S);
	r->worker->policy.unpin_grace_us = US_PER_H;
	roles_unpin(r, "ada", id);
	roles_run(r, 5 * US_PER_S);
	assert_false(roles_copy(r, 1, PEER).desired);
	before = *lists;
	r->worker->nodes[0]->compare_at = 0;
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(*lists - before, 2); /* the recursive and the direct ones, once */
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

/* Kubo is back before anybody noticed. */
static void a_comparison_whose_second_list_breaks_off_begins_anew_soon(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const uint64_t *lists = &fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_LIST];
	const char *stray = roles_text(r, 1);
	struct node *node = r->worker->nodes[0];
	int64_t compared_at = node->compared_at;
	uint64_t before = *lists;

	fake_kubo_put_pin(r->fake, 0, stray, KUBO_RECURSIVE, OURS);
	fake_kubo_knobs(r->fake, 0)->latency_us = 100 * US_PER_MS;
	node->compare_at = 0;
	while (*lists < before + 3)
		roles_run(r, 10 * US_PER_MS);
	fake_kubo_restart(r->fake, 0, US_PER_MS);
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(node->state, NODE_UP);
	assert_null(node->inventory);
	roles_run(r, 20 * US_PER_S);
	assert_true(node->compared_at > compared_at);
	assert_int_equal(roles_entries(r), 1);
}

static void a_pin_made_after_the_listing_does_not_count_as_lost(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const uint64_t *lists = &fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_LIST];
	struct node *node = r->worker->nodes[0];
	const uint64_t before = *lists;

	fake_kubo_knobs(r->fake, 0)->latency_us = 3 * US_PER_S;
	node->compare_at = 0;
	while (*lists < before + 2) /* the recursive pins have been listed */
		roles_run(r, 10 * US_PER_MS);
	fake_kubo_knobs(r->fake, 0)->latency_us = 100 * US_PER_MS;
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(roles_copy(r, 1, PEER).state, COPY_PINNED);
	assert_non_null(node->inventory);
	while (node->inventory || node->counts.rescue > 0) {
		roles_run(r, 10 * US_PER_MS);
		assert_int_equal(node->counts.missing, 0);
	}
}

/* During an import, a check of a large node meets hundreds of thousands of them. */
static void a_pin_made_during_a_check_is_left_to_the_next_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const uint64_t *calls = fake_kubo_seen(r->fake, 0)->calls;
	struct node *node = r->worker->nodes[0];
	const uint64_t lists = calls[KUBO_PIN_LIST];
	uint64_t looks;

	fake_kubo_knobs(r->fake, 0)->latency_us = 3 * US_PER_S;
	node->compare_at = 0;
	while (calls[KUBO_PIN_LIST] < lists + 2) /* the recursive pins have been listed */
		roles_run(r, 10 * US_PER_MS);
	fake_kubo_knobs(r->fake, 0)->latency_us = 0;
	for (unsigned i = 0; i < 100; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 2 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 100);
	assert_non_null(node->inventory);
	looks = calls[KUBO_PIN_LS];
	roles_run(r, US_PER_MIN);
	assert_null(node->inventory);
	assert_int_equal(calls[KUBO_PIN_LS], looks);

	fake_kubo_lose_pin(r->fake, 0, roles_text(r, 1));
	node->compare_at = 0;
	roles_run(r, US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

/* Returns when the node has been asked for its recursive pins.  Its answer takes three seconds. */
static void begin_slow_check(struct roles *r)
{
	const uint64_t *calls = fake_kubo_seen(r->fake, 0)->calls;
	const uint64_t lists = calls[KUBO_PIN_LIST];

	fake_kubo_knobs(r->fake, 0)->latency_us = 3 * US_PER_S;
	r->worker->nodes[0]->compare_at = 0;
	while (calls[KUBO_PIN_LIST] == lists)
		roles_run(r, 10 * US_PER_MS);
	fake_kubo_knobs(r->fake, 0)->latency_us = 0;
}

static void a_list_does_not_yield_to_fetches_that_it_blocks(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	begin_slow_check(r);
	assert_true(fake_kubo_seen(r->fake, 0)->list_yields);
	fake_kubo_knobs(r->fake, 0)->agent = "kubo/0.38.0/";
	roles_restart_worker(r);
	roles_run(r, US_PER_MIN);
	begin_slow_check(r);
	assert_false(fake_kubo_seen(r->fake, 0)->list_yields);
}

/* A collection is skipped if the check under way and its own take an hour together. */
static void a_collection_ends_the_pauses_of_a_list(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct fake_kubo_seen *seen = fake_kubo_seen(r->fake, 0);

	begin_slow_check(r);
	assert_true(seen->list_yields);
	assert_int_equal(worker_order_gc(r->worker, PEER, false), WORKER_GC_ORDERED);
	for (unsigned i = 0; seen->calls[KUBO_REPO_GC] == 0; i++) {
		assert_in_range(i, 0, 600);
		roles_run(r, 100 * US_PER_MS);
		assert_false(seen->list_yields);
	}
}

/* The check began on the store as it was before, so it says nothing about the restored one. */
static void a_check_that_spans_a_restore_is_repeated(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct node *node = r->worker->nodes[0];
	struct err err = { 0 };

	trickle(r, 1);
	assert_true(restored_mark(r->store, r->now, &err));
	for (unsigned i = 0; node->knows_epoch; i++) {
		assert_in_range(i, 0, 6000);
		if (!node->inventory)
			begin_slow_check(r);
		node->news = true; /* the reply to a report brings the new epoch */
		work(r, 10 * US_PER_MS);
	}
	assert_null(node->inventory);
	assert_false(node->checked);
	roles_run(r, US_PER_MIN);
	assert_true(node->checked);
}

static void read_copies_slowly(void *ctx, enum table table)
{
	struct roles *r = ctx;

	if (table == TABLE_PLACEMENTS_BY_CID)
		r->now += 50 * US_PER_MS;
}

/* Each missing pin costs a read.  A worker that sends no report meanwhile has all its nodes marked down. */
static void many_lost_pins_and_a_slow_store_do_not_stall_the_worker(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct node *node = r->worker->nodes[0];
	enum { PINS = 300 };

	for (unsigned i = 0; i < PINS; i++)
		roles_pin(r, "ada", i, NULL);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_lose_repo(r->fake, 0);
	r->failing.before_read = read_copies_slowly;
	r->failing.ctx = r;
	node->compare_at = r->now;
	do {
		const int64_t began_at = r->now += 10 * US_PER_MS;
		struct err err;
		int64_t due;

		assert_true(worker_step(r->worker, r->now, &due, &err));
		assert_in_range(r->now - began_at, 0, 2 * US_PER_S);
	} while (node->inventory);
	r->failing.before_read = NULL;
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), PINS);
}

enum { STRAYS = 100, SMALL_QUEUE = 32 };

static void put_strays(struct roles *r)
{
	for (unsigned i = 0; i < STRAYS; i++)
		fake_kubo_put_pin(r->fake, 0, roles_text(r, i), KUBO_RECURSIVE, OURS);
	r->worker->nodes[0]->compare_at = 0;
}

/* After a restore of an old backup there may be millions. */
static void more_strays_than_the_bus_has_room_for_are_told_bit_by_bit(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .bus_queue = SMALL_QUEUE });
	struct bus_counters told;

	put_strays(r);
	work(r, 500 * US_PER_MS); /* nobody takes what is told */
	bus_counters(r->bus, &told);
	assert_in_range(told.waiting[BUS_PIN_STATUS], 1, SMALL_QUEUE / 2 + 1);
	assert_int_equal(r->worker->nodes[0]->surplus, STRAYS);
	work(r, US_PER_MIN);
	roles_run(r, 5 * US_PER_MIN); /* a comparison is due each hour */
	bus_counters(r->bus, &told);
	assert_int_equal(told.dropped[BUS_PIN_STATUS], 0);
	assert_int_equal(roles_entries(r), STRAYS);
}

/* A pin that has its entry is known. */
static void strays_are_told_once(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .bus_queue = SMALL_QUEUE });
	const uint64_t *lists = &fake_kubo_seen(r->fake, 0)->calls[KUBO_PIN_LIST];
	struct bus_counters before, now;
	uint64_t before_lists = *lists;

	bus_counters(r->bus, &before);
	put_strays(r);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), STRAYS);
	bus_counters(r->bus, &now);
	assert_in_range(now.published[BUS_PIN_STATUS] - before.published[BUS_PIN_STATUS], STRAYS,
			3 * STRAYS); /* found, confirmed and measured */
	assert_in_range(*lists - before_lists, 4, 4 * (STRAYS / (SMALL_QUEUE / 2) + 1));
}

static void a_root_that_an_upload_is_pinning_gets_no_entry(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct worker_loan loan;
	struct err err;
	struct cid cid;

	assert_true(cid_decode(roles_cid(r, 1), &cid, &err) && worker_lend(r->worker, PEER, &loan));
	worker_note_root(&loan, &cid, false);
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, OURS);
	roles_run(r, 2 * US_PER_H);
	assert_int_equal(roles_entries(r), 0);

	worker_note_root(&loan, &cid, true);
	worker_return(&loan); /* it is cut before its request is stored */
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(roles_entries(r), 1);
}

/* The request ends before a planner has ordered the copy.  The inventory is checked every 3 s. */
static struct roles *upload_and_remove(void)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .compare_us = 3 * US_PER_S });
	struct worker_loan loan;
	struct err err;
	struct cid cid;

	assert_true(cid_decode(roles_cid(r, 1), &cid, &err) && worker_lend(r->worker, PEER, &loan));
	worker_note_root(&loan, &cid, true);
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, OURS);
	roles_unpin(r, "ada", roles_pin(r, "ada", 1, NULL));
	worker_return(&loan);
	return r;
}

static void run_worker_alone(struct roles *r, int64_t us)
{
	for (const int64_t end = r->now + us; r->now < end; r->now += 100 * US_PER_MS) {
		struct err err = { 0 };
		int64_t due;

		(void)!worker_step(r->worker, r->now, &due, &err);
	}
}

static void assert_upload_is_unpinned(struct roles *r)
{
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(roles_entries(r), 0);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

static void a_removed_upload_is_unpinned_although_the_server_was_away(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = upload_and_remove();

	r->wire.server = NULL;
	run_worker_alone(r, 10 * US_PER_S);
	r->wire.server = r->cluster;
	assert_upload_is_unpinned(r);
}

static void a_removed_upload_is_unpinned_although_its_report_waited(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = upload_and_remove();

	run_worker_alone(r, 20 * US_PER_S);
	assert_upload_is_unpinned(r);
}

static void discard(void *ctx UNUSED, const struct bus_msg *msg UNUSED)
{
}

static void a_removed_upload_is_unpinned_although_its_report_was_lost(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = upload_and_remove();
	struct err err;
	size_t n;

	run_worker_alone(r, 20 * US_PER_S);
	assert_true(bus_take(r->bus, BUS_PIN_STATUS, 0, 100, discard, NULL, &n, &err));
	assert_true(n > 0);
	assert_upload_is_unpinned(r);
}

/* If its report were late or lost, the inventory check would put that pin into lost+found. */
static void an_order_that_is_delivered_again_after_its_removal_pins_nothing(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	const struct ulid id = roles_pin(r, "ada", 1, NULL);
	struct bus_msg order;
	struct err err;
	bool found;

	roles_run(r, 10 * US_PER_S);
	assert_true(cluster_assignment(r->cluster, roles_cid(r, 1), PEER, r->mem, &order, &found,
				       &err));
	assert_true(found && order.copy.desired);
	roles_unpin(r, "ada", id);
	roles_run(r, 10 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));

	bus_local_deliver(r->bus, &order, 1);
	run_worker_alone(r, 10 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_S);
	assert_non_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_of_many_nodes_is_told),
		cmocka_unit_test(who_asks_to_try_again_learns_of_a_copy_that_is_lost),
		cmocka_unit_test(a_late_report_from_a_clock_that_was_ahead_hides_no_loss),
		cmocka_unit_test(a_comparison_takes_no_memory_for_each_pin),
		cmocka_unit_test(a_lost_repository_is_fetched_anew_in_parts),
		cmocka_unit_test(a_comparison_ends_although_the_journal_is_full),
		cmocka_unit_test(what_fails_for_ever_is_not_read_for_ever),
		cmocka_unit_test(what_can_be_begun_is_found_behind_more_that_wait_than_fit),
		cmocka_unit_test(a_comparison_reads_pages_of_rows_and_not_a_row_for_each_pin),
		cmocka_unit_test(a_pin_under_our_name_that_nobody_asked_for_gets_an_entry),
		cmocka_unit_test(so_does_a_direct_one),
		cmocka_unit_test(a_cancelled_fetch_that_ends_late_is_removed_again),
		cmocka_unit_test(a_stray_whose_last_report_was_lost_is_reported_as_pinned),
		cmocka_unit_test(so_is_a_stray_above_an_earlier_removal),
		cmocka_unit_test(what_is_still_to_be_removed_is_no_stray),
		cmocka_unit_test(a_comparison_whose_second_list_breaks_off_begins_anew_soon),
		cmocka_unit_test(a_pin_made_after_the_listing_does_not_count_as_lost),
		cmocka_unit_test(a_pin_made_during_a_check_is_left_to_the_next_one),
		cmocka_unit_test(a_list_does_not_yield_to_fetches_that_it_blocks),
		cmocka_unit_test(a_collection_ends_the_pauses_of_a_list),
		cmocka_unit_test(a_check_that_spans_a_restore_is_repeated),
		cmocka_unit_test(the_checks_of_several_nodes_share_one_budget),
		cmocka_unit_test(many_lost_pins_and_a_slow_store_do_not_stall_the_worker),
		cmocka_unit_test(more_strays_than_the_bus_has_room_for_are_told_bit_by_bit),
		cmocka_unit_test(strays_are_told_once),
		cmocka_unit_test(an_inventory_check_leaves_most_of_the_time_to_fetches),
		cmocka_unit_test(a_poll_of_a_backlog_leaves_most_of_the_time_to_fetches),
		cmocka_unit_test(polls_cross_tombstones_one_page_at_a_time),
		cmocka_unit_test(a_glance_gives_up_after_a_few_pages_of_tombstones),
		cmocka_unit_test(a_poll_finds_a_lost_assignment_behind_tombstones),
		cmocka_unit_test(a_root_that_an_upload_is_pinning_gets_no_entry),
		cmocka_unit_test(a_removed_upload_is_unpinned_although_the_server_was_away),
		cmocka_unit_test(a_removed_upload_is_unpinned_although_its_report_waited),
		cmocka_unit_test(a_removed_upload_is_unpinned_although_its_report_was_lost),
		cmocka_unit_test(an_order_that_is_delivered_again_after_its_removal_pins_nothing),
	};
	return cmocka_run_group_tests_name("role/worker_compare", tests, NULL, NULL);
}
