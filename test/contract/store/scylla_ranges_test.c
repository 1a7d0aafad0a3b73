/* Long reads of a table in a cluster: however its rows lie, and whatever fails. */
#include "store/scylla/store_scylla.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "lib/fake_scylla.h"

#define EVEN 8000 /* CIDs whose buckets lie evenly */
#define HEAP 4000 /* copies in a few buckets, of which several have the same */
#define ROWS (EVEN + HEAP)
#define GONE 300 /* of the even ones, in a row */

#define HEAP_BUCKET (UINT32_C(3) << (BUCKET_BITS - 2))

static struct {
	struct fake_scylla server;
	struct clock clock;
	struct store_backend *store;
} rig;

static struct copy_row row_no(unsigned i, uint8_t cid[4])
{
	unsigned in_heap = i < EVEN ? 0 : i - EVEN;

	for (unsigned k = 0; k < 4; k++)
		cid[k] = (uint8_t)(i / 4 >> (24 - 8 * k));
	return (struct copy_row){
		.bucket = i < EVEN ? i * ((UINT32_C(1) << BUCKET_BITS) / EVEN)
				   : HEAP_BUCKET + in_heap / 12,
		.cid = SLICE_OF(cid, 4),
		.copy = { .peer_no = 1 + i % 4, .gen = 1, .desired = true },
	};
}

static void write_rows(enum write_kind kind, unsigned first, unsigned n)
{
	struct store_write *writes = xcalloc(n, sizeof(*writes));
	struct copy_row *rows = xcalloc(n, sizeof(*rows));
	uint8_t(*cids)[4] = xcalloc(n, sizeof(*cids));
	struct err err;

	for (unsigned i = 0; i < n; i++) {
		rows[i] = row_no(first + i, cids[i]);
		writes[i] = (struct store_write){ TABLE_PLACEMENTS_BY_CID, kind,
						  .group = kind == WRITE_PUT ? GROUP_DESIRED : 0,
						  .row = &rows[i] };
	}
	if (!rig.store->ops->write(rig.store, writes, n, &err))
		fail_msg("%s", err.text);
	xfree(writes);
	xfree(rows);
	xfree(cids);
}

static void start(const char *servers)
{
	const char *host = "127.0.0.1";
	struct store_scylla_options options = {
		.keyspace = "ranges",
		.replication = "{'class': 'SimpleStrategy', 'replication_factor': 2}",
		.create = true,
		.clock = &rig.clock,
	};
	struct err err;

	fake_scylla_start(&rig.server, servers);
	clock_init_system(&rig.clock);
	options.cql = (struct cql_options){ .hosts = &host, .n_hosts = 1, .port = rig.server.port };
	if (!store_scylla_open(&options, &rig.store, &err))
		fail_msg("%s", err.text);
}

static int connect_cassandra(void **state UNUSED)
{
	start("--nodes 3 --replicas 2");
	return 0;
}

static int start_cassandra(void **state)
{
	connect_cassandra(state);
	write_rows(WRITE_PUT, 0, ROWS);
	return 0;
}

/* Whose pages end early, also without a row. */
static int connect_scylla(void **state UNUSED)
{
	start("--nodes 3 --replicas 2 --shards 2 --page 700");
	return 0;
}

static int start_scylla(void **state)
{
	connect_scylla(state);
	write_rows(WRITE_PUT, 0, ROWS);
	return 0;
}

static int stop(void **state UNUSED)
{
	rig.store->ops->close(rig.store);
	fake_scylla_stop(&rig.server);
	return 0;
}

/* ---- reading ------------------------------------------------------------------------------- */

struct seen {
	unsigned n, stop_at; /* 0: never */
	uint8_t cid[4];
	struct copy_row last;
	const char *order; /* for the servers, */
	unsigned order_at; /* once so many rows have come */
};

/* In order, so each once. */
static bool see(void *ctx, const void *r)
{
	const struct copy_row *row = r;
	struct seen *seen = ctx;

	assert_true(seen->n == 0 || row_key_cmp(TABLE_PLACEMENTS_BY_CID, &seen->last, row, 3) < 0);
	assert_int_equal(row->cid.len, 4);
	memcpy(seen->cid, row->cid.ptr, 4);
	seen->last = *row;
	seen->last.cid = SLICE_OF(seen->cid, 4);
	if (++seen->n == seen->order_at)
		fake_scylla_order(&rig.server, seen->order);
	return seen->n != seen->stop_at;
}

static bool read_on(struct seen *seen, size_t limit, struct err *err)
{
	struct seen from = *seen;
	struct store_query q = { .table = TABLE_PLACEMENTS_BY_CID, .limit = limit };

	from.last.cid = SLICE_OF(from.cid, 4);
	if (seen->n > 0) {
		q.after = &from.last;
		q.n_after = 3;
	}
	return rig.store->ops->read(rig.store, &q, see, seen, err);
}

static void must_read_on(struct seen *seen, size_t limit)
{
	struct err err;

	if (!read_on(seen, limit, &err))
		fail_msg("%s", err.text);
}

/* Until the session has heard which nodes have them. */
static void wait_for_routes(void)
{
	unsigned far;

	do {
		far = fake_scylla_count(&rig.server, "far ranges");
		for (unsigned i = 0; i < EVEN; i += EVEN / 20) {
			struct seen seen = { .n = 1 };

			seen.last = row_no(i, seen.cid);
			must_read_on(&seen, 10);
		}
	} while (fake_scylla_count(&rig.server, "far ranges") > far);
}

static void all_rows_come_once_in_order(void **state UNUSED)
{
	static const size_t limits[] = { 0, 9000, 4200, 700 };
	unsigned far;

	wait_for_routes();
	far = fake_scylla_count(&rig.server, "far ranges");
	for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
		struct seen seen = { 0 };
		unsigned before;

		do {
			before = seen.n;
			must_read_on(&seen, limits[i]);
			assert_true(limits[i] == 0 || seen.n - before <= limits[i]);
		} while (seen.n > before);
		assert_int_equal(seen.n, ROWS);
	}
	assert_int_equal(fake_scylla_count(&rig.server, "far ranges"), far);
}

static void a_read_may_stop_anywhere(void **state UNUSED)
{
	struct seen seen = { 0 };

	for (unsigned stop = 1; seen.n < ROWS; stop = 3 * stop + 1) {
		seen.stop_at = stop;
		must_read_on(&seen, 0);
		assert_int_equal(seen.n, stop < ROWS ? stop : ROWS);
	}
}

static void parts_are_asked_for_at_once(void **state UNUSED)
{
	struct seen seen = { 0 };

	must_read_on(&seen, 500); /* tells how near rows lie */
	seen.n = 0;
	fake_scylla_order(&rig.server, "fault op=EXECUTE do=delay ms=100 times=0");
	must_read_on(&seen, EVEN);
	fake_scylla_order(&rig.server, "heal");
	assert_true(fake_scylla_count(&rig.server, "delayed at once") > 1);
}

/* One of several parts fails: what came before it was given, and can be gone on with. */
static void a_part_that_fails_ends_the_read(void **state UNUSED)
{
	struct seen seen = { .order = "fault op=EXECUTE do=error code=8704", .order_at = 3000 };
	struct err err;

	assert_false(read_on(&seen, 0, &err));
	assert_int_equal(err.code, ERR_INTERNAL);
	assert_in_range(seen.n, 3000, ROWS - 1);
	seen.order_at = 0;
	must_read_on(&seen, 0);
	assert_int_equal(seen.n, ROWS);
}

/* Last, for these are gone then. */
static void parts_with_too_many_deleted_rows_are_read_all_the_same(void **state UNUSED)
{
	static const size_t limits[] = { 0, 6000 };

	write_rows(WRITE_DELETE, EVEN / 2, GONE);
	fake_scylla_order(&rig.server, "tombstones 50");
	for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
		struct seen seen = { 0 };
		unsigned before;

		do {
			before = seen.n;
			must_read_on(&seen, limits[i]);
		} while (seen.n > before);
		assert_int_equal(seen.n, ROWS - GONE);
	}
}

/* ---- tables whose rows lie in heaps -------------------------------------------------------- */

#define PINS 6000 /* of each of two owners */
#define DAY  20000

static void write_pins(const char *owner)
{
	struct store_write *writes = xcalloc(PINS, sizeof(*writes));
	struct owner_pin *pins = xcalloc(PINS, sizeof(*pins));
	struct err err;

	for (unsigned i = 0; i < PINS; i++) {
		int64_t ms = DAY * (US_PER_DAY / 1000) + i * 3000;

		pins[i] =
			(struct owner_pin){ .owner = slice_str(owner),
					    .period = DAY,
					    .request_id = ulid_make(ms, 0, 0, (uint8_t[8]){ 0 }) };
		writes[i] = (struct store_write){ TABLE_OWNER_PINS, WRITE_PUT, .row = &pins[i] };
	}
	if (!rig.store->ops->write(rig.store, writes, PINS, &err))
		fail_msg("%s", err.text);
	xfree(writes);
	xfree(pins);
}

struct seen_pins {
	unsigned n, owners;
	char owner;
	struct ulid last;
};

static bool see_pin(void *ctx, const void *row)
{
	const struct owner_pin *pin = row;
	struct seen_pins *seen = ctx;

	if (seen->n == 0 || seen->owner != (char)pin->owner.ptr[0])
		seen->owners++;
	else /* the newest first */
		assert_true(ulid_cmp(&pin->request_id, &seen->last) < 0);
	seen->owner = (char)pin->owner.ptr[0];
	seen->last = pin->request_id;
	seen->n++;
	return true;
}

/* The order of owners is that of their hashes. */
static void pins_come_once_and_in_order_of_each_owner(void **state UNUSED)
{
	const struct owner_pin one = { .owner = SLICE_LIT("a") };
	struct store_query q = { .table = TABLE_OWNER_PINS, .equal = &one };
	struct err err;

	write_pins("a");
	write_pins("b");
	for (; q.n_equal <= 1; q.n_equal++) {
		struct seen_pins seen = { 0 };

		if (!rig.store->ops->read(rig.store, &q, see_pin, &seen, &err))
			fail_msg("%s", err.text);
		assert_int_equal(seen.owners, 2 - q.n_equal);
		assert_int_equal(seen.n, seen.owners * PINS);
	}
}

/* ---- pauses -------------------------------------------------------------------------------- */

#define OPEN_ROWS 1500 /* the fake ends a page after 100 tombstones */

static bool stays_open(unsigned i)
{
	return i == 450 || i == 451 || i == 520 || (i >= 900 && i < 1000);
}

static struct peer_open open_row(unsigned i, uint8_t cid[36])
{
	memset(cid, 0, 36);
	memcpy(cid, "\x01\x55\x12\x20", 4);
	cid[4] = (uint8_t)(i >> 8);
	cid[5] = (uint8_t)i;
	return (struct peer_open){ .peer_no = 1, .cid = SLICE_OF(cid, 36), .gen = 1 + i };
}

static void write_open_rows(void)
{
	static struct store_write writes[OPEN_ROWS];
	static struct peer_open rows[OPEN_ROWS];
	static uint8_t cids[OPEN_ROWS][36];
	struct err err;

	for (unsigned i = 0; i < OPEN_ROWS; i++) {
		rows[i] = open_row(i, cids[i]);
		writes[i] = (struct store_write){ .table = TABLE_PEER_OPEN,
						  .kind = stays_open(i) ? WRITE_PUT : WRITE_DELETE,
						  .row = &rows[i] };
	}
	if (!rig.store->ops->write(rig.store, writes, OPEN_ROWS, &err))
		fail_msg("%s", err.text);
}

struct open_walk {
	unsigned n, next; /* the rows that have come, and the number behind the last one */
	unsigned reads, most_requests;
};

static bool see_open(void *ctx, const void *row)
{
	struct open_walk *walk = ctx;

	while (walk->next < OPEN_ROWS && !stays_open(walk->next))
		walk->next++;
	assert_int_equal(((const struct peer_open *)row)->gen, ++walk->next);
	walk->n++;
	return true;
}

static struct open_walk walk_open_rows(size_t limit, unsigned short_pages)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct read_pause pause = { .short_pages = short_pages, .mem = mem };
	struct open_walk walk = { 0 };
	unsigned before;

	do {
		uint8_t cid[36];
		const struct peer_open last = open_row(walk.next - 1, cid);
		const struct store_query q = { .table = TABLE_PEER_OPEN,
					       .equal = &last,
					       .n_equal = 1,
					       .after = walk.n > 0 ? &last : NULL,
					       .n_after = walk.n > 0 ? 4 : 0,
					       .limit = limit,
					       .pause = &pause };
		unsigned requests = fake_scylla_count(&rig.server, "read peer_open");
		struct err err;

		before = walk.n;
		if (!rig.store->ops->read(rig.store, &q, see_open, &walk, &err))
			fail_msg("%s", err.text);
		requests = fake_scylla_count(&rig.server, "read peer_open") - requests;
		walk.most_requests = requests > walk.most_requests ? requests : walk.most_requests;
		assert_true(walk.n == before || pause.state.len == 0);
		assert_in_range(++walk.reads, 1, 200);
	} while (pause.is_paused || walk.n - before == limit);
	assert_int_equal(walk.n, 103);
	return walk;
}

/* A read also looks into the partition of the row that it continues behind, with up to three requests. */
static void a_read_pauses_at_a_page_that_tombstones_cut_short(void **state UNUSED)
{
	write_open_rows();
	for (size_t limit = 1; limit <= 256; limit *= 16) {
		assert_in_range(walk_open_rows(limit, 0).most_requests, 1, 4);
		assert_in_range(walk_open_rows(limit, 1).most_requests, 2, 5);
	}
	assert_in_range(walk_open_rows(256, 0).reads, 14, 18);
	assert_int_equal(walk_open_rows(256, 20).reads, 1);
}

/* Cassandra cuts no page short.  It refuses the read, which then goes on in parts. */
static void a_read_that_may_pause_gets_past_a_refusal(void **state UNUSED)
{
	write_open_rows();
	assert_int_equal(walk_open_rows(256, 0).reads, 1);
	fake_scylla_order(&rig.server, "tombstones 200");
	assert_int_equal(walk_open_rows(256, 0).reads, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_rows_come_once_in_order),
		cmocka_unit_test(a_read_may_stop_anywhere),
		cmocka_unit_test(parts_are_asked_for_at_once),
		cmocka_unit_test(a_part_that_fails_ends_the_read),
		cmocka_unit_test(pins_come_once_and_in_order_of_each_owner),
		cmocka_unit_test(parts_with_too_many_deleted_rows_are_read_all_the_same),
	};
	const struct CMUnitTest pauses[] = {
		cmocka_unit_test_setup_teardown(a_read_pauses_at_a_page_that_tombstones_cut_short,
						connect_scylla, stop),
		cmocka_unit_test_setup_teardown(a_read_that_may_pause_gets_past_a_refusal,
						connect_cassandra, stop),
	};

	return cmocka_run_group_tests_name("pauses", pauses, NULL, NULL) +
	       cmocka_run_group_tests_name("cassandra", tests, start_cassandra, stop) +
	       cmocka_run_group_tests_name("scylla", tests, start_scylla, stop);
}
