/* moves.h -- the moves between the steps of a task, and what holds after each.  Pure. */
#pragma once

#include "role/worker/task.h"

/* Its name in the diagram of docs/development/architecture.md. */
const char *task_step_name(enum task_step step);

/* Whether a call to Kubo runs during this step. */
static inline bool task_step_calls(enum task_step step)
{
	return step >= TASK_PROBING;
}

/* Whether the task may enter a step, by its present step and its order. */
bool task_may_move(const struct task *task, enum task_step to);

/* The invariant of every task. */
bool task_is_consistent(const struct task *task);
