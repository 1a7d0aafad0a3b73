/*
 * stop_signal.h -- SIGINT and SIGTERM while a process starts.
 *
 * A long-running command blocks both signals and waits for them only after its start.  Until then
 * they stay pending.  Long loops of the start poll for that and return cleanly.  A start that is
 * blocked in a call is ended by a deadline, which is as safe as kill -9.
 */
#pragma once

#include "server/runtime/role_thread.h"

/* Whether a blocked SIGINT or SIGTERM is pending. */
bool stop_signal_pending(void);

struct start_watch { /* all members are private */
	struct role_thread *thread;
	struct clock clock;
	int64_t exit_at; /* mono; 0 until a signal is pending */
};

/* Until start_watch_end(), the process exits with 0 a few seconds after such a signal.  Block the
 * signals first. */
bool start_watch_begin(struct start_watch *watch, struct err *err) MUST_CHECK;

/* Ends the watch, also after start_watch_begin() has failed. */
void start_watch_end(struct start_watch *watch);
