#include "content/targets.h"

#include <assert.h>

#include "content/lag.h"

int64_t targets_now_us(void)
{
	struct clock clock;

	clock_init_system(&clock);
	return clock_mono_us(&clock);
}

void targets_init(struct targets *all, const struct node_loan *loans, size_t n,
		  struct thread_cache *threads)
{
	assert(all->n == 0 && n > 0 && n <= TARGETS_MAX);
	all->threads = threads;
	wakeup_init(&all->news);
	for (; all->n < n; all->n++)
		all->at[all->n] =
			(struct target){ .loan = loans[all->n], .index = all->n, .all = all };
}

static void join(struct target *t)
{
	thread_cache_join(t->all->threads, TAKE(t->thread));
}

void targets_close(struct targets *all)
{
	if (all->n == 0)
		return;
	FOR_EACH_TARGET (t, all)
		node_link_cancel(t->loan.link);
	for (size_t i = 0; i < all->n; i++) {
		join(&all->at[i]);
		node_loan_return(&all->at[i].loan);
	}
	wakeup_deinit(&all->news);
	all->n = 0;
}

struct target *targets_next(struct targets *all, const struct target *t)
{
	for (size_t i = t ? t->index + 1 : 0; i < all->n; i++)
		if (all->at[i].state == TARGET_ACTIVE)
			return &all->at[i];
	return NULL;
}

void target_drop(struct target *t, enum target_state state)
{
	assert(t->state == TARGET_ACTIVE && state != TARGET_ACTIVE);
	t->state = state;
	node_link_cancel(t->loan.link);
}

void targets_return_unneeded(struct targets *all)
{
	for (struct target *t = all->at; t < all->at + all->n; t++) {
		if (t->state != TARGET_UNNEEDED)
			continue;
		join(t);
		node_loan_return(&t->loan);
	}
}

static void run_step(void *target)
{
	struct target *t = target;

	t->result = t->step(t, t->ctx);
	wakeup_knock(&t->all->news);
}

void targets_start(struct targets *all, target_step *step, void *ctx)
{
	FOR_EACH_TARGET (t, all) {
		join(t);
		t->step = step;
		t->ctx = ctx;
		t->result = STEP_RUNNING;
		t->thread = thread_cache_run(all->threads, run_step, t);
		if (t->thread)
			continue;
		err_set(&t->why, ERR_UNAVAILABLE, "the server cannot start another thread");
		t->result = STEP_FAILED;
	}
}

bool targets_check(struct targets *all, struct err *err)
{
	const struct target *first = targets_next(all, NULL);

	assert(first);
	FOR_EACH_TARGET (t, all)
		if (t->result == STEP_FAILED)
			target_drop(t, TARGET_FAILED);
	if (targets_next(all, NULL))
		return true;
	*err = first->why;
	return false;
}

static const struct target *find(struct targets *all, enum step_result result)
{
	FOR_EACH_TARGET (t, all)
		if (t->result == result)
			return t;
	return NULL;
}

enum step_result targets_await(struct targets *all, struct err *err)
{
	const int64_t start = targets_now_us();
	int64_t until = INT64_MAX;

	for (int64_t now = start; now < until && find(all, STEP_RUNNING); now = targets_now_us()) {
		if (until == INT64_MAX && find(all, STEP_DONE))
			until = now + lag_grace_us(now - start);
		wakeup_wait(&all->news, until < now + US_PER_S ? until : now + US_PER_S);
	}
	if (!targets_check(all, err))
		return STEP_FAILED;
	if (!find(all, STEP_DONE)) {
		*err = targets_next(all, NULL)->why;
		return STEP_LACKING;
	}
	FOR_EACH_TARGET (t, all) {
		const enum step_result result = t->result;

		if (result != STEP_DONE)
			target_drop(t, result == STEP_RUNNING ? TARGET_BEHIND : TARGET_FAILED);
	}
	return STEP_DONE;
}

enum step_result targets_run(struct targets *all, target_step *step, void *ctx, struct err *err)
{
	struct target *first = targets_next(all, NULL);

	if (targets_next(all, first))
		targets_start(all, step, ctx);
	else
		first->result = step(first, ctx);
	return targets_await(all, err);
}
