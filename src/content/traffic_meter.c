#include "content/traffic_meter.h"

#include <assert.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/map.h"
#include "base/rand.h"
#include "service/billing/traffic_cap.h"

#define FAILURES_MAX 3 /* end a flush, because each may have waited for the store */

struct tally { /* of one owner in one month */
	struct month month;
	struct traffic_batch open;   /* is being counted */
	struct traffic_batch closed; /* is being written, and no longer changes */
	int64_t unwritten;           /* the bytes of both */
	int64_t stored;              /* what the store was last known to have */
	int64_t stored_batches;      /* of that record */

	int64_t cap;
	bool cap_is_known;
	int64_t fresh_until; /* mono; of `cap` and `stored` */
};

struct traffic_meter {
	struct documents docs;
	int64_t default_cap;
	pthread_mutex_t lock; /* guards what follows */
	struct map tallies;   /* by month and owner; only a flush removes any */
	uint64_t cap_changes;
	struct rand rand;
};

struct traffic_meter *traffic_meter_new(struct documents docs, int64_t default_cap)
{
	struct traffic_meter *m = xcalloc(1, sizeof(*m));

	m->docs = docs;
	m->default_cap = default_cap;
	rand_init_system(&m->rand);
	pthread_mutex_init(&m->lock, NULL);
	return m;
}

void traffic_meter_free(struct traffic_meter *m)
{
	if (!m)
		return;
	map_free(&m->tallies);
	pthread_mutex_destroy(&m->lock);
	xfree(m);
}

/* ---- tallies ---- */

struct tally_key {
	int64_t month;
	uint8_t owner[OWNER_MAX];
};

static struct slice key_of(struct tally_key *key, struct slice owner, struct month month)
{
	assert(owner.len > 0 && owner.len <= sizeof(key->owner));
	key->month = month.first;
	memcpy(key->owner, owner.ptr, owner.len);
	return SLICE_OF(key, offsetof(struct tally_key, owner) + owner.len);
}

static struct slice owner_of(const struct tally *t)
{
	const size_t start = offsetof(struct tally_key, owner);
	const struct slice key = map_key(t);

	return SLICE_OF(key.ptr + start, key.len - start);
}

/* The caller holds the lock. */
static struct tally *tally_of(struct traffic_meter *m, struct slice owner, struct month month)
{
	struct tally_key key;
	struct tally *t = map_ensure(&m->tallies, key_of(&key, owner, month), sizeof(*t));

	t->month = month;
	return t;
}

static int64_t today_of(const struct traffic_meter *m)
{
	return clock_wall_us(m->docs.clock) / US_PER_DAY;
}

static int64_t total_of(const struct traffic_days *days)
{
	return traffic_days_sum(days, 0, TRAFFIC_DAYS);
}

/* A slow read must not undo what a later write has shown. */
static void note_stored(struct tally *t, const struct traffic_record *record)
{
	if (record->batches < t->stored_batches)
		return;
	t->stored = total_of(&record->days);
	t->stored_batches = record->batches;
}

static void add(struct traffic_meter *m, struct slice owner, enum traffic_kind kind, int64_t day,
		int64_t bytes)
{
	const struct month month = month_of(day);
	struct tally *t;

	if (owner.len == 0 || bytes == 0)
		return;
	pthread_mutex_lock(&m->lock);
	t = tally_of(m, owner, month);
	if (t->open.id == 0)
		t->open.id = (int64_t)(rand_u64(&m->rand) >> 2) + 1;
	traffic_days_add(&t->open.days, kind, day - month.first, bytes);
	t->unwritten += bytes;
	pthread_mutex_unlock(&m->lock);
}

int64_t traffic_meter_count(struct traffic_meter *m, struct slice owner, enum traffic_kind kind,
			    size_t bytes)
{
	const int64_t today = today_of(m);

	add(m, owner, kind, today, (int64_t)bytes);
	return today;
}

void traffic_meter_take_back(struct traffic_meter *m, struct slice owner, enum traffic_kind kind,
			     int64_t day, uint64_t bytes)
{
	add(m, owner, kind, day, -(int64_t)bytes);
}

/* The batches are copied first: one that is written meanwhile is then known by its id. */
bool traffic_meter_read(struct traffic_meter *m, struct slice owner, struct month month,
			struct traffic_days *out, struct err *err)
{
	struct traffic_batch batches[2] = { 0 };
	struct traffic_record record;
	const struct tally *t;
	struct tally_key key;

	pthread_mutex_lock(&m->lock);
	t = map_get(&m->tallies, key_of(&key, owner, month));
	if (t) {
		batches[0] = t->closed;
		batches[1] = t->open;
	}
	pthread_mutex_unlock(&m->lock);
	if (!traffic_read(&m->docs, owner, month, &record, err))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(batches); i++)
		if (batches[i].id != 0)
			traffic_record_merge(&record, &batches[i]);
	*out = record.days;
	return true;
}

/* ---- caps ---- */

bool traffic_meter_cap(const struct traffic_meter *m, struct slice owner, int64_t *out,
		       struct err *err)
{
	return traffic_cap_of(&m->docs, owner, m->default_cap, out, err);
}

bool traffic_meter_set_cap(struct traffic_meter *m, struct slice owner, int64_t cap,
			   struct err *err)
{
	const bool ok = traffic_set_own_cap(&m->docs, owner, cap, err);

	pthread_mutex_lock(&m->lock);
	tally_of(m, owner, month_of(today_of(m)))->cap_is_known = false;
	m->cap_changes++;
	pthread_mutex_unlock(&m->lock);
	return ok;
}

/* The caller holds the lock, which is released during the reads.  Other threads meanwhile go by the
 * old values, if there are any. */
static struct tally *refresh(struct traffic_meter *m, struct slice owner, struct month month)
{
	const uint64_t cap_changes = m->cap_changes;
	struct traffic_record record = { 0 };
	struct tally *t;
	struct err err;
	int64_t cap;
	bool ok;

	pthread_mutex_unlock(&m->lock);
	ok = traffic_meter_cap(m, owner, &cap, &err) &&
	     (cap == 0 || traffic_read(&m->docs, owner, month, &record, &err));
	if (!ok)
		log_err(LOG_WARN, &err, "cannot check an owner's traffic cap");
	pthread_mutex_lock(&m->lock);
	t = tally_of(m, owner, month);
	t->cap_is_known = cap_changes == m->cap_changes;
	if (ok) {
		t->cap = cap;
		note_stored(t, &record);
	}
	return t;
}

bool traffic_meter_under_cap(struct traffic_meter *m, struct slice owner)
{
	const int64_t now = clock_mono_us(m->docs.clock);
	const struct month month = month_of(today_of(m));
	struct tally *t;
	bool under;

	pthread_mutex_lock(&m->lock);
	t = tally_of(m, owner, month);
	if (!t->cap_is_known || now >= t->fresh_until) {
		t->fresh_until = now + TRAFFIC_CACHE_US;
		t = refresh(m, owner, month);
	}
	under = t->cap == 0 || t->stored + t->unwritten < t->cap;
	pthread_mutex_unlock(&m->lock);
	return under;
}

/* ---- flushing; the caller holds the lock, which is released during a write ---- */

static bool write_closed(struct traffic_meter *m, struct tally *t, struct err *err)
{
	struct traffic_batch batch = t->closed;
	const struct month month = t->month;
	struct traffic_record record;
	bool ok;

	if (batch.id == 0)
		return true;
	pthread_mutex_unlock(&m->lock);
	ok = traffic_add(&m->docs, owner_of(t), month, &batch, &record, err);
	pthread_mutex_lock(&m->lock);
	t->closed = ok ? (struct traffic_batch){ 0 } : batch;
	if (ok) {
		t->unwritten = total_of(&t->open.days);
		note_stored(t, &record);
	}
	return ok;
}

static bool write_tally(struct traffic_meter *m, struct tally *t, struct err *err)
{
	if (!write_closed(m, t, err))
		return false;
	t->closed = t->open;
	t->open = (struct traffic_batch){ 0 };
	return write_closed(m, t, err);
}

bool traffic_meter_flush(struct traffic_meter *m, struct err *err)
{
	const int64_t idle_since = clock_mono_us(m->docs.clock) - TRAFFIC_FLUSH_US;
	unsigned failures = 0;
	bool ok = true;

	pthread_mutex_lock(&m->lock);
	for (struct tally *t = map_first(&m->tallies), *next; t && failures < FAILURES_MAX;
	     t = next) {
		struct err why;

		if (!write_tally(m, t, &why)) {
			ok = false;
			*err = why;
			failures += why.code != ERR_CORRUPT;
		}
		next = map_next(t);
		if (t->open.id == 0 && t->closed.id == 0 && t->fresh_until <= idle_since)
			map_remove(&m->tallies, t);
	}
	pthread_mutex_unlock(&m->lock);
	return ok || err_wrap(err, "cannot write the traffic of an owner");
}
