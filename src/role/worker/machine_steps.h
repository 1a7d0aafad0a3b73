/*
 * machine_steps.h -- what the files of the task's state machine share.  Only machine*.c include it.
 *
 * Each function takes part in one decision.  An after_ function takes the result of the step that it names, and an
 * on_ function takes an event.
 */
#pragma once

#include "role/worker/machine.h"
#include "role/worker/pin_name.h"

struct move { /* one decision */
	const struct task_event *event;
	const struct kubo_done *done;
	const struct task_view *view;
	struct task_action action;
};

enum size_state {
	SIZE_EXACT,
	SIZE_STALE,    /* measured earlier; charged until it is replaced */
	SIZE_ESTIMATE, /* not charged */
};

static inline bool is_raw(const struct task *t)
{
	return cid_codec(&t->cid) == CODEC_RAW;
}

static inline bool has_outcome(const struct move *m, enum kubo_outcome outcome)
{
	return m->done->outcome == outcome;
}

static inline bool found_our_pin(const struct move *m)
{
	return has_outcome(m, KUBO_OK) && pin_name_is_ours(m->view->pin_name, m->done->pin.name);
}

/* Such a call shows only that the node answers. */
static inline bool only_looks(const struct task *t)
{
	return t->step == TASK_PROBING || t->step == TASK_SEEKING_HOLDER;
}

static inline bool wants_dag(const struct task *t)
{
	return t->copy.desired && t->copy.mode != PIN_DIRECT;
}

/* machine_actions.c: the actions of a task, and the end of an attempt */
void machine_set_text(struct slice *field, struct slice text);
void machine_set_error(struct task *t, const char *text);
void machine_mark_damaged(struct task *t, struct move *m, const char *damage);
void machine_enter(struct task *t, struct move *m, enum task_step step, enum task_verb verb);
void machine_call(struct task *t, struct move *m, enum task_step step, struct kubo_op op);
void machine_cancel(struct task *t, struct move *m);
void machine_report(struct task *t, struct move *m, enum copy_state state);
void machine_wait_until(struct task *t, struct move *m, int64_t due_us);
void machine_resume(struct task *t, struct move *m);
void machine_probe(struct task *t, struct move *m, enum kubo_type type);
void machine_export(struct task *t, struct move *m, enum task_step step, enum pin_mode mode,
		    struct kubo_op op);
void machine_end_attempt(struct task *t);
void machine_clear_failure(struct task *t);
void machine_fail(struct task *t, struct move *m, enum copy_failure failure, const char *text);
void machine_fail_call(struct task *t, struct move *m);
void machine_fail_for_limit(struct task *t, struct move *m);
enum copy_holding machine_probed_holding(const struct task *t);
void machine_settle_with_size(struct task *t, struct move *m, uint64_t size);
void machine_ask_size(struct task *t, struct move *m);

/* The result of a check replaces the previous one, and the last error. */
void machine_set_check(struct task *t, enum copy_check check, const char *finding);

/* Remembers the user's direct pin that our pin hides, or is about to; NULL: none. */
void machine_hide_pin(struct task *t, const char *name);

/* The blocks that have arrived stay. */
void machine_restart(struct task *t, struct move *m);

/* Waits for its turn, its next try, or a grace. */
void machine_queue(struct task *t, struct move *m);

/* How every task begins: what is there is neither added nor, if it is gone, removed.  A recursive
 * pin serves a direct wish as well, and is what nearly all are: it is looked for first. */
void machine_begin(struct task *t, struct move *m);

/* A collection waits while the task has no pin and its blocks may still be on the node. */
void machine_judge_untried(struct task *t);

/* A pause that a source has asked for is a wait, and no attempt (rule R22).  Only a loss must be reported at once, because a
 * collection waits for that. */
void machine_stall(struct task *t, struct move *m, const char *text);

/* The task has carried out its order.  A recursive pin also serves a direct one. */
void machine_settle(struct task *t, struct move *m, enum size_state size);

/* True if the stored size cannot have been measured in the other mode.  The copy does not record
 * that mode, so a size that one block can have may be that of an earlier direct pin. */
bool machine_size_fits_mode(const struct task *t);

/* The pin is there whether or not its size could be read. */
void machine_after_sizing(struct task *t, struct move *m);

/* machine_repair.c: the steps that read a copy and repair it */
void machine_repair(struct task *t, struct move *m);
void machine_after_repair(struct task *t, struct move *m);
void machine_on_damaged(struct task *t, struct move *m);
void machine_on_hurry(struct task *t, struct move *m);

/* Whether a copy that Kubo has pinned must be read before it counts. */
bool machine_is_read_due(const struct task *t, const struct task_view *v);

/* machine_fetch.c: the steps that admit and fetch a copy */
void machine_take_root_of_order(struct task *t);
bool machine_is_root_check_due(const struct task *t);
void machine_after_reading_root(struct task *t, struct move *m);
void machine_after_sizing_root(struct task *t, struct move *m);
void machine_admit(struct task *t, struct move *m);
void machine_prepare_fetch(struct task *t, struct move *m);
void machine_after_fetch(struct task *t, struct move *m);
void machine_after_count(struct task *t, struct move *m);
void machine_after_readmission(struct task *t, struct move *m);

/* A limit comes before a full disk, because content that exceeds its quota must not move on to the next node. */
void machine_after_admission(struct task *t, struct move *m);

/* machine_hold.c: the steps that pin and unpin a holder */
void machine_seek_own_holder(struct task *t, struct move *m);
void machine_seek_surplus_holder(struct task *t, struct move *m);
void machine_pass_holder(struct task *t, struct move *m);
void machine_after_seeking(struct task *t, struct move *m);
void machine_after_releasing(struct task *t, struct move *m);
void machine_after_identifying_to_hold(struct task *t, struct move *m);

/* Whether a migration owns this very pin is asked later, so that it does not slow the migration. */
bool machine_lacks_holder(const struct task *t, const struct move *m);

/* Empty when all were sought. */
struct slice machine_store_to_seek(const struct task *t, const struct move *m);

/* The walk of the holder's pin/add is the first to show whether an adopted pin has its blocks. */
void machine_after_holding(struct task *t, struct move *m);

/* An inventory check may have changed the list of stores since the seek. */
void machine_release_holder(struct task *t, struct move *m);

/* The copy is settled, so there is nothing to report. */
void machine_after_probe_to_hold(struct task *t, struct move *m);

/* machine_remove.c: the steps that unpin a copy, or make its pin direct */
void machine_after_probe_to_remove(struct task *t, struct move *m);
void machine_after_identification(struct task *t, struct move *m);
void machine_after_check(struct task *t, struct move *m);
void machine_after_removal(struct task *t, struct move *m);
void machine_after_restoring(struct task *t, struct move *m);
bool machine_is_narrowing_due(const struct task *t);
void machine_call_anchor(struct task *t, struct move *m, enum task_step step, struct kubo_op op);
void machine_narrow(struct task *t, struct move *m);

/* Each step is followed by a probe.  If one fails, the pin that is there still serves the request. */
void machine_after_narrowing_step(struct task *t, struct move *m);

/* machine_probe.c: what follows the probe of a wanted copy */
void machine_after_judging_walk(struct task *t, struct move *m);
void machine_after_probe_to_pin(struct task *t, struct move *m);
void machine_after_screening(struct task *t, struct move *m);

/* machine_running.c: the events that reach a task while its call runs */
void machine_advance(struct task *t, const struct move *m, struct kubo_progress progress);
void machine_set_patient(struct task *t, bool is_patient);

/* A repair that waits for a block which may have been imported is restarted.  It then reads everything
 * again, so it first stands still for as long as it has read. */
void machine_on_progress(struct task *t, struct move *m);

/* Moves a fetch that got nothing lately out of the slots, and one that gets something again into
 * them.  One that has lent its slot stays outside as long as it goes on. */
void machine_on_weighed(struct task *t, const struct move *m);

/* A call that waits for blocks does not notice when Kubo's dag/import stores them.  A probe may have missed an
 * upload's pin. */
void machine_on_imported(struct task *t, struct move *m);

/* A first attempt that postpones a collection is reported, so that its owner knows before it fails. */
void machine_on_unprotected(struct task *t, struct move *m);

/* machine_order.c: how a task takes an assignment */
void machine_take_requests(struct task *t, const struct bus_msg *msg);

/* A worker that knows a newer generation answers with it (R4).  A state of an older generation
 * says nothing of this one: as long as it waits, it is queued. */
void machine_on_assigned(struct task *t, struct move *m);

/* What is there already stays, so a probe comes first. */
void machine_on_judge(struct task *t, struct move *m);
