/* Dry runs and reservations.  test/system/pins/gate_test.py crosses the guards with the operations. */
#include "service/pins/gate.h"

#include "bus/local/bus_local.h"
#include "service/store_test.h"

#define OWNER SLICE_LIT("alice")

struct fixture {
	struct test_store s;
	struct bus *bus;
	struct pins *pins;
};

static void open_fixture(struct fixture *f, uint64_t max_pins)
{
	test_store_open(&f->s, NULL);
	f->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 10000 });
	f->pins = pins_new(&(struct pins_options){ f->s.store, f->bus, &f->s.clock, .instance = 1,
						   .bounds.max_pins = max_pins });
}

static void close_fixture(struct fixture *f)
{
	pins_free(f->pins);
	bus_close(f->bus);
	test_store_close(&f->s);
}

static struct pin_ask ask(void)
{
	static const uint8_t raw[36] = { 0x01, 0x55, 0x12, 0x20 };

	return (struct pin_ask){ .cid = SLICE_OF(raw, sizeof(raw)) };
}

static struct pins_result create(struct fixture *f, bool dry_run, struct pins_reservation *held)
{
	const struct pins_call call = { OWNER, .dry_run = dry_run, .reservation = held };
	const struct pin_ask asked = ask();
	struct pins_result result;
	struct err err;
	uint64_t mark;

	assert_true(pins_create(f->pins, &call, &asked, 1, f->s.mem, &result, &mark, &err));
	return result;
}

static size_t stored_records(struct fixture *f)
{
	struct cid_view view;
	struct err err;

	assert_true(store_view(f->s.store, ask().cid, f->s.mem, &view, &err));
	return view.n_facts;
}

static void a_dry_run_writes_and_announces_nothing(void **state UNUSED)
{
	const struct pins_call dry = { OWNER, .dry_run = true };
	const struct pin_ask asked = ask();
	struct pins_result result;
	struct fixture f;
	struct ulid old;
	struct err err;
	size_t room;
	uint64_t mark;

	open_fixture(&f, 2);
	old = create(&f, false, NULL).request_id;
	room = bus_room(f.bus, BUS_PIN_REQUEST, 0);
	for (int i = 0; i < 3; i++) /* more than the quota has room for */
		assert_int_equal(create(&f, true, NULL).outcome, PINS_DONE);
	assert_true(pins_replace(f.pins, &dry, old, &asked, f.s.mem, &result, &mark, &err));
	assert_int_equal(result.outcome, PINS_DONE);
	assert_int_equal(stored_records(&f), 2);
	assert_int_equal(bus_room(f.bus, BUS_PIN_REQUEST, 0), room);
	close_fixture(&f);
}

static void a_dry_run_meets_the_limit_of_requests_for_one_cid(void **state UNUSED)
{
	struct fixture f;

	open_fixture(&f, 0);
	while (create(&f, true, NULL).outcome == PINS_DONE)
		assert_int_equal(create(&f, false, NULL).outcome, PINS_DONE);
	assert_int_equal(create(&f, false, NULL).outcome, PINS_QUOTA);
	close_fixture(&f);
}

static void a_reservation_keeps_the_last_pin_for_its_holder(void **state UNUSED)
{
	struct pins_reservation first = { 0 }, second = { 0 };
	struct fixture f;

	open_fixture(&f, 1);
	assert_int_equal(create(&f, true, &first).outcome, PINS_DONE);
	assert_int_equal(create(&f, true, &second).outcome, PINS_QUOTA);
	assert_int_equal(create(&f, false, NULL).outcome, PINS_QUOTA);
	pins_release(f.pins, OWNER, &first);
	assert_int_equal(create(&f, true, &second).outcome, PINS_DONE);
	assert_int_equal(create(&f, false, &second).outcome, PINS_DONE);
	assert_int_equal(first.pins + second.pins, 0);
	assert_int_equal(create(&f, false, NULL).outcome, PINS_QUOTA);
	close_fixture(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_dry_run_writes_and_announces_nothing),
		cmocka_unit_test(a_dry_run_meets_the_limit_of_requests_for_one_cid),
		cmocka_unit_test(a_reservation_keeps_the_last_pin_for_its_holder),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
