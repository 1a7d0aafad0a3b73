/* What only this back end does; what bus.h promises: test/contract/bus. */
#include "bus/local/bus_local.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

struct fixture {
	struct bus *bus;
	struct err err;
	char seen[256];
	unsigned published;
};

static void count_published(void *ctx, const struct bus_msg *msg UNUSED)
{
	((struct fixture *)ctx)->published++;
}

static int setup(void **state)
{
	struct fixture *f = test_calloc(1, sizeof(*f));

	f->bus = bus_local_new(&(struct bus_local_options){
		.queue_max = 3, .published = count_published, .ctx = f });
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	bus_close(f->bus);
	test_free(f);
	return 0;
}

static void note(void *ctx, const struct bus_msg *msg)
{
	struct fixture *f = ctx;

	strncat(f->seen, (const char *)msg->cid.ptr, msg->cid.len);
}

static void publish(struct fixture *f, const char *cid)
{
	struct bus_msg msg = { .topic = BUS_PIN_REQUEST, .cid = slice_str(cid) };

	assert_true(bus_publish(f->bus, &msg, 1, &f->err));
}

static void a_full_queue_drops_and_says_so(void **state)
{
	struct fixture *f = *state;
	struct bus_counters c;
	size_t n;

	assert_true(bus_overflowed(f->bus, BUS_PIN_REQUEST, 0)); /* after the start */
	publish(f, "a");
	publish(f, "b");
	publish(f, "c");
	assert_false(bus_overflowed(f->bus, BUS_PIN_REQUEST, 0));
	publish(f, "d");
	assert_true(bus_overflowed(f->bus, BUS_PIN_REQUEST, 0));
	assert_false(bus_overflowed(f->bus, BUS_PIN_REQUEST, 0));
	assert_int_equal(bus_room(f->bus, BUS_PIN_REQUEST, 0), 0);
	bus_counters(f->bus, &c);
	assert_int_equal(c.dropped[BUS_PIN_REQUEST], 1);
	assert_int_equal(f->published, 3);
	assert_int_equal(c.waiting[BUS_PIN_REQUEST], 3);
	assert_true(bus_take(f->bus, BUS_PIN_REQUEST, 0, 2, note, f, &n, &f->err));
	assert_string_equal(f->seen, "ab"); /* in order */
	assert_int_equal(bus_room(f->bus, BUS_PIN_REQUEST, 0), 2);
	assert_int_equal(bus_room(f->bus, BUS_PIN_STATUS, 0), 3);
}

static void report(struct fixture *f, const char *cid, uint32_t peer_no, uint64_t stamp,
		   const char *text)
{
	const struct bus_msg msg = { .topic = BUS_PIN_STATUS,
				     .cid = slice_str(cid),
				     .peer_no = peer_no,
				     .copy = { .stamp = stamp, .error = slice_str(text) } };

	assert_true(bus_publish(f->bus, &msg, 1, &f->err));
}

static void note_text(void *ctx, const struct bus_msg *msg)
{
	note(ctx, &(struct bus_msg){ .cid = msg->copy.error });
}

static void the_newest_report_of_a_copy_takes_the_place_of_the_first(void **state)
{
	struct fixture *f = *state;
	struct bus_counters c;
	size_t n;

	report(f, "a", 1, 1, "first ");
	report(f, "a", 2, 1, "other node ");
	report(f, "b", 1, 1, "other CID ");
	report(f, "a", 1, 2, "second ");
	report(f, "a", 1, 4, "newest ");
	report(f, "a", 1, 3, "late ");
	bus_counters(f->bus, &c);
	assert_int_equal(c.waiting[BUS_PIN_STATUS], 3);
	assert_int_equal(c.dropped[BUS_PIN_STATUS], 0);
	assert_true(bus_take(f->bus, BUS_PIN_STATUS, 0, 1, note_text, f, &n, &f->err));
	report(f, "a", 1, 5, "again ");
	assert_true(bus_take(f->bus, BUS_PIN_STATUS, 0, 9, note_text, f, &n, &f->err));
	assert_string_equal(f->seen, "newest other node other CID again ");
	report(f, "a", 1, 6, "these two ");
	report(f, "a", 1, 7, "are freed with the bus");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_full_queue_drops_and_says_so, setup, teardown),
		cmocka_unit_test_setup_teardown(
			the_newest_report_of_a_copy_takes_the_place_of_the_first, setup, teardown),
	};
	return cmocka_run_group_tests_name("bus/local", tests, NULL, NULL);
}
