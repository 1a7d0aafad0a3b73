#include "role/worker/machine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define STORE "0123456789abcdef0123456789"
#define OURS  "pinfold/" STORE

static const struct store_ids holder_stores = { STORE " " };

struct bench {
	struct journal journal;
	struct task *task;
	struct rand_seeded rand;
	struct worker_policy policy;
	struct task_view view;
};

static int set_up(void **state)
{
	const struct cid cid = { .len = 36, .bytes = "\x01\x70\x12\x20" };
	struct arena *mem = arena_new();
	struct bench *b = *state = arena_new_of(mem, struct bench);

	rand_init_seeded(&b->rand, 1);
	b->task = journal_add(&b->journal, &cid);
	b->policy = (struct worker_policy){ .retry = { .min_us = 10, .max_us = 1000 } };
	b->view = (struct task_view){ .policy = &b->policy,
				      .pin_name = OURS,
				      .store_id = STORE,
				      .holder_stores = &holder_stores,
				      .agent = "kubo/0.42.0/",
				      .rand = &b->rand.base,
				      .mem = mem,
				      .now_us = 1,
				      .wall_us = 1,
				      .has_repair_slot = true };
	return 0;
}

static int tear_down(void **state)
{
	struct bench *b = *state;

	journal_clear(&b->journal);
	arena_free(b->view.mem);
	return 0;
}

static struct task_action send(struct bench *b, struct task_event event)
{
	return task_decide(b->task, &event, &b->view);
}

static void an_assignment_is_copied_and_a_newer_report_of_ones_own_stays(void **state)
{
	char owner[] = "ada", text[1000];
	struct slice origin = SLICE_LIT("/ip4/1.2.3.4/tcp/1/p2p/x");
	struct bus_msg msg = { .peer_no = 7,
			       .owner = slice_str(owner),
			       .origins = { .at = &origin, .n = 1 },
			       .copy = { .gen = 10,
					 .desired = true,
					 .stamp = 3,
					 .attempts = 2,
					 .error = SLICE_OF(text, sizeof(text)) } };
	struct bench *b = *state;
	struct task *t = b->task;

	memset(text, 'a', sizeof(text));
	assert_int_equal(send(b, EVENT(ASSIGNED, .msg = &msg)).verb, TASK_WAIT);
	owner[0] = 'x';
	assert_true(slice_eq_str(t->order.owner, "ada") &&
		    slice_eq(t->order.origins.at[0], origin));
	assert_true(t->copy.peer_no == 7 && t->copy.attempts == 2);
	assert_int_equal(t->copy.error.len, TASK_ERROR_MAX);

	t->copy.stamp = 20; /* told since; the next order has not heard of it */
	t->copy.attempts = 5;
	msg.copy.gen = 30;
	msg.copy.peer_no = 7;
	msg.copy.desired = false;
	send(b, EVENT(ASSIGNED, .msg = &msg));
	assert_true(t->copy.gen == 30 && !t->copy.desired);
	assert_true(t->copy.stamp == 20 && t->copy.attempts == 5);
}

static bool may_move(enum task_step from, enum task_step to, bool is_desired)
{
	return task_may_move(&(struct task){ .step = from, .copy.desired = is_desired }, to);
}

static void no_pin_is_added_or_removed_without_its_check(void **state UNUSED)
{
	for (enum task_step from = 0; from < TASK_STEPS; from++) {
		assert_int_equal(may_move(from, TASK_FETCHING, true), from == TASK_ADMITTING);
		assert_int_equal(may_move(from, TASK_ADMITTING, true),
				 from == TASK_SCREENING || from == TASK_REFRESHING);
		assert_int_equal(may_move(from, TASK_REMOVING, false), from == TASK_CHECKING);
		assert_int_equal(may_move(from, TASK_NARROWING, true), from == TASK_CHECKING);
		assert_int_equal(may_move(from, TASK_RELEASING, false), from == TASK_CHECKING);
		assert_false(may_move(from, TASK_FETCHING, false) ||
			     may_move(from, TASK_REMOVING, true));
		assert_true(may_move(from, TASK_WAITING, true) &&
			    may_move(from, TASK_WAITING, false));
	}
}

static void the_manual_draws_exactly_the_allowed_moves(void **state)
{
	FILE *file = fopen(getenv("ARCHITECTURE"), "re");
	struct arena *mem = ((struct bench *)*state)->view.mem;
	char *text = arena_new_array(mem, char, 1 << 20);

	assert_true(file && fread(text, 1, (1 << 20) - 1, file) > 0 && fclose(file) == 0);
	for (enum task_step from = 0; from < TASK_STEPS; from++) {
		for (enum task_step to = TASK_WAITING + 1; to < TASK_STEPS; to++) {
			const char *arrow = arena_printf(mem, " %s --> %s\n", task_step_name(from),
							 task_step_name(to));

			if ((strstr(text, arrow) != NULL) !=
			    (may_move(from, to, true) || may_move(from, to, false)))
				fail_msg("%s", arrow);
		}
	}
}

/* One of the events that carry.c may send in the task's present step. */
static struct task_event some_event(struct bench *b, struct bus_msg *msg, struct kubo_done *done)
{
	static const enum task_event_kind answers[TASK_STEPS] = {
		[TASK_WAITING] = EVENT_TURN,         [TASK_CONFIRMING] = EVENT_TURN,
		[TASK_ENDED] = EVENT_REQUEUE,        [TASK_SCREENING] = EVENT_SCREENED,
		[TASK_REFRESHING] = EVENT_REFRESHED, [TASK_ADMITTING] = EVENT_ADMITTED,
		[TASK_READMITTING] = EVENT_ADMITTED, [TASK_IDENTIFYING] = EVENT_IDENTIFIED,
		[TASK_CHECKING] = EVENT_CHECKED
	};
	static const enum task_event_kind others[] = { EVENT_ASSIGNED, EVENT_IMPORTED, EVENT_HURRY,
						       EVENT_COLLECTED };
	static const char *const names[] = { OURS, OURS " direct=theirs", "theirs", OURS " holder",
					     "pinfold/other holder" };
	const struct task *t = b->task;
	const uint64_t r = rand_u64(&b->rand.base);
	struct task_event e = { .kind = answers[t->step],
				.done = done,
				.yes = r & 1,
				.limit = r & 2 ? (r >> 8) % 3 : 0,
				.text = (r >> 12) % 8 ? NULL : "denied" };

	if (t->step != TASK_WAITING && !task_step_calls(t->step))
		return e;
	if (t->copy.gen == 0 || (r >> 16) % 8 == 0) {
		*msg = (struct bus_msg){ .root_first = r >> 20 & 1,
					 .read_first = r >> 21 & 1,
					 .copy = { .gen = t->copy.gen + 1,
						   .desired = (r >> 22) % 3 > 0,
						   .mode = r >> 26 & 1 } };
		e.kind = others[t->copy.gen == 0 ? 0 : (r >> 28) % ARRAY_LEN(others)];
		e.msg = msg;
	} else if (task_step_calls(t->step)) {
		*done = (struct kubo_done){ .outcome =
						    (r >> 33) % (r >> 32 & 1 ? 2 : KUBO_N_OUTCOMES),
					    .text = "why" };
		if (t->step == TASK_PROBING || t->step == TASK_SEEKING_HOLDER)
			done->pin = (struct kubo_pin){ .name = names[(r >> 45) % ARRAY_LEN(names)],
						       .type = t->pin.probed };
		else if (t->step == TASK_FETCHING)
			done->progress = (struct kubo_progress){ .nodes = r >> 40 & 3,
								 .bytes = r >> 42 & 3 };
		else
			done->check.block = r >> 44 & 1 ? "b" : NULL;
		e.kind = EVENT_DONE;
		b->view.has_corrupt = r >> 47 & 1;
		b->view.hashes = (r >> 48) % 3;
		b->view.write_refusal = (r >> 52) % 8 ? NULL : "full";
	}
	return e;
}

/* The machine asserts the table and the invariant itself. */
static void random_events_reach_every_step(void **state)
{
	struct bench *b = *state;
	struct kubo_done done;
	struct bus_msg msg;
	uint32_t reached = 1U << TASK_CONFIRMING; /* confirm.c decides that */

	for (int i = 0; i < 100000; i++) {
		const struct task_action action = send(b, some_event(b, &msg, &done));

		reached |= 1U << b->task->step;
		assert_true(action.verb != TASK_CALL || task_step_calls(b->task->step));
		assert_true(!action.reports || action.report.state_gen == b->task->copy.gen);
	}
	assert_int_equal(reached, (1U << TASK_STEPS) - 1);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(an_assignment_is_copied_and_a_newer_report_of_ones_own_stays),
		TEST(no_pin_is_added_or_removed_without_its_check),
		TEST(the_manual_draws_exactly_the_allowed_moves),
		TEST(random_events_reach_every_step),
	};

	return cmocka_run_group_tests_name("role/worker/machine", tests, NULL, NULL);
}
