/* job_watch.h -- a thread in every process that checks its certificates and stores its failing jobs. */
#pragma once

#include "server/certificates.h"
#include "store/store.h"

struct job_watch_options { /* what they point to outlives the watch */
	const struct config *config;
	enum process_kind kind;
	struct jobs *jobs;
	struct store *shared; /* NULL: no other process reads the list from the store */
	struct clock *clock;
	struct rand *rand;
};

struct job_watch;

/* Starts the thread. */
bool job_watch_start(const struct job_watch_options *options, struct job_watch **out,
		     struct err *err) MUST_CHECK;

/* Also deletes the stored list.  NULL is fine. */
void job_watch_free(struct job_watch *watch);

/* The key of the stored list. */
const char *job_watch_id(const struct job_watch *watch);

/* How other processes name this one, such as "worker on HOST". */
const char *job_watch_process(const struct job_watch *watch);

/* From any thread: see certificates_reloaded(). */
void job_watch_reloaded(struct job_watch *watch);
