#include "store/scylla/totals.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"

#define BUCKETS  4096
#define KEPT_MAX 65536 /* rows; then those that nobody is writing are forgotten */

struct total {
	struct total *next;
	struct owner_total sum; /* its owner lies behind this */
	int64_t at;             /* of the last writing */
	unsigned writing;       /* how many hold it */
	bool doubted;           /* one of the writings may not have come about */
	uint8_t owner[];
};

struct totals {
	pthread_mutex_t mutex; /* of all below */
	struct total *buckets[BUCKETS];
	size_t n;
};

struct totals *totals_new(void)
{
	struct totals *t = xcalloc(1, sizeof(*t));

	pthread_mutex_init(&t->mutex, NULL);
	return t;
}

/* Under the lock.  What is being written stays: others could read what was before. */
static void forget_idle(struct totals *t, bool all)
{
	for (size_t i = 0; i < BUCKETS; i++)
		for (struct total **at = &t->buckets[i], *e; (e = *at);) {
			if (e->writing > 0 && !all) {
				at = &e->next;
				continue;
			}
			*at = e->next;
			xfree(e);
			t->n--;
		}
}

void totals_free(struct totals *totals)
{
	if (!totals)
		return;
	forget_idle(totals, true);
	pthread_mutex_destroy(&totals->mutex);
	xfree(totals);
}

static struct total **place(struct totals *t, const struct owner_total *key)
{
	struct total **at = &t->buckets[slice_hash(key->owner) % BUCKETS];

	while (*at && ((*at)->sum.writer != key->writer || (*at)->sum.status != key->status ||
		       !slice_eq((*at)->sum.owner, key->owner)))
		at = &(*at)->next;
	return at;
}

static int64_t plus(int64_t a, int64_t b)
{
	return (int64_t)((uint64_t)a + (uint64_t)b);
}

bool totals_hold(struct totals *totals, const struct owner_total *key)
{
	struct total *e;
	bool known;

	pthread_mutex_lock(&totals->mutex);
	e = *place(totals, key);
	known = e && (!e->doubted || e->writing > 0);
	if (known)
		e->writing++;
	pthread_mutex_unlock(&totals->mutex);
	return known;
}

void totals_add_together(struct totals *totals, const struct owner_total *more, size_t n,
			 int64_t now_us, struct owner_total *sums, int64_t *at)
{
	pthread_mutex_lock(&totals->mutex);
	*at = now_us;
	for (size_t i = 0; i < n; i++) {
		const struct total *e = *place(totals, &more[i]);

		assert(e && e->writing > 0);
		if (e->at >= *at)
			*at = e->at + 1;
	}
	for (size_t i = 0; i < n; i++) {
		struct total *e = *place(totals, &more[i]);

		e->sum.pins = plus(e->sum.pins, more[i].pins);
		e->sum.bytes = plus(e->sum.bytes, more[i].bytes);
		e->at = *at;
		sums[i] = e->sum;
		sums[i].owner = more[i].owner;
	}
	pthread_mutex_unlock(&totals->mutex);
}

void totals_add(struct totals *totals, const struct owner_total *more, int64_t now_us,
		struct owner_total *sum, int64_t *at)
{
	totals_add_together(totals, more, 1, now_us, sum, at);
}

void totals_let_go(struct totals *totals, const struct owner_total *key, bool doubted)
{
	struct total *e;

	pthread_mutex_lock(&totals->mutex);
	e = *place(totals, key);
	assert(e && e->writing > 0);
	e->writing--;
	e->doubted |= doubted;
	pthread_mutex_unlock(&totals->mutex);
}

void totals_tell(struct totals *totals, const struct owner_total *stored)
{
	struct total **at, *e;

	pthread_mutex_lock(&totals->mutex);
	if (totals->n >= KEPT_MAX)
		forget_idle(totals, false);
	at = place(totals, stored);
	e = *at;
	if (!e) {
		e = xcalloc(1, sizeof(*e) + stored->owner.len);
		memcpy(e->owner, stored->owner.ptr, stored->owner.len);
		*at = e;
		totals->n++;
	}
	if (e->writing == 0) {
		e->sum = *stored;
		e->sum.owner = SLICE_OF(e->owner, stored->owner.len);
		e->doubted = false;
	}
	pthread_mutex_unlock(&totals->mutex);
}
