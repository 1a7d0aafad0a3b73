#include "role/api/pace.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"

struct paced_owner { /* exists while it has a call */
	unsigned running;
	TAILQ_HEAD(, pace_turn) queued;
};

struct source {
	struct map behind; /* a set of owners */
	int64_t until_us;
};

struct pace {
	unsigned running_max;
	void (*wake)(void *token);
	pthread_mutex_t lock;
	struct map owners;
	uint64_t last_owner; /* a hash of the owner of the latest call */
	int64_t last_call_us;
	int64_t shared_until_us; /* until then several owners count as active */
	struct source sources[PACE_HERE + 1];
};

/* Messages without an owner delay nobody. */
struct slice_list pace_owners_behind(const struct map *by_owner, size_t total, size_t limit,
				     struct arena *mem)
{
	struct slice_list behind = { .at = arena_new_array(mem, struct slice, by_owner->n) };

	for (const size_t *n = map_first(by_owner); n && total >= limit; n = map_next(n))
		if (map_key(n).len > 0 && *n * by_owner->n >= limit)
			behind.at[behind.n++] = arena_copy(mem, map_key(n));
	return behind;
}

struct pace *pace_new(unsigned running_max, void (*wake)(void *token))
{
	struct pace *pace = xcalloc(1, sizeof(*pace));

	assert(running_max > 0);
	pace->running_max = running_max;
	pace->wake = wake;
	pace->last_call_us = pace->shared_until_us = INT64_MIN;
	pthread_mutex_init(&pace->lock, NULL);
	return pace;
}

void pace_free(struct pace *pace)
{
	if (!pace)
		return;
	assert(pace->owners.n == 0);
	map_free(&pace->owners);
	for (size_t i = 0; i < ARRAY_LEN(pace->sources); i++)
		map_free(&pace->sources[i].behind);
	pthread_mutex_destroy(&pace->lock);
	xfree(pace);
}

static bool is_behind(const struct pace *pace, struct slice owner, int64_t now_us)
{
	for (size_t i = 0; i < ARRAY_LEN(pace->sources); i++)
		if (now_us < pace->sources[i].until_us && map_get(&pace->sources[i].behind, owner))
			return true;
	return false;
}

static void start(struct pace_turn *turn)
{
	assert(!turn->runs);
	TAILQ_REMOVE(&turn->owner->queued, turn, link);
	turn->owner->running++;
	turn->runs = true;
}

/* Every call that runs lengthens the database's queue, in which the calls of other owners wait too. */
static unsigned share_of(const struct pace *pace, int64_t now_us)
{
	return pace->running_max - (now_us < pace->shared_until_us ? pace->running_max / 3 : 0);
}

static void note_caller(struct pace *pace, struct slice owner, int64_t now_us)
{
	const uint64_t hash = slice_hash(owner);

	if (hash != pace->last_owner && now_us < pace->last_call_us + PACE_SHARED_US)
		pace->shared_until_us = now_us + PACE_SHARED_US;
	pace->last_owner = hash;
	pace->last_call_us = now_us;
}

static void start_queued(struct pace *pace, struct paced_owner *owner, int64_t now_us)
{
	const bool behind = !TAILQ_EMPTY(&owner->queued) && is_behind(pace, map_key(owner), now_us);

	while (!TAILQ_EMPTY(&owner->queued) && owner->running < share_of(pace, now_us)) {
		struct pace_turn *turn = TAILQ_FIRST(&owner->queued);

		if (behind && !turn->overdue)
			return;
		start(turn);
		if (turn->token)
			pace->wake(TAKE(turn->token));
	}
}

void pace_set_behind(struct pace *pace, unsigned source, struct slice_list owners, int64_t now_us)
{
	struct source next = { .until_us = owners.n > 0 ? now_us + PACE_VALID_US : INT64_MIN };

	assert(source <= PACE_HERE);
	for (size_t i = 0; i < owners.n; i++)
		map_ensure(&next.behind, owners.at[i], sizeof(bool));
	pthread_mutex_lock(&pace->lock);
	map_free(&pace->sources[source].behind);
	pace->sources[source] = next;
	for (struct paced_owner *owner = map_first(&pace->owners); owner; owner = map_next(owner))
		start_queued(pace, owner, now_us);
	pthread_mutex_unlock(&pace->lock);
}

bool pace_is_behind(struct pace *pace, struct slice owner, int64_t now_us)
{
	bool behind;

	pthread_mutex_lock(&pace->lock);
	behind = is_behind(pace, owner, now_us);
	pthread_mutex_unlock(&pace->lock);
	return behind;
}

bool pace_enter(struct pace *pace, struct pace_turn *turn, struct slice owner, int64_t now_us)
{
	bool runs;

	pthread_mutex_lock(&pace->lock);
	note_caller(pace, owner, now_us);
	*turn = (struct pace_turn){ .owner = map_ensure(&pace->owners, owner,
							sizeof(*turn->owner)) };
	if (TAILQ_EMPTY(&turn->owner->queued)) /* it may be new */
		TAILQ_INIT(&turn->owner->queued);
	TAILQ_INSERT_TAIL(&turn->owner->queued, turn, link);
	start_queued(pace, turn->owner, now_us);
	runs = turn->runs;
	pthread_mutex_unlock(&pace->lock);
	return runs;
}

void pace_watch(struct pace *pace, struct pace_turn *turn, void *token)
{
	pthread_mutex_lock(&pace->lock);
	assert(!turn->token);
	if (turn->runs)
		pace->wake(token);
	else
		turn->token = token;
	pthread_mutex_unlock(&pace->lock);
}

bool pace_poll(struct pace *pace, struct pace_turn *turn, enum pace_urgency urgency, int64_t now_us,
	       void **token)
{
	bool runs;

	pthread_mutex_lock(&pace->lock);
	*token = TAKE(turn->token);
	turn->overdue = urgency != PACE_IN_TURN;
	start_queued(pace, turn->owner, now_us); /* a list may also have expired */
	if (urgency == PACE_AT_ONCE && !turn->runs)
		start(turn);
	runs = turn->runs;
	pthread_mutex_unlock(&pace->lock);
	return runs;
}

void pace_leave(struct pace *pace, struct pace_turn *turn, int64_t now_us)
{
	struct paced_owner *owner = turn->owner;

	pthread_mutex_lock(&pace->lock);
	assert(turn->runs && owner->running > 0);
	owner->running--;
	start_queued(pace, owner, now_us);
	if (owner->running == 0 && TAILQ_EMPTY(&owner->queued))
		map_remove(&pace->owners, owner);
	pthread_mutex_unlock(&pace->lock);
	*turn = (struct pace_turn){ 0 };
}
