/* carry.c -- carrying out assignments: one function a step of a task. */
#include "role/worker/carry.h"

#include "base/alloc.h"
#include "base/log.h"
#include "model/lost_found.h"
#include "planning/wanted.h"
#include "role/worker/pin_name.h"

#define TROUBLES_MAX 3 /* calls in a row that break off: it is the CID, not the node */

/* ---- reports --------------------------------------------------------------------- */

static bool publish_report(struct node *node, struct slice cid, struct slice owner,
			   const struct copy *observed, struct err *err)
{
	struct bus_msg msg = {
		.topic = BUS_PIN_STATUS,
		.cid = cid,
		.peer_no = node->peer_no,
		.copy = *observed,
		.owner = owner,
		.sender_id = slice_str(node->peer_id),
	};

	return bus_publish(node->worker->options.bus, &msg, 1, err);
}

bool node_report_copy(struct node *node, struct slice cid, const struct copy *observed,
		      struct err *err)
{
	return publish_report(node, cid, (struct slice){ 0 }, observed, err);
}

bool node_report(struct node *node, struct task *t, enum copy_state state, struct err *err)
{
	struct copy *c = &t->copy;
	int64_t now = node_wall_us(node), latest = now + node->worker->policy.retry.max_us;
	const bool is_unfinished = state != COPY_PINNED && state != COPY_UNPINNED;
	const bool has_root = is_unfinished && t->root.held && !t->damaged;
	struct copy report;

	/* Above all that is known, and dated by the clock: above what was forgotten too. */
	copy_restamp(c, copy_version(c) + 1 > (uint64_t)now ? copy_version(c) + 1 : (uint64_t)now);
	if (state != COPY_PINNED)
		copy_set_holding(c, has_root ? HOLDS_ROOT : HOLDS_NOTHING);
	copy_set_partial(c, is_unfinished ? partial_facts(node, t) : (struct copy_partial){ 0 });
	c->state = (uint8_t)state;
	c->state_gen = c->gen;
	c->observed_at = now;
	/* Planners take the difference for the wait, and remind of a retry that was dropped only
	 * after it: a time by a clock that was ahead must not go out beside one by this. */
	if (c->next_at > latest)
		c->next_at = latest;
	report = *c;
	if (has_root)
		report.size = t->root.size;
	return publish_report(node, cid_slice(&t->cid), t->owner, &report, err);
}

/* ---- calls ---------------------------------------------------------------------------- */

static bool takes_slot(const struct task *t)
{
	if (t->step == TASK_REPAIRING)
		return repair_reads_first(t);
	if (t->step == TASK_READING_ROOT || t->step == TASK_SIZING_ROOT || t->step == TASK_COUNTING)
		return true;
	return t->step == TASK_PROBING || t->step == TASK_FETCHING;
}

bool node_start(struct node *node, struct task *t, enum task_step step, struct kubo_op op,
		struct err *err)
{
	char text[CID_TEXT_MAX];

	cid_text(&t->cid, 0, text);
	op.cid = op.cid ? op.cid : text;
	if (!node_call(node, t, op, &t->op, err))
		return false;
	t->step = step;
	LIST_INSERT_HEAD(&node->running, t, running);
	node->n_calls++;
	t->holds_slot = t->copy.desired && !t->to_judge && takes_slot(t);
	node->n_fetching += t->holds_slot;
	return true;
}

bool task_probe(struct node *node, struct task *t, enum kubo_type type, struct err *err)
{
	t->probed = type;
	return node_start(node, t, TASK_PROBING,
			  (struct kubo_op){ .kind = KUBO_PIN_LS, .type = type }, err);
}

/* How every task begins: what is there is neither added nor, if it is gone, removed.  A recursive
 * pin serves a direct wish as well, and is what nearly all are: it is looked for first. */
bool node_begin(struct node *node, struct task *t, struct err *err)
{
	return task_probe(node, t, KUBO_RECURSIVE, err);
}

bool node_owns_pin(const struct node *node, const struct kubo_pin *pin)
{
	return pin_name_is_ours(node->worker->pin_name, pin->name);
}

void task_hide_pin(struct task *t, const char *name)
{
	char *hidden = name ? xstrdup(name) : NULL;

	xfree(t->hidden);
	t->hidden = hidden;
}

static bool count(struct node *node, struct task *t, struct err *err)
{
	return node_start(node, t, TASK_COUNTING, (struct kubo_op){ .kind = KUBO_DAG_STAT }, err);
}

/* A limit comes first, because content that exceeds its quota must not move on to the next node. */
static bool fail_for_space(struct node *node, struct task *t, struct err *err)
{
	if (t->fetch.limit != FETCH_LIMIT_NONE)
		return limits_fail(node, t, err);
	return node_fail(node, t, FAILURE_NO_SPACE, space_refusal(node), err);
}

/* A count reads every block, so it is not repeated with each retry of one order. */
static bool is_known_unfinished(const struct task *t)
{
	return t->partial.facts.limit != FETCH_LIMIT_NONE && t->copy.state_gen == t->copy.gen &&
	       !copy_was_held(&t->copy);
}

static bool fetch(struct node *node, struct task *t, struct err *err)
{
	const char *own = node->worker->pin_name;
	char over[KUBO_NAME_MAX + 1];
	const bool is_whole = t->partial.is_whole;

	t->partial.is_whole = false;
	if (node_gc_holds(node)) { /* a collection waits for all fetches to end */
		node_queue(node, t);
		return true;
	}
	if (t->partial.needs_count)
		return count(node, t, err);
	sync_refresh_requests(node, t);
	t->root.fetching = widen_pins_root_first(t);
	limits_begin(node, t);
	if (node_cannot_write(node) &&
	    !t->untried) /* a pin of blocks that are there needs little space */
		return fail_for_space(node, t, err);
	if (t->fetch.limit == FETCH_LIMIT_NONE)
		node_dial_origins(node, t);
	else if (!is_whole && partial_wants_dag(t) && cid_codec(&t->cid) != CODEC_RAW)
		return is_known_unfinished(t) ? limits_fail(node, t, err) : count(node, t, err);
	t->used_before = node->used_bytes;
	t->started_at = t->grown_at = node_mono_us(node);
	t->weigh_at = t->started_at + node->worker->policy.patience_us;
	t->told_pinning = t->checked = t->is_intact = false;
	t->grows = true; /* until a look tells otherwise */
	t->progress = (struct kubo_progress){ 0 };
	if (t->hidden)
		pin_name_over(own, t->hidden, over);
	return node_start(node, t, TASK_FETCHING,
			  (struct kubo_op){ .kind = KUBO_PIN_ADD,
					    .type = t->copy.mode == PIN_DIRECT || t->root.fetching
							    ? KUBO_DIRECT
							    : KUBO_RECURSIVE,
					    .name = t->hidden ? over : own,
					    .local_only = t->fetch.limit != FETCH_LIMIT_NONE ||
							  owner_is_lost_found(t->owner),
					    .stall_us = node->worker->policy.stall_us },
			  err);
}

static bool size(struct node *node, struct task *t, struct err *err)
{
	enum kubo_kind kind = t->copy.mode == PIN_DIRECT ? KUBO_BLOCK_STAT : KUBO_STAT;

	return node_start(node, t, TASK_SIZING, (struct kubo_op){ .kind = kind }, err);
}

enum size_state {
	SIZE_EXACT,
	SIZE_STALE,    /* measured earlier; charged until it is replaced */
	SIZE_ESTIMATE, /* not charged */
};

enum copy_holding task_probed_holding(const struct task *t)
{
	if (t->probed == KUBO_RECURSIVE)
		return HOLDS_DAG;
	/* A direct pin of a raw block has all that any order asks for. */
	return cid_codec(&t->cid) == CODEC_RAW ? holding_of_mode(t->copy.mode) : HOLDS_ROOT;
}

/* What the pin of a task protects that has carried out its order.  A recursive pin also serves a direct order. */
static enum copy_holding final_holding(const struct task *t)
{
	if (t->copy.mode == PIN_DIRECT && t->has_pin)
		return task_probed_holding(t);
	return holding_of_mode(t->copy.mode);
}

/* `add --wait` orders a check of an uploaded copy that shows none. */
static const char *check_text(const struct task *t)
{
	if (t->repaired)
		return copy_check_prefix(CHECK_REPAIRED);
	return t->uploaded && t->is_intact ? copy_check_prefix(CHECK_INTACT) : "";
}

/* Reports the final state and ends the task. */
static bool finish(struct node *node, struct task *t, enum copy_state state, enum size_state size,
		   struct err *err)
{
	struct copy *c = &t->copy;

	c->attempts = 0;
	c->failure = FAILURE_NONE;
	task_set_error(t, slice_str(state == COPY_PINNED ? check_text(t) : ""));
	repair_count(node, t);
	if (state == COPY_PINNED)
		space_set_leftover(node, t, 0);
	c->failing_since = 0;
	c->next_at = size == SIZE_ESTIMATE ? node_wall_us(node) : 0;
	if (state == COPY_PINNED)
		node->pinned++;
	else
		node->unpinned++;
	copy_set_holding(c, final_holding(t));
	if (!node_report(node, t, state, err))
		return false;
	if (!c->desired && state == COPY_UNPINNED)
		past_removals_note(&node->worker->removed,
				   &(struct past_removal){ .cid = t->cid,
							   .peer_no = node->peer_no,
							   .gen = c->gen,
							   .at_us = node_mono_us(node) });
	node->repaired += t->lost && state == COPY_PINNED;
	if (size != SIZE_EXACT)
		measure_add(node, &t->cid, c);
	/* Kubo keeps a block that it already has, whatever its bytes are. */
	if (state == COPY_PINNED && t->uploaded && !t->checked)
		read_queue_add(&node->scrub.queue, &t->cid, c, t->owner,
			       node->worker->policy.journal_max);
	node_forget(node, t);
	return true;
}

bool task_settle(struct node *node, struct task *t, enum copy_state state, struct err *err)
{
	return finish(node, t, state, SIZE_EXACT, err);
}

#define BLOCK_BYTES_MAX (UINT64_C(4) << 20) /* the limit of a Bitswap message */

/* True if the stored size cannot have been measured in the other mode.  The copy does not record
 * that mode, so a size that one block can have may be that of an earlier direct pin. */
static bool size_fits_mode(const struct task *t)
{
	if (cid_codec(&t->cid) == CODEC_RAW)
		return t->copy.size > 0;
	return t->copy.mode != PIN_DIRECT && t->copy.size > BLOCK_BYTES_MAX;
}

/* The pin is there whether or not its size could be read. */
static bool after_sizing(struct node *node, struct task *t, const struct kubo_done *done,
			 struct err *err)
{
	bool ok = done->outcome == KUBO_OK;
	bool one_block = t->copy.mode == PIN_DIRECT || cid_codec(&t->cid) == CODEC_RAW;

	if (size_fits_mode(t) && !(ok && one_block))
		return finish(node, t, COPY_PINNED, SIZE_STALE, err);
	t->copy.size = ok ? done->size_bytes : 0;
	return finish(node, t, COPY_PINNED, ok && one_block ? SIZE_EXACT : SIZE_ESTIMATE, err);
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

void task_clear_failure(struct task *t)
{
	t->copy.attempts = 0;
	t->copy.failure = FAILURE_NONE;
	t->copy.next_at = t->copy.failing_since = 0;
	repair_set_error(t, "");
}

bool node_fail(struct node *node, struct task *t, enum copy_failure failure, const char *text,
	       struct err *err)
{
	const struct worker_options *o = &node->worker->options;
	struct copy *c = &t->copy;
	int64_t wall = node_wall_us(node);
	struct err why;
	bool told;

	if (t->lost && c->desired && failure == FAILURE_STALLED && !t->damaged)
		repair_mark(node, t, "the node has lost the pin and its blocks");
	t->to_judge = t->root.checked = t->partial.is_whole = false;
	node_end_rescue(node, t);
	if (failure == FAILURE_DENIED) /* nobody waits for it to be restored */
		node_set_missing(node, t, false);
	node->failed += failure != FAILURE_DENIED;
	if (c->attempts < UINT16_MAX)
		c->attempts++;
	c->failure = (uint8_t)failure;
	if (c->failing_since == 0)
		c->failing_since = wall;
	c->next_at = wall + retry_delay_us(&node->worker->policy.retry, failure, c->attempts,
					   rand_u64(o->rand));
	if (failure != FAILURE_NO_SPACE && failure != FAILURE_INVALID)
		t->partial.facts.limit = FETCH_LIMIT_NONE;
	if (!c->desired)
		unpin_report_failure(node, t, text);
	repair_set_error(t, text);
	told = node_report(node, t, COPY_ERROR,
			   err); /* first: the wait is that of what is reported */
	gc_count(node, t);
	node_queue(node, t);
	if (told && c->desired && copy_doubts_sources(c) && !confirm_doubt_sources(node, t, &why))
		log_err(LOG_WARN, &why, "cannot order a check of the sources of a stalled fetch");
	return told;
}

bool node_fail_call(struct node *node, struct task *t, const struct kubo_done *done,
		    struct err *err)
{
	space_see(node, done->outcome);
	return node_fail(node, t, failure_of(done->outcome), done->text, err);
}

/* ---- what follows a call ------------------------------------------------------------------ */

/* An upload pins before its request is stored.  Its size is noted only for a moment, and not across a
 * restart, but a pin of ours that neither the store nor this task knows of also shows it. */
static bool is_upload(struct node *node, const struct task *t)
{
	uint64_t bytes;

	if (t->fetched || t->copy.state == COPY_PINNED)
		return false;
	return !t->copy.adopted || known_size_find(node->worker, &t->cid, &bytes);
}

/* Counts the walk of a new pin as its read-back.  True if the node's setting must be read first. */
static bool judge_walk(struct node *node, struct task *t)
{
	const bool is_read_due = t->uploaded || repair_is_due(node, t);
	const enum hash_verdict verdict = t->walked && is_read_due && !t->damaged
						  ? hash_trust_verdict(node)
						  : HASHES_UNCHECKED;

	t->walked = false;
	if (verdict == HASHES_CHECKED)
		t->checked = t->is_intact = true;
	return verdict == HASHES_ASK_AGAIN;
}

static bool after_judging_walk(struct node *node, struct task *t, const struct kubo_done *done,
			       struct err *err)
{
	if (!hash_trust_done(node, done, err))
		return false;
	t->checked = t->is_intact = hash_trust_verdict(node) != HASHES_UNCHECKED;
	return node_begin(node, t, err);
}

/* It is there already. */
static bool found(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	t->copy.adopted = !node_owns_pin(node, &done->pin);
	t->uploaded = is_upload(node, t);
	if (!t->copy.adopted && done->pin.type == KUBO_RECURSIVE && narrow_is_due(t))
		return narrow_begin(node, t, &done->pin, err);
	if (t->anchored)
		return narrow_unanchor(node, t, err);
	t->walked |= known_walk_take(node, &t->cid);
	if (judge_walk(node, t))
		return node_start(node, t, TASK_JUDGING_WALK,
				  (struct kubo_op){ .kind = KUBO_HASH_ON_READ }, err);
	if (repair_is_due(node, t))
		return repair_begin(node, t, err);
	if (t->copy.mode != PIN_DIRECT && known_size_find(node->worker, &t->cid, &t->copy.size))
		return task_settle(node, t, COPY_PINNED, err);
	if (t->copy.mode != PIN_DIRECT && t->fetched_bytes > 0) {
		t->copy.size = t->fetched_bytes;
		return task_settle(node, t, COPY_PINNED, err);
	}
	if (!size_fits_mode(t) || t->copy.mode == PIN_DIRECT)
		return size(node, t, err);
	return finish(node, t, COPY_PINNED, SIZE_STALE, err);
}

/* The deny list says nothing of it any more: what failed for it, as if it had never been tried. */
static bool allowed(struct node *node, struct task *t, struct err *err)
{
	struct copy *c = &t->copy;
	bool told;

	t->to_judge = false;
	if (c->failure != FAILURE_DENIED) {
		node_queue(node, t);
		return true;
	}
	task_clear_failure(t);
	told = node_report(node, t, COPY_QUEUED, err);
	node_queue(node, t);
	return told;
}

static bool after_probe_to_pin(struct node *node, struct task *t, const struct kubo_done *done,
			       struct err *err)
{
	enum kubo_type wish = t->copy.mode == PIN_DIRECT ? KUBO_DIRECT : KUBO_RECURSIVE;
	const char *denied;
	bool theirs;

	if (t->doubts_mode && (done->outcome != KUBO_OK || !node_owns_pin(node, &done->pin))) {
		node_forget(node, t);
		return true;
	}
	t->doubts_mode = false;
	t->has_pin = done->outcome == KUBO_OK;
	gc_count(node, t);
	if (done->outcome == KUBO_OK && t->probed >= wish)
		return found(node, t, done, err);
	if (done->outcome != KUBO_OK && done->outcome != KUBO_NOT_PINNED)
		return node_fail_call(node, t, done, err);
	/* A recursive pin replaces a direct one, which may be the user's own. */
	if (t->probed == KUBO_RECURSIVE && !direct_pins_exclude(node, t))
		return task_probe(node, t, KUBO_DIRECT, err);
	theirs = done->outcome == KUBO_OK && !node_owns_pin(node, &done->pin);
	if (theirs || !t->owed)
		task_hide_pin(t,
			      theirs && !node->worker->policy.take_adopted ? done->pin.name : NULL);
	t->copy.adopted = false;
	widen_probed(t);
	if (t->was_pinned) {
		t->was_pinned = false;
		t->lost = true;
		node->lost++;
		node_set_missing(node, t, !t->damaged);
		if (!node_report(node, t, COPY_QUEUED, err))
			return false;
	}
	if (!node_is_denied(node, t, &denied, err))
		return false;
	if (denied)
		return node_fail(node, t, FAILURE_DENIED, denied, err);
	if (t->to_judge)
		return allowed(node, t, err);
	return widen_check_is_due(t) ? widen_check(node, t, err) : fetch(node, t, err);
}

/* A limit has stopped it, it is to be judged, or its slot was needed. */
static bool after_cancel(struct node *node, struct task *t, const struct kubo_done *done,
			 struct err *err)
{
	if (t->fetch.is_stopped && !t->to_judge)
		return node_begin(node, t, err);
	if (t->to_judge || (node_cannot_write(node) && !t->untried)) {
		node_queue(node, t);
		return true;
	}
	return node_fail(node, t, FAILURE_STALLED,
			 done->progress.nodes > 0
				 ? "fetch stalled: no more blocks were received"
				 : "fetch stalled: no provider sent the first block",
			 err);
}

static bool is_first_fetch(const struct task *t)
{
	return !copy_was_held(&t->copy) && !t->damaged;
}

/* The last progress of a fetch tells the bytes of all blocks, each once, as dag/stat would; only
 * where it tells none (direct pins, Kubo before 0.40) the size is asked for. */
static bool after_fetch(struct node *node, struct task *t, const struct kubo_done *done,
			struct err *err)
{
	if (t->root.fetching && (done->outcome == KUBO_OK || done->outcome == KUBO_ALREADY_PINNED))
		return node_begin(node, t, err);
	widen_fetched(t, done);
	t->fetched = done->outcome == KUBO_OK;
	t->walked = t->fetched && done->progress.nodes > 0;
	t->fetched_bytes = t->fetched && t->copy.mode != PIN_DIRECT ? done->progress.bytes : 0;
	/* Kubo does not check the blocks that it has, so a fetch alone proves no repair. */
	if (done->outcome == KUBO_OK && (repair_is_due(node, t) || t->anchored))
		return node_begin(node, t, err);
	if (done->outcome == KUBO_OK && done->progress.bytes > 0) {
		t->copy.size = done->progress.bytes;
		return task_settle(node, t, COPY_PINNED, err);
	}
	if (done->outcome == KUBO_ALREADY_PINNED && repair_is_due(node, t))
		return node_begin(node, t, err);
	if (done->outcome == KUBO_OK || done->outcome == KUBO_ALREADY_PINNED)
		return size(node, t, err);
	if (done->outcome == KUBO_CANCELED)
		return after_cancel(node, t, done, err);
	if (done->outcome == KUBO_CORRUPT)
		repair_leftover(node);
	if (done->outcome == KUBO_NOT_LOCAL && owner_is_lost_found(t->owner))
		return node_fail(node, t, FAILURE_INVALID,
				 "its blocks are gone, and an entry of " LOST_FOUND
				 " is never fetched",
				 err);
	if (done->outcome == KUBO_NOT_LOCAL && t->fetch.limit != FETCH_LIMIT_NONE)
		return limits_fail(node, t, err);
	if (done->outcome == KUBO_DISK_FULL && t->partial.needs_count && is_first_fetch(t)) {
		space_see(node, done->outcome);
		t->fetch.has_filled_disk = true;
		task_set_error(t, slice_str(done->text));
		return count(node, t, err);
	}
	return node_fail_call(node, t, done, err);
}

static bool after_count(struct node *node, struct task *t, const struct kubo_done *done,
			struct err *err)
{
	const bool has_filled_disk = t->fetch.has_filled_disk;

	partial_counted(t, done);
	if (t->partial.is_whole && !has_filled_disk)
		return node_begin(node, t, err);
	t->partial.is_whole = false;
	limits_begin(node, t);
	if (t->fetch.limit == FETCH_LIMIT_NONE && !has_filled_disk)
		return node_begin(node, t, err);
	if (done->outcome != KUBO_NOT_LOCAL &&
	    copy_was_held(&t->copy)) /* its blocks may all be there */
		return node_fail_call(node, t, done, err);
	if (t->fetch.limit != FETCH_LIMIT_NONE)
		return limits_fail(node, t, err);
	return node_fail(node, t, FAILURE_NO_SPACE,
			 (const char *)arena_copy(node->worker->mem, t->copy.error).ptr, err);
}

static void give_back(struct node *node, struct task *t)
{
	LIST_REMOVE(t, running);
	node->n_calls--;
	node->n_repairing -= t->step == TASK_REPAIRING;
	node->n_patient -= t->patient;
	node->n_fetching -= t->holds_slot;
	t->patient = t->holds_slot = false;
	t->op = 0;
	if (t->step != TASK_PROBING)
		t->listings_before = node->direct_pins.started;
}

/* True if nothing was learned of the CID: the node was not to be had.  A call that breaks off
 * each time while the node answers others (a proxy that will not pass it, a CID that a daemon
 * dies of) has failed like any other.  That the node could say whether it has a pin tells nothing
 * of that, that more blocks came than ever before does. */
static bool broke_off(struct node *node, struct task *t, const struct kubo_done *done)
{
	bool trouble = node_trouble(done->outcome);
	bool further = t->step == TASK_FETCHING && done->progress.nodes > t->furthest.nodes;

	if (further) {
		t->furthest = done->progress;
		space_set_leftover(node, t,
				   done->outcome == KUBO_OK
					   ? 0
					   : space_left_by(node, t, done->progress.bytes));
	}
	if (further || (t->step != TASK_PROBING && !trouble))
		t->troubles = 0;
	if (!trouble)
		return false;
	node->troubled = true;
	node->heartbeat_at = 0; /* ask at once whether it is still there */
	if (++t->troubles < TROUBLES_MAX)
		return true;
	t->troubles = 0;
	return false;
}

/* What could not be told or begun, later. */
void node_put_back(struct node *node, struct task *t)
{
	if (t->turn.place == TURN_RUNNING && !t->op)
		node_retry_at(node, t, node_mono_us(node) + node->worker->policy.retry.min_us);
}

/* An older Kubo makes pin calls wait for our own listing, which is not the content's fault. */
static bool blocked_by_listing(const struct node *node, const struct kubo_done *done)
{
	return (done->outcome == KUBO_STALLED || done->outcome == KUBO_TIMED_OUT) &&
	       inventory_is_listing(node->inventory) && kubo_listing_blocks_pins(node->agent);
}

static bool go_on(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	enum task_step step = t->step;

	if (step == TASK_FETCHING) {
		limits_advance(node, t, done->progress);
		partial_fetched(t, done);
		t->renewed |= t->fetch.has_delivery && done->outcome == KUBO_STALLED;
	}
	if (step == TASK_REPAIRING)
		t->renewed |= t->repair.has_news && done->outcome == KUBO_STALLED;
	give_back(node, t);
	if (broke_off(node, t, done) || t->renewed || blocked_by_listing(node, done)) {
		t->renewed = false;
		node_queue(node, t);
		return true;
	}
	switch (step) {
	case TASK_PROBING:
		return t->copy.desired ? after_probe_to_pin(node, t, done, err)
				       : unpin_probed(node, t, done, err);
	case TASK_FETCHING:
		return after_fetch(node, t, done, err);
	case TASK_SIZING:
		return after_sizing(node, t, done, err);
	case TASK_REMOVING:
		return unpin_removed(node, t, done, err);
	case TASK_RESTORING:
		return unpin_restored(node, t, done, err);
	case TASK_REPAIRING:
		return repair_done(node, t, done, err);
	case TASK_ANCHORING:
	case TASK_NARROWING:
	case TASK_UNANCHORING:
		return narrow_done(node, t, done, err);
	case TASK_READING_ROOT:
	case TASK_SIZING_ROOT:
		return widen_done(node, t, done, err);
	case TASK_COUNTING:
		return after_count(node, t, done, err);
	case TASK_JUDGING_WALK:
		return after_judging_walk(node, t, done, err);
	case TASK_WAITING:
	case TASK_CONFIRMING:
		break;
	}
	return err_set(err, ERR_INTERNAL, "internal error: ignoring an unexpected reply from Kubo");
}

/* A row of the CID that cannot be read is no fault of the node: its try has failed, and the next
 * one waits as after any other failure. */
bool task_defer(struct node *node, struct task *t, struct err *err)
{
	struct err why;

	if (row_at_fault(err) && t->turn.place == TURN_RUNNING && !t->op) {
		why = *err;
		log_err(LOG_ERROR, &why, "skipping an unreadable CID");
		if (node_fail(node, t, FAILURE_OTHER, why.text, err))
			return true;
	}
	node_put_back(node, t);
	return false;
}

bool node_done(struct node *node, struct task *t, const struct kubo_done *done, struct err *err)
{
	return go_on(node, t, done, err) || task_defer(node, t, err);
}
