/*
 * worker_metrics.h -- the /metrics listener of `pinfold worker`.
 *
 * A worker cannot check API keys, so the listener asks for none.  It shows counts only: no owner, CID,
 * peer id or address.  It starts before the worker has reached a server, so that this wait is visible.
 */
#pragma once

#include "base/metrics.h"
#include "remote/agent/agent.h"

struct worker_metrics;

/* Listens at `listen` (HOST:PORT); if that is empty, *out is NULL.  `metrics` outlives the result. */
bool worker_metrics_start(const char *listen, struct metrics *metrics, struct clock *clock,
			  struct worker_metrics **out, struct err *err) MUST_CHECK;
void worker_metrics_free(struct worker_metrics *w); /* NULL is fine */

struct worker_parts { /* they outlive the listener */
	struct worker *worker;
	struct bus *bus;
	struct agent *agent;
};

/* From now on the metrics include these parts.  For one call; a NULL `w` does nothing. */
void worker_metrics_watch(struct worker_metrics *w, struct worker_parts parts);
