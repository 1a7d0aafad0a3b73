#include "role/worker/machine.h"

#include <assert.h>
#include <stdio.h>

#include "kubo/classify.h"
#include "model/heap_text.h"
#include "model/lost_found.h"
#include "model/root_block.h"
#include "role/worker/partial.h"
#include "role/worker/pin_name.h"
#include "role/worker/scrub.h"

#define TROUBLES_MAX    3 /* calls in a row that break off: it is the CID, not the node */
#define BLOCK_BYTES_MAX (UINT64_C(4) << 20) /* the limit of a Bitswap message */
#define STILL_US        (10 * US_PER_S)

struct move { /* one decision */
	const struct task_event *event;
	const struct kubo_done *done;
	const struct task_view *view;
	struct task_action action;
};

static bool is_raw(const struct task *t)
{
	return cid_codec(&t->cid) == CODEC_RAW;
}

static bool has_outcome(const struct move *m, enum kubo_outcome outcome)
{
	return m->done->outcome == outcome;
}

static bool found_our_pin(const struct move *m)
{
	return has_outcome(m, KUBO_OK) && pin_name_is_ours(m->view->pin_name, m->done->pin.name);
}

/* ---- texts ---- */

static void set_text(struct slice *field, struct slice text)
{
	const struct slice old = *field;

	if (text.len > TASK_ERROR_MAX)
		text.len = TASK_ERROR_MAX;
	*field = text.len > 0 ? heap_text(text) : (struct slice){ 0 };
	heap_text_free(old);
}

static void set_error(struct task *t, const char *text)
{
	char error[TASK_ERROR_MAX + 1];

	task_join_error(error, "", text);
	set_text(&t->copy.error, slice_str(error));
}

/* The result of a check replaces the previous one, and the last error. */
static void set_check(struct task *t, enum copy_check check, const char *finding)
{
	t->copy.check = (uint8_t)check;
	set_text(&t->copy.finding, slice_str(finding));
	set_error(t, "");
}

const char *task_block_damage(const struct kubo_done *check, struct arena *mem)
{
	const char *what = check->outcome == KUBO_CORRUPT ? "corrupt"
			   : check->check.unreadable      ? "unreadable"
							  : "missing";

	return arena_printf(mem, "block %.100s is %s", check->check.block, what);
}

static void mark_damaged(struct task *t, struct move *m, const char *damage)
{
	set_check(t, CHECK_DAMAGED, damage);
	t->pin.missing = false;
	m->action.notes |= NOTE_DAMAGED;
	m->action.damage = damage;
}

/* Remembers the user's direct pin that our pin hides, or is about to; NULL: none. */
static void hide_pin(struct task *t, const char *name)
{
	char *hidden = name ? xstrdup(name) : NULL;

	xfree(t->pin.hidden);
	t->pin.hidden = hidden;
}

/* ---- actions ---- */

/* Such a call shows only that the node answers. */
static bool only_looks(const struct task *t)
{
	return t->step == TASK_PROBING || t->step == TASK_SEEKING_HOLDER;
}

static void enter(struct task *t, struct move *m, enum task_step step, enum task_verb verb)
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

static void call(struct task *t, struct move *m, enum task_step step, struct kubo_op op)
{
	enter(t, m, step, TASK_CALL);
	t->call.holds_slot = takes_slot(t);
	t->call.started_at = t->call.grown_at = m->view->now_us;
	m->action.op = op;
}

static void cancel(struct task *t, struct move *m)
{
	assert(task_step_calls(t->step));
	t->call.is_cancelled = true;
	m->action.verb = TASK_CANCEL;
}

/* The blocks that have arrived stay. */
static void restart(struct task *t, struct move *m)
{
	t->call.is_obsolete = true;
	cancel(t, m);
}

static void report(struct task *t, struct move *m, enum copy_state state)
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

static void wait_until(struct task *t, struct move *m, int64_t due_us)
{
	enter(t, m, TASK_WAITING, TASK_WAIT);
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

/* Waits for its turn, its next try, or a grace. */
static void queue(struct task *t, struct move *m)
{
	const struct task_view *v = m->view;
	const int64_t grace_us = v->policy->unpin_grace_us;
	int64_t grace = 0, retry = 0;

	if (!t->copy.desired || copy_is_narrowing(&t->copy))
		grace = left_until(t->copy.assigned_at + grace_us, grace_us, v);
	if (copy_backs_off(&t->copy))
		retry = left_until(t->copy.next_at, v->policy->retry.max_us, v);
	if (!t->attempt.to_judge && (grace > 0 || copy_backs_off(&t->copy)))
		wait_until(t, m, v->now_us + (grace > retry ? grace : retry));
	else
		wait_until(t, m, 0);
}

static void resume(struct task *t, struct move *m)
{
	t->copy.next_at = 0;
	queue(t, m);
}

static void probe(struct task *t, struct move *m, enum kubo_type type)
{
	t->pin.probed = type;
	call(t, m, TASK_PROBING, (struct kubo_op){ .kind = KUBO_PIN_LS, .type = type });
}

/* How every task begins: what is there is neither added nor, if it is gone, removed.  A recursive
 * pin serves a direct wish as well, and is what nearly all are: it is looked for first. */
static void begin(struct task *t, struct move *m)
{
	t->attempt.has_holder = false;
	probe(t, m, KUBO_RECURSIVE);
}

static void export(struct task *t, struct move *m, enum task_step step, enum pin_mode mode,
		   struct kubo_op op)
{
	op.kind = KUBO_DAG_EXPORT;
	op.cid = arena_printf(m->view->mem, "%s", scrub_target(&t->cid, mode).text);
	call(t, m, step, op);
}

/* ---- the end of an attempt ---- */

static void end_attempt(struct task *t)
{
	t->attempt = (struct task_attempt){ 0 };
}

/* A collection waits while the task has no pin and its blocks may still be on the node. */
static void judge_untried(struct task *t)
{
	t->pin.untried = !t->pin.is_there && copy_awaits_repin(&t->copy);
}

static void clear_failure(struct task *t)
{
	t->copy.attempts = 0;
	t->copy.failure = FAILURE_NONE;
	t->copy.next_at = t->copy.failing_since = 0;
	set_error(t, "");
}

static void fail(struct task *t, struct move *m, enum copy_failure failure, const char *text)
{
	const struct task_view *v = m->view;
	struct copy *c = &t->copy;

	if (t->pin.lost && failure == FAILURE_STALLED && c->desired && !task_is_damaged(t))
		mark_damaged(t, m, "the node has lost the pin and its blocks");
	end_attempt(t);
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
	set_error(t, text);
	report(t, m, COPY_ERROR); /* first: the wait is that of what is reported */
	judge_untried(t);
	queue(t, m);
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

/* A pause that a source has asked for is a wait, and no attempt (rule R22).  Only a loss must be reported at once, because a
 * collection waits for that. */
static void stall(struct task *t, struct move *m, const char *text)
{
	const bool is_new_loss = t->pin.untried || (t->pin.lost && !task_is_damaged(t));
	const bool is_paused =
		m->view->now_us < t->attempt.excused_until || m->view->now_us < m->event->at_us;

	if (!is_paused || is_new_loss) {
		fail(t, m, FAILURE_STALLED, text);
		return;
	}
	t->pin.rescue = t->attempt.is_delivered = false;
	wait_until(t, m, m->view->now_us + m->view->policy->stall_us);
}

static void fail_call(struct task *t, struct move *m)
{
	m->action.notes |= NOTE_CALL_FAILED;
	if (t->step == TASK_FETCHING && has_outcome(m, KUBO_STALLED))
		stall(t, m, m->done->text);
	else
		fail(t, m, failure_of(m->done->outcome), m->done->text);
}

static void fail_for_limit(struct task *t, struct move *m)
{
	const enum fetch_limit limit = t->fetch.limit;

	assert(limit != FETCH_LIMIT_NONE);
	if (t->partial.facts.state == PARTIAL_UNKNOWN)
		t->partial.facts.state = PARTIAL_NONE;
	if (t->partial.facts.limit != limit)
		m->action.notes |= NOTE_OVERRUN;
	t->partial.facts.limit = (uint8_t)limit;
	fail(t, m, limit == FETCH_LIMIT_QUOTA ? FAILURE_QUOTA : FAILURE_NO_SPACE,
	     partial_limit_text(t, m->view->mem));
}

static enum copy_holding probed_holding(const struct task *t)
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

enum size_state {
	SIZE_EXACT,
	SIZE_STALE,    /* measured earlier; charged until it is replaced */
	SIZE_ESTIMATE, /* not charged */
};

/* The task has carried out its order.  A recursive pin also serves a direct one. */
static void settle(struct task *t, struct move *m, enum size_state size)
{
	struct copy *c = &t->copy;

	c->attempts = 0;
	c->failure = FAILURE_NONE;
	c->failing_since = 0;
	c->next_at = 0;
	c->is_estimate = size == SIZE_ESTIMATE;
	set_check(t, settled_check(t), "");
	if (c->desired)
		t->partial.left_bytes = 0;
	c->held = c->mode == PIN_DIRECT && t->pin.is_there ? probed_holding(t)
							   : holding_of_mode(c->mode);
	report(t, m, c->desired ? COPY_PINNED : COPY_UNPINNED);
	m->action.notes |= NOTE_SETTLED | (size != SIZE_EXACT ? NOTE_MEASURE : 0);
	/* Kubo keeps a block that it already has, whatever its bytes are. */
	if (c->desired && t->attempt.uploaded && !t->attempt.checked)
		m->action.notes |= NOTE_READ_BACK;
	enter(t, m, TASK_ENDED, TASK_END);
}

static void settle_with_size(struct task *t, struct move *m, uint64_t size)
{
	t->copy.size = size;
	settle(t, m, SIZE_EXACT);
}

/* ---- sizes ---- */

static void ask_size(struct task *t, struct move *m)
{
	call(t, m, TASK_SIZING,
	     (struct kubo_op){ .kind = t->copy.mode == PIN_DIRECT ? KUBO_BLOCK_STAT : KUBO_STAT });
}

/* True if the stored size cannot have been measured in the other mode.  The copy does not record
 * that mode, so a size that one block can have may be that of an earlier direct pin. */
static bool size_fits_mode(const struct task *t)
{
	if (is_raw(t))
		return t->copy.size > 0;
	return t->copy.mode != PIN_DIRECT && t->copy.size > BLOCK_BYTES_MAX;
}

/* The pin is there whether or not its size could be read. */
static void after_sizing(struct task *t, struct move *m)
{
	const bool is_exact = has_outcome(m, KUBO_OK) && (t->copy.mode == PIN_DIRECT || is_raw(t));

	if (size_fits_mode(t) && !is_exact) {
		settle(t, m, SIZE_STALE);
		return;
	}
	t->copy.size = has_outcome(m, KUBO_OK) ? m->done->size_bytes : 0;
	settle(t, m, is_exact ? SIZE_EXACT : SIZE_ESTIMATE);
}

/* ---- repairs: see repair.c ---- */

/* Whether a copy that Kubo has pinned must be read before it counts. */
static bool is_read_due(const struct task *t, const struct task_view *v)
{
	return task_is_damaged(t) || task_reads_first(t) || (v->has_corrupt && !t->attempt.checked);
}

/* A repair is otherwise silent until it ends.  The status would go on naming the obstacle of the previous
 * attempt, and the relay would send no blocks. */
static void report_resumed(struct task *t, struct move *m)
{
	switch (t->copy.failure) {
	case FAILURE_DENIED: /* those attempts are no reason to replace the copy */
		t->copy.attempts = 0;
		t->copy.failing_since = m->view->wall_us;
		break;
	case FAILURE_NO_SPACE:
	case FAILURE_UNREACHABLE:
	case FAILURE_REFUSED:
		break;
	default:
		return;
	}
	t->copy.failure = FAILURE_OTHER;
	t->copy.next_at = 0;
	t->partial.facts.limit = FETCH_LIMIT_NONE;
	set_error(t, "");
	report(t, m, COPY_ERROR);
}

static void repair(struct task *t, struct move *m)
{
	const struct task_view *v = m->view;
	const bool is_damaged = task_is_damaged(t);

	if (is_damaged && v->write_refusal) {
		fail(t, m, FAILURE_NO_SPACE, v->write_refusal);
		return;
	}
	t->attempt.to_judge = false;
	if (v->is_collecting || !(v->has_repair_slot || task_reads_first(t))) {
		wait_until(t, m, v->now_us + v->policy->retry.min_us);
		return;
	}
	if (is_damaged)
		report_resumed(t, m);
	m->action.notes |= NOTE_DIAL;
	export(t, m, TASK_REPAIRING, (enum pin_mode)t->copy.mode,
	       (struct kubo_op){ .online = is_damaged, .stall_us = v->policy->stall_us });
}

/* Fails as if for the last time, so that the planner replaces the copy now.  It is still retried. */
static void give_up(struct task *t, struct move *m, const char *why)
{
	if (t->copy.attempts < COPY_FAILED_ATTEMPTS) {
		t->copy.attempts = COPY_FAILED_ATTEMPTS - 1;
		m->action.notes |= NOTE_SCRUB;
	}
	fail(t, m, FAILURE_OTHER, why);
}

static void after_corrupt_block(struct task *t, struct move *m)
{
	m->action.notes |= NOTE_CORRUPT | NOTE_DROP;
	if (!kubo_can_drop_blocks(m->view->agent))
		give_up(t, m, "this Kubo is too old to delete a corrupt block");
	else if (m->view->drop_refusal)
		give_up(t, m, m->view->drop_refusal);
	else
		fail(t, m, FAILURE_OTHER, "waiting for Kubo to delete corrupt blocks");
}

static void after_failed_repair(struct task *t, struct move *m)
{
	if (!task_is_damaged(t) && m->done->check.block)
		mark_damaged(t, m, task_block_damage(m->done, m->view->mem));
	if (t->copy.attempts + 1 == COPY_FAILED_ATTEMPTS)
		m->action.notes |= NOTE_SCRUB;
	if (has_outcome(m, KUBO_STALLED))
		stall(t, m, "no provider sends a missing block");
	else if (has_outcome(m, KUBO_CORRUPT))
		after_corrupt_block(t, m);
	else
		fail_call(t, m);
}

static void after_repair(struct task *t, struct move *m)
{
	const bool is_damaged = task_is_damaged(t);
	/* Content that Kubo cannot export is not checked, as in a scrub. */
	const bool is_skipped =
		!is_damaged && !m->done->check.block && !has_outcome(m, KUBO_CANCELED);

	t->attempt.had_request = false;
	/* Only the last of several breaks in a row comes here, and each may have crashed Kubo. */
	if (node_trouble(m->done->outcome)) {
		if (!is_damaged)
			mark_damaged(t, m, READ_BREAKS);
		give_up(t, m, m->done->text);
		return;
	}
	t->attempt.is_intact = has_outcome(m, KUBO_OK);
	t->attempt.checked = t->attempt.is_intact || is_skipped;
	if (!t->attempt.checked) {
		after_failed_repair(t, m);
		return;
	}
	if (t->attempt.is_intact)
		m->action.notes |= NOTE_READ_WHOLE;
	if (is_damaged) {
		m->action.notes |= NOTE_REPAIRED;
		t->pin.repaired = true;
		set_check(t, CHECK_NONE, "");
	}
	begin(t, m);
}

static void on_damaged(struct task *t, struct move *m)
{
	mark_damaged(t, m, m->event->text);
	t->order.doubts_holder = false;
	t->copy.failure = FAILURE_OTHER;
	t->copy.failing_since = m->view->wall_us;
	t->copy.next_at = 0;
	t->pin.rescue = true;
	report(t, m, COPY_ERROR);
}

static void on_hurry(struct task *t, struct move *m)
{
	if (!task_is_damaged(t))
		return;
	t->pin.rescue = true;
	if (!task_step_calls(t->step))
		resume(t, m);
}

/* ---- from a direct pin to a recursive one ----
 *
 * All requests for a CID share one copy on a node, and its DAG may never arrive.  Direct requests must not depend
 * on that (rule R15).  Kubo keeps a direct pin until the recursive pin replaces it, so each attempt takes these steps:
 *
 *	pin the root directly, if it has no pin -> read and measure the root -> fetch the DAG
 *
 * Every report until the DAG is pinned then says that the node holds the root.
 */

static void take_root_of_order(struct task *t)
{
	const struct copy_use use = copy_use(&t->copy, (struct copy_need){ .mode = PIN_DIRECT });

	/* A settled copy gets a task only because its pin is in doubt. */
	t->pin.holds_root = use.counts && !copy_settled(&t->copy);
	if (!t->copy.desired || t->copy.held != HOLDS_ROOT)
		return;
	if (use.size > 0)
		t->pin.root_size = use.size;
	if (t->copy.mode == PIN_RECURSIVE) /* it would be taken for the size of the DAG */
		t->copy.size = 0;
}

static bool pins_root_first(const struct task *t)
{
	if (!t->order.root_first || t->pin.is_there)
		return false;
	if (t->copy.mode == PIN_DIRECT || is_raw(t))
		return false;
	/* A pin of the root would hide that the node has lost the DAG. */
	if (t->pin.lost || task_is_damaged(t))
		return false;
	/* A size may be that of a DAG whose blocks are still there, so that DAG gets the first attempt. */
	return t->copy.size == 0 || (!t->pin.untried && t->copy.reason != REASON_LOST);
}

static bool is_root_check_due(const struct task *t)
{
	if (!t->pin.is_there || t->attempt.root_checked || task_is_damaged(t))
		return false;
	return t->order.root_first || t->pin.holds_root;
}

/* Another probe follows, because a fetch must directly follow one. */
static void end_root_check(struct task *t, struct move *m, bool has_news)
{
	t->attempt.root_checked = true;
	if (has_news)
		report(t, m, COPY_PINNING);
	begin(t, m);
}

static void after_reading_root(struct task *t, struct move *m)
{
	const bool is_bad = (has_outcome(m, KUBO_CORRUPT) || has_outcome(m, KUBO_NOT_LOCAL)) &&
			    m->done->check.block;

	if (has_outcome(m, KUBO_OK)) {
		call(t, m, TASK_SIZING_ROOT, (struct kubo_op){ .kind = KUBO_BLOCK_STAT });
		return;
	}
	if (is_bad && has_outcome(m, KUBO_CORRUPT))
		m->action.notes |= NOTE_CORRUPT;
	if (is_bad)
		mark_damaged(t, m, task_block_damage(m->done, m->view->mem));
	end_root_check(t, m, is_bad);
}

static void after_sizing_root(struct task *t, struct move *m)
{
	const uint64_t size = has_outcome(m, KUBO_OK) ? m->done->size_bytes : t->pin.root_size;
	const bool has_news = !t->pin.holds_root || size != t->pin.root_size;

	t->pin.holds_root = true;
	t->pin.root_size = size;
	t->copy.size = 0;
	end_root_check(t, m, has_news);
}

/* ---- fetches ---- */

static void count(struct task *t, struct move *m)
{
	call(t, m, TASK_COUNTING, (struct kubo_op){ .kind = KUBO_DAG_STAT });
}

static void admit(struct task *t, struct move *m)
{
	t->fetch.is_for_root = pins_root_first(t);
	enter(t, m, TASK_ADMITTING, TASK_ASK);
}

/* Whether another request could change the outcome: it may bring origins, or allow a fetch at all. */
static bool retry_depends_on_requests(const struct task *t)
{
	if (!copy_backs_off(&t->copy))
		return false;
	return t->copy.failure == FAILURE_STALLED || owner_is_lost_found(t->order.owner);
}

static void prepare_fetch(struct task *t, struct move *m)
{
	if (m->view->is_collecting || t->partial.needs_count)
		t->attempt.is_whole = false;
	if (m->view->is_collecting) /* a collection waits for all fetches to end */
		queue(t, m);
	else if (t->partial.needs_count)
		count(t, m);
	else if (retry_depends_on_requests(t))
		enter(t, m, TASK_REFRESHING, TASK_ASK);
	else
		admit(t, m);
}

static void take_limit(struct task *t, enum fetch_limit limit)
{
	t->fetch = (struct task_fetch){ .limit = limit, .is_for_root = t->fetch.is_for_root };
	if (limit != FETCH_LIMIT_NONE || t->partial.facts.limit == FETCH_LIMIT_NONE ||
	    t->fetch.is_for_root)
		return;
	t->partial.facts.limit = FETCH_LIMIT_NONE;
	clear_failure(t);
}

static void fetch(struct task *t, struct move *m)
{
	const struct task_view *v = m->view;
	const bool is_limited = t->fetch.limit != FETCH_LIMIT_NONE;
	char *over = t->pin.hidden ? arena_new_array(v->mem, char, KUBO_NAME_MAX + 1) : NULL;

	if (over)
		pin_name_over(v->pin_name, t->pin.hidden, over);
	if (!is_limited)
		m->action.notes |= NOTE_DIAL;
	t->attempt.told_pinning = t->attempt.checked = t->attempt.is_intact = false;
	call(t, m, TASK_FETCHING,
	     (struct kubo_op){ .kind = KUBO_PIN_ADD,
			       .type = partial_wants_dag(t) ? KUBO_RECURSIVE : KUBO_DIRECT,
			       .name = over ? over : v->pin_name,
			       .local_only = is_limited || owner_is_lost_found(t->order.owner),
			       .stall_us = v->policy->stall_us });
	t->call.grows = true; /* until a look tells otherwise */
	t->call.weigh_at = v->now_us + v->policy->patience_us;
	t->call.used_before = v->used_bytes;
	t->call.walked_before = v->walked;
}

/* A count reads every block, so it is not repeated with each retry of one order. */
static bool is_known_unfinished(const struct task *t)
{
	return t->partial.facts.limit != FETCH_LIMIT_NONE && t->copy.state_gen == t->copy.gen &&
	       !copy_was_held(&t->copy);
}

/* A limit comes before a full disk, because content that exceeds its quota must not move on to the next node. */
static void after_admission(struct task *t, struct move *m)
{
	const bool is_limited = m->event->limit != FETCH_LIMIT_NONE;
	/* A pin of blocks that are there needs little space. */
	const bool lacks_space = m->view->write_refusal && !t->pin.untried;
	const bool may_lack_blocks = !t->attempt.is_whole && partial_wants_dag(t) && !is_raw(t);

	t->attempt.is_whole = false;
	take_limit(t, m->event->limit);
	if (is_limited && (lacks_space || (may_lack_blocks && is_known_unfinished(t))))
		fail_for_limit(t, m);
	else if (lacks_space)
		fail(t, m, FAILURE_NO_SPACE, m->view->write_refusal);
	else if (is_limited && may_lack_blocks)
		count(t, m);
	else
		fetch(t, m);
}

/* A limit has stopped it, it is to be judged, or its slot was needed. */
static void after_cancel(struct task *t, struct move *m)
{
	if (t->fetch.is_stopped && !t->attempt.to_judge)
		begin(t, m);
	else if (t->attempt.to_judge || (m->view->write_refusal && !t->pin.untried))
		queue(t, m);
	else
		stall(t, m,
		      m->done->progress.nodes > 0
			      ? "fetch stalled: no more blocks were received"
			      : "fetch stalled: no provider sent the first block");
}

/* The last progress of a fetch tells the bytes of all blocks, each once, as dag/stat would; only where it tells none
 * (direct pins, Kubo before 0.40) the size is asked for. */
static void after_pinning(struct task *t, struct move *m)
{
	/* Kubo does not check the blocks that it has, so a fetch alone proves no repair. */
	if (is_read_due(t, m->view) || (t->attempt.fetched && t->pin.anchored))
		begin(t, m);
	else if (t->attempt.fetched && m->done->progress.bytes > 0)
		settle_with_size(t, m, m->done->progress.bytes);
	else
		ask_size(t, m);
}

static void after_missing_root(struct task *t, struct move *m)
{
	if (owner_is_lost_found(t->order.owner))
		fail(t, m, FAILURE_INVALID,
		     "its blocks are gone, and an entry of " LOST_FOUND " is never fetched");
	else if (t->fetch.limit != FETCH_LIMIT_NONE)
		fail_for_limit(t, m);
	else
		fail_call(t, m);
}

/* A first fetch is counted, because a limit may be the better explanation. */
static void after_full_disk(struct task *t, struct move *m)
{
	if (!t->partial.needs_count || copy_was_held(&t->copy) || task_is_damaged(t)) {
		fail_call(t, m);
		return;
	}
	m->action.notes |= NOTE_CALL_FAILED;
	t->fetch.has_filled_disk = true;
	set_error(t, m->done->text);
	count(t, m);
}

static void after_fetch(struct task *t, struct move *m)
{
	const bool is_pinned = has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_ALREADY_PINNED);
	const bool lacks_block = has_outcome(m, KUBO_NOT_LOCAL) || has_outcome(m, KUBO_CORRUPT) ||
				 has_outcome(m, KUBO_STALLED);

	if (t->fetch.is_for_root && is_pinned) {
		begin(t, m);
		return;
	}
	if (lacks_block && !partial_wants_dag(t)) /* also under an anchor */
		t->pin.holds_root = false;
	t->attempt.fetched = has_outcome(m, KUBO_OK);
	t->attempt.walked = t->attempt.fetched && m->done->progress.nodes > 0;
	t->attempt.fetched_bytes =
		t->attempt.fetched && t->copy.mode != PIN_DIRECT ? m->done->progress.bytes : 0;
	if (has_outcome(m, KUBO_CORRUPT)) /* that block may belong to no copy */
		m->action.notes |= NOTE_CORRUPT | NOTE_DROP;
	if (is_pinned)
		after_pinning(t, m);
	else if (has_outcome(m, KUBO_CANCELED))
		after_cancel(t, m);
	else if (has_outcome(m, KUBO_NOT_LOCAL))
		after_missing_root(t, m);
	else if (has_outcome(m, KUBO_DISK_FULL))
		after_full_disk(t, m);
	else
		fail_call(t, m);
}

static void after_count(struct task *t, struct move *m)
{
	t->partial = partial_counted(t, m->done);
	t->attempt.is_whole = has_outcome(m, KUBO_OK) && !t->fetch.has_filled_disk;
	if (t->attempt.is_whole)
		begin(t, m);
	else
		enter(t, m, TASK_READMITTING, TASK_ASK);
}

static void after_readmission(struct task *t, struct move *m)
{
	const bool has_filled_disk = t->fetch.has_filled_disk;

	take_limit(t, m->event->limit);
	if (t->fetch.limit == FETCH_LIMIT_NONE && !has_filled_disk)
		begin(t, m);
	else if (!has_outcome(m, KUBO_NOT_LOCAL) &&
		 copy_was_held(&t->copy)) /* its blocks may all be there */
		fail_call(t, m);
	else if (t->fetch.limit != FETCH_LIMIT_NONE)
		fail_for_limit(t, m);
	else
		fail(t, m, FAILURE_NO_SPACE,
		     (const char *)arena_copy(m->view->mem, t->copy.error).ptr);
}

/* ---- holders: see holders.h ----
 *
 * Each step follows a probe, and is followed by another:
 *
 *	an adopted pin:            seek our holder -> pin it
 *	a removal or a direct pin: seek the holder of each store -> is it ours? -> pre-unpin check -> unpin it
 */

static bool wants_dag(const struct task *t)
{
	return t->copy.desired && t->copy.mode != PIN_DIRECT;
}

static void call_holder(struct task *t, struct move *m, enum task_step step, struct slice store_id,
			struct kubo_op op)
{
	struct cid holder;
	const bool exists = root_block_holder(store_id, &t->cid, &holder);

	assert(exists);
	op.cid = arena_printf(m->view->mem, "%s", cid_string(&holder).text);
	op.type = KUBO_RECURSIVE;
	call(t, m, step, op);
}

/* A long inline CID leaves no room for one. */
static bool can_have_holder(const struct task *t, const struct move *m)
{
	return root_block_holder(slice_str(m->view->store_id), &t->cid, &(struct cid){ 0 });
}

/* Whether a migration owns this very pin is asked later, so that it does not slow the migration. */
static bool lacks_holder(const struct task *t, const struct move *m)
{
	if (!t->copy.adopted || !wants_dag(t) || t->attempt.is_held ||
	    m->view->policy->take_adopted)
		return false;
	return (!t->order.is_migrated || t->order.doubts_holder) && can_have_holder(t, m);
}

static void seek_own_holder(struct task *t, struct move *m)
{
	call_holder(t, m, TASK_SEEKING_HOLDER, slice_str(m->view->store_id),
		    (struct kubo_op){ .kind = KUBO_PIN_LS });
}

/* Empty when all were sought. */
static struct slice store_to_seek(const struct task *t, const struct move *m)
{
	if (wants_dag(t) || !can_have_holder(t, m))
		return SLICE_LIT("");
	if (t->copy.desired && (t->order.keeps_dag || is_raw(t)))
		return SLICE_LIT("");
	return store_ids_at(m->view->holder_stores, t->attempt.n_sought);
}

static void seek_surplus_holder(struct task *t, struct move *m)
{
	call_holder(t, m, TASK_SEEKING_HOLDER, store_to_seek(t, m),
		    (struct kubo_op){ .kind = KUBO_PIN_LS });
}

static void pass_holder(struct task *t, struct move *m)
{
	t->attempt.n_sought++;
	begin(t, m);
}

static void after_seeking_own(struct task *t, struct move *m)
{
	t->attempt.is_held = has_outcome(m, KUBO_OK);
	if (t->attempt.is_held)
		begin(t, m);
	else
		call_holder(t, m, TASK_HOLDING, slice_str(m->view->store_id),
			    (struct kubo_op){ .kind = KUBO_PIN_ADD,
					      .name = arena_printf(m->view->mem,
								   "%s" PIN_NAME_HOLDER,
								   m->view->pin_name),
					      .local_only = true,
					      .stall_us = m->view->policy->stall_us });
}

static void after_seeking_surplus(struct task *t, struct move *m)
{
	if (!has_outcome(m, KUBO_OK) || !pin_name_is_holder(m->done->pin.name)) {
		pass_holder(t, m);
		return;
	}
	t->attempt.has_holder = true;
	t->pin.probed = KUBO_RECURSIVE;
	if (pin_name_is(m->view->pin_name, PIN_NAME_HOLDER, m->done->pin.name))
		enter(t, m, TASK_CHECKING, TASK_ASK);
	else
		enter(t, m, TASK_IDENTIFYING, TASK_ASK);
}

static void after_seeking(struct task *t, struct move *m)
{
	if (!has_outcome(m, KUBO_OK) && !has_outcome(m, KUBO_NOT_PINNED))
		fail_call(t, m);
	else if (wants_dag(t))
		after_seeking_own(t, m);
	else
		after_seeking_surplus(t, m);
}

/* The walk of the holder's pin/add is the first to show whether an adopted pin has its blocks. */
static void after_holding(struct task *t, struct move *m)
{
	const bool is_broken = has_outcome(m, KUBO_NOT_LOCAL) || has_outcome(m, KUBO_CORRUPT);

	if (has_outcome(m, KUBO_OK)) {
		t->attempt.is_held = true;
		begin(t, m);
	} else if (is_broken) {
		t->order.doubts_holder = false;
		mark_damaged(t, m, "a block is missing or corrupt");
		fail(t, m, FAILURE_OTHER, m->done->text);
	} else if (t->order.doubts_holder) {
		m->action.notes |= NOTE_NOT_HELD;
		enter(t, m, TASK_ENDED, TASK_END);
	} else {
		fail_call(t, m);
	}
}

/* An inventory check may have changed the list of stores since the seek. */
static void release_holder(struct task *t, struct move *m)
{
	const struct slice store_id = store_to_seek(t, m);

	if (store_id.len > 0)
		call_holder(t, m, TASK_RELEASING, store_id,
			    (struct kubo_op){ .kind = KUBO_PIN_RM });
	else
		begin(t, m);
}

static void after_releasing(struct task *t, struct move *m)
{
	if (has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_NOT_PINNED))
		pass_holder(t, m);
	else
		fail_call(t, m);
}

/* The copy is settled, so there is nothing to report. */
static void after_probe_to_hold(struct task *t, struct move *m)
{
	t->copy.adopted = !found_our_pin(m);
	if (!lacks_holder(t, m))
		enter(t, m, TASK_ENDED, TASK_END);
	else if (t->order.is_migrated)
		enter(t, m, TASK_IDENTIFYING, TASK_ASK);
	else
		seek_own_holder(t, m);
}

static void after_identifying_to_hold(struct task *t, struct move *m)
{
	if (m->event->yes)
		enter(t, m, TASK_ENDED, TASK_END);
	else
		seek_own_holder(t, m);
}

/* ---- removals ---- */

/* Only a pin that Kubo has just listed is checked, so a refusal can report it as pinned. */
static void check_removal(struct task *t, struct move *m)
{
	if (found_our_pin(m))
		hide_pin(t, pin_name_hidden(m->view->pin_name, m->done->pin.name));
	enter(t, m, TASK_CHECKING, TASK_ASK);
}

/* Our pin is gone.  The user's own that it hid, if any, comes back. */
static void after_unpinning(struct task *t, struct move *m)
{
	if (!t->pin.owed) {
		settle(t, m, SIZE_EXACT);
		return;
	}
	call(t, m, TASK_RESTORING,
	     (struct kubo_op){ .kind = KUBO_PIN_ADD,
			       .type = KUBO_DIRECT,
			       .name = t->pin.hidden,
			       .stall_us = m->view->policy->stall_us });
}

static void after_probe_to_remove(struct task *t, struct move *m)
{
	const bool is_absent = has_outcome(m, KUBO_NOT_PINNED);

	if ((is_absent || has_outcome(m, KUBO_OK)) && store_to_seek(t, m).len > 0) {
		seek_surplus_holder(t, m);
		return;
	}
	if (has_outcome(m, KUBO_OK)) {
		if (found_our_pin(m) || m->view->policy->take_adopted)
			check_removal(t, m);
		else
			enter(t, m, TASK_IDENTIFYING, TASK_ASK);
		return;
	}
	/* pin/rm would take a direct pin too, which may be the user's own. */
	if (is_absent && t->pin.probed == KUBO_RECURSIVE) {
		probe(t, m, KUBO_DIRECT);
		return;
	}
	/* This cancels a fetch, which may still end.  With the size of an earlier pin, the inventory check
	 * would take that for a new pin. */
	if (is_absent && t->copy.state == COPY_PINNING)
		t->copy.size = 0;
	/* What a user pins now is not ours to remove.  A deny list of Kubo has refused the fetch as well. */
	if (is_absent || (kubo_is_blocked(m->done->text) && !copy_was_held(&t->copy)))
		after_unpinning(t, m);
	else
		fail_call(t, m);
}

static void after_identification(struct task *t, struct move *m)
{
	if (wants_dag(t)) {
		after_identifying_to_hold(t, m);
	} else if (m->event->yes) {
		check_removal(t, m);
	} else if (t->attempt.has_holder) {
		pass_holder(t, m);
	} else {
		t->copy.adopted = true;
		settle(t, m, SIZE_EXACT);
	}
}

/* The report makes a planner decide again (R9). */
static void keep_pin(struct task *t, struct move *m)
{
	const bool has_only_root =
		t->pin.probed == KUBO_DIRECT && t->copy.mode != PIN_DIRECT && !is_raw(t);
	const bool size_is_of_other_mode =
		t->copy.held == HOLDS_ROOT ? probed_holding(t) == HOLDS_DAG : has_only_root;

	t->copy.next_at = 0;
	if (size_is_of_other_mode)
		t->copy.size = 0;
	t->copy.held = probed_holding(t);
	report(t, m, COPY_PINNED);
	enter(t, m, TASK_ENDED, TASK_END);
}

static void after_check(struct task *t, struct move *m)
{
	if (m->event->yes && t->attempt.has_holder) {
		release_holder(t, m);
	} else if (m->event->yes) {
		/* It is set before the call, because a new order may arrive before the answer. */
		t->pin.owed = t->pin.hidden != NULL;
		t->pin.was_pinned &= !t->copy.desired;
		call(t, m, t->copy.desired ? TASK_NARROWING : TASK_REMOVING,
		     (struct kubo_op){ .kind = KUBO_PIN_RM });
	} else if (t->copy.desired) {
		t->order.keeps_dag = true;
		begin(t, m);
	} else {
		keep_pin(t, m);
	}
}

static void after_removal(struct task *t, struct move *m)
{
	if (has_outcome(m, KUBO_OK))
		m->action.notes |= NOTE_FREED;
	if (has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_NOT_PINNED))
		after_unpinning(t, m);
	else
		fail_call(t, m);
}

static void after_restoring(struct task *t, struct move *m)
{
	if (has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_ALREADY_PINNED))
		settle(t, m, SIZE_EXACT);
	else
		fail_call(t, m); /* comes back here */
}

/* ---- from a recursive pin to a direct one ----
 *
 * Kubo refuses a direct pin over a recursive one, so the recursive pin must go first.  Meanwhile a temporary
 * pin, the anchor, protects the root block:
 *
 *	pin the anchor -> pre-unpin check -> pin/rm -> pin the root as usual -> unpin the anchor
 *
 * After a crash the inventory check finds the anchor, and it is removed like any stray.
 */

static bool is_inline(const struct cid *cid)
{
	return cid_multihash(cid).ptr[0] == 0;
}

static bool is_narrowing_due(const struct task *t)
{
	struct cid anchor;

	if (t->copy.mode != PIN_DIRECT || t->order.keeps_dag || is_raw(t))
		return false;
	return is_inline(&t->cid) || root_block_anchor(&t->cid, 0, &anchor);
}

static void call_anchor(struct task *t, struct move *m, enum task_step step, struct kubo_op op)
{
	struct cid anchor;
	bool exists;

	if (t->pin.anchor_nonce == 0)
		t->pin.anchor_nonce = rand_u64(m->view->rand);
	exists = root_block_anchor(&t->cid, t->pin.anchor_nonce, &anchor);
	assert(exists);
	op.cid = arena_printf(m->view->mem, "%s", cid_string(&anchor).text);
	call(t, m, step, op);
}

static void narrow(struct task *t, struct move *m)
{
	if (t->pin.anchored || is_inline(&t->cid))
		check_removal(t, m);
	else
		call_anchor(t, m, TASK_ANCHORING,
			    (struct kubo_op){ .kind = KUBO_PIN_ADD,
					      .type = KUBO_RECURSIVE,
					      .name = m->view->pin_name,
					      .stall_us = m->view->policy->patience_us });
}

/* Each step is followed by a probe.  If one fails, the pin that is there still serves the request. */
static void after_narrowing_step(struct task *t, struct move *m)
{
	const bool is_anchoring = t->step == TASK_ANCHORING;

	if (is_anchoring)
		t->pin.anchored = has_outcome(m, KUBO_OK);
	t->order.keeps_dag |=
		!has_outcome(m, KUBO_OK) && (is_anchoring || !has_outcome(m, KUBO_NOT_PINNED));
	begin(t, m);
}

/* ---- the probe of a wanted copy ---- */

static bool has_ordered_pin(const struct task *t)
{
	return t->pin.is_there &&
	       t->pin.probed >= (t->copy.mode == PIN_DIRECT ? KUBO_DIRECT : KUBO_RECURSIVE);
}

/* An upload pins before its request is stored.  Its size is noted only for a moment, and not across a
 * restart, but a pin of ours that neither the store nor this task knows of also shows it. */
static bool is_upload(const struct task *t, const struct move *m)
{
	if (t->attempt.fetched || t->copy.state == COPY_PINNED)
		return false;
	return !t->copy.adopted || m->event->known_size > 0 || t->attempt.uploaded;
}

/* Counts the walk of a new pin as its read-back.  True if the node's setting must be read first. */
static bool judge_walk(struct task *t, const struct move *m)
{
	const bool is_due = (t->attempt.uploaded || is_read_due(t, m->view)) && !task_is_damaged(t);
	const enum hash_verdict verdict =
		t->attempt.walked && is_due ? m->view->hashes : HASHES_UNCHECKED;

	t->attempt.walked = false;
	if (verdict == HASHES_CHECKED)
		t->attempt.checked = t->attempt.is_intact = true;
	return verdict == HASHES_ASK_AGAIN;
}

static void after_judging_walk(struct task *t, struct move *m)
{
	t->attempt.checked = t->attempt.is_intact = m->view->hashes != HASHES_UNCHECKED;
	begin(t, m);
}

static void after_finding(struct task *t, struct move *m)
{
	const uint64_t size =
		m->event->known_size > 0 ? m->event->known_size : t->attempt.fetched_bytes;

	t->copy.adopted = !found_our_pin(m);
	t->attempt.uploaded = is_upload(t, m);
	t->attempt.walked |= m->event->was_walked;
	if (!t->copy.adopted && m->done->pin.type == KUBO_RECURSIVE && is_narrowing_due(t)) {
		narrow(t, m);
	} else if (t->pin.anchored) {
		t->pin.anchored = false; /* now, because a new order discards the answer */
		call_anchor(t, m, TASK_UNANCHORING, (struct kubo_op){ .kind = KUBO_PIN_RM });
	} else if (store_to_seek(t, m).len > 0) {
		seek_surplus_holder(t, m);
	} else if (judge_walk(t, m)) {
		call(t, m, TASK_JUDGING_WALK, (struct kubo_op){ .kind = KUBO_HASH_ON_READ });
	} else if (task_is_damaged(t)) {
		enter(t, m, TASK_SCREENING, TASK_ASK);
	} else if (is_read_due(t, m->view)) {
		repair(t, m);
	} else if (lacks_holder(t, m)) {
		if (size > 0) /* only this probe hears of it */
			t->attempt.fetched_bytes = size;
		seek_own_holder(t, m);
	} else if (t->copy.mode != PIN_DIRECT && size > 0) {
		settle_with_size(t, m, size);
	} else if (t->copy.mode != PIN_DIRECT && size_fits_mode(t)) {
		settle(t, m, SIZE_STALE);
	} else {
		ask_size(t, m);
	}
}

static void after_missing(struct task *t, struct move *m)
{
	const bool is_theirs = t->pin.is_there && !found_our_pin(m);

	if (is_theirs || !t->pin.owed)
		hide_pin(t, is_theirs && !m->view->policy->take_adopted ? m->done->pin.name : NULL);
	t->copy.adopted = false;
	if (!t->pin.is_there && !t->pin.anchored)
		t->pin.holds_root = t->attempt.root_checked = false;
	if (t->pin.was_pinned) {
		t->pin.was_pinned = false;
		t->pin.lost = true;
		t->pin.missing = !task_is_damaged(t);
		m->action.notes |= NOTE_LOST;
		report(t, m, COPY_QUEUED);
	}
	enter(t, m, TASK_SCREENING, TASK_ASK);
}

static void after_probe_to_pin(struct task *t, struct move *m)
{
	if (t->order.doubts_mode && !found_our_pin(m)) {
		enter(t, m, TASK_ENDED, TASK_END);
		return;
	}
	t->order.doubts_mode = false;
	t->pin.is_there = has_outcome(m, KUBO_OK);
	judge_untried(t);
	t->order.doubts_holder &= has_ordered_pin(t);
	if (t->order.doubts_holder)
		after_probe_to_hold(t, m);
	else if (has_ordered_pin(t))
		after_finding(t, m);
	else if (!t->pin.is_there && !has_outcome(m, KUBO_NOT_PINNED))
		fail_call(t, m);
	else if (t->pin.probed == KUBO_RECURSIVE && !m->event->lacks_direct_pin)
		probe(t, m, KUBO_DIRECT); /* our pin would replace the user's own */
	else
		after_missing(t, m);
}

/* The deny list says nothing of it any more: what failed for it, as if it had never been tried. */
static void allow(struct task *t, struct move *m)
{
	t->attempt.to_judge = false;
	if (t->copy.failure == FAILURE_DENIED) {
		clear_failure(t);
		report(t, m, COPY_QUEUED);
	}
	queue(t, m);
}

static void after_screening(struct task *t, struct move *m)
{
	if (m->event->text)
		fail(t, m, FAILURE_DENIED, m->event->text);
	else if (has_ordered_pin(t))
		repair(t, m);
	else if (t->attempt.to_judge)
		allow(t, m);
	else if (is_root_check_due(t))
		export(t, m, TASK_READING_ROOT, PIN_DIRECT, (struct kubo_op){ 0 });
	else
		prepare_fetch(t, m);
}

/* ---- running calls ---- */

static void advance(struct task *t, const struct move *m, struct kubo_progress progress)
{
	if (progress.nodes <= t->fetch.seen.nodes && progress.bytes <= t->fetch.seen.bytes)
		return;
	t->fetch.seen = progress;
	t->fetch.seen_at = m->view->now_us;
}

/* A repair that waits for a block which may have been imported is restarted.  It then reads everything
 * again, so it first stands still for as long as it has read. */
static void on_progress(struct task *t, struct move *m)
{
	struct task_call *c = &t->call;
	const int64_t now_us = m->view->now_us;

	if (t->step == TASK_FETCHING) {
		advance(t, m, m->event->progress);
		return;
	}
	if (m->event->progress.bytes != c->progress.bytes)
		c->grown_at = now_us;
	c->progress = m->event->progress;
	if (c->has_news && now_us - c->grown_at >= REPAIR_STILL_US + (c->grown_at - c->started_at))
		restart(t, m);
}

static void set_patient(struct task *t, bool is_patient)
{
	t->call.is_patient = is_patient;
	t->call.holds_slot = !is_patient;
}

/* Moves a fetch that got nothing lately out of the slots, and one that gets something again into
 * them.  One that has lent its slot stays outside as long as it goes on. */
static void on_weighed(struct task *t, const struct move *m)
{
	const bool grows = m->event->progress.nodes != t->call.progress.nodes;
	const int64_t now_us = m->view->now_us;

	if (m->event->yes) {
		t->call.grown_at = grows ? now_us : t->call.grown_at;
		if (grows != t->call.grows)
			set_patient(t, !grows);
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
		cancel(t, m);
	} else if (t->step == TASK_WAITING && t->partial.facts.limit == FETCH_LIMIT_NONE) {
		resume(t, m);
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

/* A call that waits for blocks does not notice when Kubo's dag/import stores them.  A probe may have missed an
 * upload's pin. */
static void on_imported(struct task *t, struct move *m)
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
		resume(t, m);
	else if (t->step == TASK_REPAIRING || t->step == TASK_FETCHING)
		t->call.has_news = t->step == TASK_FETCHING || task_is_damaged(t);
	else if (t->step == TASK_COUNTING)
		t->call.is_obsolete |= is_whole;
	if (t->step == TASK_FETCHING && (is_whole || has_waited_long(t, m->view->now_us)))
		restart(t, m);
}

/* A first attempt that postpones a collection is reported, so that its owner knows before it fails. */
static void on_unprotected(struct task *t, struct move *m)
{
	if (t->copy.attempts > 0 || !partial_is_growing(t) || partial_may_be_protected(t, m->view))
		return;
	t->partial = partial_with_blocks(t->partial, t->fetch.seen.bytes);
	report(t, m, COPY_PINNING);
}

/* ---- the end of a call ---- */

/* True if nothing was learned of the CID: the node was not to be had.  A call that breaks off
 * each time while the node answers others (a proxy that will not pass it, a CID that a daemon
 * dies of) has failed like any other.  That the node could say whether it has a pin tells nothing
 * of that, that more blocks came than ever before does. */
static bool broke_off(struct task *t, struct move *m, bool came_further)
{
	const bool is_trouble = node_trouble(m->done->outcome);

	if (came_further || (!only_looks(t) && !is_trouble))
		t->troubles = 0;
	if (!is_trouble)
		return false;
	m->action.notes |= NOTE_TROUBLE;
	t->troubles = (t->troubles + 1) % TROUBLES_MAX;
	return t->troubles > 0;
}

/* An older Kubo makes pin calls wait for our own listing, which is not the content's fault. */
static bool is_excused(const struct task *t, const struct move *m)
{
	const bool is_stalled = has_outcome(m, KUBO_STALLED);

	if (t->call.is_obsolete || (is_stalled && t->call.has_news))
		return true;
	if (!is_stalled && !has_outcome(m, KUBO_TIMED_OUT))
		return false;
	return m->view->is_listing && kubo_listing_blocks_pins(m->view->agent);
}

static void end_fetch(struct task *t, const struct move *m)
{
	advance(t, m, m->done->progress);
	if (partial_wants_dag(t) && has_outcome(m, KUBO_CANCELED) && !t->fetch.is_stopped)
		t->fetch.was_interrupted = partial_is_growing(t);
	t->partial = partial_fetched(t, m->done, m->view);
}

static void after_probe(struct task *t, struct move *m)
{
	if (t->copy.desired)
		after_probe_to_pin(t, m);
	else
		after_probe_to_remove(t, m);
}

static void on_done(struct task *t, struct move *m)
{
	static void (*const after[TASK_STEPS])(struct task *, struct move *) = {
		[TASK_PROBING] = after_probe,
		[TASK_FETCHING] = after_fetch,
		[TASK_SIZING] = after_sizing,
		[TASK_COUNTING] = after_count,
		[TASK_JUDGING_WALK] = after_judging_walk,
		[TASK_REPAIRING] = after_repair,
		[TASK_READING_ROOT] = after_reading_root,
		[TASK_SIZING_ROOT] = after_sizing_root,
		[TASK_ANCHORING] = after_narrowing_step,
		[TASK_NARROWING] = after_narrowing_step,
		[TASK_UNANCHORING] = after_narrowing_step,
		[TASK_SEEKING_HOLDER] = after_seeking,
		[TASK_HOLDING] = after_holding,
		[TASK_RELEASING] = after_releasing,
		[TASK_REMOVING] = after_removal,
		[TASK_RESTORING] = after_restoring,
	};
	const uint64_t furthest = t->partial.furthest.nodes;

	assert(task_step_calls(t->step));
	if (t->step == TASK_FETCHING)
		end_fetch(t, m);
	if (!only_looks(t))
		t->pin.listings_before = m->view->listings;
	if (broke_off(t, m, t->partial.furthest.nodes > furthest) || is_excused(t, m))
		queue(t, m);
	else
		after[t->step](t, m);
	assert(m->action.verb != TASK_STAY);
}

/* ---- orders ---- */

static void take_requests(struct task *t, const struct bus_msg *msg)
{
	struct task_order *order = &t->order;

	task_order_free(order);
	order->owner = heap_text(msg->owner);
	order->asked_at = msg->asked_at;
	order->read_first = msg->read_first;
	order->root_first = msg->root_first;
	order->is_migrated = msg->is_migrated;
	order->origins = (struct slice_list){ .at = xcalloc(msg->origins.n, sizeof(struct slice)),
					      .n = msg->origins.n };
	for (size_t i = 0; i < msg->origins.n; i++)
		order->origins.at[i] = heap_text(msg->origins.at[i]);
}

/* The assignment is already in progress.  A newer request may add origins that have the missing blocks. */
static void on_same_order(struct task *t, struct move *m, const struct bus_msg *msg)
{
	const bool is_root_new = msg->root_first && !t->order.root_first && !t->pin.holds_root;

	/* A report from a clock that was ahead would otherwise hide all later ones. */
	if (msg->copy.stamp > t->copy.stamp)
		t->copy.stamp = msg->copy.stamp;
	if (msg->asked_at <= t->order.asked_at)
		return;
	take_requests(t, msg);
	if (t->step == TASK_FETCHING && is_root_new)
		restart(t, m);
	else if (t->step == TASK_FETCHING)
		m->action.notes |= NOTE_DIAL;
	else if (!task_step_calls(t->step))
		queue(t, m);
	else if (t->step == TASK_REPAIRING && !t->attempt.had_request)
		t->call.has_news = t->attempt.had_request = task_is_damaged(t);
}

/* The store may have missed reports of ours, so the newer observed half stays.  The back-off belongs to the order that
 * failed: a new one (a retry that was asked for, a removal) does not wait for it.  Of the checks, only damage lasts. */
static void take_copy(struct task *t, const struct bus_msg *msg)
{
	const struct copy own = t->copy;
	const bool is_newer = msg->copy.stamp >= t->copy.stamp;

	if (is_newer)
		t->copy = msg->copy;
	else
		copy_merge(&t->copy, &msg->copy);
	t->copy.peer_no = msg->peer_no;
	t->copy.size = copy_measured_size(&t->copy);
	t->copy.is_estimate = false;
	if (t->copy.state_gen != t->copy.gen)
		t->copy.next_at = 0;
	t->copy.error = own.error;
	t->copy.finding = own.finding;
	if (is_newer) {
		const bool is_damaged = copy_is_damaged(&msg->copy);

		t->copy.check = is_damaged ? CHECK_DAMAGED : CHECK_NONE;
		set_text(&t->copy.finding, is_damaged ? msg->copy.finding : (struct slice){ 0 });
		set_text(&t->copy.error, msg->copy.error);
	}
	if (t->partial.facts.state == PARTIAL_UNKNOWN)
		t->partial.facts = t->copy.partial;
}

static void on_new_order(struct task *t, struct move *m, const struct bus_msg *msg)
{
	const bool may_take_long = t->step == TASK_FETCHING || t->step == TASK_REPAIRING ||
				   t->step == TASK_COUNTING || t->step == TASK_HOLDING;

	if (msg->copy.mode > t->copy.mode) /* a missing recursive pin is no loss then */
		t->pin.was_pinned = false;
	t->pin.was_pinned |= copy_state(&msg->copy) == COPY_PINNED;
	take_copy(t, msg);
	task_order_free(&t->order);
	t->order = (struct task_order){ 0 };
	take_requests(t, msg);
	end_attempt(t);
	take_root_of_order(t);
	judge_untried(t);
	t->pin.missing &= t->copy.desired && !task_is_damaged(t);
	t->pin.rescue &= t->copy.desired;
	if (!task_step_calls(t->step)) {
		queue(t, m);
		return;
	}
	t->call.is_obsolete = true; /* what runs ends first, then the new order is looked at */
	t->call.has_news = task_is_damaged(t);
	if (may_take_long && !t->copy.desired)
		cancel(t, m);
}

/* A worker that knows a newer generation answers with it (R4).  A state of an older generation
 * says nothing of this one: as long as it waits, it is queued. */
static void on_assigned(struct task *t, struct move *m)
{
	const struct bus_msg *msg = m->event->msg;
	const bool is_new = !t->order.owner.ptr;

	if (is_new || m->event->at_us != 0)
		t->waits_since = m->event->at_us != 0 ? m->event->at_us : m->view->now_us;
	if (is_new || msg->copy.gen > t->copy.gen)
		on_new_order(t, m, msg);
	else if (msg->copy.gen == t->copy.gen)
		on_same_order(t, m, msg);
	else
		report(t, m, copy_state(&t->copy));
}

/* What is there already stays, so a probe comes first. */
static void on_judge(struct task *t, struct move *m)
{
	t->attempt.to_judge = true;
	if (task_step_calls(t->step))
		cancel(t, m);
	else
		queue(t, m);
}

static void dispatch(struct task *t, struct move *m, const struct task_event *e)
{
	switch (e->kind) {
	case EVENT_ASSIGNED:
		on_assigned(t, m);
		break;
	case EVENT_TURN:
		begin(t, m);
		break;
	case EVENT_REQUEUE:
		queue(t, m);
		break;
	case EVENT_RESUME:
		resume(t, m);
		break;
	case EVENT_RETRY_AT:
		wait_until(t, m, e->at_us);
		break;
	case EVENT_DONE:
		on_done(t, m);
		break;
	case EVENT_SCREENED:
		after_screening(t, m);
		break;
	case EVENT_REFRESHED:
		if (e->msg)
			take_requests(t, e->msg);
		admit(t, m);
		break;
	case EVENT_ADMITTED:
		(t->step == TASK_ADMITTING ? after_admission : after_readmission)(t, m);
		break;
	case EVENT_IDENTIFIED:
		after_identification(t, m);
		break;
	case EVENT_CHECKED:
		after_check(t, m);
		break;
	case EVENT_CONFIRMING:
		enter(t, m, TASK_CONFIRMING, TASK_STAY);
		break;
	case EVENT_FAILED:
		fail(t, m, FAILURE_OTHER, e->text);
		break;
	case EVENT_PROGRESS:
		on_progress(t, m);
		break;
	case EVENT_WEIGHED:
		on_weighed(t, m);
		break;
	case EVENT_LASTS:
		t->attempt.told_pinning = true;
		report(t, m, COPY_PINNING);
		break;
	case EVENT_LEND:
		set_patient(t, true);
		break;
	case EVENT_ALLOWANCE:
		t->call.allowance = e->bytes;
		t->call.allowance_at = m->view->now_us;
		break;
	case EVENT_MEASURED:
		t->partial = partial_measured(t, m->view);
		break;
	case EVENT_CANCEL:
		t->call.is_obsolete |= e->restarts;
		t->fetch.is_stopped |= e->is_stopped;
		cancel(t, m);
		break;
	case EVENT_IMPORTED:
		on_imported(t, m);
		break;
	case EVENT_JUDGE:
		on_judge(t, m);
		break;
	case EVENT_DOUBT_MODE:
		t->order.doubts_mode = true;
		break;
	case EVENT_DOUBT_HOLDER:
		t->order.doubts_holder = true;
		queue(t, m);
		break;
	case EVENT_NOT_LISTED:
		t->pin.rescue = true;
		t->pin.missing = e->yes && !task_is_damaged(t);
		break;
	case EVENT_DAMAGED:
		on_damaged(t, m);
		break;
	case EVENT_HURRY:
		on_hurry(t, m);
		break;
	case EVENT_PROTECTED:
		t->partial.mfs_refused = !e->yes;
		break;
	case EVENT_UNPROTECTED:
		on_unprotected(t, m);
		break;
	case EVENT_DELETED:
		t->partial = partial_collected(t->partial, e->yes);
		report(t, m, copy_state(&t->copy));
		break;
	case EVENT_COLLECTED:
		t->partial.left_bytes = 0;
		t->partial.furthest = (struct kubo_progress){ 0 };
		break;
	}
}

struct task_action task_decide(struct task *t, const struct task_event *event,
			       const struct task_view *view)
{
	struct move m = { .event = event, .done = event->done, .view = view };

	dispatch(t, &m, event);
	assert(task_is_consistent(t));
	return m.action;
}
