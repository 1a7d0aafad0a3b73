/*
 * handle.h -- inside of `struct store`, for the files of this folder alone.
 *
 * What a handle keeps in memory is only what spares reads or makes numbers unique; all of
 * it may be lost.  The mutex is never held across a call of the back end.
 */
#pragma once

#include <pthread.h>

#include "store/created.h"
#include "store/derive.h"
#include "store/event_log.h"
#include "store/memos.h"
#include "store/siphash.h"
#include "store/store_ops.h"

#define VERSION_STRIPES 1024
#define LOOKS_MAX       64 /* at one CID; each but the first means that somebody else wrote */
#define FLOOR_KEPT_US \
	(7 * US_PER_DAY) /* of a CID of which nothing is left; clocks are not so wrong */

struct store {
	struct store_backend *backend;
	const struct store_ops *ops;
	struct store_options options;
	uint8_t cluster_key[SIPHASH_KEY_LEN];
	char id[27];
	struct jobs *jobs;
	struct created *created;
	struct memos *memos; /* the back end's if it has any; NULL: nothing is remembered */
	bool remembers;      /* it adds to them */
	_Atomic uint64_t unplanned_shards; /* whose hints go to other servers */
	store_status_fn *status_changed;   /* may be NULL */
	void *status_ctx;
	store_end_fn *record_end; /* may be NULL */

	pthread_mutex_t mutex;          /* of all below */
	uint64_t made[VERSION_STRIPES]; /* highest version given for the buckets of a stripe */
	uint64_t wake_times[VERSION_STRIPES]; /* likewise, the last of store_wake_time() */
	int64_t doubted_until
		[VERSION_STRIPES]; /* monotonic us; in a cluster: until then what follows
						   from the CIDs of a stripe may be wrong */
	int64_t trusted_us, earliest_us, trusted_mono_us; /* see store_trust_time() */
	struct arena *peers_mem;
	struct peer_row *peers; /* as they were read last; in peers_mem, as the zones */
	size_t n_peers;
	struct peer_zones zones;  /* of those that have any */
	int64_t peers_until;      /* monotonic us; read again then */
	bool peers_are_kept;      /* store_refresh_peers() is being called */
	uint64_t peer_changes;    /* by this handle */
	uint64_t peers_of;        /* how many of those they are read after */
	struct arena *claims_mem; /* NULL: they were never read */
	struct recount_claims claims;
	int64_t claims_until; /* monotonic us */
	struct listed_week {  /* event_weeks.h: the last week that this handle has listed */
		int64_t at_us, until_us; /* its start; monotonic */
	} listed_weeks[EVENT_SHARDS];
	int64_t passed_told[TABLE_COUNT]; /* monotonic us; not told of again before then */
};

/* Whether the back end holds others off between reading and writing. */
static inline bool store_serial(const struct store *store)
{
	return store->ops->lock && !store->ops->shared;
}

/* Holds off whoever asks for the same, as far as the back end can. */
static inline void store_hold(struct store *store, const uint32_t *buckets, size_t n)
{
	if (store->ops->lock)
		store->ops->lock(store->backend, buckets, n);
}

static inline void store_let_go(struct store *store, const uint32_t *buckets, size_t n)
{
	if (store->ops->lock)
		store->ops->unlock(store->backend, buckets, n);
}

/* CIDs in a cluster, where it all takes many times as long, that are looked at side by side while
 * others are held off from them: more would hold off too many for too long. */
#define TOGETHER_MAX 100

/* How many of `n` CIDs are looked at together: where reads come one after the other, each alone. */
static inline size_t store_together_of(const struct store *store, size_t n)
{
	size_t most = store_serial(store) ? 1 : TOGETHER_MAX;

	return n < most ? n : most;
}

/* A version above `seen` that this handle has not given before for `bucket`. */
uint64_t store_version(struct store *store, uint32_t bucket, uint64_t seen, int64_t now_us);

/* ---- reading ------------------------------------------------------------------------- */

typedef bool read_fn(struct store *store, const struct store_query *query, store_row_fn *each,
		     void *ctx, struct err *err);
bool store_read(struct store *store, const struct store_query *query, store_row_fn *each, void *ctx,
		struct err *err) MUST_CHECK;

/* Writes and reads of which none waits for another, in any order where nothing holds others off. */
bool store_together(struct store *store, const struct write_list *writes,
		    const struct store_reading *readings, size_t n, struct err *err) MUST_CHECK;

/* As store_row() for several keys at once. */
struct row_wanted {
	enum table table;
	const void *key;
	const void *row; /* the answer */
};
bool store_rows_wanted(struct store *store, struct row_wanted *rows, size_t n, struct arena *mem,
		       struct err *err) MUST_CHECK;

/* The same of a table that others follow from: a row that cannot be read is passed over, and where
 * the back end itself cannot read on, what was read before that is all there is.  It is logged,
 * once an hour of each table.  So it is with a part of the table that has too many deleted rows:
 * whoever reads a queue gets on, and the sweep comes to what he misses. */
bool store_read_readable(struct store *store, const struct store_query *query, store_row_fn *each,
			 void *ctx, struct err *err) MUST_CHECK;

/* Deep copies of rows in an arena. */
struct row_list {
	enum table table;
	struct arena *mem;
	void **at;
	size_t n, cap;
};
bool row_list_add(void *list, const void *row); /* a store_row_fn */

/* Adds the record of store_record_ends() if the pin whose stored row is `was` has ended. */
void end_record_write(const struct store *store, const struct cid_view *view,
		      const struct request *r, const struct owner_pin *was, struct write_list *out);

bool view_read(struct store *store, struct slice cid, uint32_t bucket, struct arena *mem,
	       struct cid_view *out, struct err *err) MUST_CHECK;
/* Of several CIDs at once: view->cid is the one to read.  `also` is written meanwhile. */
enum view_part { VIEW_WHOLE, VIEW_FACTS, VIEW_COPIES };
struct view_wanted {
	uint32_t bucket;
	struct cid_view *view;
	enum view_part part; /* the other part of *view stays as it is */
};
bool views_read(struct store *store, const struct view_wanted *wanted, size_t n,
		const struct write_list *also, struct arena *mem, struct err *err) MUST_CHECK;
/* The same by who tells himself what cannot be read (ERR_CORRUPT): here it is not logged. */
bool views_probe(struct store *store, const struct view_wanted *wanted, size_t n, struct arena *mem,
		 struct err *err) MUST_CHECK;
bool view_read_copies(struct store *store, struct slice cid, uint32_t bucket, struct arena *mem,
		      struct cid_view *out, struct err *err) MUST_CHECK; /* facts: none */

/* ---- views that change (view.c) -------------------------------------------------------- */

/* `view` after `change`.  What would change nothing is taken out of *change: facts that are
 * there, halves that are not newer, what is removed already. */
struct cid_view view_apply(const struct cid_view *view, struct cid_change *change,
			   struct arena *mem);

/* Whether both have the same facts and the same versions of all halves. */
bool view_same(const struct cid_view *a, const struct cid_view *b);

/* The writes of the truth, without wake rows.  Ends are removed by `last`, which may be `out`: where
 * not all of it is there at once, what lost its end before the rest would live again.
 * `last` also has the copies that are desired for a new request: without that request, an earlier end
 * would explain them, and they would be removed (rule R17). */
void view_truth_writes(const struct cid_change *change, struct slice cid, uint32_t bucket,
		       uint64_t version, struct write_list *out, struct write_list *last);

/* Moves the version floor out of the copies that were read: it is the first of them. */
void view_take_floor(struct cid_view *view);
/* Raises the floor (WRITE_PUT) or takes it away (WRITE_DELETE). */
void view_floor_write(struct slice cid, uint32_t bucket, enum write_kind kind, uint64_t floor,
		      struct write_list *out);

/* Collects facts and copies as they are read. */
struct view_builder {
	struct arena *mem;
	struct fact *facts;
	size_t n_facts, cap_facts;
	struct copy *copies;
	size_t n_copies, cap_copies;
	bool probes; /* as of a query */
};
void view_add_fact(struct view_builder *builder, const struct fact *fact);
void view_add_copy_row(struct view_builder *builder, const struct copy_row *row);
/* Adds the facts of one CID; of one owner if that is not empty. */
bool view_add_facts(struct store *store, struct slice cid, uint32_t bucket, struct slice owner,
		    struct view_builder *builder, struct err *err) MUST_CHECK;

/* As store_find_all(), but it also returns the rows of kept content. */
bool store_pin_rows(struct store *store, struct slice owner, const struct ulid *ids, size_t n,
		    struct arena *mem, const struct owner_pin **out, struct err *err) MUST_CHECK;

/* ---- derived rows ------------------------------------------------------------------------ */

/* The zones are read only if one of the requests names any. */
struct derive_now derive_at(struct store *store, const struct folded_view *view, int64_t now_us,
			    struct arena *mem);

/* Compares each row that some views can have with what is stored and adds the writes that
 * put it right; counts those, and the rows that there are by table.  `mended` has one for each. */
struct mended {
	size_t wrong;
	size_t late; /* are deferred, or were right earlier or to an older program; put right too */
	size_t rows[TABLE_COUNT];
	enum table first; /* table of the first wrong row */
	bool totals;      /* the writes change an owner's totals */
	bool contested;   /* another writer may repeat or overlook them, so a pass must follow */
};
bool views_mend(struct store *store, const struct view_wanted *views, size_t n, int64_t now_us,
		struct write_list *out, struct mended *mended, struct err *err) MUST_CHECK;

/* On a cluster: makes a version above all of each view, and the floor of its CID. */
bool raise_floors(struct store *store, const struct view_wanted *views, size_t n, int64_t now_us,
		  struct err *err) MUST_CHECK;

/* The same as views_mend() on a cluster, for views that were read just now: if anything is wrong
 * raises the floor, reads again, and goes on until what it mended for is what is there. */
bool views_mend_loose(struct store *store, const struct view_wanted *seen, size_t n, int64_t now_us,
		      struct arena *mem, struct mended *mended, struct err *err) MUST_CHECK;

/* The same for what is stored of distinct CIDs, whoever else writes; writes unless `dry_run`. */
bool cids_mend(struct store *store, const struct slice *cids, size_t n, bool dry_run,
	       struct mended *mended, struct err *err) MUST_CHECK;

/* Reports that a read has skipped damaged rows.  No later read shows that they are whole, so this lasts a day. */
void store_note_skipped(struct store *store, enum table table, const struct err *why);
