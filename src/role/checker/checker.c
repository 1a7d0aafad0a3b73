#include "role/checker/checker.h"

#include "base/alloc.h"
#include "base/map.h"
#include "role/checker/schedule.h"

#define POLL_US US_PER_S /* of the nodes' states, which are in memory */

struct watched {
	struct check_schedule schedule;

	/* as seen in this step */
	bool listed;
	uint32_t peer; /* 0: it is not up */
	unsigned clones;
	int64_t gc_failed_at;
};

struct checker {
	struct checkup checkup;
	struct shard_source shards;
	struct map nodes; /* of struct watched, by peer ID */
};

struct checker *checker_new(const struct checkup *checkup, struct shard_source shards)
{
	struct checker *c = xmalloc(sizeof(*c));

	*c = (struct checker){ .checkup = *checkup, .shards = shards };
	return c;
}

void checker_free(struct checker *c)
{
	if (!c)
		return;
	map_free(&c->nodes);
	xfree(c);
}

/* A peer is listed once for each of its URLs and workers. */
static void read_states(struct checker *c)
{
	struct worker_node node;

	for (unsigned i = 0; nodes_at(c->checkup.nodes, i, &node); i++) {
		struct watched *w;

		if (!*node.peer_id)
			continue;
		w = map_ensure(&c->nodes, slice_str(node.peer_id), sizeof(*w));
		w->listed = true;
		w->clones += worker_node_is_clone(&node);
		if (node.state == NODE_UP)
			w->peer = node.peer_no;
		if (node.gc_failed && node.gc_at > w->gc_failed_at)
			w->gc_failed_at = node.gc_at;
	}
}

/* Returns the number of nodes. */
static size_t watch(struct checker *c, int64_t now_us)
{
	size_t n = 0;

	for (struct watched *w = map_first(&c->nodes); w; w = map_next(w))
		*w = (struct watched){ .schedule = w->schedule };
	if (shards_owned(&c->shards) & 1)
		read_states(c);
	for (struct watched *w = map_first(&c->nodes), *next; w; w = next) {
		next = map_next(w);
		if (!w->listed) {
			map_remove(&c->nodes, w);
			continue;
		}
		w->schedule.has_gateway = c->checkup.policy.has_gateway;
		check_schedule_see(&w->schedule, w->peer > 0, w->clones, now_us);
		check_schedule_see_collection(&w->schedule, w->gc_failed_at, now_us);
		n++;
	}
	return n;
}

bool checker_step(struct checker *c, int64_t *due_us, struct err *err)
{
	struct clock *clock = c->checkup.docs.clock;
	const int64_t now = clock_mono_us(clock);
	const size_t n = watch(c, now);
	enum checkup_outcome outcome = CHECKUP_UNREACHED;
	enum checkup_scope scope = CHECKUP_ALL;
	struct watched *first = NULL;
	bool ok;

	*due_us = now + POLL_US;
	for (struct watched *w = map_first(&c->nodes); w; w = map_next(w)) {
		enum checkup_scope next;
		const int64_t at = check_schedule_next(&w->schedule, n < 2, &next);

		if (at >= *due_us)
			continue;
		*due_us = at;
		first = w;
		scope = next;
	}
	if (!first || *due_us > now)
		return true;
	ok = checkup_run(&c->checkup, first->peer, scope, &outcome, err);
	jobs_report(
		store_jobs(c->checkup.docs.store),
		(struct job_run){ .job = "node check", .peer = first->peer, .keep_us = US_PER_DAY },
		ok, err);
	check_schedule_done(&first->schedule, scope, outcome, n, clock_mono_us(clock));
	return ok || err->code == ERR_CANCELED;
}
