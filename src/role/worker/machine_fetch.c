/* machine_fetch.c -- the steps that admit and fetch a copy. */
#include "model/lost_found.h"
#include "role/worker/machine_steps.h"
#include "role/worker/partial.h"
#include "role/worker/pin_name.h"

/* ---- from a direct pin to a recursive one ----
 *
 * All requests for a CID share one copy on a node, and its DAG may never arrive.  Direct requests must not depend
 * on that (rule R15).  Kubo keeps a direct pin until the recursive pin replaces it, so each attempt takes these steps:
 *
 *	pin the root directly, if it has no pin -> read and measure the root -> fetch the DAG
 *
 * Every report until the DAG is pinned then says that the node holds the root.
 */

void machine_take_root_of_order(struct task *t)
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

bool machine_is_root_check_due(const struct task *t)
{
	if (!t->pin.is_there || t->attempt.root_checked || task_is_damaged(t))
		return false;
	/* A planner must know of our own pin, even if no direct request wants it: it may be all that is left. */
	return t->order.root_first || t->pin.holds_root || !t->pin.hidden;
}

/* Another probe follows, because a fetch must directly follow one. */
static void end_root_check(struct task *t, struct move *m, bool has_news)
{
	t->attempt.root_checked = true;
	if (has_news)
		machine_report(t, m, COPY_PINNING);
	machine_begin(t, m);
}

void machine_after_reading_root(struct task *t, struct move *m)
{
	const bool is_bad = (has_outcome(m, KUBO_CORRUPT) || has_outcome(m, KUBO_NOT_LOCAL)) &&
			    m->done->check.block;

	if (has_outcome(m, KUBO_OK)) {
		machine_call(t, m, TASK_SIZING_ROOT, (struct kubo_op){ .kind = KUBO_BLOCK_STAT });
		return;
	}
	if (is_bad && has_outcome(m, KUBO_CORRUPT))
		m->action.notes |= NOTE_CORRUPT;
	if (is_bad)
		machine_mark_damaged(t, m, task_block_damage(m->done, m->view->mem));
	end_root_check(t, m, is_bad);
}

void machine_after_sizing_root(struct task *t, struct move *m)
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
	machine_call(t, m, TASK_COUNTING, (struct kubo_op){ .kind = KUBO_DAG_STAT });
}

void machine_admit(struct task *t, struct move *m)
{
	t->fetch.is_for_root = pins_root_first(t);
	machine_enter(t, m, TASK_ADMITTING, TASK_ASK);
}

/* Whether another request could change the outcome: it may bring origins, or allow a fetch at all. */
static bool retry_depends_on_requests(const struct task *t)
{
	/* A second worker of the node may have removed the root by a newer order. */
	if (t->copy.attempts > 0 && pins_root_first(t))
		return true;
	if (!copy_backs_off(&t->copy))
		return false;
	return t->copy.failure == FAILURE_STALLED || owner_is_lost_found(t->order.owner);
}

void machine_prepare_fetch(struct task *t, struct move *m)
{
	if (m->view->is_collecting || t->partial.needs_count)
		t->attempt.is_whole = false;
	if (m->view->is_collecting) /* a collection waits for all fetches to end */
		machine_queue(t, m);
	else if (t->partial.needs_count)
		count(t, m);
	else if (retry_depends_on_requests(t))
		machine_enter(t, m, TASK_REFRESHING, TASK_ASK);
	else
		machine_admit(t, m);
}

static void take_limit(struct task *t, enum fetch_limit limit)
{
	t->fetch = (struct task_fetch){ .limit = limit, .is_for_root = t->fetch.is_for_root };
	if (limit != FETCH_LIMIT_NONE || t->partial.facts.limit == FETCH_LIMIT_NONE ||
	    t->fetch.is_for_root)
		return;
	t->partial.facts.limit = FETCH_LIMIT_NONE;
	machine_clear_failure(t);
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
	machine_call(t, m, TASK_FETCHING,
		     (struct kubo_op){ .kind = KUBO_PIN_ADD,
				       .type = partial_wants_dag(t) ? KUBO_RECURSIVE : KUBO_DIRECT,
				       .name = over ? over : v->pin_name,
				       .local_only =
					       is_limited || owner_is_lost_found(t->order.owner),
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

void machine_after_admission(struct task *t, struct move *m)
{
	const bool is_limited = m->event->limit != FETCH_LIMIT_NONE;
	/* A pin of blocks that are there needs little space. */
	const bool lacks_space = m->view->write_refusal && !t->pin.untried;
	const bool may_lack_blocks = !t->attempt.is_whole && partial_wants_dag(t) && !is_raw(t);

	t->attempt.is_whole = false;
	take_limit(t, m->event->limit);
	if (is_limited && (lacks_space || (may_lack_blocks && is_known_unfinished(t))))
		machine_fail_for_limit(t, m);
	else if (lacks_space)
		machine_fail(t, m, FAILURE_NO_SPACE, m->view->write_refusal);
	else if (is_limited && may_lack_blocks)
		count(t, m);
	else
		fetch(t, m);
}

/* A limit has stopped it, it is to be judged, or its slot was needed. */
static void after_cancel(struct task *t, struct move *m)
{
	if (t->fetch.is_stopped && !t->attempt.to_judge)
		machine_begin(t, m);
	else if (t->attempt.to_judge || (m->view->write_refusal && !t->pin.untried))
		machine_queue(t, m);
	else
		machine_stall(t, m,
			      m->done->progress.nodes > 0
				      ? "fetch stalled: no more blocks were received"
				      : "fetch stalled: no provider sent the first block");
}

/* The last progress of a fetch tells the bytes of all blocks, each once, as dag/stat would; only where it tells none
 * (direct pins, Kubo before 0.40) the size is asked for. */
static void after_pinning(struct task *t, struct move *m)
{
	/* Kubo does not check the blocks that it has, so a fetch alone proves no repair. */
	if (machine_is_read_due(t, m->view) || (t->attempt.fetched && t->pin.anchored) ||
	    machine_lacks_holder(t, m) || machine_store_to_seek(t, m).len > 0)
		machine_begin(t, m);
	else if (t->attempt.fetched && m->done->progress.bytes > 0)
		machine_settle_with_size(t, m, m->done->progress.bytes);
	else
		machine_ask_size(t, m);
}

static void after_missing_root(struct task *t, struct move *m)
{
	if (owner_is_lost_found(t->order.owner))
		machine_fail(t, m, FAILURE_INVALID,
			     "its blocks are gone, and an entry of " LOST_FOUND
			     " is never fetched");
	else if (t->fetch.limit != FETCH_LIMIT_NONE)
		machine_fail_for_limit(t, m);
	else
		machine_fail_call(t, m);
}

/* A first fetch is counted, because a limit may be the better explanation. */
static void after_full_disk(struct task *t, struct move *m)
{
	if (!t->partial.needs_count || copy_was_held(&t->copy) || task_is_damaged(t)) {
		machine_fail_call(t, m);
		return;
	}
	m->action.notes |= NOTE_CALL_FAILED;
	t->fetch.has_filled_disk = true;
	machine_set_error(t, m->done->text);
	count(t, m);
}

void machine_after_fetch(struct task *t, struct move *m)
{
	const bool is_pinned = has_outcome(m, KUBO_OK) || has_outcome(m, KUBO_ALREADY_PINNED);
	const bool lacks_block = has_outcome(m, KUBO_NOT_LOCAL) || has_outcome(m, KUBO_CORRUPT) ||
				 has_outcome(m, KUBO_STALLED);

	if (t->fetch.is_for_root && is_pinned) {
		machine_begin(t, m);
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
		machine_fail_call(t, m);
}

void machine_after_count(struct task *t, struct move *m)
{
	t->partial = partial_counted(t, m->done);
	t->attempt.is_whole = has_outcome(m, KUBO_OK) && !t->fetch.has_filled_disk;
	if (t->attempt.is_whole)
		machine_begin(t, m);
	else
		machine_enter(t, m, TASK_READMITTING, TASK_ASK);
}

void machine_after_readmission(struct task *t, struct move *m)
{
	const bool has_filled_disk = t->fetch.has_filled_disk;

	take_limit(t, m->event->limit);
	if (t->fetch.limit == FETCH_LIMIT_NONE && !has_filled_disk)
		machine_begin(t, m);
	else if (!has_outcome(m, KUBO_NOT_LOCAL) &&
		 copy_was_held(&t->copy)) /* its blocks may all be there */
		machine_fail_call(t, m);
	else if (t->fetch.limit != FETCH_LIMIT_NONE)
		machine_fail_for_limit(t, m);
	else
		machine_fail(t, m, FAILURE_NO_SPACE,
			     (const char *)arena_copy(m->view->mem, t->copy.error).ptr);
}
