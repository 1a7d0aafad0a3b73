#include "service/owners.h"

#include <pthread.h>
#include <unistd.h>

#include "base/alloc.h"
#include "store/schema.h"

#define BUCKETS   1024
#define FRESH_US  US_PER_S
#define NEAR_PINS 100000 /* more than one owner can add in that time */

/* What is known of one owner; another's once it is of no use to this one. */
struct entry {
	struct entry *next;
	char owner[OWNER_MAX];
	size_t owner_len;
	struct arena *mem; /* holds *row */
	const struct owner_row *row;
	int64_t row_at; /* mono us */
	uint64_t pins, bytes;
	int64_t usage_at;
	uint64_t reads;    /* of pins and bytes, so far; 0: they say nothing */
	unsigned reading;  /* callers that are at it */
	int64_t in_flight; /* reserved, not settled */
	int64_t settled;   /* came since `pins` was read */
	bool has_row;
};

struct owners {
	struct store *store;
	struct clock *clock;
	struct owner_bounds bounds;
	pthread_mutex_t lock;
	uint64_t changes; /* of rows, so far: what was read before one is not kept */
	struct entry *buckets[BUCKETS];
};

struct owners *owners_new(struct store *store, struct clock *clock,
			  const struct owner_bounds *bounds)
{
	struct owners *o = xcalloc(1, sizeof(*o));

	o->store = store;
	o->clock = clock;
	o->bounds = *bounds;
	pthread_mutex_init(&o->lock, NULL);
	return o;
}

void owners_free(struct owners *owners)
{
	if (!owners)
		return;
	for (size_t i = 0; i < BUCKETS; i++) {
		for (struct entry *e = owners->buckets[i], *next; e; e = next) {
			next = e->next;
			arena_free(e->mem);
			xfree(e);
		}
	}
	pthread_mutex_destroy(&owners->lock);
	xfree(owners);
}

static bool row_fresh(const struct entry *e, int64_t now)
{
	return e->has_row && now - e->row_at < FRESH_US;
}

static bool usage_fresh(const struct entry *e, int64_t now)
{
	return e->reads > 0 && now - e->usage_at < FRESH_US;
}

static bool is_idle(const struct entry *e, int64_t now)
{
	return e->in_flight == 0 && e->reading == 0 && !row_fresh(e, now) && !usage_fresh(e, now);
}

/* The entry of `owner`, NULL if there is none.  Under the lock. */
static struct entry *find(struct owners *o, struct slice owner)
{
	struct entry *e = o->buckets[slice_hash(owner) % BUCKETS];

	while (e && !slice_eq(SLICE_OF(e->owner, e->owner_len), owner))
		e = e->next;
	return e;
}

/* The entry of `owner`, a new one if there is none: in the place of one that is idle, so there are
 * only as many as owners were busy at once.  Under the lock. */
static struct entry *entry_of(struct owners *o, struct slice owner)
{
	struct entry **bucket = &o->buckets[slice_hash(owner) % BUCKETS], *e = find(o, owner);
	int64_t now = clock_mono_us(o->clock);

	if (e)
		return e;
	for (e = *bucket; e && !is_idle(e, now);)
		e = e->next;
	if (!e) {
		e = xcalloc(1, sizeof(*e));
		e->next = *bucket;
		*bucket = e;
	}
	*e = (struct entry){ .next = e->next, .mem = e->mem, .owner_len = owner.len };
	memcpy(e->owner, owner.ptr, owner.len);
	return e;
}

static const struct owner_row *cached_row(struct owners *o, struct slice owner, struct arena *mem,
					  uint64_t *changes)
{
	const struct owner_row *row = NULL;
	struct entry *e;

	pthread_mutex_lock(&o->lock);
	*changes = o->changes;
	e = find(o, owner);
	if (e && row_fresh(e, clock_mono_us(o->clock)))
		row = row_copy(TABLE_OWNERS, e->row, mem);
	pthread_mutex_unlock(&o->lock);
	return row;
}

bool owners_get(struct owners *owners, struct slice owner, struct arena *mem,
		const struct owner_row **out, struct err *err)
{
	struct owner_row key = { .owner = owner };
	uint64_t changes;
	const struct owner_row *row = cached_row(owners, owner, mem, &changes);
	int64_t asked_at = clock_mono_us(owners->clock);
	const void *found;
	struct entry *e;

	if (row) {
		*out = row;
		return true;
	}
	if (!store_row(owners->store, TABLE_OWNERS, &key, mem, &found, err))
		return false;
	row = found ? found : row_copy(TABLE_OWNERS, &key, mem);
	pthread_mutex_lock(&owners->lock);
	e = entry_of(owners, owner);
	if (!e->mem)
		e->mem = arena_new();
	arena_reset(e->mem);
	e->row = row_copy(TABLE_OWNERS, row, e->mem);
	e->row_at = asked_at;
	e->has_row = owners->changes == changes;
	pthread_mutex_unlock(&owners->lock);
	*out = row;
	return true;
}

bool owners_set(struct owners *owners, const struct owner_row *expected,
		const struct owner_row *row, bool *done, struct err *err)
{
	struct entry *e;

	if (!store_swap_row(owners->store, TABLE_OWNERS, expected, row, done, err))
		return false;
	pthread_mutex_lock(&owners->lock);
	owners->changes++;
	e = find(owners, row->owner);
	if (e)
		e->has_row = false;
	pthread_mutex_unlock(&owners->lock);
	return true;
}

/* Reads what the owner of `e` has.  Lets go of the lock meanwhile: what is `reading` stays his. */
static bool read_usage(struct owners *o, struct entry *e, struct err *err)
{
	struct slice owner = SLICE_OF(e->owner, e->owner_len);
	int64_t asked_at = clock_mono_us(o->clock), settled_before = e->settled;
	uint64_t reads_before = e->reads;
	struct owner_usage usage;
	bool ok;

	e->reading++;
	pthread_mutex_unlock(&o->lock);
	ok = store_usage(o->store, owner, &usage, err);
	pthread_mutex_lock(&o->lock);
	e->reading--;
	if (!ok || e->reads != reads_before) /* another's numbers are as good */
		return ok;
	e->pins = 0;
	for (size_t i = 0; i < STATUS_COUNT; i++)
		e->pins += usage.pins[i];
	e->bytes = usage.bytes;
	e->settled -= settled_before; /* what came while we read may be counted twice */
	e->usage_at = asked_at;
	e->reads++;
	return true;
}

static uint64_t bound_of(uint64_t own, uint64_t unbound, uint64_t of_all)
{
	return own == unbound ? 0 : own > 0 ? own : of_all;
}

struct owner_bounds owners_bounds(const struct owners *owners, const struct owner_row *row)
{
	return owner_bounds_of(&owners->bounds, row);
}

struct owner_bounds owner_bounds_of(const struct owner_bounds *all, const struct owner_row *row)
{
	uint32_t fetches = row->max_fetches;

	if (fetches == 0 || (all->max_fetches > 0 && fetches > all->max_fetches))
		fetches = all->max_fetches;
	return (struct owner_bounds){
		.max_pins = bound_of(row->max_pins, OWNER_UNBOUND, all->max_pins),
		.max_bytes = bound_of(row->max_bytes, OWNER_UNBOUND, all->max_bytes),
		.max_requests_per_s = (uint32_t)bound_of(row->max_requests_per_s, UINT32_MAX,
							 all->max_requests_per_s),
		.max_fetches = (uint32_t)bound_of(fetches, UINT32_MAX, 0),
	};
}

static uint64_t raised(uint64_t bound, uint64_t credit)
{
	return bound == 0 || bound > INT64_MAX - credit ? OWNER_UNBOUND : bound + credit;
}

const struct owner_row *owners_with_credit(const struct owners *owners, const struct owner_row *row,
					   struct owner_credit credit, struct arena *mem)
{
	const struct owner_bounds bounds = owners_bounds(owners, row);
	struct owner_row *copy;

	if (credit.pins == 0 && credit.bytes == 0)
		return row;
	copy = arena_new_of(mem, struct owner_row);
	*copy = *row;
	copy->max_pins = raised(bounds.max_pins, credit.pins);
	copy->max_bytes = raised(bounds.max_bytes, credit.bytes);
	return copy;
}

static enum owners_room look(const struct entry *e, const struct owner_bounds *bounds, size_t n)
{
	int64_t used = (int64_t)e->pins + e->settled + e->in_flight;

	if (bounds->max_bytes && e->bytes >= bounds->max_bytes)
		return OWNERS_NO_BYTES;
	if (bounds->max_pins && n > 0 && used + (int64_t)n > (int64_t)bounds->max_pins)
		return OWNERS_NO_PINS;
	return OWNERS_ROOM;
}

bool owners_refresh(struct owners *owners, const struct owner_row *row, struct err *err)
{
	const struct owner_bounds bounds = { owners_bounds(owners, row).max_pins };
	struct entry *e;
	bool ok = true;

	if (bounds.max_pins == 0)
		return true;
	pthread_mutex_lock(&owners->lock);
	e = entry_of(owners, row->owner);
	if (look(e, &bounds, NEAR_PINS) != OWNERS_ROOM)
		ok = read_usage(owners, e, err);
	pthread_mutex_unlock(&owners->lock);
	return ok;
}

bool owners_reread(struct owners *owners, struct slice owner, struct err *err)
{
	bool ok;

	pthread_mutex_lock(&owners->lock);
	ok = read_usage(owners, entry_of(owners, owner), err);
	pthread_mutex_unlock(&owners->lock);
	return ok;
}

void owners_outwait_caches(void)
{
	usleep(FRESH_US);
}

bool owners_reserve(struct owners *owners, const struct owner_row *row, size_t n,
		    enum owners_room *out, struct err *err)
{
	struct owner_bounds bounds = owners_bounds(owners, row);
	struct entry *e;
	bool ok = true;

	*out = OWNERS_ROOM;
	if (bounds.max_pins == 0 && bounds.max_bytes == 0)
		return true;
	pthread_mutex_lock(&owners->lock);
	e = entry_of(owners, row->owner);
	if (!usage_fresh(e, clock_mono_us(owners->clock)))
		ok = read_usage(owners, e, err);
	if (ok)
		*out = look(e, &bounds, n);
	if (ok && *out == OWNERS_ROOM)
		e->in_flight += (int64_t)n;
	pthread_mutex_unlock(&owners->lock);
	return ok;
}

void owners_settle(struct owners *owners, struct slice owner, size_t reserved, int64_t came)
{
	struct entry *e;

	pthread_mutex_lock(&owners->lock);
	e = find(owners, owner);
	if (e && e->reads > 0) {
		e->in_flight -= (int64_t)reserved;
		if (e->in_flight < 0) /* he had no bound when he reserved */
			e->in_flight = 0;
		e->settled += came;
	}
	pthread_mutex_unlock(&owners->lock);
}
