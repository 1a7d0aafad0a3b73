/*
 * bus_contract.c -- what bus.h promises to roles, asked of every back end that runs for real.
 *
 *	bus_contract local
 *	bus_contract nats URL
 *
 * Order is not promised, so what was taken is compared as a set.  What a back end drops, and when,
 * is its own: bus/local/bus_local_test.c.  The simulation's bus (test/sim/sim_bus.c) breaks what
 * may break, on purpose.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "bus/local/bus_local.h"
#include "through_nats.h"

#define TAKEN_MAX 16

struct fixture {
	struct bus *bus;
	struct through_nats *nats; /* NULL: local */
	struct err err;
	char taken[TAKEN_MAX][64];
	size_t n_taken;
	unsigned told, told_others;
};

static const char *nats_url;

static int setup(void **state)
{
	struct fixture *f = test_calloc(1, sizeof(*f));

	f->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 100 });
	if (nats_url)
		f->nats = through_nats_new(f->bus, nats_url);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	through_nats_free(f->nats);
	bus_close(f->bus);
	test_free(f);
	return 0;
}

/* In memory that is another's as soon as it was sent.  The CID holds `name` and a serial number,
 * because NATS recognises a repeated message. */
static void publish(struct fixture *f, enum bus_topic topic, uint32_t peer_no, const char *name)
{
	static uint8_t serial;
	char texts[4][32] = { "\x01\x55", "owner", "error", "origin" };
	struct slice origins[] = { slice_str(texts[3]) };
	struct bus_msg msg = { .topic = topic,
			       .cid = SLICE_OF(texts[0], 5 + strlen(name)),
			       .peer_no = peer_no,
			       .due_at = 7,
			       .owner = slice_str(texts[1]),
			       .origins = { origins, 1 },
			       .copy = { .gen = 7, .stamp = 8, .error = slice_str(texts[2]) } };

	snprintf(texts[0] + 3, sizeof(texts[0]) - 3, "%c%c%s", (int)strlen(name) + 1, ++serial,
		 name);
	assert_true(bus_publish(f->bus, &msg, 1, &f->err));
	memset(texts, '?', sizeof(texts));
	memset(origins, 0, sizeof(origins));
	through_nats_await(f->nats);
}

/* Each topic carries its own members. */
static void note(void *ctx, const struct bus_msg *msg)
{
	struct fixture *f = ctx;

	assert_in_range(f->n_taken, 0, TAKEN_MAX - 1);
	if (msg->topic == BUS_PIN_REQUEST)
		assert_int_equal(msg->due_at, 7);
	else
		assert_true(slice_eq_str(msg->copy.error, "error"));
	if (msg->topic == BUS_PIN_ASSIGN) {
		assert_int_equal(msg->origins.n, 1);
		assert_int_equal(msg->copy.gen, 7);
		assert_true(slice_eq_str(msg->owner, "owner") &&
			    slice_eq_str(msg->origins.at[0], "origin"));
	}
	snprintf(f->taken[f->n_taken++], sizeof(f->taken[0]), "%.*s", (int)msg->cid.len - 5,
		 msg->cid.ptr + 5);
}

static size_t take(struct fixture *f, enum bus_topic topic, uint32_t peer_no, size_t max)
{
	size_t before = f->n_taken, n;

	assert_true(bus_take(f->bus, topic, peer_no, max, note, f, &n, &f->err));
	assert_int_equal(f->n_taken - before, n);
	return n;
}

static bool was_taken(const struct fixture *f, const char *cid)
{
	unsigned times = 0;

	for (size_t i = 0; i < f->n_taken; i++)
		times += strcmp(f->taken[i], cid) == 0;
	assert_in_range(times, 0, 1);
	return times == 1;
}

static void each_message_comes_whole_and_once(void **state)
{
	struct fixture *f = *state;

	for (enum bus_topic topic = 0; topic < BUS_TOPICS; topic++) {
		f->n_taken = 0;
		publish(f, topic, 1, "a");
		publish(f, topic, 1, "b");
		publish(f, topic, 1, "c");
		assert_int_equal(take(f, topic, 1, 2), 2);
		assert_int_equal(take(f, topic, 1, 10), 1);
		assert_int_equal(take(f, topic, 1, 10), 0);
		assert_true(was_taken(f, "a") && was_taken(f, "b") && was_taken(f, "c"));
	}
}

static void an_assignment_goes_to_its_peer_and_the_rest_to_whoever_takes_it(void **state)
{
	struct fixture *f = *state;

	publish(f, BUS_PIN_ASSIGN, 1, "a");
	publish(f, BUS_PIN_ASSIGN, 2, "b");
	publish(f, BUS_PIN_STATUS, 1, "c");
	publish(f, BUS_PIN_REQUEST, 1, "d");
	assert_int_equal(take(f, BUS_PIN_ASSIGN, 3, 10), 0);
	assert_int_equal(take(f, BUS_PIN_ASSIGN, 2, 10), 1);
	assert_true(was_taken(f, "b"));
	assert_int_equal(take(f, BUS_PIN_ASSIGN, 1, 10), 1);
	assert_true(was_taken(f, "a"));
	assert_int_equal(take(f, BUS_PIN_STATUS, 0, 10), 1);
	assert_true(was_taken(f, "c"));
	assert_int_equal(take(f, BUS_PIN_REQUEST, 9, 10), 1);
	assert_true(was_taken(f, "d"));
}

static void every_taker_reads_the_stores_rows_once_after_the_start(void **state)
{
	struct fixture *f = *state;

	for (int first = 1; first >= 0; first--) {
		assert_int_equal(bus_overflowed(f->bus, BUS_PIN_REQUEST, 0), first);
		assert_int_equal(bus_overflowed(f->bus, BUS_PIN_STATUS, 0), first);
		assert_int_equal(bus_overflowed(f->bus, BUS_PIN_ASSIGN, 1), first);
		assert_int_equal(bus_overflowed(f->bus, BUS_PIN_ASSIGN, 2), first);
	}
}

static void tell(void *ctx)
{
	((struct fixture *)ctx)->told++;
}

static void tell_others(void *ctx)
{
	((struct fixture *)ctx)->told_others++;
}

static void the_last_who_subscribed_is_told_of_what_can_be_taken(void **state)
{
	struct fixture *f = *state;

	assert_true(bus_subscribe(f->bus, BUS_PIN_ASSIGN, 7, tell, f, &f->err));
	publish(f, BUS_PIN_ASSIGN, 8, "another peer's");
	assert_int_equal(f->told, 0);
	publish(f, BUS_PIN_ASSIGN, 7, "a");
	assert_int_equal(f->told, 1);
	assert_true(bus_subscribe(f->bus, BUS_PIN_ASSIGN, 7, tell_others, f, &f->err));
	publish(f, BUS_PIN_ASSIGN, 7, "b");
	assert_true(bus_subscribe(f->bus, BUS_PIN_ASSIGN, 7, NULL, NULL, &f->err));
	publish(f, BUS_PIN_ASSIGN, 7, "c");
	assert_int_equal(f->told, 1);
	assert_int_equal(f->told_others, 1);
	assert_int_equal(take(f, BUS_PIN_ASSIGN, 7, 10), 3);
}

static void what_was_sent_is_counted(void **state)
{
	struct fixture *f = *state;
	struct bus_counters c;

	assert_true(bus_room(f->bus, BUS_PIN_STATUS, 0) > 0);
	publish(f, BUS_PIN_STATUS, 1, "a");
	publish(f, BUS_PIN_STATUS, 2, "b");
	take(f, BUS_PIN_STATUS, 0, 1);
	bus_counters(f->bus, &c);
	assert_int_equal(c.published[BUS_PIN_STATUS], 2);
	assert_int_equal(c.waiting[BUS_PIN_STATUS], 1);
	assert_int_equal(c.dropped[BUS_PIN_STATUS], 0);
	assert_int_equal(c.published[BUS_PIN_REQUEST], 0);
}

int main(int argc, char **argv)
{
	if (argc == 3 && strcmp(argv[1], "nats") == 0) {
		nats_url = argv[2];
	} else if (argc != 2 || strcmp(argv[1], "local") != 0) {
		fprintf(stderr, "usage: bus_contract local | nats URL\n");
		return EXIT_FAILURE;
	}
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		CASE(each_message_comes_whole_and_once),
		CASE(an_assignment_goes_to_its_peer_and_the_rest_to_whoever_takes_it),
		CASE(every_taker_reads_the_stores_rows_once_after_the_start),
		CASE(the_last_who_subscribed_is_told_of_what_can_be_taken),
		CASE(what_was_sent_is_counted),
	};
	return cmocka_run_group_tests_name(argv[1], tests, NULL, NULL);
}
