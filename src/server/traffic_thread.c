/* Runs the traffic meter of a server. */
#include "base/log.h"
#include "server/process.h"

static bool step(void *server, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct server *s = server;

	/* A failed step would be repeated after a second, with a batch for every other owner. */
	if (!jobs_report(store_jobs(s->store), (struct job_run){ .job = "traffic meter" },
			 traffic_meter_flush(s->traffic, err), err))
		log_err(LOG_WARN, err, "traffic stays in memory");
	*due_us = clock_mono_us(&s->clock) + TRAFFIC_FLUSH_US;
	return true;
}

bool traffic_thread_start(struct server *s, struct err *err)
{
	const struct role_thread_options options = {
		.name = "traffic", .role = s, .step = step, .clock = &s->clock
	};

	return role_thread_start(&options, &s->traffic_thread, err);
}

void traffic_thread_stop(struct server *s)
{
	struct err err;

	role_thread_stop(s->traffic_thread);
	if (s->traffic && !traffic_meter_flush(s->traffic, &err))
		log_err(LOG_WARN, &err, "traffic is lost");
}
