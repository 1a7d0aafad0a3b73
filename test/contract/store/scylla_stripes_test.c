/*
 * scylla_stripes_test.c -- a process that starts while another raises an owner's stripes must
 * agree with it on where the owner's pins are stored.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/fake_scylla.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/stripe_table.h"

#define PINS 20

static struct {
	struct fake_scylla server;
	struct clock clock;
	struct store_backend *raiser, *starter;
	const struct store_ops *real_ops;
	struct store_ops hooked_ops;
	bool (*after_leases)(void); /* runs once the raiser has read them; false fails that read */
	struct slice owner;
} rig;

static struct store_backend *open_store(void)
{
	const char *host = "127.0.0.1";
	const struct store_scylla_options options = {
		.cql = { .hosts = &host, .n_hosts = 1, .port = rig.server.port },
		.keyspace = "stripes",
		.replication = "{'class': 'SimpleStrategy', 'replication_factor': 1}",
		.create = true,
		.clock = &rig.clock,
	};
	struct store_backend *store;
	struct err err;

	if (!store_scylla_open(&options, &store, &err))
		fail_msg("%s", err.text);
	return store;
}

static void take_instance(struct store_backend *store, const char *name)
{
	const struct lease lease = { slice_str(name), SLICE_LIT("holder"), 1,
				     clock_wall_us(&rig.clock) + US_PER_H };
	struct err err;
	bool done;

	assert_true(store->ops->swap(store, TABLE_LEASES, NULL, &lease, &done, &err));
	assert_true(done);
}

static bool hooked_read(struct store_backend *b, const struct store_query *query,
			store_row_fn *each, void *ctx, struct err *err)
{
	return rig.real_ops->read(b, query, each, ctx, err) &&
	       (query->table != TABLE_LEASES || !rig.after_leases || rig.after_leases() ||
		err_set(err, ERR_UNAVAILABLE, "injected fault"));
}

/* The pins are dated `ahead_us` from now. */
static void write_pins(struct store_backend *store, int64_t ahead_us)
{
	int64_t us = clock_wall_us(&rig.clock) + ahead_us;
	struct err err;

	for (uint8_t i = 0; i < PINS; i++) {
		const struct owner_pin pin = {
			.owner = rig.owner,
			.period = (uint32_t)(us / US_PER_DAY),
			.request_id = ulid_make(us / US_PER_MS, i, 0, (const uint8_t[8]){ i }),
		};
		const struct store_write write = { TABLE_OWNER_PINS, WRITE_PUT, .row = &pin };

		if (!store->ops->write(store, &write, 1, &err))
			fail_msg("%s", err.text);
	}
}

static bool count_row(void *ctx, const void *row UNUSED)
{
	++*(unsigned *)ctx;
	return true;
}

static unsigned count_pins(struct store_backend *store)
{
	const struct owner_pin key = { .owner = rig.owner };
	const struct store_query query = { .table = TABLE_OWNER_PINS, .equal = &key, .n_equal = 1 };
	struct err err;
	unsigned n = 0;

	if (!store->ops->read(store, &query, count_row, &n, &err))
		fail_msg("%s", err.text);
	return n;
}

static bool raise_stripes(struct store_backend *store, struct owner_stripes *out)
{
	struct err err;

	return store->ops->expect_pins(store, rig.owner, 16 * STRIPE_PINS, out, &err);
}

static bool is_delayed(struct owner_stripes stripes)
{
	return stripes.from_us > clock_wall_us(&rig.clock) + STRIPE_DELAY_US / 2;
}

static void a_process_that_opened_the_store_earlier_learns_of_an_immediate_step(void **state UNUSED)
{
	struct owner_stripes stripes;

	rig.owner = SLICE_LIT("standby");
	assert_true(raise_stripes(rig.raiser, &stripes));
	assert_false(is_delayed(stripes));
	write_pins(rig.raiser, US_PER_S);
	take_instance(rig.starter, "instance/1");
	assert_int_equal(count_pins(rig.starter), PINS);
}

static bool start_serving(void)
{
	take_instance(rig.starter, "instance/1");
	assert_int_equal(count_pins(rig.starter), 0);
	return true;
}

static void a_process_that_starts_after_the_leases_were_read_delays_the_step(void **state UNUSED)
{
	struct owner_stripes stripes;

	rig.owner = SLICE_LIT("racing");
	rig.after_leases = start_serving;
	assert_true(raise_stripes(rig.raiser, &stripes));
	write_pins(rig.raiser, US_PER_S);
	assert_int_equal(count_pins(rig.starter), PINS);
	assert_int_equal(stripes.count, 16);
	assert_true(is_delayed(stripes));
}

static bool fail_read(void)
{
	return false;
}

static void a_step_that_was_left_undecided_is_delayed(void **state UNUSED)
{
	struct owner_stripes stripes;

	rig.owner = SLICE_LIT("abandoned");
	rig.after_leases = fail_read;
	assert_false(raise_stripes(rig.raiser, &stripes));
	take_instance(rig.starter, "instance/1");
	assert_true(rig.starter->ops->expect_pins(rig.starter, rig.owner, 0, &stripes,
						  &(struct err){ 0 }));
	assert_int_equal(stripes.count, 16);
	assert_true(is_delayed(stripes));
}

/* Both processes have the store open, and only the raiser has its instance lease. */
static int set_up(void **state UNUSED)
{
	fake_scylla_start(&rig.server, "--nodes 1 --replicas 1");
	clock_init_system(&rig.clock);
	rig.raiser = open_store();
	rig.starter = open_store();
	take_instance(rig.raiser, "instance/0");
	rig.real_ops = rig.raiser->ops;
	rig.hooked_ops = *rig.real_ops;
	rig.hooked_ops.read = hooked_read;
	rig.raiser->ops = &rig.hooked_ops;
	rig.after_leases = NULL;
	return 0;
}

static int tear_down(void **state UNUSED)
{
	rig.real_ops->close(rig.raiser);
	rig.real_ops->close(rig.starter);
	fake_scylla_stop(&rig.server);
	return 0;
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_process_that_opened_the_store_earlier_learns_of_an_immediate_step),
		CASE(a_process_that_starts_after_the_leases_were_read_delays_the_step),
		CASE(a_step_that_was_left_undecided_is_delayed),
	};

	return cmocka_run_group_tests_name("store/scylla_stripes", tests, NULL, NULL);
}
