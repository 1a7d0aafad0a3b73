/*
 * scylla_logs_test.c -- where a cluster of six nodes stores the rows of new pins and their events, and what
 * that costs.
 */
#include <time.h>
#include <unistd.h>

#include "lib/fake_scylla.h"
#include "service/audit/chains.h"
#include "service/billing/rollups.h"
#include "service/removals.h"
#include "store/scylla/capacity.h"
#include "store/scylla/notes.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/stripe_table.h"
#include "store/scylla/tables.h"
#include "store/usage_log.h"
#include "store_fixture.h"
#include "written_ranges.h"

#define NODES   6
#define OWNER   "big"
#define STRIPES 4   /* of OWNER */
#define WRITERS 300 /* of audit records, at once */

static struct fake_scylla server;
static struct rand_seeded seeded;

static int64_t fixture_now(struct clock *clock)
{
	return CONTAINER_OF(clock, struct test_clock, base)->now_us;
}

static void open_store(struct fixture *fx)
{
	const char *host = "127.0.0.1";
	const struct store_scylla_options options = {
		.cql = { .hosts = &host, .n_hosts = 1, .port = server.port },
		.keyspace = fx->data,
		.replication = "{'class': 'SimpleStrategy', 'replication_factor': 3}",
		.create = true,
		.clock = &fx->clock.base,
	};
	struct cql_counters counters = { 0 };
	struct err err;

	MUST(store_scylla_open(&options, &fx->backend, &err));
	MUST(store_open(fx->backend,
			&(struct store_options){ .clock = &fx->clock.base, .rand = &seeded.base },
			&fx->store, &err));
	removals_keep(fx->store);
	for (; counters.nodes_up < NODES; usleep(1000))
		cql_counters(store_scylla_session(fx->backend), &counters);
}

static int set_up(void **state)
{
	static unsigned keyspaces;
	struct arena *mem = arena_new();
	struct fixture *fx = arena_new_of(mem, struct fixture);
	struct owner_stripes stripes;
	struct err err;

	fx->mem = mem;
	fx->data = arena_printf(mem, "logs%u", ++keyspaces);
	fx->clock.base = (struct clock){ .wall_us = fixture_now, .mono_us = fixture_now };
	fx->clock.now_us = START_US;
	rand_init_seeded(&seeded, 1);
	fake_scylla_order(&server,
			  arena_printf(mem, "clock %ld", (long)(START_US / US_PER_S - time(NULL))));
	open_store(fx);
	MUST(store_expect_pins(fx->store, SLICE_LIT(OWNER), STRIPES * STRIPE_PINS, &stripes, &err));
	*state = fx;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *fx = *state;

	store_close(fx->store);
	arena_free(fx->mem);
	return 0;
}

/* Moves the writers on through the shards. */
static void skip_records(struct chains *chains, size_t n)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row row;

	while (n-- > 0)
		chains_end(chains,
			   chains_begin(chains, SLICE_LIT(OWNER), SLICE_LIT("{\"n\":0}"), mem,
					&row),
			   false);
}

static void write_audit_records(struct fixture *fx)
{
	struct chains *chains = chains_new(fx->store, &fx->clock.base, &seeded.base, NULL);
	struct event_row rows[WRITERS];
	struct chain *held[WRITERS];
	struct err err;

	for (size_t i = 0; i < WRITERS; i++) {
		held[i] = chains_begin(chains, SLICE_LIT(OWNER), SLICE_LIT("{\"n\":1}"), fx->mem,
				       &rows[i]);
		skip_records(chains, AUDIT_SHARDS * AUDIT_SHARD_RECORDS / WRITERS);
	}
	MUST(store_append(fx->store, rows, WRITERS, &err));
	for (size_t i = 0; i < WRITERS; i++)
		chains_end(chains, held[i], true);
	chains_free(chains);
}

/* The first records make the store add a step, and the others are written when it applies. */
static void write_audit_records_for_an_hour(struct fixture *fx)
{
	write_audit_records(fx);
	fx->clock.now_us += US_PER_H;
	write_audit_records(fx);
}

static void pin_and_remove(struct fixture *fx, const char *owner, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		const struct slice cid = cid_no(fx, (unsigned)rand_u64(&seeded.base));
		const struct ulid id = create_pin(fx, cid, &(struct wish){ .owner = owner });

		place_copy(fx, cid, 1, true, COPY_PINNED);
		end_pin(fx, cid, owner, id, END_BY_OWNER, 0);
		fx->clock.now_us += US_PER_MS;
	}
}

static void a_restarted_server_can_mark_a_striped_removal_as_restored(void **state)
{
	const struct removal_query all = { .owner = SLICE_LIT(OWNER),
					   .filter = &(struct pin_filter){ 0 },
					   .limit = 100 };
	struct fixture *fx = *state;
	struct removal_page page;
	struct err err;

	pin_and_remove(fx, OWNER, 8);
	store_close(fx->store);
	open_store(fx);
	MUST(removals_list(fx->store, &all, fx->mem, &page, &err));
	for (size_t i = 0; i < page.n; i++) {
		const struct removal_ref ref = { .at_us = page.at[i].at_us,
						 .id = page.at[i].pin.request_id };
		struct removal *found;
		struct event_row row;

		MUST(removals_find(fx->store, all.owner, ref, fx->mem, &found, &err));
		found->restored_as = ref.id;
		row = removal_encode(found, fx->mem);
		MUST(store_append(fx->store, &row, 1, &err));
	}
	MUST(removals_list(fx->store, &all, fx->mem, &page, &err));
	assert_int_equal(page.n, 8);
	for (size_t i = 0; i < page.n; i++)
		assert_int_equal(ulid_cmp(&page.at[i].restored_as, &page.at[i].pin.request_id), 0);
}

static void the_audit_log_grows_after_the_delay_whatever_the_servers_clock_says(void **state)
{
	struct fixture *fx = *state;
	unsigned before;

	fx->clock.now_us += 365 * US_PER_DAY;
	write_audit_records(fx);
	before = written_ranges(fx, "event_log/audit");
	fx->clock.now_us = START_US + STRIPE_DELAY_US - US_PER_MIN;
	write_audit_records(fx);
	assert_int_equal(written_ranges(fx, "event_log/audit") - before, AUDIT_SHARDS);
	fx->clock.now_us = START_US + US_PER_H;
	write_audit_records(fx);
	assert_int_equal(written_ranges(fx, "event_log/audit") - before, 2 * AUDIT_SHARDS);
}

/* Without those that were sent again because a node did not know the statement yet. */
static unsigned requests(const struct fixture *fx)
{
	struct cql_counters counters;

	cql_counters(store_scylla_session(fx->backend), &counters);
	return fake_scylla_count(&server, "execute") + fake_scylla_count(&server, "batch") -
	       (unsigned)counters.prepared_again;
}

/* The numbers were measured before the logs had stripes. */
static void an_owner_with_one_stripe_pays_nothing_for_the_stripes_of_others(void **state)
{
	struct fixture *fx = *state;
	const struct documents docs = { .store = fx->store, .clock = &fx->clock.base };
	unsigned before;
	struct err err;

	pin_and_remove(fx, "small", 1);
	before = requests(fx);
	pin_and_remove(fx, "small", 1);
	assert_int_equal(requests(fx) - before, 27);
	fx->clock.now_us += 2 * US_PER_DAY;
	MUST(rollups_update(&docs, SLICE_LIT("small"), ROLLUP_NEW_DAYS, &err));
	fx->clock.now_us += US_PER_DAY;
	pin_and_remove(fx, "small", 1);
	before = requests(fx);
	MUST(rollups_update(&docs, SLICE_LIT("small"), ROLLUP_NEW_DAYS, &err));
	assert_int_equal(requests(fx) - before, 14);
}

static void a_page_within_a_busy_minute_takes_two_requests_for_each_stripe(void **state)
{
	enum { RECORDS = 1000 };
	struct fixture *fx = *state;
	struct event_row *all = arena_new_array(fx->mem, struct event_row, RECORDS);
	const struct event_query query = { .stream = usage_stream(SLICE_LIT(OWNER), fx->mem),
					   .until_us = INT64_MAX,
					   .after = &all[RECORDS / 2],
					   .limit = 100 };
	const struct event_row **rows;
	unsigned before;
	struct err err;
	size_t n;

	for (int i = 0; i < RECORDS; i++) {
		all[i] = (struct event_row){ .stream = query.stream,
					     .hour = START_US / US_PER_H,
					     .at = START_US + i };
		rand_fill(&seeded.base, all[i].id.bytes, sizeof(all[i].id.bytes));
	}
	MUST(store_append(fx->store, all, RECORDS, &err));
	before = requests(fx);
	MUST(store_events(fx->store, &query, fx->mem, &rows, &n, &err));
	assert_int_equal(n, query.limit);
	assert_int_equal(requests(fx) - before, 2 * STRIPES);
}

static void the_database_sends_no_record_after_the_end_of_a_query(void **state)
{
	enum { RECORDS = 180 }; /* one for each second */
	static const struct {
		int from, until;
	} spans[] = { { 10, 12 }, { 58, 61 }, { 60, 60 }, { 59, 119 }, { 119, 120 } };
	const int64_t start = START_US - START_US % US_PER_H - US_PER_MIN;
	struct fixture *fx = *state;
	struct event_row *all = arena_new_array(fx->mem, struct event_row, RECORDS);
	struct err err;

	for (int i = 0; i < RECORDS; i++)
		all[i] = (struct event_row){ .stream = SLICE_LIT("feed"),
					     .at = start + i * US_PER_S };
	MUST(store_append(fx->store, all, RECORDS, &err));
	for (size_t i = 0; i < ARRAY_LEN(spans); i++) {
		const struct event_query query = { .stream = SLICE_LIT("feed"),
						   .from_us = all[spans[i].from].at,
						   .until_us = all[spans[i].until].at,
						   .limit = 1000 };
		const unsigned before = fake_scylla_count(&server, "rows event_log");
		const struct event_row **rows;
		size_t n;

		MUST(store_events(fx->store, &query, fx->mem, &rows, &n, &err));
		assert_int_equal(n, spans[i].until - spans[i].from + 1);
		assert_int_equal(fake_scylla_count(&server, "rows event_log") - before, n);
	}
}

#define PINS  600
#define PEERS 2

/* A pin with a tag, an expiry and an idempotency key, of which one copy is still being fetched. */
static void write_new_pin(struct fixture *fx, unsigned n)
{
	struct slice tag = SLICE_LIT("backup");
	const struct slice cid = cid_no(fx, n);
	const struct wake wake = { .due_at = fx->clock.now_us + US_PER_MIN };
	const struct op_dedup op = { .owner = SLICE_LIT(OWNER),
				     .op_id = slice_str(arena_printf(fx->mem, "%u", n)),
				     .state = OP_DONE };
	struct err err;

	MUST(store_swap_row(fx->store, TABLE_OP_DEDUP, NULL, &op, &(bool){ false }, &err));
	create_pin(fx, cid,
		   &(struct wish){ .owner = OWNER,
				   .tags = { .at = &tag, .n = 1 },
				   .expires_at = START_US + US_PER_DAY });
	change(fx, cid, &(struct cid_change){ .wake = &wake, .n_wake = 1 });
	place_copy(fx, cid, 1 + n % PEERS, true, COPY_PINNED);
	place_copy(fx, cid, 1 + (n + 1) % PEERS, true, COPY_PINNING);
	fx->clock.now_us += US_PER_MS;
}

static void the_model_agrees_with_the_tokens_of_written_rows(void **state)
{
	struct capacity_load load = { .pins = STRIPES * STRIPE_PINS,
				      .peers = PEERS,
				      .owners = 1,
				      .largest_owner = 1,
				      .replicas = PEERS,
				      .kept_days = 10,
				      .expiring = 1,
				      .nodes_a_row = 3,
				      .node_bytes = 1 };
	const double pins_per_minute = load.pins / load.kept_days / (24 * 60);
	struct fixture *fx = *state;
	struct capacity model;

	capacity_of(&load, &model);
	load.node_bytes = model.bytes / NODES;
	capacity_of(&load, &model);
	assert_int_equal(model.nodes, NODES);
	write_audit_records_for_an_hour(fx);
	pin_and_remove(fx, OWNER, 100);
	for (unsigned n = 0; n < PINS; n++)
		write_new_pin(fx, n);
	for (const struct capacity_table *t = model.tables; t < model.tables + model.n; t++) {
		const unsigned ranges = written_ranges(fx, t->name);
		const double records_per_pin = strstr(t->name, "removed") ? 1 : 2;

		print_message("%s: %u ranges, modelled %.0f\n", t->name, ranges, t->replica_sets);
		if (t->replica_sets == CAPACITY_RANGES)
			assert_true(ranges > 0.95 * PINS);
		else
			assert_int_equal(ranges, t->replica_sets);
		if (strstr(t->name, "event_log")) /* a partition is one minute of a range */
			assert_in_range(100 * t->largest_rows * ranges /
						(records_per_pin * pins_per_minute),
					98, 102);
	}
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(the_model_agrees_with_the_tokens_of_written_rows),
		CASE(the_database_sends_no_record_after_the_end_of_a_query),
		CASE(a_restarted_server_can_mark_a_striped_removal_as_restored),
		CASE(the_audit_log_grows_after_the_delay_whatever_the_servers_clock_says),
		CASE(an_owner_with_one_stripe_pays_nothing_for_the_stripes_of_others),
		CASE(a_page_within_a_busy_minute_takes_two_requests_for_each_stripe),
	};
	int failed;

	fake_scylla_start(&server, "--nodes 6 --shards 1 --replicas 3");
	failed = cmocka_run_group_tests_name("store/scylla_logs", tests, NULL, NULL);
	fake_scylla_stop(&server);
	return failed;
}
