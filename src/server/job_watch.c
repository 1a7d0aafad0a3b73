#include "server/job_watch.h"

#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "server/runtime/role_thread.h"
#include "service/job_reports.h"

#define PERIOD_US (2 * US_PER_S)

struct job_watch {
	struct job_watch_options options;
	char id[17], process[HOST_NAME_MAX + 32];
	struct certificates *certificates;
	struct job_reporter reporter;
	atomic_bool reloaded;
	struct role_thread *thread;
};

static bool step(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct job_watch *w = ctx;
	const struct job_watch_options *o = &w->options;

	*due_us = clock_mono_us(o->clock) + PERIOD_US;
	if (atomic_exchange(&w->reloaded, false))
		certificates_reloaded(w->certificates);
	certificates_report(w->certificates, o->jobs, clock_wall_us(o->clock));
	return !o->shared || job_reporter_update(&w->reporter, jobs_failing(o->jobs, mem), err);
}

bool job_watch_start(const struct job_watch_options *options, struct job_watch **out,
		     struct err *err)
{
	static const char *const kinds[] = { [PROCESS_SERVER] = "server",
					     [PROCESS_WORKER] = "worker",
					     [PROCESS_AUTH] = "auth server",
					     [PROCESS_BILLING] = "billing server" };
	struct job_watch *w = xcalloc(1, sizeof(*w));
	const struct role_thread_options thread = {
		.name = "job-watch", .role = w, .step = step, .clock = options->clock
	};
	char host[HOST_NAME_MAX + 1] = "";

	(void)gethostname(host, sizeof(host) - 1);
	(void)snprintf(w->process, sizeof(w->process), "%s on %s", kinds[options->kind], host);
	(void)snprintf(w->id, sizeof(w->id), "%016" PRIx64, rand_u64(options->rand));
	w->options = *options;
	w->certificates = certificates_new(options->config, options->kind);
	w->reporter = (struct job_reporter){ .docs = { .store = options->shared,
						       .clock = options->clock },
					     .id = w->id,
					     .process = w->process };
	if (!role_thread_start(&thread, &w->thread, err)) {
		job_watch_free(w);
		return false;
	}
	*out = w;
	return true;
}

void job_watch_free(struct job_watch *w)
{
	struct err err;

	if (!w)
		return;
	role_thread_stop(w->thread);
	if (!job_reporter_update(&w->reporter, (struct job_failures){ 0 }, &err))
		log_err(LOG_WARN, &err,
			"other servers list the failing jobs of this process for five more "
			"minutes");
	certificates_free(w->certificates);
	xfree(w);
}

const char *job_watch_id(const struct job_watch *w)
{
	return w->id;
}

const char *job_watch_process(const struct job_watch *w)
{
	return w->process;
}

void job_watch_reloaded(struct job_watch *w)
{
	w->reloaded = true;
	role_thread_knock(w->thread);
}
