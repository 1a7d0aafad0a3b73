#include "role/follows/follower.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/log.h"

#define SCAN_GAP_US (100 * US_PER_MS)
#define SCAN_SHARE  10 /* the pause after a scan, in multiples of its duration */
#define REFRESH_US \
	(10 * US_PER_MIN) /* another server may encrypt a new key under the earlier secret */

struct due {
	struct follow_ref ref;
	int64_t due_at;
};

struct lane { /* the due follows of one owner, the longest overdue first */
	const struct due *next, *end;
};

struct queue { /* the result of a scan */
	struct arena *mem;
	int64_t now_us, next_at; /* wall; the earliest time in the future */
	struct due *due;
	size_t n, cap;
	struct lane *lanes; /* by owner */
	size_t n_lanes;
};

struct running {
	struct follow_ref ref;
	struct running *next;
};

struct follower {
	struct follower_options options;
	struct clock *clock;

	/* For the thread that scans. */
	uint32_t secret_version; /* under which the keys of sites were last encrypted */
	int64_t refresh_at;      /* mono */

	pthread_mutex_t lock; /* guards the rest */
	struct queue queue;
	struct running *running;
	char last_owner[OWNER_MAX + 1]; /* whose turn it was */
	bool scanning;
	int64_t scan_at, scan_not_before; /* mono */
};

struct follower *follower_new(const struct follower_options *options)
{
	struct follower *f = xcalloc(1, sizeof(*f));

	f->options = *options;
	f->clock = options->visitor.docs.clock;
	pthread_mutex_init(&f->lock, NULL);
	return f;
}

void follower_free(struct follower *f)
{
	if (!f)
		return;
	arena_free(f->queue.mem);
	pthread_mutex_destroy(&f->lock);
	xfree(f);
}

static void wake_all(const struct follower *f)
{
	if (f->options.wake)
		f->options.wake(f->options.wake_ctx);
}

/* The lock is held. */
static void scan_by(struct follower *f, int64_t wall_us)
{
	const int64_t at = clock_mono_us(f->clock) + (wall_us - clock_wall_us(f->clock));

	if (at < f->scan_at)
		f->scan_at = at;
}

void follower_knock(struct follower *f)
{
	pthread_mutex_lock(&f->lock);
	f->scan_at = 0;
	pthread_mutex_unlock(&f->lock);
	wake_all(f);
}

/* ---- scanning ---- */

static void note_entry(void *ctx, struct follow_ref ref, const struct follow_schedule *s)
{
	struct queue *q = ctx;

	if (!follow_is_due(s, q->now_us)) {
		q->next_at = s->due_at < q->next_at ? s->due_at : q->next_at;
		return;
	}
	q->due = arena_grow(q->mem, q->due, q->n, &q->cap, sizeof(*q->due));
	q->due[q->n++] =
		(struct due){ { arena_copy(q->mem, ref.owner), arena_copy(q->mem, ref.name) },
			      s->due_at };
}

static int by_owner_then_time(const void *first, const void *second)
{
	const struct due *a = first, *b = second;
	const int order = slice_cmp(a->ref.owner, b->ref.owner);

	return order ? order : (a->due_at > b->due_at) - (a->due_at < b->due_at);
}

static void make_lanes(struct queue *q)
{
	if (q->n > 1)
		qsort(q->due, q->n, sizeof(*q->due), by_owner_then_time);
	q->lanes = arena_new_array(q->mem, struct lane, q->n);
	for (size_t i = 0; i < q->n; i++) {
		if (i == 0 || !slice_eq(q->due[i].ref.owner, q->due[i - 1].ref.owner))
			q->lanes[q->n_lanes++].next = &q->due[i];
		q->lanes[q->n_lanes - 1].end = &q->due[i + 1];
	}
}

static void refresh_keys(struct follower *f)
{
	const struct signing vault = site_vault(f->options.visitor.access);
	const uint32_t version = secrets_current(vault.secrets, SECRET_TOTP_KEY).version;
	const struct job_run run = { .job = "encryption of the keys of sites" };
	struct err err;

	if (version == f->secret_version && clock_mono_us(f->clock) < f->refresh_at)
		return;
	if (!jobs_report(store_jobs(vault.docs.store), run, site_keys_refresh(&vault, &err), &err))
		return;
	if (version != f->secret_version)
		log_info("the keys of sites are encrypted under totp_key_%u", version);
	f->secret_version = version;
	f->refresh_at = clock_mono_us(f->clock) + REFRESH_US;
}

static bool scan(struct follower *f, struct err *err)
{
	const int64_t began_us = clock_mono_us(f->clock), now_us = clock_wall_us(f->clock);
	struct queue q = { arena_new(), now_us, now_us + f->options.poll_us };
	const bool ok = schedule_scan(&f->options.visitor.docs, note_entry, &q, err);
	int64_t pause_us;

	make_lanes(&q);
	pause_us = SCAN_SHARE * (clock_mono_us(f->clock) - began_us);
	pause_us = pause_us < SCAN_GAP_US ? SCAN_GAP_US : pause_us;
	if (!ok) /* a timeout of the store says nothing about the size of the schedule */
		pause_us = US_PER_S;
	refresh_keys(f);
	pthread_mutex_lock(&f->lock);
	arena_free(f->queue.mem);
	f->queue = q;
	f->scanning = false;
	f->scan_not_before = clock_mono_us(f->clock) + pause_us;
	scan_by(f, q.next_at);
	pthread_mutex_unlock(&f->lock);
	if (q.n > 0)
		wake_all(f);
	return ok;
}

/* ---- taking turns; the lock is held ---- */

static bool has_room(const struct follower *f, struct slice owner)
{
	unsigned n = 0;

	for (const struct running *r = f->running; r; r = r->next)
		n += slice_eq(r->ref.owner, owner);
	return n < f->options.per_owner;
}

/* The first lane whose owner sorts after the last one served. */
static size_t first_lane(const struct follower *f)
{
	size_t low = 0, high = f->queue.n_lanes;

	while (low < high) {
		const size_t middle = (low + high) / 2;

		if (slice_cmp(f->queue.lanes[middle].end[-1].ref.owner, slice_str(f->last_owner)) <=
		    0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool take_turn(struct follower *f, struct arena *mem, struct running *out)
{
	const size_t first = first_lane(f);

	for (size_t i = 0; i < f->queue.n_lanes; i++) {
		struct lane *lane = &f->queue.lanes[(first + i) % f->queue.n_lanes];

		if (lane->next == lane->end || !has_room(f, lane->next->ref.owner))
			continue;
		*out = (struct running){ { arena_copy(mem, lane->next->ref.owner),
					   arena_copy(mem, lane->next->ref.name) },
					 f->running };
		lane->next++;
		f->running = out;
		memcpy(f->last_owner, out->ref.owner.ptr, out->ref.owner.len + 1);
		return true;
	}
	return false;
}

static void end_turn(struct follower *f, const struct running *ended)
{
	struct running **at = &f->running;

	while (*at != ended)
		at = &(*at)->next;
	*at = ended->next;
}

/* ---- the step ---- */

static bool visit(struct follower *f, const struct running *turn, struct err *err)
{
	int64_t next_at;
	const bool ok = follow_visit(&f->options.visitor, turn->ref, &next_at, err);

	pthread_mutex_lock(&f->lock);
	end_turn(f, turn);
	if (next_at)
		scan_by(f, next_at);
	pthread_mutex_unlock(&f->lock);
	return ok || err->code == ERR_CANCELED ||
	       err_wrap(err, "cannot follow %.*s for %.*s", SLICE_FMT(turn->ref.name),
			SLICE_FMT(turn->ref.owner));
}

bool follower_step(struct follower *f, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_mono_us(f->clock);
	bool scans, visits;
	struct running turn;

	pthread_mutex_lock(&f->lock);
	*due_us = f->scan_at > f->scan_not_before ? f->scan_at : f->scan_not_before;
	scans = !f->scanning && *due_us <= now_us;
	if (f->scanning)
		*due_us = now_us + f->options.poll_us;
	if (scans) {
		f->scanning = true;
		f->scan_at = now_us + f->options.poll_us;
	}
	visits = !scans && take_turn(f, mem, &turn);
	pthread_mutex_unlock(&f->lock);
	if (scans || visits)
		*due_us = now_us;
	return scans ? scan(f, err) : !visits || visit(f, &turn, err);
}
