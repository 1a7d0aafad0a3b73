/*
 * pin_events.h -- audit records of pins that expire, or that fail because of the deny list.
 *
 * The store reports a change while it holds locks, so events wait in memory for the audit log's
 * thread.  Those of the last second before a crash are lost.
 */
#pragma once

#include "service/audit/audit.h"

struct pin_events;

/* An empty queue. */
struct pin_events *pin_events_new(void);
void pin_events_free(struct pin_events *events); /* NULL is fine */

/* Keeps a pin that has expired, or else failed.  False if too many are waiting.  Any thread. */
bool pin_events_add(struct pin_events *events, const struct owner_pin *pin,
		    bool expired) MUST_CHECK;

/* Writes the records, for up to a thousand pins of one owner each.  What cannot be written stays.
 * One thread at a time. */
bool pin_events_write(struct pin_events *events, struct audit *audit, struct err *err) MUST_CHECK;
