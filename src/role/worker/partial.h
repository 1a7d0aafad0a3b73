/*
 * partial.h -- what has arrived of an unfinished DAG (rule R20).  Pure.
 *
 * Every size that it reports is a lower bound, from the progress of a fetch or from dag/stat, which counts the blocks
 * before the first missing one.  Where Kubo reports no bytes, an estimate only decides when to stop and count.
 */
#pragma once

#include "role/worker/machine.h"

/* True if the task's fetch is for more than the root block. */
bool partial_wants_dag(const struct task *task);

/* The bytes that the task's running or last fetch has walked, or an estimate. */
uint64_t partial_walked(const struct task *task);

/* True while a fetch has come further than the attempts before it. */
bool partial_is_growing(const struct task *task);

/* Whether an MFS entry can keep the task's blocks, as far as that is known. */
bool partial_may_be_protected(const struct task *task, const struct task_view *view);

/* The facts for the task's next report. */
struct copy_partial partial_facts(const struct task *task, const struct task_view *view);

/* Why a limit has stopped the task's fetch, for its owner. */
const char *partial_limit_text(const struct task *task, struct arena *mem);

/* What is known after the node is seen to have so many bytes, after a measurement of the node during a fetch, after the
 * end of a fetch, after a dag/stat, and after a collection has deleted the blocks. */
struct task_partial partial_with_blocks(struct task_partial partial, uint64_t bytes);
struct task_partial partial_measured(const struct task *task, const struct task_view *view);
struct task_partial partial_fetched(const struct task *task, const struct kubo_done *done,
				    const struct task_view *view);
struct task_partial partial_counted(const struct task *task, const struct kubo_done *done);
struct task_partial partial_collected(struct task_partial partial, bool is_undecodable);
