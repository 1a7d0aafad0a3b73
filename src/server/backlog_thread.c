/* Tells the API and the other servers which owners' work this server is behind with (role/api/pace.h). */
#include "bus/local/bus_local.h"
#include "server/process.h"

#define PASSES   4 /* of all lanes, that the backlog may take */
#define CHECK_US (50 * US_PER_MS)

static size_t limit_of(const struct server *s)
{
	const size_t limit = (size_t)PASSES * s->n_lanes * (size_t)s->config->planner.batch;
	const size_t half_a_queue = (size_t)s->config->bus.queue_max / 2;

	return limit < half_a_queue ? limit : half_a_queue;
}

static bool step(void *server, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct server *s = server;
	struct map by_owner = { 0 };
	struct slice_list behind;
	size_t total;

	s->polls_backlog = false; /* before the count, so that no crossing of the limit is missed */
	total = bus_local_backlog(s->bus, &by_owner);
	s->polls_backlog = total >= limit_of(s);
	behind = pace_owners_behind(&by_owner, total, limit_of(s), mem);
	map_free(&by_owner);
	if (behind.n > 0 || s->was_behind) {
		api_set_behind(s->api, PACE_HERE, behind);
		hub_announce_backlog(s->hub, behind);
	}
	s->was_behind = behind.n > 0;
	*due_us = s->polls_backlog ? clock_mono_us(&s->clock) + CHECK_US : INT64_MAX;
	return true;
}

/* A backlog near the limit crosses it all the time. */
static void limit_reached(void *server)
{
	struct server *s = server;

	if (!s->polls_backlog)
		role_thread_knock(s->backlog_thread);
}

bool backlog_thread_start(struct server *s, struct err *err)
{
	const struct role_thread_options thread = {
		.name = "backlog", .role = s, .step = step, .clock = &s->clock, .is_urgent = true
	};

	if (store_is_atomic(s->store))
		return true;
	if (!role_thread_start(&thread, &s->backlog_thread, err))
		return false;
	bus_local_watch_backlog(s->bus, (struct backlog_watch){ .messages = limit_of(s),
								.reached = limit_reached,
								.ctx = s });
	role_thread_knock(s->backlog_thread);
	return true;
}

void backlog_thread_stop(struct server *s)
{
	if (!s->backlog_thread)
		return;
	bus_local_watch_backlog(s->bus, (struct backlog_watch){ 0 });
	role_thread_stop(TAKE(s->backlog_thread));
}
