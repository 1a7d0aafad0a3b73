/*
 * streams.h -- the names of the event streams that grow with the pins.  A cluster stripes them
 * (scylla/log_stripes.h).
 */
#pragma once

#define USAGE_STREAM_PREFIX   "usage/"   /* the owner follows */
#define REMOVAL_STREAM_PREFIX "removed/" /* the owner follows */
#define AUDIT_WEEK_PREFIX     "audit@"   /* the number of a week follows (event_weeks.h) */

/* The index of those weeks.  Its records are dated at the start of their week. */
#define EVENT_WEEKS_INDEX SLICE_LIT(AUDIT_WEEK_PREFIX "weeks")
