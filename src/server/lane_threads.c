/* The threads of the planner's and the reconciler's lanes. */
#include "base/alloc.h"
#include "base/log.h"
#include "server/process.h"

struct lane_threads {
	struct server *server;
	unsigned index;
	char name[LANE_NAME_MAX];
	struct planner *planner;
	struct role_thread *hints, *reports;
};

void lanes_make(struct server *s, const struct planner_options *planner)
{
	struct planner_options options = *planner;

	options.replan.role = s->planner_role = replan_role_new();
	s->lanes = xcalloc(s->n_lanes, sizeof(*s->lanes));
	for (unsigned i = 0; i < s->n_lanes; i++) {
		options.lane = (struct shard_lane){ .index = i, .count = s->n_lanes };
		s->lanes[i] = (struct lane_threads){ .server = s,
						     .index = i,
						     .planner = planner_new(&options) };
		lane_name(options.lane, s->lanes[i].name);
	}
}

static bool step_hints(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	return planner_step(((struct lane_threads *)ctx)->planner, due_us, err);
}

static bool step_reports(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	const struct lane_threads *lane = ctx;

	return reconciler_lane_step(lane->server->reconciler, lane->index, due_us, err);
}

static bool start_lane(struct lane_threads *lane, struct err *err)
{
	struct server *s = lane->server;
	struct role_thread_options thread = { .name = "reconciler",
					      .role = lane,
					      .step = step_reports,
					      .clock = &s->clock,
					      .jobs = store_jobs(s->store),
					      .subject = slice_str(*lane->name ? lane->name
									       : "reports"),
					      .is_urgent = !store_is_atomic(s->store) };

	if (!role_thread_start(&thread, &lane->reports, err))
		return false;
	thread.name = "planner";
	thread.step = step_hints;
	thread.subject = slice_str(lane->name);
	thread.must_wait = requests_come_first; /* the later roles then have less to do too */
	thread.must_wait_ctx = s;
	if (!role_thread_start(&thread, &lane->hints, err))
		return false;
	return bus_subscribe(s->bus, BUS_PIN_REQUEST, lane->index, role_thread_knock, lane->hints,
			     err) &&
	       bus_subscribe(s->bus, BUS_PIN_STATUS, lane->index, role_thread_knock, lane->reports,
			     err);
}

bool lanes_start(struct server *s, struct err *err)
{
	for (unsigned i = 0; i < s->n_lanes; i++)
		if (!start_lane(&s->lanes[i], err))
			return false;
	return true;
}

void lanes_wake_reports(void *server)
{
	const struct server *s = server;

	for (unsigned i = 0; i < s->n_lanes; i++)
		role_thread_knock(s->lanes[i].reports);
}

/* A write that becomes durable late still tells the bus. */
static void unsubscribe(struct server *s, enum bus_topic topic, unsigned lane)
{
	struct err err;

	if (!bus_subscribe(s->bus, topic, lane, NULL, NULL, &err))
		log_err(LOG_WARN, &err, "cannot unsubscribe from the bus");
}

/* All are told first, so that their last steps overlap. */
void lanes_stop(struct server *s)
{
	for (unsigned i = 0; s->lanes && i < s->n_lanes; i++) {
		unsubscribe(s, BUS_PIN_REQUEST, i);
		unsubscribe(s, BUS_PIN_STATUS, i);
		role_thread_ask_to_stop(s->lanes[i].hints);
		role_thread_ask_to_stop(s->lanes[i].reports);
	}
	for (unsigned i = 0; s->lanes && i < s->n_lanes; i++) {
		role_thread_stop(s->lanes[i].hints);
		role_thread_stop(s->lanes[i].reports);
		planner_free(s->lanes[i].planner);
	}
	xfree(TAKE(s->lanes));
	replan_role_free(TAKE(s->planner_role));
}
