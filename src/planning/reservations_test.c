#include "planning/reservations.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "model/cid.h"
#include "service/store_test.h"

#define NOW  TEST_START_US
#define FREE 1000000

enum { MANY = RESERVATIONS_PAGE + 100 };

struct world {
	struct test_store s;
	struct clock clock; /* each look at its steady time takes `look_us` */
	int64_t mono, look_us;
	struct reservations *reservations;
	struct place_peer at[2];
	struct peer_row rows[2];
	struct peers peers;
};

static int64_t look(struct clock *clock)
{
	struct world *w = CONTAINER_OF(clock, struct world, clock);

	return w->mono += w->look_us;
}

static int64_t wall(struct clock *clock UNUSED)
{
	return NOW;
}

static int set_up(void **state)
{
	static struct world world;
	struct world *w = &world;

	*w = (struct world){ .clock = { .mono_us = look, .wall_us = wall },
			     .peers = { .at = w->at, .rows = w->rows, .n = 2 } };
	for (unsigned i = 0; i < 2; i++) {
		w->at[i] = (struct place_peer){ .peer_no = i + 1, .capacity_bytes = FREE };
		w->rows[i] = (struct peer_row){ .peer_no = i + 1,
						.report_version = 1,
						.free_bytes = FREE,
						.capacity_bytes = FREE,
						.measured_at = NOW };
	}
	test_store_open(&w->s, NULL);
	w->reservations = reservations_new(w->s.store, &w->clock);
	reservations_see(w->reservations, &w->peers);
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	reservations_free(w->reservations);
	test_store_close(&w->s);
	return 0;
}

static struct slice cid_no(struct world *w, unsigned n)
{
	uint8_t *bytes = arena_alloc(w->s.mem, 8);

	memcpy(bytes, "\x01\x55\x00\x04", 4);
	for (unsigned i = 0; i < 4; i++)
		bytes[4 + i] = (uint8_t)(n >> 8 * (3 - i));
	return (struct slice){ bytes, 8 };
}

static struct copy on_its_way(uint32_t peer_no)
{
	return (struct copy){
		.peer_no = peer_no, .gen = 1, .desired = true, .mode = PIN_RECURSIVE
	};
}

static struct copy arrived(uint32_t peer_no, uint64_t size, int64_t at)
{
	struct copy c = on_its_way(peer_no);

	c.stamp = c.gen + 1;
	c.state_gen = c.gen;
	c.state = COPY_PINNED;
	c.size = size;
	c.observed_at = at;
	return c;
}

static bool send(void *ctx, const struct cid_view *view, int64_t now_us UNUSED, struct arena *mem,
		 struct cid_change *out, struct err *err UNUSED)
{
	struct copy *copy = arena_new_of(mem, struct copy);

	*copy = on_its_way(*(const uint32_t *)ctx);
	copy->gen = view->next;
	*out = (struct cid_change){ .desired = copy, .n_desired = 1 };
	return true;
}

/* Behind the back of this process. */
static void send_to(struct world *w, uint32_t peer_no, unsigned from, unsigned n)
{
	void *ctx = &peer_no;
	struct err err;

	for (unsigned i = 0; i < n; i++) {
		struct slice cid = cid_no(w, from + i);

		if (!store_change(w->s.store, &cid, &ctx, 1, send, w->s.mem, &err))
			fail_msg("%s", err.text);
	}
}

static void count(struct world *w)
{
	struct err err;

	if (!reservations_count(w->reservations, &w->peers, &err))
		fail_msg("%s", err.text);
}

static uint64_t coming(struct world *w, unsigned peer)
{
	struct err err;

	if (!reservations_tell(w->reservations, &w->peers, &err))
		fail_msg("%s", err.text);
	return w->at[peer].reserved.coming;
}

static void change(struct world *w, unsigned cid, const struct copy *from, const struct copy *to)
{
	const struct copies_change c = { cid_no(w, cid), from, to, from != NULL, to != NULL };

	reservations_change(w->reservations, &c, &w->peers);
}

/* The first peer reports, and its row is read. */
static void measure(struct world *w, int64_t at, uint64_t free_bytes)
{
	w->rows[0].report_version++;
	w->rows[0].measured_at = at;
	w->rows[0].free_bytes = free_bytes;
	reservations_see(w->reservations, &w->peers);
	coming(w, 0);
}

static void what_was_on_its_way_before_counts_page_by_page(void **state)
{
	struct world *w = *state;

	send_to(w, 1, 0, MANY);
	send_to(w, 2, MANY, 10);
	assert_int_equal(coming(w, 0), RESERVATIONS_PAGE);
	assert_int_equal(coming(w, 0), MANY);
	assert_int_equal(coming(w, 1), 10);
}

static void what_others_promise_counts_after_a_round(void **state)
{
	struct world *w = *state;

	assert_int_equal(coming(w, 1), 0);
	send_to(w, 2, 0, 10);
	assert_int_equal(coming(w, 1), 0);
	count(w);
	assert_int_equal(coming(w, 1), 10);
}

static void a_slow_store_is_asked_a_tenth_of_the_time(void **state)
{
	struct world *w = *state;

	w->look_us = US_PER_S;
	assert_int_equal(coming(w, 0), 0); /* takes one second */
	send_to(w, 1, 0, 10);
	w->mono += 7 * US_PER_S;
	count(w);
	assert_int_equal(coming(w, 0), 0);
	count(w);
	assert_int_equal(coming(w, 0), 10);
}

/* In the middle of a round, on both sides of where it is. */
static void a_change_counts_once(void **state)
{
	struct world *w = *state;
	const struct copy new = on_its_way(1);

	assert_int_equal(coming(w, 0), 0);
	send_to(w, 1, 1, MANY);
	count(w);
	send_to(w, 1, 0, 1);
	change(w, 0, NULL, &new);
	send_to(w, 1, 2 * MANY, 1);
	change(w, 2 * MANY, NULL, &new);
	assert_int_equal(w->at[0].reserved.coming, 2);
	count(w);
	assert_int_equal(coming(w, 0), MANY + 2);
}

static void what_has_come_counts_until_it_is_measured(void **state)
{
	struct world *w = *state;
	const struct copy new = on_its_way(1), here = arrived(1, 700, NOW + 5);

	assert_int_equal(coming(w, 0), 0);
	change(w, 0, NULL, &new);
	assert_int_equal(w->at[0].reserved.coming, 1);
	change(w, 0, &new, &here);
	assert_int_equal(w->at[0].reserved.coming, 0);
	assert_int_equal(w->at[0].reserved.bytes, 700);

	measure(w, NOW + 4, FREE);
	assert_int_equal(w->at[0].reserved.bytes, 700);

	measure(w, NOW + 6, FREE - 700);
	assert_int_equal(w->at[0].reserved.bytes, 0);
	assert_int_equal(w->at[0].free_bytes, FREE - 700);
}

static void a_thread_that_read_before_another_takes_nothing_back(void **state)
{
	struct world *w = *state;
	const struct peer_row before = w->rows[0];
	const struct copy here = arrived(1, 700, NOW + 5);

	measure(w, NOW + 4, FREE - 100);
	change(w, 0, NULL, &here);
	w->rows[0] = before;
	reservations_see(w->reservations, &w->peers);
	coming(w, 0);
	assert_int_equal(w->at[0].free_bytes, FREE - 100);
	assert_int_equal(w->at[0].reserved.bytes, 700);
}

/* Then nothing is known, until the next report; another thread still knows it as it was. */
static void a_peer_that_begins_anew_is_not_full(void **state)
{
	struct world *w = *state;

	w->rows[0].capacity_bytes = 0;
	measure(w, 0, 0);
	assert_int_equal(w->at[0].free_bytes + w->at[0].capacity_bytes, 0);
}

static void what_was_not_written_is_taken_back(void **state)
{
	struct world *w = *state;
	const struct copy new = on_its_way(1), here = arrived(1, 700, NOW + 5);
	const struct copies_change comes = { cid_no(w, 0), &new, &here, 1, 1 };

	assert_int_equal(coming(w, 0), 0);
	change(w, 0, NULL, &new);
	for (unsigned i = 0; i < 3; i++) {
		reservations_change(w->reservations, &comes, &w->peers);
		assert_int_equal(w->at[0].reserved.coming, 0);
		assert_int_equal(w->at[0].reserved.bytes, 700);
		reservations_take_back(w->reservations, &comes, &w->peers);
		assert_int_equal(w->at[0].reserved.coming, 1);
		assert_int_equal(w->at[0].reserved.bytes, 0);
	}
}

static void a_clock_that_was_set_back_holds_nothing_up(void **state)
{
	struct world *w = *state;
	const struct copy here = arrived(1, 700, NOW + US_PER_H);

	assert_int_equal(coming(w, 0), 0);
	change(w, 0, NULL, &here);
	measure(w, NOW - US_PER_H, FREE);
	measure(w, NOW - US_PER_H + 5, FREE);
	assert_int_equal(w->at[0].reserved.bytes, 0);
}

static void a_clock_that_was_ahead_for_a_moment_holds_nothing_up(void **state)
{
	struct world *w = *state;
	const struct copy ahead = arrived(1, 700, NOW + US_PER_H);

	assert_int_equal(coming(w, 0), 0);
	change(w, 0, NULL, &ahead);
	for (int64_t s = 1; s <= 10; s++) {
		const struct copy here = arrived(1, 10, NOW + s * US_PER_S);

		change(w, (unsigned)s, NULL, &here);
		measure(w, NOW + s * US_PER_S + 1, FREE);
	}
	assert_int_equal(w->at[0].reserved.bytes, 0);
}

#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		T(what_was_on_its_way_before_counts_page_by_page),
		T(what_others_promise_counts_after_a_round),
		T(a_slow_store_is_asked_a_tenth_of_the_time),
		T(a_change_counts_once),
		T(what_has_come_counts_until_it_is_measured),
		T(a_thread_that_read_before_another_takes_nothing_back),
		T(a_peer_that_begins_anew_is_not_full),
		T(what_was_not_written_is_taken_back),
		T(a_clock_that_was_set_back_holds_nothing_up),
		T(a_clock_that_was_ahead_for_a_moment_holds_nothing_up),
	};

	return cmocka_run_group_tests_name("role/reservations", tests, NULL, NULL);
}
