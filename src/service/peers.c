#include "service/peers.h"

#include <pthread.h>

#include "base/alloc.h"
#include "service/drains.h"
#include "service/recovery.h"
#include "service/refusals.h"

#define OUTAGE_MAX_US US_PER_DAY /* a longer silence of most peers is no passing fault */

/* ---- signs of life ---------------------------------------------------------------- */

struct sighting {
	uint32_t peer_no;
	int64_t last_seen;  /* as its row tells */
	int64_t noticed_at; /* mono; when the row first told this */
	bool live;          /* it changed under our eyes: it was true when it was noticed */
	bool away;          /* it was not up when the peers were last loaded */
	int64_t outage_us;  /* how much of its silence fell into outages */
};

struct peer_watch {
	struct health_policy policy;
	struct clock *clock;
	pthread_mutex_t lock;
	struct sighting *at; /* sorted by peer_no */
	size_t n;
	int64_t looked_at; /* mono; 0 = never */
	int64_t untold_at; /* mono; when a report last could not be written; 0 = the last one was */
	int64_t worked_at; /* mono; when the embedded worker last began a step; 0 = never */
	uint64_t returns;  /* see struct peers */
	bool in_outage;    /* most peers were silent when the peers were last loaded */
	_Atomic uint64_t changes; /* see peer_watch_changes() */
};

struct peer_watch *peer_watch_new(const struct health_policy *policy, struct clock *clock)
{
	struct peer_watch *watch = xcalloc(1, sizeof(*watch));

	watch->policy = *policy;
	watch->clock = clock;
	pthread_mutex_init(&watch->lock, NULL);
	return watch;
}

void peer_watch_free(struct peer_watch *watch)
{
	if (!watch)
		return;
	pthread_mutex_destroy(&watch->lock);
	xfree(watch->at);
	xfree(watch);
}

static struct sighting *find_sighting(const struct peer_watch *watch, uint32_t peer_no)
{
	size_t low = 0, high = watch->n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;

		if (watch->at[mid].peer_no < peer_no)
			low = mid + 1;
		else
			high = mid;
	}
	return low < watch->n && watch->at[low].peer_no == peer_no ? &watch->at[low] : NULL;
}

void peer_watch_told(struct peer_watch *watch, bool written)
{
	pthread_mutex_lock(&watch->lock);
	watch->untold_at = written ? 0 : clock_mono_us(watch->clock);
	pthread_mutex_unlock(&watch->lock);
}

void peer_watch_note_change(struct peer_watch *watch)
{
	watch->changes++;
}

uint64_t peer_watch_changes(const struct peer_watch *watch)
{
	return watch->changes;
}

void peer_watch_worked(struct peer_watch *watch)
{
	pthread_mutex_lock(&watch->lock);
	watch->worked_at = clock_mono_us(watch->clock);
	pthread_mutex_unlock(&watch->lock);
}

/* Whether reports cannot be written, or the embedded worker is held up, as by a slow store. */
static bool nobody_can_report(const struct peer_watch *watch, int64_t now)
{
	return (watch->untold_at > 0 && now - watch->untold_at <= watch->policy.suspect_us) ||
	       (watch->worked_at > 0 && now - watch->worked_at > watch->policy.suspect_us);
}

void peer_watch_see(struct peer_watch *watch, const struct peer_row *rows, size_t n)
{
	int64_t now = clock_mono_us(watch->clock);
	struct sighting *at = xcalloc(n + 1, sizeof(*at));
	int64_t unwatched;
	bool watching;

	pthread_mutex_lock(&watch->lock);
	/* What changed while nobody looked may be old already, and what did not was not in vain
	 * looked for: the store was away, or the machine stood still. */
	unwatched = now - watch->looked_at - watch->policy.suspect_us;
	watching = watch->looked_at > 0 && unwatched <= 0;
	/* Nobody can tell anything: no moment of it counts. */
	if (nobody_can_report(watch, now))
		unwatched = now - watch->looked_at;
	for (size_t i = 0; i < n; i++) {
		const struct sighting *before = find_sighting(watch, rows[i].peer_no);

		at[i] = (struct sighting){ rows[i].peer_no, rows[i].last_seen, now,
					   before && watching, before && before->away };
		if (!before || before->last_seen != rows[i].last_seen)
			continue;
		at[i] = *before;
		if (unwatched > 0)
			at[i].noticed_at += unwatched;
		if (watch->in_outage)
			at[i].outage_us += now - watch->looked_at - (unwatched > 0 ? unwatched : 0);
	}
	xfree(watch->at);
	watch->at = at;
	watch->n = n;
	watch->looked_at = now;
	pthread_mutex_unlock(&watch->lock);
}

/* Silence by our own clock since a sign of life that we saw come.  Where we saw none yet there is
 * only what the row tells: that is good for expecting nothing, not for giving the peer up. */
static enum peer_health health_of(struct peer_watch *watch, const struct peer_row *row,
				  bool *unsure)
{
	int64_t now = clock_mono_us(watch->clock);
	enum peer_health watched = HEALTH_UP, told;
	const struct sighting *seen;
	bool live = false;

	pthread_mutex_lock(&watch->lock);
	seen = find_sighting(watch, row->peer_no);
	if (seen && seen->last_seen != row->last_seen) { /* it was not among the rows of a look */
		live = now - watch->looked_at < watch->policy.suspect_us;
	} else if (seen) {
		watched = peer_health(seen->noticed_at, now, &watch->policy);
		live = seen->live;
	}
	pthread_mutex_unlock(&watch->lock);
	if (live)
		return watched;
	told = peer_health(row->last_seen, clock_wall_us(watch->clock), &watch->policy);
	*unsure = told == HEALTH_DEAD;
	if (told > HEALTH_SUSPECT)
		told = HEALTH_SUSPECT;
	return watched > told ? watched : told;
}

bool peer_watch_expects_nothing(struct peer_watch *watch, const struct peer_row *row)
{
	bool unsure = false;

	return health_of(watch, row, &unsure) == HEALTH_DEAD || unsure;
}

bool peer_is_up(const struct peer_row *row, struct liveness liveness)
{
	struct peer_watch *watch = liveness.watch;
	bool up = row->last_seen > liveness.since;
	const struct sighting *seen;
	int64_t now;

	if (row->down_reason.len > 0 || row->last_seen == 0)
		return false;
	if (!watch)
		return up;
	now = clock_mono_us(watch->clock);
	pthread_mutex_lock(&watch->lock);
	seen = find_sighting(watch, row->peer_no);
	if (seen && seen->last_seen != row->last_seen) /* it arrived since the last look */
		up |= now - watch->looked_at < watch->policy.suspect_us;
	else if (seen && seen->live)
		up = peer_health(seen->noticed_at, now, &watch->policy) == HEALTH_UP;
	pthread_mutex_unlock(&watch->lock);
	return up;
}

/* ---- all that placement may know --------------------------------------------------- */

static enum place_wish wish_of(uint8_t wish)
{
	switch ((enum peer_wish)wish) {
	case PEER_ACTIVE:
		return PLACE_ACTIVE;
	case PEER_PAUSED:
		return PLACE_PAUSED;
	case PEER_DRAINING:
		return PLACE_DRAINING;
	case PEER_FORGOTTEN:
		break;
	}
	return PLACE_FORGOTTEN; /* also of a wish that a newer program wrote: nothing goes there */
}

static bool most_are_silent(const struct peers *peers)
{
	size_t counted = 0, silent = 0;

	for (size_t i = 0; i < peers->n; i++) {
		if (peers->at[i].wish == PLACE_FORGOTTEN)
			continue;
		counted++;
		/* A worker that reports its node as down is not silent. */
		silent += peers->at[i].health != HEALTH_UP && peers->rows[i].down_reason.len == 0;
	}
	return 2 * silent > counted;
}

/* If most peers are silent, the fault is probably between the workers and the servers.  The day is
 * measured from the stored heartbeat, so that a restart does not begin it again. */
static bool spare_during_outage(const struct documents *docs, struct peers *peers, struct err *err)
{
	const int64_t since_us = clock_wall_us(docs->clock) - OUTAGE_MAX_US;
	bool asked = false, doubted = false;

	for (size_t i = 0; i < peers->n; i++) {
		const bool over = peers->rows[i].last_seen < since_us;

		if (peers->at[i].health != HEALTH_DEAD || peers->rows[i].down_reason.len > 0)
			continue;
		if (over && !asked && !recovery_doubts_clock(docs, &doubted, err))
			return false;
		asked |= over;
		if (!over || doubted)
			peers->at[i].health = HEALTH_DOWN;
	}
	return true;
}

/* Workers return from an outage one by one, so the time of an outage does not use up a peer's grace. */
static void spare_after_outage(struct peer_watch *watch, struct peers *peers)
{
	const int64_t now = clock_mono_us(watch->clock);

	pthread_mutex_lock(&watch->lock);
	for (size_t i = 0; i < peers->n; i++) {
		struct place_peer *peer = &peers->at[i];
		const struct sighting *seen = find_sighting(watch, peer->peer_no);

		if (peer->health != HEALTH_DEAD || peer->unreachable || !seen)
			continue;
		if (peer_health(seen->noticed_at + seen->outage_us, now, &watch->policy) !=
		    HEALTH_DEAD)
			peer->health = HEALTH_DOWN;
	}
	pthread_mutex_unlock(&watch->lock);
}

/* The node of a refused worker is silent by no fault of its own.  Its grace begins when that worker
 * stops calling, which leaves the time to upgrade it. */
static bool spare_refused(const struct documents *docs, const struct health_policy *policy,
			  struct peers *peers, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t age_us = REFUSAL_CURRENT_US + policy->down_us + policy->grace_us;
	struct refusals refusals = { 0 };
	bool asked = false, is_refused;

	for (size_t i = 0; i < peers->n; i++) {
		struct place_peer *peer = &peers->at[i];

		if (peer->health != HEALTH_DEAD || peer->wish == PLACE_FORGOTTEN)
			continue;
		if (peer->unreachable) /* its worker has seen the node itself fail */
			continue;
		if (!asked && !refusals_list(docs, age_us, mem, &refusals, err))
			return false;
		asked = true;
		if (!refusals_cover(docs, refusals, peer->peer_no, &is_refused, err))
			return false;
		if (is_refused)
			peer->health = HEALTH_DOWN;
	}
	return true;
}

/* Any thread may be the only one that sees a peer away, so the watch remembers that for all. */
static uint64_t count_returns(struct peer_watch *watch, const struct peers *peers)
{
	uint64_t returns;

	pthread_mutex_lock(&watch->lock);
	for (size_t i = 0; i < peers->n; i++) {
		struct sighting *seen = find_sighting(watch, peers->at[i].peer_no);
		bool up = peers->at[i].health == HEALTH_UP;

		if (!seen)
			continue;
		watch->returns += seen->away && up;
		seen->away = !up;
	}
	returns = watch->returns;
	pthread_mutex_unlock(&watch->lock);
	return returns;
}

static struct peers peers_of(struct peer_watch *watch, struct peer_row *rows, size_t n,
			     struct arena *mem)
{
	struct peers peers = { .at = arena_new_array(mem, struct place_peer, n),
			       .unsure = arena_new_array(mem, bool, n),
			       .rows = rows,
			       .n = n };

	for (size_t i = 0; i < n; i++)
		peers.at[i] = (struct place_peer){
			.peer_no = rows[i].peer_no,
			.peer_id = rows[i].peer_id,
			.zone = rows[i].zone,
			.tags = rows[i].tags,
			.health = health_of(watch, &rows[i], &peers.unsure[i]),
			.wish = wish_of(rows[i].wish),
			.free_bytes = rows[i].free_bytes,
			.capacity_bytes = rows[i].capacity_bytes,
			.unreachable = rows[i].down_reason.len > 0,
		};
	return peers;
}

static bool complete_all(struct store *store, struct peer_watch *watch, struct peers *all,
			 struct err *err)
{
	const struct documents docs = { .store = store, .clock = watch->clock };
	const bool in_outage = watch->policy.spares_majority && most_are_silent(all);

	pthread_mutex_lock(&watch->lock);
	watch->in_outage = in_outage;
	pthread_mutex_unlock(&watch->lock);
	if (!in_outage)
		spare_after_outage(watch, all);
	else if (!spare_during_outage(&docs, all, err))
		return false;
	if (!spare_refused(&docs, &watch->policy, all, err))
		return false;
	all->returns = count_returns(watch, all);
	return drains_load(&docs, all->at, all->n, err);
}

bool peers_load(struct store *store, struct peer_watch *watch, struct arena *mem, struct peers *out,
		struct err *err)
{
	struct peer_row *rows;
	size_t n;

	if (!store_peers(store, mem, &rows, &n, err))
		return false;
	peer_watch_see(watch, rows, n);
	*out = peers_of(watch, rows, n, mem);
	return complete_all(store, watch, out, err);
}

bool peers_load_recent(struct store *store, struct peer_watch *watch, struct arena *mem,
		       struct peers *out, struct err *err)
{
	struct peer_row *rows;
	size_t n;

	if (store_is_atomic(store))
		return peers_load(store, watch, mem, out, err);
	if (!store_recent_peers(store, mem, &rows, &n, err))
		return false;
	*out = peers_of(watch, rows, n, mem);
	return complete_all(store, watch, out, err);
}

bool peers_load_some(struct store *store, struct peer_watch *watch, const uint32_t *peer_nos,
		     size_t n, struct arena *mem, struct peers *out, struct err *err)
{
	const struct documents docs = { .store = store, .clock = watch->clock };
	struct peer_row *rows;
	size_t found;

	if (!store_some_peers(store, peer_nos, n, mem, &rows, &found, err))
		return false;
	*out = peers_of(watch, rows, found, mem);
	return drains_load(&docs, out->at, found, err);
}
