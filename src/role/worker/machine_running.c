/* machine_running.c -- the events that reach a task while its call runs. */
#include "model/lost_found.h"
#include "role/worker/machine_steps.h"
#include "role/worker/partial.h"

#define STILL_US (10 * US_PER_S)

void machine_advance(struct task *t, const struct move *m, struct kubo_progress progress)
{
	if (progress.nodes <= t->fetch.seen.nodes && progress.bytes <= t->fetch.seen.bytes)
		return;
	t->fetch.seen = progress;
	t->fetch.seen_at = m->view->now_us;
}

void machine_on_progress(struct task *t, struct move *m)
{
	struct task_call *c = &t->call;
	const int64_t now_us = m->view->now_us;

	if (t->step == TASK_FETCHING) {
		machine_advance(t, m, m->event->progress);
		return;
	}
	if (m->event->progress.bytes != c->progress.bytes)
		c->grown_at = now_us;
	c->progress = m->event->progress;
	if (c->has_news && now_us - c->grown_at >= REPAIR_STILL_US + (c->grown_at - c->started_at))
		machine_restart(t, m);
}

void machine_set_patient(struct task *t, bool is_patient)
{
	t->call.is_patient = is_patient;
	t->call.holds_slot = !is_patient;
}

void machine_on_weighed(struct task *t, const struct move *m)
{
	const bool grows = m->event->progress.nodes != t->call.progress.nodes;
	const int64_t now_us = m->view->now_us;

	if (m->event->yes) {
		t->call.grown_at = grows ? now_us : t->call.grown_at;
		if (grows != t->call.grows)
			machine_set_patient(t, !grows);
		t->call.grows = grows;
		t->call.progress = m->event->progress;
	}
	t->call.weigh_at = now_us + m->view->policy->patience_us;
	t->partial.has_stood_still |= now_us - t->call.grown_at >= STILL_US;
}

/* A fetch starts with a walk of what the node has, so it is not restarted more often than that is worth. */
static bool has_waited_long(const struct task *t, int64_t now_us)
{
	const int64_t started_at = t->call.started_at;
	const int64_t last_us = t->fetch.seen_at > started_at ? t->fetch.seen_at : started_at;

	return now_us - last_us >= 4 * (last_us - started_at);
}

/* The task's own attempt then finds the limit, and reports it. */
static void stop_for_limit(struct task *t, struct move *m)
{
	if (t->step == TASK_FETCHING) {
		t->fetch.is_stopped = true;
		machine_cancel(t, m);
	} else if (t->step == TASK_WAITING && t->partial.facts.limit == FETCH_LIMIT_NONE) {
		machine_resume(t, m);
	}
}

static void take_news(struct task *t, const struct move *m, const struct delivery_news *news)
{
	const uint64_t known_bytes = news->dag_bytes + news->next_bytes;

	if (news->pause_us > 0) /* the server needs time to come back to it */
		t->attempt.excused_until =
			m->view->now_us + 2 * news->pause_us + m->view->policy->stall_us;
	t->attempt.is_delivered |= news->is_whole;
	t->pin.rescue |= news->is_whole;
	if (news->dag_bytes == 0 || t->copy.mode != PIN_RECURSIVE)
		return;
	t->partial = partial_with_blocks(t->partial, news->dag_bytes);
	if (known_bytes > t->partial.facts.min_size)
		t->partial.facts.min_size = known_bytes;
}

void machine_on_imported(struct task *t, struct move *m)
{
	const struct delivery_news *news = m->event->news;
	const bool is_whole = m->event->yes;
	const bool has_part =
		(!news || news->new_bytes > 0) && !owner_is_lost_found(t->order.owner);

	if (t->step == TASK_PROBING)
		t->call.is_obsolete |= is_whole;
	if (!t->copy.desired)
		return;
	if (news)
		take_news(t, m, news);
	if (m->event->limit != FETCH_LIMIT_NONE)
		stop_for_limit(t, m);
	if (m->event->limit != FETCH_LIMIT_NONE || !(is_whole || has_part))
		return;
	if (t->step == TASK_WAITING && (is_whole || copy_backs_off(&t->copy)))
		machine_resume(t, m);
	else if (t->step == TASK_REPAIRING || t->step == TASK_FETCHING)
		t->call.has_news = t->step == TASK_FETCHING || task_is_damaged(t);
	else if (t->step == TASK_COUNTING)
		t->call.is_obsolete |= is_whole;
	if (t->step == TASK_FETCHING && (is_whole || has_waited_long(t, m->view->now_us)))
		machine_restart(t, m);
}

void machine_on_unprotected(struct task *t, struct move *m)
{
	if (t->copy.attempts > 0 || !partial_is_growing(t) || partial_may_be_protected(t, m->view))
		return;
	t->partial = partial_with_blocks(t->partial, t->fetch.seen.bytes);
	machine_report(t, m, COPY_PINNING);
}
