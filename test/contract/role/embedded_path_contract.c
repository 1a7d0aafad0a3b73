/* The short path of a new pin in an embedded store, where memos are trusted. */
#include "contract/role/reconciler_roles.h"
#include "store/orphans.h"

#define CLAIM_READS 2 /* the check for a restored store reads one CID of a node's report */

static struct roles *start(unsigned nodes)
{
	struct roles *r = roles_new(
		&(struct roles_options){ .nodes = nodes, .embedded = true, .remembers = true });

	roles_run(r, 10 * US_PER_S);
	return r;
}

static void plan(struct roles *r)
{
	struct err err;
	int64_t due;

	assert_true(planner_step(r->planner, &due, &err));
}

static void count_read(void *ctx, enum table table)
{
	*(unsigned *)ctx += table == TABLE_PINS_BY_CID || table == TABLE_PLACEMENTS_BY_CID ||
			    table == TABLE_OWNER_PINS;
}

static size_t wake_rows(struct roles *r)
{
	struct wake *rows;
	struct err err;
	size_t n;

	assert_true(store_shard_wakes(r->store, UINT64_MAX, 0, r->now + US_PER_DAY, NULL, 100,
				      r->mem, &rows, &n, &err));
	return n;
}

static void assert_usage(struct roles *r, enum pin_status status, int64_t pins)
{
	struct owner_usage usage;
	struct slice cid = roles_cid(r, 0);
	struct err err;
	size_t wrong;

	assert_true(store_usage(r->store, SLICE_LIT("ada"), &usage, &err));
	for (size_t i = 0; i < ARRAY_LEN(usage.pins); i++)
		assert_int_equal(usage.pins[i], i == status ? pins : 0);
	assert_true(store_repair(r->store, &cid, 1, true, &wrong, &err));
	assert_int_equal(wrong, 0);
}

static void only_the_creation_reads_the_cid(void **state UNUSED)
{
	for (int32_t replicas = 1; replicas <= 3; replicas += 2) {
		CLEANUP(roles_free) struct roles *r = start(3);
		unsigned reads = 0;

		for (unsigned i = 0; i < 20; i++)
			roles_pin(r, "ada", i,
				  &(struct pin_ask){ .given = ASK_REPLICAS,
						     .rf_min = replicas,
						     .rf_max = replicas });
		r->failing.before_read = count_read;
		r->failing.ctx = &reads;
		roles_run(r, 20 * US_PER_S);
		assert_int_equal(wake_rows(r), 0);
		roles_run(r, 3 * US_PER_MIN);
		assert_in_range(reads, 0, 3 * CLAIM_READS);
		r->failing.before_read = NULL;
		assert_usage(r, STATUS_PINNED, 20);
	}
}

static void no_row_is_deferred(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(1);
	struct peer_open *rows;
	struct err err;
	size_t n;

	roles_pin(r, "ada", 0, NULL);
	plan(r);
	assert_true(
		store_open_copies(r->store, 1, (struct slice){ 0 }, 9, r->mem, &rows, &n, &err));
	assert_int_equal(n, 1);
	assert_usage(r, STATUS_QUEUED, 1);
}

static void a_removal_through_another_handle_is_seen(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(1);
	CLEANUP(store_close) struct store *other = NULL;
	CLEANUP(pins_free) struct pins *pins = NULL;
	const struct pin_target target = { .id = roles_pin(r, "ada", 0, NULL) };
	struct pins_options options = *pins_options_of(r->pins);
	struct pins_result result;
	struct err err;
	uint64_t mark;

	plan(r);
	assert_true(store_open(
		store_mem_attach(r->data, &r->clock, 0, NULL),
		&(struct store_options){ .instance = 2, .clock = &r->clock, .rand = &r->rand.base },
		&other, &err));
	options.store = other;
	options.bus = bus_local_new(&(struct bus_local_options){ .queue_max = 9 });
	pins = pins_new(&options);
	assert_true(pins_remove(pins, &(struct pins_call){ .owner = SLICE_LIT("ada") }, &target, 1,
				r->mem, &result, &mark, &err));
	bus_close(options.bus);
	roles_run(r, 5 * US_PER_S);
	assert_usage(r, STATUS_PINNED, 0);
}

static void a_repair_makes_the_next_pass_read(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(1);
	struct slice cid = roles_cid(r, 0);
	unsigned reads = 0;
	struct err err;
	size_t wrong;

	roles_pin(r, "ada", 0, NULL);
	plan(r);
	assert_true(store_repair(r->store, &cid, 1, false, &wrong, &err));
	r->failing.before_read = count_read;
	r->failing.ctx = &reads;
	roles_run(r, 5 * US_PER_S);
	r->failing.before_read = NULL;
	assert_int_equal(reads, 3 + CLAIM_READS);
	assert_usage(r, STATUS_PINNED, 1);
}

static void a_write_with_an_unknown_outcome_leaves_no_memo(void **state UNUSED)
{
	for (unsigned call = 1; call <= 20; call++) {
		CLEANUP(roles_free) struct roles *r = start(1);
		struct err err;
		int64_t due;

		roles_pin(r, "ada", 0, NULL);
		r->failing.after = true;
		r->failing.fail_at = r->failing.calls + call;
		if (planner_step(r->planner, &due, &err))
			r->failing.fail_at = 0;
		roles_run(r, 3 * US_PER_MIN);
		assert_usage(r, STATUS_PINNED, 1);
	}
}

/* `store check` and the sweep list rows before they lock their CIDs. */
static void a_row_that_went_after_it_was_listed_is_no_orphan(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(1);
	struct peer_open *listed;
	size_t n, table = 0;
	struct err err;

	while (orphan_table(table) != TABLE_PEER_OPEN)
		table++;
	roles_pin(r, "ada", 0, NULL);
	plan(r);
	assert_true(
		store_open_copies(r->store, 1, (struct slice){ 0 }, 9, r->mem, &listed, &n, &err));
	assert_int_equal(n, 1);
	roles_run(r, 5 * US_PER_S);
	for (int remove = 0; remove <= 1; remove++) {
		const void *row = listed;
		bool orphan;

		assert_true(orphans_judge(r->store, table, &row, 1, remove, &orphan, &err));
		assert_false(orphan);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_creation_reads_the_cid),
		cmocka_unit_test(no_row_is_deferred),
		cmocka_unit_test(a_removal_through_another_handle_is_seen),
		cmocka_unit_test(a_repair_makes_the_next_pass_read),
		cmocka_unit_test(a_write_with_an_unknown_outcome_leaves_no_memo),
		cmocka_unit_test(a_row_that_went_after_it_was_listed_is_no_orphan),
	};

	return cmocka_run_group_tests_name("role/embedded_path", tests, NULL, NULL);
}
