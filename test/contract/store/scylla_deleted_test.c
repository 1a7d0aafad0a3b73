/*
 * Lists of a cluster that ends a read when it meets too many deleted rows, as Cassandra does.
 *
 *	scylla_deleted_test         over a simulated one
 *	scylla_deleted_test timeouts  over one where such a read times out, as on ScyllaDB
 *	scylla_deleted_test MOST    on real nodes, as real_nodes.h has them, where a read may meet so many
 */
#include "store/scylla/store_scylla.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/fake_scylla.h"

#define DAY      20780
#define PLACE_MS 8000 /* pins of an owner that were made within it lie in one place */
#define AT_ONCE  10000

static struct {
	unsigned most; /* deleted rows that a read may meet */
	bool times_out;
	const char *real;
	struct fake_scylla server;
	struct clock clock;
	struct store_backend *store;
} rig;

static void start_simulated(void)
{
	char order[64];

	fake_scylla_start(&rig.server, "--nodes 3");
	snprintf(order, sizeof(order), "%s %u", rig.times_out ? "timeouts" : "tombstones",
		 rig.most);
	fake_scylla_order(&rig.server, order);
}

static struct store_backend *open_backend(void)
{
	const char *host = rig.real ? rig.real : "127.0.0.1";
	struct store_scylla_options options = {
		.keyspace = "deleted",
		.replication = rig.real ? getenv("CASSANDRA_REPLICATION")
					: "{'class': 'SimpleStrategy', 'replication_factor': 1}",
		.create = true,
		.clock = &rig.clock,
	};
	struct store_backend *store;
	struct err err;

	options.cql = (struct cql_options){ .hosts = &host,
					    .n_hosts = 1,
					    .port = rig.server.port,
					    .retries = rig.times_out ? -1 : 0 };
	if (!store_scylla_open(&options, &store, &err))
		fail_msg("%s", err.text);
	return store;
}

static int setup(void **state UNUSED)
{
	if (!rig.real)
		start_simulated();
	clock_init_system(&rig.clock);
	rig.store = open_backend();
	return 0;
}

static int teardown(void **state UNUSED)
{
	rig.store->ops->close(rig.store);
	if (!rig.real)
		fake_scylla_stop(&rig.server);
	return 0;
}

struct pins { /* of an owner, which lie side by side */
	const char *owner;
	unsigned place, n; /* of the day, that of the first one */
	unsigned a_place;  /* how many lie in each, evenly */
	bool odd;          /* others than without that */
};

static void write_pins(enum write_kind kind, struct pins of)
{
	struct store_write writes[AT_ONCE];
	struct owner_pin pins[AT_ONCE];
	struct err err;

	for (unsigned i = 0, k = 0; i < of.n; i++) {
		int64_t ms = (int64_t)of.place * PLACE_MS + (int64_t)i * PLACE_MS / of.a_place;
		uint8_t number[8] = { of.odd,    0, 0, 0, 0, (uint8_t)(i >> 16), (uint8_t)(i >> 8),
				      (uint8_t)i };

		pins[k] = (struct owner_pin){
			.owner = slice_str(of.owner),
			.period = DAY,
			.request_id = ulid_make(DAY * (US_PER_DAY / 1000) + ms, 0, 0, number),
		};
		writes[k] = (struct store_write){ TABLE_OWNER_PINS, kind, .row = &pins[k] };
		k++;
		if (k < AT_ONCE && i + 1 < of.n)
			continue;
		if (!rig.store->ops->write(rig.store, writes, k, &err))
			fail_msg("%s", err.text);
		k = 0;
	}
}

struct seen {
	unsigned n;
	struct ulid last;
};

static bool see(void *ctx, const void *row)
{
	const struct owner_pin *pin = row;
	struct seen *seen = ctx;

	assert_true(seen->n == 0 || ulid_cmp(&pin->request_id, &seen->last) < 0);
	seen->last = pin->request_id;
	seen->n++;
	return true;
}

/* Each once, and the newest first. */
static bool list(const char *owner, unsigned *n, struct err *err)
{
	const struct owner_pin key = { .owner = slice_str(owner) };
	const struct store_query query = { TABLE_OWNER_PINS, &key, 1 };
	struct seen seen = { 0 };
	bool ok = rig.store->ops->read(rig.store, &query, see, &seen, err);

	*n = seen.n;
	return ok;
}

static void a_list_passes_any_number_of_deleted_pins(void **state UNUSED)
{
	const unsigned a_place = 1 + rig.most / 500;
	struct err err;
	unsigned n;

	write_pins(WRITE_PUT, (struct pins){ "many", 0, 1, 1 });
	write_pins(WRITE_DELETE, (struct pins){ "many", 1, 4 * rig.most, a_place });
	write_pins(WRITE_PUT, (struct pins){ "many", 5000, 2, 1 });
	write_pins(WRITE_DELETE, (struct pins){ "many", 5002, 2 * rig.most, 2 * a_place });
	write_pins(WRITE_PUT, (struct pins){ "many", 8000, 1, 1 });
	if (!list("many", &n, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, 4);
}

/* The first page comes, and the next one fails in the middle of a place. */
static void a_list_goes_on_where_it_was(void **state UNUSED)
{
	const unsigned more_than_a_page = 300;
	struct err err;
	unsigned n;

	write_pins(WRITE_PUT, (struct pins){ "pages", 0, 3, 1 });
	write_pins(WRITE_DELETE, (struct pins){ "pages", 10, 2 * rig.most, rig.most });
	write_pins(WRITE_PUT, (struct pins){ "pages", 1000, more_than_a_page, 3000 });
	if (!list("pages", &n, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, more_than_a_page + 3);
}

/* As after somebody has removed what he had made within seconds. */
static void one_place_may_have_too_many(void **state UNUSED)
{
	struct err err;
	unsigned n;

	write_pins(WRITE_PUT, (struct pins){ "one", 0, 2, 1 });
	write_pins(WRITE_DELETE, (struct pins){ "one", 2, 3 * rig.most, 3 * rig.most });
	write_pins(WRITE_PUT, (struct pins){ "one", 3, 1, 1 });
	if (!list("one", &n, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, 3);
}

/* Some of them are left. */
static void a_place_is_read_on_where_it_was(void **state UNUSED)
{
	const unsigned n_left = 2 * 300; /* more than a page */
	struct err err;
	unsigned n;

	write_pins(WRITE_PUT, (struct pins){ "left", 0, n_left, n_left });
	write_pins(WRITE_DELETE,
		   (struct pins){ "left", 0, 3 * rig.most, 3 * rig.most, .odd = true });
	if (!list("left", &n, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, n_left);
}

static void one_millisecond_may_not(void **state UNUSED)
{
	struct err err;
	unsigned n;

	write_pins(WRITE_DELETE, (struct pins){ "ms", 0, rig.most + 1, PLACE_MS * (rig.most + 1) });
	assert_false(list("ms", &n, &err));
	assert_int_equal(err.code, ERR_TOO_MUCH);
	assert_non_null(
		strstr(err.text, rig.times_out ? "timed out" : "tombstone_failure_threshold"));
}

static bool count(void *ctx, const void *row UNUSED)
{
	++*(unsigned *)ctx;
	return true;
}

/* Whose they were nobody knows who reads all: such a place is passed over by who may. */
static void what_lies_behind_a_place_with_too_many_is_found_by_who_reads_all(void **state UNUSED)
{
	struct passed_over passed = { 0 };
	struct store_query all = { .table = TABLE_OWNER_PINS };
	unsigned before = 0, after = 0;
	struct err err;

	assert_false(rig.store->ops->read(rig.store, &all, count, &before, &err));
	assert_int_equal(err.code, ERR_TOO_MUCH);
	before = 0;
	all.passed = &passed;
	if (!rig.store->ops->read(rig.store, &all, count, &before, &err))
		fail_msg("%s", err.text);
	assert_true(passed.n_parts > 0);
	assert_int_equal(passed.why_parts.code, ERR_TOO_MUCH);
	for (char owner[] = "a"; *owner <= 'z'; ++*owner) /* all over the ring */
		write_pins(WRITE_PUT, (struct pins){ owner, 0, 1, 1 });
	if (!rig.store->ops->read(rig.store, &all, count, &after, &err))
		fail_msg("%s", err.text);
	assert_int_equal(after - before, 26);
}

/* The pins of the tests before, which nobody has asked for. */
static void rows_without_a_cause_are_found_behind_such_places(void **state UNUSED)
{
	struct orphan_walk *walk;
	CLEANUP(store_close) struct store *store = NULL;
	struct rand rand;
	struct store_options options = { .instance = 1, .clock = &rig.clock, .rand = &rand };
	struct store_check found;
	size_t removed;
	char first[240];
	struct err err;

	rand_init_system(&rand);
	if (!store_open(open_backend(), &options, &store, &err) ||
	    !store_check(store, false, NULL, NULL, &found, first, &err))
		fail_msg("%s", err.text);
	assert_true(found.orphans > 26);
	walk = orphan_walk_new(store);
	if (!orphan_walk_step(walk, 100000, &removed, &err))
		fail_msg("%s", err.text);
	assert_int_equal(removed, found.orphans);
	orphan_walk_free(walk);
}

struct sweep {
	unsigned n, next_timeout, between_timeouts;
	uint32_t bucket;
	uint64_t rev;
};

static bool sweep_row(void *ctx, const void *row)
{
	const struct fact_row *fact = row;
	struct sweep *sweep = ctx;

	assert_true(fact->bucket > sweep->bucket ||
		    (fact->bucket == sweep->bucket && fact->fact.rev > sweep->rev));
	sweep->bucket = fact->bucket;
	sweep->rev = fact->fact.rev;
	if (++sweep->n == sweep->next_timeout && !rig.real) {
		/* One fault at a time, or the probe that follows a timeout would fail too. */
		fake_scylla_order(&rig.server, "heal");
		fake_scylla_order(&rig.server, "fault op=EXECUTE do=error code=4608 times=1");
		sweep->next_timeout += sweep->between_timeouts;
	}
	return true;
}

/* Most CIDs have two rows, and some have more than a first page. */
static void a_sweep_keeps_its_order_when_pages_time_out(void **state UNUSED)
{
	static struct store_write writes[AT_ONCE];
	static struct fact_row rows[AT_ONCE];
	const struct store_query query = { .table = TABLE_PINS_BY_CID };
	unsigned n = 0;
	struct err err;

	for (unsigned cid = 1; cid <= 2000; cid++)
		for (unsigned rev = 1; rev <= (cid % 500 == 100 ? 700 : 2); rev++, n++) {
			rows[n] = (struct fact_row){
				.bucket = cid * ((UINT32_C(1) << BUCKET_BITS) / 2001),
				.fact = { .cid = SLICE_LIT("swept"),
					  .owner = SLICE_LIT("a"),
					  .rev = rev,
					  .kind = FACT_REVISION },
			};
			writes[n] = (struct store_write){ .table = TABLE_PINS_BY_CID,
							  .kind = WRITE_PUT,
							  .row = &rows[n] };
		}
	if (!rig.store->ops->write(rig.store, writes, n, &err))
		fail_msg("%s", err.text);
	for (unsigned every = 1000; every < n; every *= 2) {
		struct sweep sweep = { .next_timeout = every / 8, .between_timeouts = every };

		if (!rig.store->ops->read(rig.store, &query, sweep_row, &sweep, &err))
			fail_msg("%s", err.text);
		assert_int_equal(sweep.n, n);
		if (!rig.real)
			fake_scylla_order(&rig.server, "heal");
	}
}

/* Writes or purges the three records of `n` requests, starting with number `first`. */
static void write_requests(const char *cid, enum write_kind kind, unsigned first, unsigned n,
			   int64_t at_us)
{
	static struct store_write writes[3 * 256];
	static struct fact_row rows[ARRAY_LEN(writes)];
	struct err err;

	for (unsigned i = 0, k = 0; i < 3 * n; i++) {
		static const uint8_t number[8] = { 1 };
		static const uint8_t kinds[] = { FACT_CREATE, FACT_REVISION, FACT_END };

		rows[k].fact = (struct fact){
			.cid = slice_str(cid),
			.owner = SLICE_LIT("purged"),
			.request_id =
				ulid_make(DAY * (US_PER_DAY / 1000) + first + i / 3, 0, 0, number),
			.rev = i % 3,
			.kind = kinds[i % 3],
		};
		writes[k] = (struct store_write){ TABLE_PINS_BY_CID, kind, 0, (uint64_t)at_us,
						  &rows[k] };
		if (++k < ARRAY_LEN(writes) && i + 1 < 3 * n)
			continue;
		if (!rig.store->ops->write(rig.store, writes, k, &err))
			fail_msg("%s", err.text);
		k = 0;
	}
}

/* Each day's purge leaves fewer tombstones than a read may meet, and all days together more.  At the
 * default threshold these are 60,000 requests.  One request of each day stays. */
static void a_cid_with_many_purged_requests_stays_readable(void **state UNUSED)
{
	const unsigned most = rig.most > 1000 ? rig.most : 1000, a_day = most * 3 / 20, days = 4;
	const struct fact_row key = { .fact.cid = SLICE_LIT("popular") };
	const struct store_query query = { TABLE_PINS_BY_CID, &key, 3 };
	int64_t at_us = clock_wall_us(&rig.clock) - (days + 1) * US_PER_DAY;
	unsigned n = 0;
	struct err err;

	if (!rig.real)
		fake_scylla_order(&rig.server, rig.times_out ? "timeouts 1000" : "tombstones 1000");
	for (unsigned day = 0; day < days; day++, at_us += US_PER_DAY) {
		write_requests("popular", WRITE_PUT, day * (a_day + 1), 1, at_us);
		write_requests("popular", WRITE_DELETE, day * (a_day + 1) + 1, a_day, at_us);
	}
	if (!rig.store->ops->read(rig.store, &query, count, &n, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, 3 * days);
}

/* Without the drop one millisecond would have too many tombstones. */
static void an_old_empty_place_is_dropped_whole(void **state UNUSED)
{
	struct err err;
	unsigned n;

	write_pins(WRITE_DELETE, (struct pins){ "purged", 0, rig.most / 2, PLACE_MS * rig.most });
	/* One in 256 is sampled. */
	write_requests("listed", WRITE_DELETE, 1, 1024,
		       clock_wall_us(&rig.clock) + US_PER_H + US_PER_MIN);
	write_pins(WRITE_DELETE,
		   (struct pins){ "purged", 0, rig.most * 3 / 4, PLACE_MS * rig.most, true });
	if (!list("purged", &n, &err))
		fail_msg("%s", err.text);
	assert_int_equal(n, 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_sweep_keeps_its_order_when_pages_time_out),
		cmocka_unit_test(a_list_passes_any_number_of_deleted_pins),
		cmocka_unit_test(a_list_goes_on_where_it_was),
		cmocka_unit_test(one_place_may_have_too_many),
		cmocka_unit_test(a_place_is_read_on_where_it_was),
		cmocka_unit_test(one_millisecond_may_not),
		cmocka_unit_test(what_lies_behind_a_place_with_too_many_is_found_by_who_reads_all),
		cmocka_unit_test(rows_without_a_cause_are_found_behind_such_places),
		cmocka_unit_test(an_old_empty_place_is_dropped_whole),
		cmocka_unit_test(a_cid_with_many_purged_requests_stays_readable),
	};

	rig.times_out = argc > 1 && strcmp(argv[1], "timeouts") == 0;
	argc -= rig.times_out;
	rig.most = argc > 1 ? (unsigned)atoi(argv[1]) : 50;
	rig.real = argc > 1 ? getenv("CASSANDRA_HOST") : NULL;
	return cmocka_run_group_tests(tests, setup, teardown);
}
