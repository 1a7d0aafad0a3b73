/*
 * role_thread.h -- a thread that runs one role: step, wait until something is due or
 * somebody knocks, step again.
 *
 * A step that fails is logged, once for each new reason and then once a minute, and
 * tried again after a second: the store says when it is back.  A role that waits by itself is
 * called at once, to wait for that long, so that what it waits for is not held up.
 *
 * Unless it is urgent, the thread is a little "nice".  It may put its steps off: when the processors are all busy,
 * whoever waits for a reply goes before what can be done after it.
 */
#pragma once

#include "base/clock.h"
#include "base/err.h"
#include "base/jobs.h"
#include "base/wakeup.h"

struct role_thread;

struct role_thread_options {
	const char *name; /* static; for logs and the thread's name */
	void *role;
	/* Waits until `until_us` (mono) if the role waits by itself, does what is due, and
	 * sets when it is to be called again. */
	bool (*step)(void *role, int64_t until_us, int64_t *due_us, struct err *err);
	/* For roles that wait by themselves: makes a waiting step() return.  NULL: the thread
	 * waits between steps. */
	void (*knock)(void *role);
	/* Whether others need the processors more at the moment: then a step is put off, by 50 ms
	 * at most.  NULL: never. */
	bool (*must_wait)(void *ctx);
	void *must_wait_ctx;
	struct clock *clock;
	struct jobs *jobs; /* gets the start and outcome of each step, under `name`; may be NULL */
	struct slice subject; /* of that job; may be empty, and outlives the thread */
	bool is_urgent;       /* it keeps the priority of the handlers */
};

/* Starts the thread. */
bool role_thread_start(const struct role_thread_options *options, struct role_thread **out,
		       struct err *err) MUST_CHECK;

/* From any thread; `thread` is void so that it fits callbacks. */
void role_thread_knock(void *thread);

/* No further step begins.  role_thread_stop() must follow; NULL is fine. */
void role_thread_ask_to_stop(struct role_thread *t);

/* Lets the running step end and joins; NULL is fine. */
void role_thread_stop(struct role_thread *thread);
