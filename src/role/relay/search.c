#include "role/relay/search.h"

#include "base/alloc.h"
#include "base/map.h"
#include "service/node_checks.h"

#define PAGE       32
#define PAGE_US    (100 * US_PER_MS)
#define ROUND_US   US_PER_S /* after a node's last page */
#define TARGETS_US (5 * US_PER_S)

struct target {
	uint32_t peer;
	struct cid after;
	int64_t due_us;
	bool has_gap, is_owed_walk;
};

struct relay_search {
	const struct relay_options *options;
	struct copy_relay *relay;
	struct map targets; /* of struct target, by peer */
	int64_t targets_due_us;
	uint64_t walked_shards;
};

struct relay_search *relay_search_new(const struct relay_options *options, struct copy_relay *relay)
{
	struct relay_search *s = xmalloc(sizeof(*s));

	*s = (struct relay_search){ .options = options, .relay = relay };
	return s;
}

void relay_search_free(struct relay_search *s)
{
	if (s)
		map_free(&s->targets);
	xfree(s);
}

static struct target *target_of(struct relay_search *s, uint32_t peer)
{
	struct target *t = map_ensure(&s->targets, MAP_KEY(peer), sizeof(*t));

	t->peer = peer;
	return t;
}

static bool load_gaps(struct relay_search *s, struct arena *mem, struct err *err)
{
	struct node_findings *all;
	size_t n;

	if (!s->options->joins_nodes)
		return true;
	if (!node_findings_list(&s->options->docs, mem, &all, &n, err))
		return false;
	for (struct target *t = map_first(&s->targets); t; t = map_next(t))
		t->has_gap = false;
	for (size_t i = 0; i < n; i++)
		if (all[i].n_gaps > 0)
			target_of(s, all[i].peer)->has_gap = true;
	return true;
}

static bool start_walks(struct relay_search *s, struct arena *mem, struct err *err)
{
	const uint64_t owned = shards_owned(&s->options->shards);
	struct peer_row *peers;
	size_t n;

	s->walked_shards &= copy_relay_take_overflow(s->relay) ? 0 : owned;
	for (const struct target *t = map_first(&s->targets); t; t = map_next(t))
		if (t->is_owed_walk)
			return true;
	if (s->walked_shards == owned)
		return true;
	if (!store_recent_peers(s->options->docs.store, mem, &peers, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		struct target *t = target_of(s, peers[i].peer_no);

		t->is_owed_walk = true;
		t->after.len = 0;
	}
	s->walked_shards = owned;
	return true;
}

/* A copy that has arrived otherwise, or is no longer wanted, is not tried again. */
static bool clear_ended_failures(struct relay_search *s, struct arena *mem, struct err *err)
{
	struct store *store = s->options->docs.store;
	const struct job_failures list = jobs_failing(store_jobs(store), mem);

	for (size_t i = 0; i < list.n; i++) {
		const struct job_failure *f = &list.at[i];
		const struct job_run run = { .job = JOB_RELAY,
					     .peer = f->peer,
					     .subject = slice_str(f->subject) };
		struct cid_view view;
		struct cid cid;

		if (strcmp(f->job, JOB_RELAY) != 0)
			continue;
		if (!cid_parse(run.subject, &cid, NULL, err) ||
		    !store_view(store, cid_slice(&cid), mem, &view, err))
			return false;
		if (!relay_plan(&view, f->peer, mem).copy)
			jobs_clear(store_jobs(store), run);
	}
	return true;
}

static bool examine(struct relay_search *s, const struct target *t, struct arena *mem,
		    struct err *err)
{
	const struct relay_options *o = s->options;
	const struct slice cid = cid_slice(&t->after);
	struct relay_demand demand;
	struct relay_plan plan;
	struct cid_view view;

	if (!(shards_owned(&o->shards) >> store_shard(o->docs.store, cid) & 1))
		return true;
	if (!store_view(o->docs.store, cid, mem, &view, err))
		return false;
	plan = relay_plan(&view, t->peer, mem);
	demand = relay_demand_of(&view, mem);
	if (plan.copy && t->is_owed_walk)
		copy_relay_add(s->relay, 0, cid, &demand);
	if (t->has_gap && delivery_is_possible(o->nodes, t->peer, &plan))
		copy_relay_add(s->relay, t->peer, cid, &demand);
	return true;
}

/* The cursor moves first, so a CID that cannot be read holds up no other. */
static bool walk_page(struct relay_search *s, struct target *t, struct arena *mem, struct err *err)
{
	struct clock *clock = s->options->docs.clock;
	struct peer_open *rows;
	size_t n;

	t->due_us = clock_mono_us(clock) + ROUND_US;
	if (!t->has_gap && copy_relay_is_full(s->relay))
		return true;
	if (!store_open_copies(s->options->docs.store, t->peer, cid_slice(&t->after), PAGE, mem,
			       &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!cid_decode(rows[i].cid, &t->after, err) || !examine(s, t, mem, err))
			return false;
	if (n == PAGE) {
		t->due_us = clock_mono_us(clock) + PAGE_US;
		return true;
	}
	t->after.len = 0;
	t->is_owed_walk = false;
	if (!t->has_gap)
		map_remove(&s->targets, t);
	return true;
}

bool relay_search_step(struct relay_search *s, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_mono_us(s->options->docs.clock);
	struct target *first = NULL;

	if (now_us >= s->targets_due_us) {
		if (!load_gaps(s, mem, err) || !start_walks(s, mem, err) ||
		    !clear_ended_failures(s, mem, err))
			return false;
		s->targets_due_us = now_us + TARGETS_US;
	}
	for (struct target *t = map_first(&s->targets); t; t = map_next(t))
		if (!first || t->due_us < first->due_us)
			first = t;
	*due_us = first ? first->due_us : s->targets_due_us;
	return !first || first->due_us > now_us || walk_page(s, first, mem, err);
}
