#include "nodes/slots.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/cleanup.h"
#include "base/map.h"

TAILQ_HEAD(slot_list, slot);

struct slot_share { /* of an owner that holds or awaits a slot */
	unsigned held, waiting;
	unsigned borrowed; /* beside those that it holds by right */
};

struct slots {
	struct slot_limits limits;
	pthread_mutex_t lock; /* of the rest, and of the private members of each slot */
	pthread_cond_t eviction_ended;
	struct slot_list held, waiting;
	struct map shares;          /* struct slot_share by owner */
	unsigned n_held, n_further; /* further: not the first of its owner */
};

struct slots *slots_new(struct slot_limits limits)
{
	struct slots *slots = xcalloc(1, sizeof(*slots));

	slots->limits = limits;
	pthread_mutex_init(&slots->lock, NULL);
	pthread_cond_init(&slots->eviction_ended, NULL);
	TAILQ_INIT(&slots->held);
	TAILQ_INIT(&slots->waiting);
	return slots;
}

void slots_free(struct slots *slots)
{
	if (!slots)
		return;
	assert(TAILQ_EMPTY(&slots->held) && TAILQ_EMPTY(&slots->waiting));
	assert(slots->shares.n == 0);
	map_free(&slots->shares);
	pthread_cond_destroy(&slots->eviction_ended);
	pthread_mutex_destroy(&slots->lock);
	xfree(slots);
}

unsigned slots_held(struct slots *slots)
{
	unsigned n;

	pthread_mutex_lock(&slots->lock);
	n = slots->n_held;
	pthread_mutex_unlock(&slots->lock);
	return n;
}

/* ---- the lock is held ---- */

/* For a slot that its share no longer counts. */
static void leave_share(struct slots *slots, struct slot *slot)
{
	struct slot_share *share = TAKE(slot->share);

	if (share->held + share->borrowed + share->waiting == 0)
		map_remove(&slots->shares, share);
}

/* For an owner that holds `own`. */
static bool has_room(const struct slots *slots, unsigned own)
{
	return slots->n_held < slots->limits.held && own < slots->limits.held_per_owner &&
	       (own == 0 || slots->n_further < slots->limits.held / 2);
}

static bool may_borrow(const struct slots *slots, const struct slot *slot)
{
	return slots->limits.lends && slot->is_short && slots->n_held + 1 < slots->limits.held;
}

static unsigned in_use(const struct slot_share *share)
{
	return share->held + share->borrowed;
}

static void hold(struct slots *slots, struct slot *slot)
{
	slot->is_borrowed = !has_room(slots, slot->share->held);
	if (slot->is_borrowed) {
		slot->share->borrowed++;
	} else {
		slots->n_further += slot->share->held > 0;
		slot->share->held++;
	}
	slots->n_held++;
	slot->state = SLOT_HELD;
	TAILQ_INSERT_TAIL(&slots->held, slot, link);
	if (slot->waker)
		slot->wake(TAKE(slot->waker));
}

static struct slot *next_in_turn(const struct slots *slots)
{
	struct slot *best = NULL;
	unsigned fewest = 0;

	for (struct slot *s = TAILQ_FIRST(&slots->waiting); s && (!best || fewest > 0);
	     s = TAILQ_NEXT(s, link)) {
		const bool may_start = has_room(slots, s->share->held) || may_borrow(slots, s);
		const unsigned own = in_use(s->share);

		if (may_start && (!best || own < fewest)) {
			best = s;
			fewest = own;
		}
	}
	return best;
}

static void move_to_back(struct slots *slots, const struct slot_share *share)
{
	unsigned left = share->waiting;

	for (struct slot *s = TAILQ_FIRST(&slots->waiting), *next; left > 0; s = next) {
		next = TAILQ_NEXT(s, link);
		if (s->share != share)
			continue;
		TAILQ_REMOVE(&slots->waiting, s, link);
		TAILQ_INSERT_TAIL(&slots->waiting, s, link);
		left--;
	}
}

static void pass_on(struct slots *slots, struct slot *slot, enum slot_state state)
{
	TAILQ_REMOVE(&slots->held, slot, link);
	slot->state = state;
	slots->n_held--;
	if (slot->is_borrowed) {
		slot->share->borrowed--;
	} else {
		slot->share->held--;
		slots->n_further -= slot->share->held > 0;
	}
	leave_share(slots, slot);
	while (has_room(slots, 0) && (slot = next_in_turn(slots))) {
		TAILQ_REMOVE(&slots->waiting, slot, link);
		slot->share->waiting--;
		move_to_back(slots, slot->share);
		hold(slots, slot);
	}
}

/* Of the stalled holders, one whose owner holds the most. */
static struct slot *find_stalled(const struct slots *slots, int64_t now_us)
{
	struct slot *found = NULL;

	for (struct slot *s = TAILQ_FIRST(&slots->held); s; s = TAILQ_NEXT(s, link)) {
		if (s->idle && s->awaited_us + now_us - s->idle_since >= SLOT_STALL_US &&
		    (!found || in_use(s->share) > in_use(found->share)))
			found = s;
	}
	return found;
}

/* The stalled holder that must make room for a waiting slot, or NULL.  The waiting owner has no slot,
 * or will have no more than the holder's owner keeps. */
static struct slot *find_victim(const struct slots *slots, const struct slot *slot, int64_t now_us)
{
	const unsigned own = in_use(slot->share);
	struct slot *stalled;

	if (own >= slots->limits.held_per_owner)
		return NULL;
	stalled = find_stalled(slots, now_us);
	if (stalled && own > 0 && in_use(stalled->share) < own + 2)
		return NULL;
	return stalled;
}

/* Releases the lock while evict() runs, because that may write to the store.  The victim stays in
 * place meanwhile: its holder cannot get past await_eviction(). */
static void evict(struct slots *slots, struct slot *victim)
{
	assert(victim->idle && !victim->evicting);
	victim->evicting = true;
	pass_on(slots, victim, SLOT_EVICTED);
	pthread_mutex_unlock(&slots->lock);
	victim->evict(victim->ctx);
	pthread_mutex_lock(&slots->lock);
	victim->evicting = false;
	pthread_cond_broadcast(&slots->eviction_ended);
}

static void await_eviction(struct slots *slots, const struct slot *slot)
{
	while (slot->evicting)
		pthread_cond_wait(&slots->eviction_ended, &slots->lock);
}

/* ---- these take the lock ---- */

enum slot_state slots_ask(struct slots *slots, struct slot *slot)
{
	enum slot_state state;

	assert(slot->state == SLOT_NONE);
	pthread_mutex_lock(&slots->lock);
	slot->share = map_ensure(&slots->shares, slot->owner, sizeof(*slot->share));
	if (has_room(slots, slot->share->held) || may_borrow(slots, slot)) {
		hold(slots, slot);
	} else if (slot->share->waiting < slots->limits.waiting_per_owner) {
		slot->state = SLOT_WAITING;
		slot->share->waiting++;
		TAILQ_INSERT_TAIL(&slots->waiting, slot, link);
	} else {
		leave_share(slots, slot);
	}
	state = slot->state;
	pthread_mutex_unlock(&slots->lock);
	return state;
}

void slots_watch(struct slots *slots, struct slot *slot, void *waker)
{
	pthread_mutex_lock(&slots->lock);
	assert(!slot->waker);
	if (slot->state == SLOT_WAITING)
		slot->waker = waker;
	else
		slot->wake(waker);
	pthread_mutex_unlock(&slots->lock);
}

enum slot_state slots_poll(struct slots *slots, struct slot *slot, int64_t now_us, void **unused)
{
	enum slot_state state;
	struct slot *stalled;

	pthread_mutex_lock(&slots->lock);
	*unused = TAKE(slot->waker);
	if (slot->state == SLOT_WAITING && (stalled = find_victim(slots, slot, now_us)))
		evict(slots, stalled);
	state = slot->state;
	pthread_mutex_unlock(&slots->lock);
	return state;
}

void slots_idle(struct slots *slots, struct slot *slot, size_t bytes, int64_t now_us)
{
	pthread_mutex_lock(&slots->lock);
	slot->idle = true;
	slot->idle_since = now_us;
	slot->bytes += bytes;
	if (slot->bytes >= SLOT_STALL_BYTES) {
		slot->bytes = 0;
		slot->awaited_us = 0;
	}
	pthread_mutex_unlock(&slots->lock);
}

bool slots_resume(struct slots *slots, struct slot *slot, int64_t now_us)
{
	bool held;

	pthread_mutex_lock(&slots->lock);
	await_eviction(slots, slot);
	if (slot->idle)
		slot->awaited_us += now_us - slot->idle_since;
	slot->idle = false;
	held = slot->state == SLOT_HELD;
	pthread_mutex_unlock(&slots->lock);
	return held;
}

void slots_release(struct slots *slots, struct slot *slot)
{
	pthread_mutex_lock(&slots->lock);
	await_eviction(slots, slot);
	assert(!slot->waker);
	if (slot->state == SLOT_HELD) {
		pass_on(slots, slot, SLOT_NONE);
	} else if (slot->state == SLOT_WAITING) {
		TAILQ_REMOVE(&slots->waiting, slot, link);
		slot->share->waiting--;
		leave_share(slots, slot);
	}
	slot->state = SLOT_NONE;
	pthread_mutex_unlock(&slots->lock);
}
