#include "nodes/slots.h"

#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

#define CALLS 40

struct fixture {
	struct slots *slots;
	struct slot calls[CALLS];
	unsigned woken[CALLS], evicted[CALLS];
};

static void count_up(void *counter)
{
	++*(unsigned *)counter;
}

static enum slot_state ask(struct fixture *f, size_t i, const char *owner)
{
	f->calls[i] = (struct slot){ SLICE_OF(owner, 1), count_up, count_up, &f->evicted[i] };
	return slots_ask(f->slots, &f->calls[i]);
}

/* One call for each letter of `owners`. */
static void start(struct fixture *f, struct slot_limits limits, const char *owners)
{
	*f = (struct fixture){ slots_new(limits) };
	for (size_t i = 0; owners[i]; i++)
		ask(f, i, owners + i);
}

static void expect(const struct fixture *f, const char *states)
{
	char text[CALLS + 1] = "";

	for (size_t i = 0; states[i]; i++)
		text[i] = "-wHE"[f->calls[i].state];
	assert_string_equal(text, states);
}

static enum slot_state poll_at(struct fixture *f, size_t i, int64_t now_us)
{
	void *unused;

	return slots_poll(f->slots, &f->calls[i], now_us, &unused);
}

static void finish(struct fixture *f)
{
	for (size_t i = 0; i < CALLS; i++)
		slots_release(f->slots, &f->calls[i]);
	slots_free(f->slots);
}

static void half_is_kept_for_owners_without_a_slot(void **state UNUSED)
{
	struct fixture f;

	start(&f, (struct slot_limits){ 6, 3, 1 }, "aaaaabbbcd");
	expect(&f, "HHHw-HHwHw");
	slots_watch(f.slots, &f.calls[9], &f.woken[9]);
	slots_release(f.slots, &f.calls[0]);
	expect(&f, "-HHw-HHwHH");
	assert_int_equal(f.woken[9], 1);
	finish(&f);
}

static void owners_take_turns(void **state UNUSED)
{
	static const size_t order[] = { 0, 1, 4, 6, 2, 5, 3 };
	struct fixture f;

	start(&f, (struct slot_limits){ 1, 1, 9 }, "aaaabbc");
	for (size_t i = 0; i < ARRAY_LEN(order); i++) {
		assert_int_equal(f.calls[order[i]].state, SLOT_HELD);
		slots_release(f.slots, &f.calls[order[i]]);
	}
	finish(&f);
}

static void only_a_stalled_holder_is_evicted_and_only_for_a_new_owner(void **state UNUSED)
{
	struct fixture f;

	start(&f, (struct slot_limits){ 3, 1, 9 }, "abcad"); /* a is busy, b steady, c trickles */
	for (int64_t now = 0; now < SLOT_STALL_US; now += US_PER_S) {
		assert_true(slots_resume(f.slots, &f.calls[1], now));
		assert_true(slots_resume(f.slots, &f.calls[2], now));
		slots_idle(f.slots, &f.calls[1], SLOT_STALL_BYTES / 4, now);
		slots_idle(f.slots, &f.calls[2], 1, now);
		assert_int_equal(poll_at(&f, 4, now), SLOT_WAITING);
	}
	poll_at(&f, 3, SLOT_STALL_US);
	expect(&f, "HHHww");
	poll_at(&f, 4, SLOT_STALL_US);
	expect(&f, "HHEwH");
	assert_int_equal(f.evicted[2], 1);
	assert_false(slots_resume(f.slots, &f.calls[2], SLOT_STALL_US));
	finish(&f);
}

static void stalled_holders_do_not_keep_others_at_one_slot(void **state UNUSED)
{
	struct fixture f;

	start(&f, (struct slot_limits){ 6, 4, 9 }, "aaaabbb");
	for (size_t i = 0; i < 4; i++)
		slots_idle(f.slots, &f.calls[i], 0, 0);
	poll_at(&f, 5, SLOT_STALL_US - 1);
	expect(&f, "HHHHHww");
	poll_at(&f, 5, SLOT_STALL_US);
	expect(&f, "EHHHHHw");
	poll_at(&f, 6, SLOT_STALL_US); /* three to two is fair */
	expect(&f, "EHHHHHw");
	finish(&f);
}

struct slow_eviction {
	struct fixture f;
	pthread_t holder;
	atomic_bool holder_started, finished;
	bool resumed, finished_before_resume;
};

static void *resume_victim(void *arg)
{
	struct slow_eviction *e = arg;

	atomic_store(&e->holder_started, true);
	e->resumed = slots_resume(e->f.slots, &e->f.calls[0], SLOT_STALL_US);
	e->finished_before_resume = atomic_load(&e->finished);
	return NULL;
}

static void *use_other_slots(void *arg)
{
	struct fixture *f = arg;

	slots_release(f->slots, &f->calls[1]);
	ask(f, 3, "d");
	return NULL;
}

/* It stands for a write to the store.  If the lock were held, the join would never return. */
static void evict_slowly(void *arg)
{
	struct slow_eviction *e = arg;
	pthread_t other;

	assert_int_equal(pthread_create(&e->holder, NULL, resume_victim, e), 0);
	while (!atomic_load(&e->holder_started))
		sched_yield();
	assert_int_equal(pthread_create(&other, NULL, use_other_slots, &e->f), 0);
	pthread_join(other, NULL);
	atomic_store(&e->finished, true);
}

static void an_eviction_delays_its_victim_and_no_other_owner(void **state UNUSED)
{
	for (int round = 0; round < 100; round++) {
		struct slow_eviction e = { 0 };

		start(&e.f,
		      (struct slot_limits){
			      .held = 2, .held_per_owner = 1, .waiting_per_owner = 1 },
		      "abc");
		e.f.calls[0].evict = evict_slowly;
		e.f.calls[0].ctx = &e;
		slots_idle(e.f.slots, &e.f.calls[0], 0, 0);
		assert_int_equal(poll_at(&e.f, 2, SLOT_STALL_US), SLOT_HELD);
		pthread_join(e.holder, NULL);
		expect(&e.f, "E-HH");
		assert_false(e.resumed);
		assert_true(e.finished_before_resume);
		finish(&e.f);
	}
}

static void limits_hold_and_no_new_owner_waits_beside_a_free_slot(void **state UNUSED)
{
	static const char owners[] = "abcdefgh";
	struct rand_seeded rand;
	struct fixture f;

	rand_init_seeded(&rand, 1);
	start(&f, (struct slot_limits){ 7, 3, 4 }, "");
	for (int round = 0; round < 20000; round++) {
		size_t i = rand_below(&rand.base, CALLS);
		unsigned own[UINT8_MAX] = { 0 }, held = 0, further = 0;

		if (f.calls[i].state == SLOT_NONE)
			ask(&f, i, owners + rand_below(&rand.base, 1 + i % 8));
		else
			slots_release(f.slots, &f.calls[i]);
		for (i = 0; i < CALLS; i++) {
			if (f.calls[i].state != SLOT_HELD)
				continue;
			held++;
			further += own[*f.calls[i].owner.ptr]++ > 0;
			assert_true(own[*f.calls[i].owner.ptr] <= 3);
		}
		assert_true(held <= 7 && further <= 3);
		for (i = 0; i < CALLS && held < 7; i++)
			assert_true(f.calls[i].state != SLOT_WAITING || own[*f.calls[i].owner.ptr]);
	}
	finish(&f);
}

static void short_calls_borrow_idle_slots_and_give_way(void **state UNUSED)
{
	for (int lends = 0; lends < 2; lends++) {
		struct fixture f;

		start(&f,
		      (struct slot_limits){ .held = 4,
					    .held_per_owner = 1,
					    .waiting_per_owner = 9,
					    .lends = lends },
		      "aa");
		for (size_t i = 2; i < 5; i++) {
			f.calls[i] = (struct slot){ .owner = SLICE_LIT("a"), .is_short = true };
			slots_ask(f.slots, &f.calls[i]);
		}
		ask(&f, 5, "b");
		ask(&f, 6, "c");
		expect(&f, lends ? "HwHHwHw" : "HwwwwHH");
		slots_release(f.slots, &f.calls[2]);
		slots_release(f.slots, &f.calls[0]);
		expect(&f, lends ? "-H-HwHH" : "-H-wwHH");
		finish(&f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(half_is_kept_for_owners_without_a_slot),
		cmocka_unit_test(owners_take_turns),
		cmocka_unit_test(only_a_stalled_holder_is_evicted_and_only_for_a_new_owner),
		cmocka_unit_test(stalled_holders_do_not_keep_others_at_one_slot),
		cmocka_unit_test(an_eviction_delays_its_victim_and_no_other_owner),
		cmocka_unit_test(limits_hold_and_no_new_owner_waits_beside_a_free_slot),
		cmocka_unit_test(short_calls_borrow_idle_slots_and_give_way),
	};
	return cmocka_run_group_tests_name("nodes/slots", tests, NULL, NULL);
}
