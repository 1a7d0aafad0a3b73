/*
 * process.h -- tells whether a Kubo daemon has restarted, which its RPC API does not say.  Pure.
 *
 * Go's expvar page lists the times of the runtime's last 256 garbage collections.  The first one runs while the daemon starts.
 */
#pragma once

#include "base/slice.h"

struct kubo_process {              /* microseconds on the node's clock; zeroed: unknown */
	int64_t from_us, until_us; /* the daemon ran at least during this time */
	bool from_start;           /* `from_us` is when it started */
};

/* Sets *out if this line of the page has the times. */
bool kubo_process_read(struct slice line, struct kubo_process *out);

/* Whether the daemon is known to have started after that time. */
static inline bool kubo_process_started_after(struct kubo_process p, int64_t at_us)
{
	return p.from_start && p.from_us > at_us;
}

/* Whether the daemon is known to have run at that time. */
static inline bool kubo_process_ran_at(struct kubo_process p, int64_t at_us)
{
	return p.from_us > 0 && p.from_us <= at_us;
}
