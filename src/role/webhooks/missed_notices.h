/*
 * missed_notices.h -- finds the pin events that a process lost before it could queue them.
 *
 * Each process keeps a document with the time since which it may hold unqueued events, and deletes it
 * when it stops in order.  For one that is left behind, the pins that have changed since then are
 * announced again.  A repeated message has the same id.
 */
#pragma once

#include <stdatomic.h>

#include "service/webhooks/queue.h"

#define NOTICE_MARK_BEAT_US (20 * US_PER_S) /* between renewals of a mark in a cluster */

/* Records that the process `id` is alive, and has queued the changes reported before `queued_us`. */
bool notice_mark_put(const struct documents *docs, const char *id, int64_t queued_us,
		     struct err *err) MUST_CHECK;

/* Deletes the mark of a process that has queued everything. */
bool notice_mark_delete(const struct documents *docs, const char *id, struct err *err) MUST_CHECK;

/* Announces what the marks that nobody renews may have lost.  `id` is this process. */
bool missed_notices_step(const struct documents *docs, const char *id, const atomic_bool *stopping,
			 bool *queued, struct err *err) MUST_CHECK;
