/* What the API shows of all shards, of which each server knows only its own. */
#include <stdlib.h>

#include "server/process.h"

typedef Pinfold__V1__ShardCopies PbShardCopies;
typedef Pinfold__V1__SloSample PbSloSample;

struct gathered {
	const PbSummary *at[MEMBERS_MAX];
	size_t n;
	bool complete; /* every other server answered */
};

static struct gathered ask_others(struct server *s, const PbSummaryQuery *query, struct arena *mem)
{
	struct gathered others = { .complete = true };

	if (hub_mesh(s->hub))
		others.n =
			mesh_summarize(hub_mesh(s->hub), query, mem, others.at, &others.complete);
	return others;
}

/* Both kinds of list entry begin with their CID. */
static int by_cid(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* ---- held-back copies ---- */

/* The set is in memory, and each held-back CID enters it again within one guard window. */
static bool knows_own_held_back(struct server *s)
{
	return clock_mono_us(&s->clock) - s->held_back_since >= s->policies.replan.guard.window_us;
}

static uint64_t held_back(void *server)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct gathered others = ask_others(server, PB_NEW(summary_query, mem), mem);
	uint64_t n = held_back_count(((struct server *)server)->held_back);

	for (size_t i = 0; i < others.n; i++)
		n += others.at[i]->held_back;
	return n;
}

static bool held_back_complete(void *server)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct gathered others = ask_others(server, PB_NEW(summary_query, mem), mem);
	bool complete = others.complete && knows_own_held_back(server);

	for (size_t i = 0; i < others.n; i++)
		complete &= others.at[i]->held_back_complete;
	return complete;
}

static struct held_back_page list_held_back(void *server, struct slice after, size_t limit,
					    struct arena *mem)
{
	struct held_back_page page =
		held_back_list(((struct server *)server)->held_back, after, limit, mem);
	PbSummaryQuery *query = PB_NEW(summary_query, mem);
	struct gathered others;
	size_t cap = page.n;

	query->held_back_after = grpc_bytes(after);
	query->held_back_limit = (uint32_t)limit;
	others = ask_others(server, query, mem);
	for (size_t i = 0; i < others.n; i++) {
		page.more |= others.at[i]->held_back_more;
		for (size_t k = 0; k < others.at[i]->n_held_back_cids; k++) {
			const PbCidCopies *entry = others.at[i]->held_back_cids[k];

			page.at = arena_grow(mem, page.at, page.n, &cap, sizeof(*page.at));
			page.at[page.n++] = (struct held_back_cid){ grpc_slice(entry->cid),
								    entry->peers, entry->n_peers };
		}
	}
	if (others.n > 0 && page.n > 0)
		qsort(page.at, page.n, sizeof(*page.at), by_cid);
	page.more |= page.n > limit;
	page.n = page.n < limit ? page.n : limit;
	return page;
}

/* ---- copies without a peer ---- */

static struct unplaced_seen unplaced(void *server, size_t max, struct arena *mem)
{
	struct unplaced_seen seen = unplaced_read(((struct server *)server)->unplaced, max, mem);
	PbSummaryQuery *query = PB_NEW(summary_query, mem);
	struct unplaced_cid *all = (struct unplaced_cid *)(uintptr_t)seen.at;
	struct gathered others;
	size_t cap = seen.n;

	query->unplaced_limit = (uint32_t)max;
	others = ask_others(server, query, mem);
	seen.complete &= others.complete;
	for (size_t i = 0; i < others.n; i++) {
		seen.copies += others.at[i]->unplaced;
		seen.complete &= others.at[i]->unplaced_complete;
		for (size_t k = 0; k < others.at[i]->n_unplaced_cids; k++) {
			const PbCidCopies *entry = others.at[i]->unplaced_cids[k];

			all = arena_grow(mem, all, seen.n, &cap, sizeof(*all));
			all[seen.n++] =
				(struct unplaced_cid){ grpc_slice(entry->cid), entry->missing };
		}
	}
	if (others.n > 0 && seen.n > 0)
		qsort(all, seen.n, sizeof(*all), by_cid);
	seen.at = all;
	seen.n = seen.n < max ? seen.n : max;
	return seen;
}

static void sweeps(void *server, struct reconciler_state *out)
{
	reconciler_state(((struct server *)server)->reconciler, out);
}

/* ---- the number of copies ---- */

static struct shard_copies own_copies(struct server *s)
{
	const struct shard_source source = membership_shards(s);
	struct reconciler_state state;

	reconciler_state(s->reconciler, &state);
	return (struct shard_copies){ .shards =
					      (unsigned)__builtin_popcountll(shards_owned(&source)),
				      .waiting = state.totals.missing,
				      .pinned = state.totals.actual,
				      .is_counted = state.totals.is_current };
}

struct backlog_sample summaries_copies(void *server)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct server *s = server;
	const struct gathered others = ask_others(s, PB_NEW(summary_query, mem), mem);
	struct shard_copies parts[MEMBERS_MAX + 1] = { own_copies(s) };
	struct backlog_sample sum;

	for (size_t i = 0; i < others.n; i++) {
		const PbShardCopies *pb = others.at[i]->copies;

		if (pb)
			parts[i + 1] = (struct shard_copies){ .shards = pb->shards,
							      .waiting = pb->missing,
							      .pinned = pb->pinned,
							      .is_counted = pb->is_counted };
	}
	sum = backlog_sum(parts, others.n + 1, SHARDS);
	sum.at_us = clock_mono_us(&s->clock);
	return sum;
}

/* ---- the spread over buckets ---- */

static void own_spread(struct server *s, struct spread_counts *out)
{
	reconciler_count_cids(s->reconciler, out);
	bucket_events_read(s->bucket_events, out);
}

static void spread(void *server, struct spread_counts *out)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	PbSummaryQuery *query = PB_NEW(summary_query, mem);
	struct gathered others;

	query->spread = true;
	others = ask_others(server, query, mem);
	own_spread(server, out);
	for (size_t i = 0; i < others.n; i++) {
		const PbSummary *other = others.at[i];

		if (other->n_cids_by_slot != SPREAD_SLOTS ||
		    other->n_events_by_slot != SPREAD_SLOTS)
			continue;
		for (size_t slot = 0; slot < SPREAD_SLOTS; slot++) {
			/* The former owner of a shard has its count until its next sweep ends. */
			if (other->cids_by_slot[slot] > out->cids[slot])
				out->cids[slot] = other->cids_by_slot[slot];
			out->events[slot] += other->events_by_slot[slot];
		}
		if (other->cids_counted_at < out->cids_at)
			out->cids_at = other->cids_counted_at;
	}
}

/* ---- service level objectives ---- */

/* False if the other server has different buckets.  *out has this server's bounds already. */
static bool read_histogram(const uint64_t *counts, size_t n, struct metric_histogram *out)
{
	if (n != out->n_bounds + 1)
		return false;
	memcpy(out->counts, counts, n * sizeof(*counts));
	return true;
}

/* False if the server has no samples, or malformed ones. */
static bool read_history(struct server *s, const PbSummary *from, struct arena *mem,
			 struct slo_history *out)
{
	struct slo_sample *samples = arena_new_array(mem, struct slo_sample, from->n_slo_samples);

	for (size_t i = 0; i < from->n_slo_samples; i++) {
		const PbSloSample *pb = from->slo_samples[i];
		struct slo_sample *sample = &samples[i];

		if (pb->age_us < 0 || pb->n_events_by_prefix != METRIC_PREFIXES ||
		    pb->n_requests != METRIC_SERVICES || pb->n_failures != METRIC_SERVICES)
			return false;
		*sample = (struct slo_sample){
			.mono_us = -pb->age_us,
			.pin_latency = metrics_histogram(s->metrics, METRIC_PIN_E2E, 0, 0),
			.assign_latency = metrics_histogram(s->metrics, METRIC_PIN_ASSIGNED, 0, 0),
			.desired = pb->desired,
			.drifted = pb->drifted,
			.is_refusing = pb->is_refusing,
			.recently_drifted = pb->recently_drifted,
		};
		memcpy(sample->events, pb->events_by_prefix, sizeof(sample->events));
		memcpy(sample->requests, pb->requests, sizeof(sample->requests));
		memcpy(sample->failures, pb->failures, sizeof(sample->failures));
		if (!read_histogram(pb->pin_latency, pb->n_pin_latency, &sample->pin_latency) ||
		    !read_histogram(pb->assign_latency, pb->n_assign_latency,
				    &sample->assign_latency))
			return false;
	}
	*out = (struct slo_history){ samples, from->n_slo_samples };
	return out->n > 0;
}

static struct slo_others slo_others(void *server, struct arena *mem)
{
	PbSummaryQuery *query = PB_NEW(summary_query, mem);
	struct slo_history *histories;
	struct gathered others;
	size_t n = 0;

	query->slo = true;
	others = ask_others(server, query, mem);
	histories = arena_new_array(mem, struct slo_history, others.n);
	for (size_t i = 0; i < others.n; i++)
		n += read_history(server, others.at[i], mem, &histories[n]);
	return (struct slo_others){ histories, n, !others.complete || n < others.n };
}

struct slo_report summaries_objectives(void *server)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slo_others others = slo_others(server, mem);

	return slo_tracker_report(((struct server *)server)->counting.slo, &others, mem);
}

/* ---- this server's part ---- */

static void summarize_slo(struct server *s, PbSummary *out, struct arena *mem)
{
	struct slo_history history;

	count_copies(&s->counting);
	history = slo_tracker_history(s->counting.slo, mem);
	out->slo_samples = arena_new_array(mem, PbSloSample *, history.n);
	out->n_slo_samples = history.n;
	for (size_t i = 0; i < history.n; i++) {
		/* protobuf-c declares its inputs without const, but packing only reads them. */
		struct slo_sample *sample = (struct slo_sample *)(uintptr_t)&history.samples[i];
		PbSloSample *pb = PB_NEW(slo_sample, mem);

		pb->age_us = history.samples[history.n - 1].mono_us - sample->mono_us;
		pb->pin_latency = sample->pin_latency.counts;
		pb->n_pin_latency = sample->pin_latency.n_bounds + 1;
		pb->assign_latency = sample->assign_latency.counts;
		pb->n_assign_latency = sample->assign_latency.n_bounds + 1;
		pb->desired = sample->desired;
		pb->drifted = sample->drifted;
		pb->is_refusing = sample->is_refusing;
		pb->recently_drifted = sample->recently_drifted;
		pb->events_by_prefix = sample->events;
		pb->n_events_by_prefix = METRIC_PREFIXES;
		pb->requests = sample->requests;
		pb->failures = sample->failures;
		pb->n_requests = pb->n_failures = METRIC_SERVICES;
		out->slo_samples[i] = pb;
	}
}

static PbCidCopies *entry_of(struct slice cid, struct arena *mem)
{
	PbCidCopies *entry = PB_NEW(cid_copies, mem);

	entry->cid = grpc_bytes(cid);
	return entry;
}

static void summarize_held_back(struct server *s, const PbSummaryQuery *query, PbSummary *out,
				struct arena *mem)
{
	struct held_back_page page = { 0 };

	if (query->held_back_limit > 0)
		page = held_back_list(s->held_back, grpc_slice(query->held_back_after),
				      query->held_back_limit, mem);
	out->held_back = held_back_count(s->held_back);
	out->held_back_complete = knows_own_held_back(s);
	out->held_back_more = page.more;
	out->held_back_cids = arena_new_array(mem, PbCidCopies *, page.n);
	out->n_held_back_cids = page.n;
	for (size_t i = 0; i < page.n; i++) {
		out->held_back_cids[i] = entry_of(page.at[i].cid, mem);
		out->held_back_cids[i]->peers = page.at[i].peers;
		out->held_back_cids[i]->n_peers = page.at[i].n_peers;
	}
}

static PbShardCopies *summarize_copies(struct server *s, struct arena *mem)
{
	const struct shard_copies own = own_copies(s);
	PbShardCopies *pb = PB_NEW(shard_copies, mem);

	pb->shards = own.shards;
	pb->pinned = own.pinned;
	pb->missing = own.waiting;
	pb->is_counted = own.is_counted;
	return pb;
}

void summaries_answer(void *server, const PbSummaryQuery *query, PbSummary *out, struct arena *mem)
{
	struct server *s = server;
	const struct unplaced_seen seen = unplaced_read(s->unplaced, query->unplaced_limit, mem);

	summarize_held_back(s, query, out, mem);
	out->copies = summarize_copies(s, mem);
	out->unplaced = seen.copies;
	out->unplaced_complete = seen.complete;
	out->unplaced_cids = arena_new_array(mem, PbCidCopies *, seen.n);
	out->n_unplaced_cids = seen.n;
	for (size_t i = 0; i < seen.n; i++) {
		out->unplaced_cids[i] = entry_of(seen.at[i].cid, mem);
		out->unplaced_cids[i]->missing = seen.at[i].copies;
	}
	if (query->system)
		system_view_summarize(s, out, mem);
	if (query->slo)
		summarize_slo(s, out, mem);
	if (query->spread) {
		struct spread_counts *counts = arena_new_of(mem, struct spread_counts);

		own_spread(s, counts);
		out->cids_by_slot = counts->cids;
		out->events_by_slot = counts->events;
		out->n_cids_by_slot = out->n_events_by_slot = SPREAD_SLOTS;
		out->cids_counted_at = counts->cids_at;
	}
}

void summaries_keep_shards(struct server *s, uint64_t shards)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct held_back_page held =
		held_back_list(s->held_back, SLICE_LIT(""), HELD_BACK_MAX, mem);
	const struct unplaced_seen seen = unplaced_read(s->unplaced, UNPLACED_MAX, mem);

	for (size_t i = 0; i < held.n; i++)
		if (!(shards >> store_shard(s->store, held.at[i].cid) & 1))
			held_back_note(s->held_back, held.at[i].cid, NULL, 0);
	for (size_t i = 0; i < seen.n; i++)
		if (!(shards >> store_shard(s->store, seen.at[i].cid) & 1))
			unplaced_note(s->unplaced, seen.at[i].cid, 0);
	s->held_back_since = clock_mono_us(&s->clock);
}

void summaries_offer(struct api_orders *orders)
{
	orders->held_back = held_back;
	orders->sweeps = sweeps;
	orders->list_held_back = list_held_back;
	orders->held_back_complete = held_back_complete;
	orders->unplaced = unplaced;
	orders->slo_others = slo_others;
	orders->spread = spread;
}
