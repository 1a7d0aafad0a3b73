/* What the simulated ScyllaDB is asked to store and to read, where ScyllaDB charges for each cell and each row. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/fake_scylla.h"
#include "store/handle.h"
#include "store/scylla/store_scylla.h"

#define PAGE       10
#define STRIPE_PBS (PEER_PIN_BUCKETS / SHARDS)

static struct {
	struct fake_scylla server;
	struct clock clock;
	struct store_backend *store;
} rig;

static int set_up(void **state UNUSED)
{
	const char *host = "127.0.0.1";
	struct store_scylla_options options = {
		.keyspace = "costs",
		.replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}",
		.create = true,
		.clock = &rig.clock,
	};
	struct err err;

	fake_scylla_start(&rig.server, "--nodes 1 --replicas 1");
	clock_init_system(&rig.clock);
	options.cql = (struct cql_options){ .hosts = &host, .n_hosts = 1, .port = rig.server.port };
	if (!store_scylla_open(&options, &rig.store, &err))
		fail_msg("%s", err.text);
	return 0;
}

static int tear_down(void **state UNUSED)
{
	rig.store->ops->close(rig.store);
	fake_scylla_stop(&rig.server);
	return 0;
}

static void write_all(const struct store_write *writes, size_t n)
{
	struct err err;

	if (!rig.store->ops->write(rig.store, writes, n, &err))
		fail_msg("%s", err.text);
}

static void read_all(const struct store_query *query, store_row_fn *each, void *ctx)
{
	struct err err;

	if (!rig.store->ops->read(rig.store, query, each, ctx, &err))
		fail_msg("%s", err.text);
}

static bool assert_same_fact(void *expected, const void *row)
{
	assert_true(row_eq(TABLE_PINS_BY_CID, expected, row));
	((struct fact_row *)expected)->bucket = 0;
	return true;
}

static void a_record_stores_no_cell_for_a_zero(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct fact_row row = { .bucket = 7,
				.fact = { .cid = SLICE_LIT("cid"),
					  .owner = SLICE_LIT("ada"),
					  .rev = 1000,
					  .kind = FACT_REVISION,
					  .name = SLICE_LIT("photos"),
					  .priority = -1 } };
	const struct cid_change change = { .facts = &row.fact, .n_facts = 1 };
	struct write_list writes = { .mem = mem };

	view_truth_writes(&change, row.fact.cid, row.bucket, row.fact.rev, &writes, &writes);
	write_all(writes.at, writes.n);
	assert_string_equal(fake_scylla_order(&rig.server, "numbers costs.pins_by_cid_v5 priority"),
			    "[-1]");
	assert_string_equal(fake_scylla_order(&rig.server, "numbers costs.pins_by_cid_v5 rf_min"),
			    "[null]");
	read_all(&(struct store_query){ .table = TABLE_PINS_BY_CID }, assert_same_fact, &row);
	assert_int_equal(row.bucket, 0);
}

/* Each of the first buckets of every `nth` stripe gets one pin. */
static unsigned write_peer_pins(uint32_t peer_no, unsigned nth, unsigned in_stripe)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct write_list writes = { .mem = mem };

	for (unsigned pb = 0; pb < PEER_PIN_BUCKETS; pb++) {
		struct peer_pin *pin;

		if (pb / STRIPE_PBS % nth != nth - 1 || pb % STRIPE_PBS >= in_stripe)
			continue;
		pin = arena_new_of(mem, struct peer_pin);
		*pin = (struct peer_pin){ .peer_no = peer_no, .pb = pb, .cid = SLICE_LIT("cid") };
		write_list_add(&writes,
			       (struct store_write){ .table = TABLE_PINS_BY_PEER, .row = pin });
	}
	write_all(writes.at, writes.n);
	return (unsigned)writes.n;
}

struct listing {
	struct peer_pin last;
	unsigned n, stop_at;
};

static bool list_pin(void *ctx, const void *row)
{
	const struct peer_pin *pin = row;
	struct listing *listing = ctx;

	assert_true(listing->n == 0 || pin->pb > listing->last.pb);
	listing->last.pb = pin->pb;
	return ++listing->n != listing->stop_at;
}

static unsigned list_in_pages(uint32_t peer_no, bool has_limit)
{
	struct listing listing = { .last = { .peer_no = peer_no, .cid = SLICE_LIT("cid") } };
	unsigned before;

	do {
		const struct peer_pin after = listing.last;

		before = listing.n;
		listing.stop_at = has_limit ? 0 : before + PAGE;
		read_all(&(struct store_query){ .table = TABLE_PINS_BY_PEER,
						.equal = &after,
						.n_equal = 1,
						.after = before ? &after : NULL,
						.n_after = before ? 3 : 0,
						.limit = has_limit ? PAGE : 0 },
			 list_pin, &listing);
		assert_in_range(listing.n - before, 0, PAGE);
	} while (listing.n - before == PAGE);
	return listing.n;
}

/* A page reads the rest of its partition and then a range.  Only at the end of a stripe are further ones read. */
static void a_page_of_a_large_peer_reads_only_its_own_stripe(void **state UNUSED)
{
	const unsigned pins = write_peer_pins(1, 1, 4 * PAGE + 5);
	const unsigned requests = fake_scylla_count(&rig.server, "read pins_by_peer");
	const unsigned rows = fake_scylla_count(&rig.server, "rows pins_by_peer");

	assert_int_equal(list_in_pages(1, true), pins);
	assert_in_range(fake_scylla_count(&rig.server, "read pins_by_peer") - requests, pins / PAGE,
			2 * pins / PAGE + 5 * SHARDS);
	assert_in_range(fake_scylla_count(&rig.server, "rows pins_by_peer") - rows, pins, 2 * pins);
}

static void the_pages_of_a_small_peer_pass_its_empty_stripes(void **state UNUSED)
{
	static const unsigned nths[] = { 2, 7, 22, SHARDS };

	for (uint32_t i = 0; i < ARRAY_LEN(nths); i++) {
		const unsigned pins = write_peer_pins(2 + i, nths[i], 3 + 2 * i * i);

		assert_int_equal(list_in_pages(2 + i, true), pins);
		assert_int_equal(list_in_pages(2 + i, false), pins);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_stores_no_cell_for_a_zero),
		cmocka_unit_test(a_page_of_a_large_peer_reads_only_its_own_stripe),
		cmocka_unit_test(the_pages_of_a_small_peer_pass_its_empty_stripes),
	};

	return cmocka_run_group_tests_name("store/scylla_costs", tests, set_up, tear_down);
}
