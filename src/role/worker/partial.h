/*
 * partial.h -- keeps track of what has arrived of an unfinished DAG (rule R20).
 *
 * Every size that it reports is a lower bound, from the progress of a fetch or from dag/stat, which counts the blocks
 * before the first missing one.  Where Kubo reports no bytes, an estimate only decides when to stop and count.
 */
#pragma once

#include "role/worker/task.h"

struct node;

/* True if the task's fetch is for more than the root block. */
bool partial_wants_dag(const struct task *task);

/* The bytes that the task's running or last fetch has walked, or an estimate. */
uint64_t partial_walked(const struct task *task);

/* True while a fetch has come further than the attempts before it. */
bool partial_is_growing(const struct task *task);

/* The facts for the task's next report. */
struct copy_partial partial_facts(const struct node *node, const struct task *task);

/* The node's used bytes were measured while the task fetches. */
void partial_measured(const struct node *node, struct task *task);

/* Reports a first attempt that postpones a collection, so that its owner knows before it fails. */
bool partial_report_unprotected(struct node *node, struct task *task, struct err *err) MUST_CHECK;

/* The task's fetch has ended. */
void partial_fetched(struct task *task, const struct kubo_done *done);

/* The task's dag/stat has ended. */
void partial_counted(struct task *task, const struct kubo_done *done);

/* A garbage collection has deleted the blocks that no pin holds. */
void partial_collected(struct task *task);
