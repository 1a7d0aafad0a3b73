#include "store/scylla/totals.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"

#define BUCKETS  4096
#define KEPT_MAX 32768 /* sets; then those that nobody is writing are forgotten */

struct total {
	struct total *next;
	struct stored_sums sums;
	int64_t changed_at[TOTAL_STATUSES]; /* the timestamp of each row's last addition */
	int64_t at;                         /* of the last writing */
	int64_t stored_at;                  /* of the latest one that is known to be stored */
	unsigned writing;                   /* how many hold it */
	bool doubted;                       /* one of the writings may not have come about */
	uint16_t writer;
	size_t owner_len;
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

	while (*at && ((*at)->writer != key->writer ||
		       !slice_eq(SLICE_OF((*at)->owner, (*at)->owner_len), key->owner)))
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

struct totals_write totals_add(struct totals *totals, const struct owner_total *more, size_t n,
			       int64_t now_us)
{
	struct totals_write out = { .n = 0 };
	struct total *e;

	pthread_mutex_lock(&totals->mutex);
	e = *place(totals, more);
	assert(e && e->writing > 0);
	out.at = e->at = now_us > e->at ? now_us : e->at + 1;
	for (const struct owner_total *row = more; row < more + n; row++) {
		assert(row->writer == e->writer && row->status < TOTAL_STATUSES);
		e->sums.pins[row->status] = plus(e->sums.pins[row->status], row->pins);
		e->sums.bytes[row->status] = plus(e->sums.bytes[row->status], row->bytes);
		e->changed_at[row->status] = e->at;
	}
	for (unsigned status = 0; status < TOTAL_STATUSES; status++)
		if (e->changed_at[status] > e->stored_at)
			out.rows[out.n++] = (struct owner_total){ .owner = more->owner,
								  .writer = e->writer,
								  .status = (uint8_t)status,
								  .pins = e->sums.pins[status],
								  .bytes = e->sums.bytes[status] };
	pthread_mutex_unlock(&totals->mutex);
	return out;
}

void totals_let_go(struct totals *totals, const struct owner_total *key, int64_t at, bool stored)
{
	struct total *e;

	pthread_mutex_lock(&totals->mutex);
	e = *place(totals, key);
	assert(e && e->writing > 0 && at <= e->at);
	e->writing--;
	e->doubted |= at > 0 && !stored;
	if (stored && at > e->stored_at)
		e->stored_at = at;
	pthread_mutex_unlock(&totals->mutex);
}

/* The rows of a failed write stay due, so that the next write overrides it if it lands late. */
void totals_tell(struct totals *totals, const struct owner_total *key,
		 const struct stored_sums *stored)
{
	struct total **at, *e;

	pthread_mutex_lock(&totals->mutex);
	if (totals->n >= KEPT_MAX)
		forget_idle(totals, false);
	at = place(totals, key);
	e = *at;
	if (!e) {
		e = xcalloc(1, sizeof(*e) + key->owner.len);
		e->writer = key->writer;
		e->owner_len = key->owner.len;
		memcpy(e->owner, key->owner.ptr, key->owner.len);
		*at = e;
		totals->n++;
	}
	if (e->writing == 0) {
		e->sums = *stored;
		e->doubted = false;
	}
	pthread_mutex_unlock(&totals->mutex);
}
