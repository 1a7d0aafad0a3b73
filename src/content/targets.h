/*
 * targets.h -- the nodes that one upload holds, and the steps that it runs on all of them at once.
 *
 * A call to a node can block, so each target runs a step in a thread of its own.  One that fails or lags drops out, and its worker
 * fetches the content later.  All functions are for the thread that has the upload.
 */
#pragma once

#include "base/thread_cache.h"
#include "base/wakeup.h"
#include "nodes/pool.h"

#define TARGETS_MAX 8

enum target_state { TARGET_ACTIVE, TARGET_FAILED, TARGET_BEHIND, TARGET_UNNEEDED };

enum step_result {
	STEP_RUNNING,
	STEP_DONE,
	STEP_LACKING, /* the target drops out if another one is done */
	STEP_FAILED,
};

struct target;

/* It sets t->why unless it is done.  It may outlast targets_await(), so what it reads must not change, and what it
 * writes is for this target alone. */
typedef enum step_result target_step(struct target *t, void *ctx);

struct target {
	struct node_loan loan;
	size_t index;
	enum target_state state;
	struct err why;

	/* Private. */
	struct targets *all;
	target_step *step;
	void *ctx;
	struct cached_thread *thread;
	_Atomic enum step_result result;
};

struct targets { /* zeroed: none */
	struct target at[TARGETS_MAX];
	size_t n;
	struct thread_cache *threads;
	struct wakeup news; /* from a step */
};

/* Takes over the loans.  *all then stays in place. */
void targets_init(struct targets *all, const struct node_loan *loans, size_t n,
		  struct thread_cache *threads);

/* Cancels all steps, waits for their threads, and returns the nodes.  It may be called again. */
void targets_close(struct targets *all);

/* The active target after `t`, or the first if that is NULL.  NULL at the end. */
struct target *targets_next(struct targets *all, const struct target *t);

#define FOR_EACH_TARGET(t, all) \
	for (struct target * (t) = targets_next(all, NULL); (t); (t) = targets_next(all, t))

/* Cancels the target's step.  Its node stays held. */
void target_drop(struct target *t, enum target_state state);

/* Before any content is sent: returns the nodes of the targets that were dropped as unneeded. */
void targets_return_unneeded(struct targets *all);

/* Starts a step on each active target. */
void targets_start(struct targets *all, target_step *step, void *ctx);

/* Drops the targets whose step has failed.  If none is left, it fails with the error of the first. */
bool targets_check(struct targets *all, struct err *err) MUST_CHECK;

/* Waits for the step, and gives the best result.  Unless that is STEP_DONE, *err says why. */
enum step_result targets_await(struct targets *all, struct err *err);

/* Starts a step and waits for it. */
enum step_result targets_run(struct targets *all, target_step *step, void *ctx, struct err *err);

/* The monotonic time by which `news` is awaited. */
int64_t targets_now_us(void);
