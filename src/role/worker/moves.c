#include "role/worker/moves.h"

#define TO(step) (UINT32_C(1) << TASK_##step)

enum order_kind { ANY_ORDER, TO_PIN, TO_REMOVE };

/* Every step may also lead to TASK_WAITING. */
static const struct {
	const char *name;
	enum order_kind needs;
	uint32_t next;
} steps[TASK_STEPS] = {
	[TASK_WAITING] = { .name = "waiting", .next = TO(PROBING) },
	[TASK_PROBING] = { .name = "probing",
			   .next = TO(PROBING) | TO(SCREENING) | TO(JUDGING_WALK) | TO(REPAIRING) |
				   TO(SIZING) | TO(ANCHORING) | TO(UNANCHORING) | TO(IDENTIFYING) |
				   TO(CHECKING) | TO(RESTORING) | TO(SEEKING_HOLDER) | TO(ENDED) },
	[TASK_SCREENING] = { .name = "screening",
			     .needs = TO_PIN,
			     .next = TO(REPAIRING) | TO(READING_ROOT) | TO(COUNTING) |
				     TO(REFRESHING) | TO(ADMITTING) },
	[TASK_REFRESHING] = { .name = "refreshing", .needs = TO_PIN, .next = TO(ADMITTING) },
	[TASK_ADMITTING] = { .name = "admitting",
			     .needs = TO_PIN,
			     .next = TO(FETCHING) | TO(COUNTING) },
	[TASK_FETCHING] = { .name = "fetching",
			    .needs = TO_PIN,
			    .next = TO(PROBING) | TO(SIZING) | TO(COUNTING) | TO(ENDED) },
	[TASK_COUNTING] = { .name = "counting",
			    .needs = TO_PIN,
			    .next = TO(PROBING) | TO(READMITTING) },
	[TASK_READMITTING] = { .name = "readmitting", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_SIZING] = { .name = "sizing", .needs = TO_PIN, .next = TO(ENDED) },
	[TASK_JUDGING_WALK] = { .name = "judging_walk", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_REPAIRING] = { .name = "repairing", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_READING_ROOT] = { .name = "reading_root",
				.needs = TO_PIN,
				.next = TO(SIZING_ROOT) | TO(PROBING) },
	[TASK_SIZING_ROOT] = { .name = "sizing_root", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_ANCHORING] = { .name = "anchoring", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_NARROWING] = { .name = "narrowing", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_UNANCHORING] = { .name = "unanchoring", .needs = TO_PIN, .next = TO(PROBING) },
	[TASK_SEEKING_HOLDER] = { .name = "seeking_holder",
				  .next = TO(PROBING) | TO(HOLDING) | TO(IDENTIFYING) |
					  TO(CHECKING) },
	[TASK_HOLDING] = { .name = "holding", .needs = TO_PIN, .next = TO(PROBING) | TO(ENDED) },
	[TASK_RELEASING] = { .name = "releasing", .next = TO(PROBING) },
	[TASK_IDENTIFYING] = { .name = "identifying",
			       .next = TO(PROBING) | TO(CHECKING) | TO(SEEKING_HOLDER) |
				       TO(ENDED) },
	[TASK_CHECKING] = { .name = "checking",
			    .next = TO(CONFIRMING) | TO(REMOVING) | TO(NARROWING) | TO(RELEASING) |
				    TO(PROBING) | TO(ENDED) },
	[TASK_CONFIRMING] = { .name = "confirming", .needs = TO_REMOVE, .next = TO(PROBING) },
	[TASK_REMOVING] = { .name = "removing",
			    .needs = TO_REMOVE,
			    .next = TO(RESTORING) | TO(ENDED) },
	[TASK_RESTORING] = { .name = "restoring", .needs = TO_REMOVE, .next = TO(ENDED) },
	[TASK_ENDED] = { .name = "ended" },
};

const char *task_step_name(enum task_step step)
{
	return steps[step].name;
}

bool task_may_move(const struct task *t, enum task_step to)
{
	if (steps[to].needs == (t->copy.desired ? TO_REMOVE : TO_PIN))
		return false;
	return to == TASK_WAITING || steps[t->step].next >> to & 1;
}

bool task_is_consistent(const struct task *t)
{
	const struct task_call *call = &t->call;

	if (call->is_patient && (call->holds_slot || t->step != TASK_FETCHING))
		return false;
	if (t->step == TASK_FETCHING && !call->is_patient && !call->holds_slot)
		return false;
	if (!task_step_calls(t->step) && (call->holds_slot || call->is_obsolete))
		return false;
	if (t->pin.missing && task_is_damaged(t))
		return false;
	return t->copy.desired || !(t->pin.missing || t->pin.rescue || t->pin.untried);
}
