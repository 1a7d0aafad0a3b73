/* machine_actions.c -- the actions of a task, and the end of an attempt. */
#include <assert.h>

#include "model/heap_text.h"
#include "role/worker/machine_steps.h"
#include "role/worker/partial.h"
#include "role/worker/scrub.h"

#define BLOCK_BYTES_MAX (UINT64_C(4) << 20) /* the limit of a Bitswap message */

/* ---- texts ---- */

void machine_set_text(struct slice *field, struct slice text)
{
	const struct slice old = *field;

	if (text.len > TASK_ERROR_MAX)
		text.len = TASK_ERROR_MAX;
	*field = text.len > 0 ? heap_text(text) : (struct slice){ 0 };
	heap_text_free(old);
}

void machine_set_error(struct task *t, const char *text)
{
	char error[TASK_ERROR_MAX + 1];

	task_join_error(error, "", text);
	machine_set_text(&t->copy.error, slice_str(error));
}

void machine_set_check(struct task *t, enum copy_check check, const char *finding)
{
	t->copy.check = (uint8_t)check;
	machine_set_text(&t->copy.finding, slice_str(finding));
	machine_set_error(t, "");
}

const char *task_block_damage(const struct kubo_done *check, struct arena *mem)
{
	const char *what = check->outcome == KUBO_CORRUPT ? "corrupt"
			   : check->check.unreadable      ? "unreadable"
							  : "missing";

	return arena_printf(mem, "block %.100s is %s", check->check.block, what);
}

void machine_mark_damaged(struct task *t, struct move *m, const char *damage)
{
	machine_set_check(t, CHECK_DAMAGED, damage);
	t->pin.missing = false;
	m->action.notes |= NOTE_DAMAGED;
	m->action.damage = damage;
}

void machine_hide_pin(struct task *t, const char *name)
{
	char *hidden = name ? xstrdup(name) : NULL;

	xfree(t->pin.hidden);
	t->pin.hidden = hidden;
}

/* ---- actions ---- */

void machine_enter(struct task *t, struct move *m, enum task_step step, enum task_verb verb)
{
	assert(m->action.verb == TASK_STAY && task_may_move(t, step));
	t->step = step;
	t->call = (struct task_call){ 0 };
	m->action.verb = verb;
}

static bool takes_slot(const struct task *t)
{
	if (!t->copy.desired || t->attempt.to_judge)
		return false;
	if (t->step == TASK_REPAIRING)
		return task_reads_first(t);
	if (t->step == TASK_READING_ROOT || t->step == TASK_SIZING_ROOT || t->step == TASK_COUNTING)
		return true;
	return t->step == TASK_PROBING || t->step == TASK_FETCHING ||
	       t->step == TASK_SEEKING_HOLDER || t->step == TASK_HOLDING;
}

void machine_call(struct task *t, struct move *m, enum task_step step, struct kubo_op op)
{
	machine_enter(t, m, step, TASK_CALL);
	t->call.holds_slot = takes_slot(t);
	t->call.started_at = t->call.grown_at = m->view->now_us;
	m->action.op = op;
}

void machine_cancel(struct task *t, struct move *m)
{
	assert(task_step_calls(t->step));
	t->call.is_cancelled = true;
	m->action.verb = TASK_CANCEL;
}

void machine_restart(struct task *t, struct move *m)
{
	t->call.is_obsolete = true;
	machine_cancel(t, m);
}

void machine_report(struct task *t, struct move *m, enum copy_state state)
{
	struct copy *c = &t->copy;
	const int64_t now = m->view->wall_us, latest = now + m->view->policy->retry.max_us;
	const bool is_unfinished = state != COPY_PINNED && state != COPY_UNPINNED;
	const bool has_root = is_unfinished && t->pin.holds_root && !task_is_damaged(t);

	assert(!m->action.reports);
	/* Above all that is known, and dated by the clock: above what was forgotten too. */
	c->stamp = copy_version(c) + 1 > (uint64_t)now ? copy_version(c) + 1 : (uint64_t)now;
	if (state != COPY_PINNED)
		c->held = has_root ? HOLDS_ROOT : HOLDS_NOTHING;
	c->partial = is_unfinished ? partial_facts(t, m->view) : (struct copy_partial){ 0 };
	if (c->partial.state == PARTIAL_UNKNOWN)
		c->partial = (struct copy_partial){ 0 };
	c->found = FOUND_NONE;
	c->state = (uint8_t)state;
	c->state_gen = c->gen;
	c->observed_at = now;
	/* Planners take the difference for the wait, and remind of a retry that was dropped only
	 * after it: a time by a clock that was ahead must not go out beside one by this. */
	if (c->next_at > latest)
		c->next_at = latest;
	m->action.reports = true;
	m->action.report = *c;
	if (has_root)
		m->action.report.size = t->pin.root_size;
}

void machine_wait_until(struct task *t, struct move *m, int64_t due_us)
{
	machine_enter(t, m, TASK_WAITING, TASK_WAIT);
	t->pin.listings_before = m->view->listings;
	m->action.due_us = due_us;
}

/* The times are wall times, others' too: a clock that was set back must not hold anything up for longer than was meant. */
static int64_t left_until(int64_t due_us, int64_t most_us, const struct task_view *v)
{
	if (due_us <= v->wall_us)
		return 0;
	return due_us - v->wall_us < most_us ? due_us - v->wall_us : most_us;
}

void machine_queue(struct task *t, struct move *m)
{
	const struct task_view *v = m->view;
	const int64_t grace_us = v->policy->unpin_grace_us;
	int64_t grace = 0, retry = 0;

	if (!t->copy.desired || copy_is_narrowing(&t->copy))
		grace = left_until(t->copy.assigned_at + grace_us, grace_us, v);
	if (copy_backs_off(&t->copy))
		retry = left_until(t->copy.next_at, v->policy->retry.max_us, v);
	if (!t->attempt.to_judge && (grace > 0 || copy_backs_off(&t->copy)))
		machine_wait_until(t, m, v->now_us + (grace > retry ? grace : retry));
	else
		machine_wait_until(t, m, 0);
}

void machine_resume(struct task *t, struct move *m)
{
	t->copy.next_at = 0;
	machine_queue(t, m);
}

void machine_probe(struct task *t, struct move *m, enum kubo_type type)
{
	t->pin.probed = type;
	machine_call(t, m, TASK_PROBING, (struct kubo_op){ .kind = KUBO_PIN_LS, .type = type });
}

void machine_begin(struct task *t, struct move *m)
{
	t->attempt.has_holder = false;
	machine_probe(t, m, KUBO_RECURSIVE);
}

void machine_export(struct task *t, struct move *m, enum task_step step, enum pin_mode mode,
		    struct kubo_op op)
{
	op.kind = KUBO_DAG_EXPORT;
	op.cid = arena_printf(m->view->mem, "%s", scrub_target(&t->cid, mode).text);
	machine_call(t, m, step, op);
}

/* ---- the end of an attempt ---- */

void machine_end_attempt(struct task *t)
{
	t->attempt = (struct task_attempt){ 0 };
}

void machine_judge_untried(struct task *t)
{
	t->pin.untried = !t->pin.is_there && copy_awaits_repin(&t->copy);
}

void machine_clear_failure(struct task *t)
{
	t->copy.attempts = 0;
	t->copy.failure = FAILURE_NONE;
	t->copy.next_at = t->copy.failing_since = 0;
	machine_set_error(t, "");
}

void machine_fail(struct task *t, struct move *m, enum copy_failure failure, const char *text)
{
	const struct task_view *v = m->view;
	struct copy *c = &t->copy;

	if (t->pin.lost && failure == FAILURE_STALLED && c->desired && !task_is_damaged(t))
		machine_mark_damaged(t, m, "the node has lost the pin and its blocks");
	machine_end_attempt(t);
	t->pin.rescue = false;
	if (failure == FAILURE_DENIED) /* denied content is not restored */
		t->pin.missing = false;
	else
		m->action.notes |= NOTE_FAILED;
	if (c->attempts < UINT16_MAX)
		c->attempts++;
	c->failure = (uint8_t)failure;
	if (c->failing_since == 0)
		c->failing_since = v->wall_us;
	c->next_at = v->wall_us +
		     retry_delay_us(&v->policy->retry, failure, c->attempts, rand_u64(v->rand));
	if (failure != FAILURE_NO_SPACE && failure != FAILURE_QUOTA)
		t->partial.facts.limit = FETCH_LIMIT_NONE;
	/* A tenant can pin and remove a CID that Kubo refuses to look up.  Such a copy takes no space. */
	if (!c->desired && (!only_looks(t) || copy_was_held(c)))
		m->action.notes |= NOTE_UNPIN_FAILED;
	m->action.reason = text;
	machine_set_error(t, text);
	machine_report(t, m, COPY_ERROR); /* first: the wait is that of what is reported */
	machine_judge_untried(t);
	machine_queue(t, m);
}

static enum copy_failure failure_of(enum kubo_outcome outcome)
{
	switch (outcome) {
	case KUBO_STALLED:
	case KUBO_NOT_LOCAL:
		return FAILURE_STALLED;
	case KUBO_TIMED_OUT:
	case KUBO_UNREACHABLE:
	case KUBO_RESTARTING:
		return FAILURE_UNREACHABLE;
	case KUBO_DENIED:
		return FAILURE_REFUSED;
	case KUBO_DISK_FULL:
		return FAILURE_NO_SPACE;
	case KUBO_BAD_REQUEST:
		return FAILURE_INVALID;
	case KUBO_OK:
	case KUBO_NOT_PINNED:
	case KUBO_ALREADY_PINNED:
	case KUBO_CANCELED:
	case KUBO_CORRUPT:
	case KUBO_UNKNOWN:
	case KUBO_N_OUTCOMES:
		break;
	}
	return FAILURE_OTHER;
}

void machine_stall(struct task *t, struct move *m, const char *text)
{
	const bool is_new_loss = t->pin.untried || (t->pin.lost && !task_is_damaged(t));
	const bool is_paused =
		m->view->now_us < t->attempt.excused_until || m->view->now_us < m->event->at_us;

	if (!is_paused || is_new_loss) {
		machine_fail(t, m, FAILURE_STALLED, text);
		return;
	}
	t->pin.rescue = t->attempt.is_delivered = false;
	machine_wait_until(t, m, m->view->now_us + m->view->policy->stall_us);
}

void machine_fail_call(struct task *t, struct move *m)
{
	m->action.notes |= NOTE_CALL_FAILED;
	if (t->step == TASK_FETCHING && has_outcome(m, KUBO_STALLED))
		machine_stall(t, m, m->done->text);
	else
		machine_fail(t, m, failure_of(m->done->outcome), m->done->text);
}

void machine_fail_for_limit(struct task *t, struct move *m)
{
	const enum fetch_limit limit = t->fetch.limit;

	assert(limit != FETCH_LIMIT_NONE);
	if (t->partial.facts.state == PARTIAL_UNKNOWN)
		t->partial.facts.state = PARTIAL_NONE;
	if (t->partial.facts.limit != limit)
		m->action.notes |= NOTE_OVERRUN;
	t->partial.facts.limit = (uint8_t)limit;
	machine_fail(t, m, limit == FETCH_LIMIT_QUOTA ? FAILURE_QUOTA : FAILURE_NO_SPACE,
		     partial_limit_text(t, m->view->mem));
}

enum copy_holding machine_probed_holding(const struct task *t)
{
	if (t->pin.probed == KUBO_RECURSIVE)
		return HOLDS_DAG;
	/* A direct pin of a raw block has all that any order asks for. */
	return is_raw(t) ? holding_of_mode(t->copy.mode) : HOLDS_ROOT;
}

static enum copy_check settled_check(const struct task *t)
{
	if (!t->copy.desired)
		return CHECK_NONE;
	if (t->pin.repaired)
		return CHECK_REPAIRED;
	return t->attempt.uploaded && t->attempt.is_intact ? CHECK_INTACT : CHECK_NONE;
}

void machine_settle(struct task *t, struct move *m, enum size_state size)
{
	struct copy *c = &t->copy;

	c->attempts = 0;
	c->failure = FAILURE_NONE;
	c->failing_since = 0;
	c->next_at = 0;
	c->is_estimate = size == SIZE_ESTIMATE;
	machine_set_check(t, settled_check(t), "");
	if (c->desired)
		t->partial.left_bytes = 0;
	c->held = c->mode == PIN_DIRECT && t->pin.is_there ? machine_probed_holding(t)
							   : holding_of_mode(c->mode);
	machine_report(t, m, c->desired ? COPY_PINNED : COPY_UNPINNED);
	m->action.notes |= NOTE_SETTLED | (size != SIZE_EXACT ? NOTE_MEASURE : 0);
	/* Kubo keeps a block that it already has, whatever its bytes are. */
	if (c->desired && t->attempt.uploaded && !t->attempt.checked)
		m->action.notes |= NOTE_READ_BACK;
	machine_enter(t, m, TASK_ENDED, TASK_END);
}

void machine_settle_with_size(struct task *t, struct move *m, uint64_t size)
{
	t->copy.size = size;
	machine_settle(t, m, SIZE_EXACT);
}

/* ---- sizes ---- */

void machine_ask_size(struct task *t, struct move *m)
{
	machine_call(t, m, TASK_SIZING,
		     (struct kubo_op){ .kind = t->copy.mode == PIN_DIRECT ? KUBO_BLOCK_STAT
									  : KUBO_STAT });
}

bool machine_size_fits_mode(const struct task *t)
{
	if (is_raw(t))
		return t->copy.size > 0;
	return t->copy.mode != PIN_DIRECT && t->copy.size > BLOCK_BYTES_MAX;
}

void machine_after_sizing(struct task *t, struct move *m)
{
	const bool is_exact = has_outcome(m, KUBO_OK) && (t->copy.mode == PIN_DIRECT || is_raw(t));

	if (machine_size_fits_mode(t) && !is_exact) {
		machine_settle(t, m, SIZE_STALE);
		return;
	}
	t->copy.size = has_outcome(m, KUBO_OK) ? m->done->size_bytes : 0;
	machine_settle(t, m, is_exact ? SIZE_EXACT : SIZE_ESTIMATE);
}
