/* worker_process.h -- a worker in a process of its own, which only connects to servers and its nodes. */
#pragma once

#include "config/config.h"

struct worker_process;

/* Waits until a server answers, and starts the threads.  ERR_CANCELED if `stop()` became true
 * meanwhile.  `config` outlives the process. */
bool worker_process_start(const struct config *config, bool (*stop)(void),
			  struct worker_process **out, struct err *err) MUST_CHECK;

/* Aborts running fetches and sends the remaining reports.  NULL is fine. */
void worker_process_free(struct worker_process *p);
