/*
 * registry.c -- peers and their numbers, zones, leases, totals.
 */
#include <assert.h>

#include "store/handle.h"

#define PEERS_US      (5 * US_PER_S)  /* other instances' changes are seen after so long */
#define KEPT_PEERS_US (60 * US_PER_S) /* are used for so long while their refresh fails */
#define PEERS_A_READ  100             /* the limit of store_rows_among() */
#define SWAPS_MAX     1000            /* lost races in a row; each means that another won */
/* No bucket has this bit.  A back end may still let such a lock share a stripe with buckets, so it
 * is never taken where one of theirs is held. */
#define PEER_LOCK (UINT32_C(1) << 31)

/* ---- peers ------------------------------------------------------------------------------ */

static struct peer_row *peers_in(const struct row_list *list)
{
	struct peer_row *peers = arena_new_array(list->mem, struct peer_row, list->n);

	for (size_t i = 0; i < list->n; i++)
		peers[i] = *(const struct peer_row *)list->at[i];
	return peers;
}

bool store_peers(struct store *store, struct arena *mem, struct peer_row **out, size_t *n,
		 struct err *err)
{
	struct row_list list = { .table = TABLE_PEERS, .mem = mem };
	struct store_query query = { .table = TABLE_PEERS };

	if (!store_read(store, &query, row_list_add, &list, err))
		return false;
	*out = peers_in(&list);
	*n = list.n;
	return true;
}

bool store_peer_no(struct store *store, struct slice peer_id, uint32_t *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (int i = 0; i < SWAPS_MAX; i++) {
		struct peer_row *peers, fresh = { .peer_no = 1, .peer_id = peer_id };
		bool done;
		size_t n;

		if (!store_peers(store, mem, &peers, &n, err))
			return false;
		for (size_t k = 0; k < n; k++) {
			if (slice_eq(peers[k].peer_id, peer_id)) {
				*out = peers[k].peer_no;
				return true;
			}
			fresh.peer_no = peers[k].peer_no + 1; /* numbers have no gaps */
		}
		if (!store_swap_row(store, TABLE_PEERS, NULL, &fresh, &done, err))
			return false;
		if (done) {
			*out = fresh.peer_no;
			return true;
		}
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "cannot register the node %.*s, because many others are being registered at "
		       "the same time; retry",
		       SLICE_FMT(peer_id));
}

static bool newer_half(const struct peer_row *stored, const struct peer_row *row, uint8_t group)
{
	if (!stored)
		return true;
	return group == GROUP_WISH ? row->wish_version > stored->wish_version
				   : row->report_version > stored->report_version;
}

/* What is to be written; `expected` NULL: whatever there is. */
struct half {
	const struct peer_row *row;
	uint8_t group;
	uint64_t version;
	const uint64_t *expected; /* the version of the wish that is stored */
};

static bool write_half(struct store *store, const struct half *half, bool *done, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct store_write write = { .table = TABLE_PEERS,
				     .kind = WRITE_PUT,
				     .group = half->group,
				     .version = half->version,
				     .row = half->row };
	const struct peer_row *stored;
	const void *found;

	if (!store_row(store, TABLE_PEERS, half->row, mem, &found, err))
		return false;
	stored = found;
	*done = newer_half(stored, half->row, half->group) &&
		(!half->expected || *half->expected == (stored ? stored->wish_version : 0));
	return !*done || store->ops->write(store->backend, &write, 1, err);
}

static bool write_half_locked(struct store *store, const struct half *half, bool *done,
			      struct err *err)
{
	uint32_t lock = PEER_LOCK | half->row->peer_no;
	bool ok;

	store_hold(store, &lock, 1);
	ok = write_half(store, half, done, err);
	store_let_go(store, &lock, 1);
	return ok;
}

static bool write_wish(struct store *store, const struct peer_row *row, const uint64_t *expected,
		       bool *done, struct err *err)
{
	const struct half half = { row, GROUP_WISH, row->wish_version, expected };

	if (!write_half_locked(store, &half, done, err))
		return false;
	pthread_mutex_lock(&store->mutex);
	store->peers_until = INT64_MIN;
	store->peer_changes++;
	pthread_mutex_unlock(&store->mutex);
	return true;
}

bool store_peer_wish(struct store *store, const struct peer_row *row, struct err *err)
{
	bool done;

	return write_wish(store, row, NULL, &done, err);
}

bool store_swap_peer_wish(struct store *store, const struct peer_row *row, uint64_t expected,
			  bool *done, struct err *err)
{
	return write_wish(store, row, &expected, done, err);
}

bool store_peer_report(struct store *store, const struct peer_row *row, struct err *err)
{
	const struct half half = { row, GROUP_REPORT, row->report_version, NULL };
	bool done;

	return write_half_locked(store, &half, &done, err);
}

/* ---- peers that are known ----------------------------------------------------------------- */

static struct peer_zones zones_copy(struct peer_zones zones, struct arena *mem)
{
	struct peer_zone *at = arena_new_array(mem, struct peer_zone, zones.n);

	for (size_t i = 0; i < zones.n; i++) {
		at[i].peer_no = zones.at[i].peer_no;
		at[i].zone = arena_copy(mem, zones.at[i].zone);
		at[i].tags = slice_list_copy(mem, zones.at[i].tags);
	}
	return (struct peer_zones){ at, zones.n };
}

static struct peer_zones zones_of(const struct peer_row *peers, size_t n, struct arena *mem)
{
	struct peer_zone *zones = arena_new_array(mem, struct peer_zone, n);
	size_t count = 0;

	for (size_t i = 0; i < n; i++)
		if (peers[i].zone.len > 0 || peers[i].tags.n > 0)
			zones[count++] = (struct peer_zone){ peers[i].peer_no, peers[i].zone,
							     peers[i].tags };
	return (struct peer_zones){ zones, count };
}

/* Appends the peers with the next PEERS_A_READ numbers from `first`, in order. */
static bool add_peers_from(struct store *store, uint32_t first, struct row_list *list,
			   struct err *err)
{
	struct peer_row *numbers = arena_new_array(list->mem, struct peer_row, PEERS_A_READ);
	const void *keys[PEERS_A_READ], *found[PEERS_A_READ] = { 0 }, **rows;
	size_t n;

	for (uint32_t i = 0; i < PEERS_A_READ; i++) {
		numbers[i].peer_no = first + i;
		keys[i] = &numbers[i];
	}
	if (!store_rows_among(store, TABLE_PEERS, keys, PEERS_A_READ, list->mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		const struct peer_row *peer = rows[i];

		if (peer->peer_no >= first && peer->peer_no - first < PEERS_A_READ)
			found[peer->peer_no - first] = peer;
	}
	for (size_t i = 0; i < PEERS_A_READ; i++)
		if (found[i])
			(void)row_list_add(list, found[i]);
	return true;
}

/* Like store_peers(), without the range read that would wait for a frozen database node. */
static bool peers_by_key(struct store *store, struct arena *mem, struct peer_row **out, size_t *n,
			 struct err *err)
{
	struct row_list list = { .table = TABLE_PEERS, .mem = mem };
	size_t before = SIZE_MAX;

	/* Numbers have no gaps, so the first empty read is the last. */
	for (uint32_t first = 1; list.n != before; first += PEERS_A_READ) {
		before = list.n;
		if (!add_peers_from(store, first, &list, err))
			return false;
	}
	*out = peers_in(&list);
	*n = list.n;
	return true;
}

/* Reads them anew; what cannot be read stays as it was until the next time, and what was changed
 * meanwhile is read again. */
static bool peers_load(struct store *store, bool by_key, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t now = clock_mono_us(store->options.clock);
	struct peer_row *peers;
	uint64_t changes;
	size_t n;

	pthread_mutex_lock(&store->mutex);
	changes = store->peer_changes;
	pthread_mutex_unlock(&store->mutex);
	if (!(by_key ? peers_by_key : store_peers)(store, mem, &peers, &n, err))
		return false;
	pthread_mutex_lock(&store->mutex);
	if (store->peers_of <= changes) { /* else who began later was faster */
		arena_free(store->peers_mem);
		store->peers_mem = TAKE(mem);
		store->peers = peers;
		store->n_peers = n;
		store->zones = zones_of(peers, n, store->peers_mem);
		store->peers_of = changes;
	}
	if (store->peer_changes == changes)
		store->peers_until = now + (store->peers_are_kept ? KEPT_PEERS_US : PEERS_US);
	pthread_mutex_unlock(&store->mutex);
	return true;
}

static bool peers_are_kept(struct store *store)
{
	bool kept;

	pthread_mutex_lock(&store->mutex);
	kept = store->peers_are_kept;
	pthread_mutex_unlock(&store->mutex);
	return kept;
}

/* For a caller that waits.  If the background refresh is behind, its range read may be stuck. */
static bool peers_refresh(struct store *store, struct err *err)
{
	return peers_load(store, peers_are_kept(store) && !store_serial(store), err);
}

/* Whether what is known is old, or knows nothing of the peer `last` yet. */
static bool peers_are_old(struct store *store, uint32_t last)
{
	int64_t now = clock_mono_us(store->options.clock);
	bool old;

	pthread_mutex_lock(&store->mutex);
	old = now >= store->peers_until ||
	      (last > 0 &&
	       (store->n_peers == 0 || store->peers[store->n_peers - 1].peer_no < last));
	pthread_mutex_unlock(&store->mutex);
	return old;
}

bool store_refresh_peers(struct store *store, int64_t *due_us, struct err *err)
{
	int64_t pause_us;
	bool ok;

	pthread_mutex_lock(&store->mutex);
	store->peers_are_kept = true;
	pthread_mutex_unlock(&store->mutex);
	ok = peers_load(store, false, err);
	pthread_mutex_lock(&store->mutex);
	pause_us = 2 * US_PER_S + (int64_t)store->n_peers * 10 * US_PER_MS;
	pthread_mutex_unlock(&store->mutex);
	*due_us = clock_mono_us(store->options.clock) + (pause_us < PEERS_US ? pause_us : PEERS_US);
	return ok || err_wrap(err, "cannot read the nodes");
}

bool store_recent_peers(struct store *store, struct arena *mem, struct peer_row **out, size_t *n,
			struct err *err)
{
	if (!peers_are_kept(store))
		return store_peers(store, mem, out, n, err);
	if (peers_are_old(store, 0) && !peers_refresh(store, err))
		return false;
	pthread_mutex_lock(&store->mutex);
	*n = store->n_peers;
	*out = arena_new_array(mem, struct peer_row, *n);
	for (size_t i = 0; i < *n; i++)
		(*out)[i] = *(const struct peer_row *)row_copy(TABLE_PEERS, &store->peers[i], mem);
	pthread_mutex_unlock(&store->mutex);
	return true;
}

bool store_some_peers(struct store *store, const uint32_t *peer_nos, size_t n, struct arena *mem,
		      struct peer_row **out, size_t *n_out, struct err *err)
{
	struct row_wanted *wanted = arena_new_array(mem, struct row_wanted, n);
	struct peer_row *rows = arena_new_array(mem, struct peer_row, n);

	for (size_t i = 0; i < n; i++) {
		rows[i].peer_no = peer_nos[i];
		wanted[i] = (struct row_wanted){ .table = TABLE_PEERS, .key = &rows[i] };
	}
	if (!store_rows_wanted(store, wanted, n, mem, err))
		return false;
	*out = rows;
	*n_out = 0;
	for (size_t i = 0; i < n; i++)
		if (wanted[i].row)
			rows[(*n_out)++] = *(const struct peer_row *)wanted[i].row;
	return true;
}

struct peer_zones store_zones(struct store *store, struct arena *mem)
{
	struct peer_zones zones;
	struct err ignored; /* they stay as they were */

	if (peers_are_old(store, 0))
		(void)peers_refresh(store, &ignored);
	pthread_mutex_lock(&store->mutex);
	zones = zones_copy(store->zones, mem);
	pthread_mutex_unlock(&store->mutex);
	return zones;
}

struct peer_zones store_zones_of(struct store *store, const struct copy *copies, size_t n,
				 struct arena *mem)
{
	struct peer_zone *found = arena_new_array(mem, struct peer_zone, n);
	struct peer_zones zones = { found, 0 };
	struct err ignored; /* they stay as they were */

	if (n > 0 && peers_are_old(store, 0))
		(void)peers_refresh(store, &ignored);
	pthread_mutex_lock(&store->mutex);
	for (size_t i = 0; i < n; i++) {
		found[zones.n] = peer_zone(store->zones, copies[i].peer_no);
		zones.n += found[zones.n].zone.len + found[zones.n].tags.n > 0;
	}
	zones = zones_copy(zones, mem);
	pthread_mutex_unlock(&store->mutex);
	return zones;
}

/* By key, because a read of all peers would wait for a frozen database node. */
static bool read_peers_of(struct store *store, const struct cid_view *view, struct arena *mem,
			  struct peer_row **out, size_t *n, struct err *err)
{
	uint32_t *nos = arena_new_array(mem, uint32_t, view->n_copies);

	for (size_t i = 0; i < view->n_copies; i++)
		nos[i] = view->copies[i].peer_no;
	return store_some_peers(store, nos, view->n_copies, mem, out, n, err);
}

bool store_peers_of(struct store *store, const struct cid_view *view, struct arena *mem,
		    struct peer_row **out, size_t *n, struct err *err)
{
	struct peer_row *peers = arena_new_array(mem, struct peer_row, view->n_copies);
	size_t at = 0;

	if (view->n_copies > 0 && peers_are_old(store, view->copies[view->n_copies - 1].peer_no)) {
		if (peers_are_kept(store))
			return read_peers_of(store, view, mem, out, n, err);
		if (!peers_refresh(store, err))
			return false;
	}
	*out = peers;
	*n = 0;
	pthread_mutex_lock(&store->mutex);
	for (size_t i = 0; i < store->n_peers && at < view->n_copies; i++) {
		const struct peer_row *peer = &store->peers[i];

		while (at < view->n_copies && view->copies[at].peer_no < peer->peer_no)
			at++;
		if (at < view->n_copies && view->copies[at].peer_no == peer->peer_no)
			peers[(*n)++] = *(const struct peer_row *)row_copy(TABLE_PEERS, peer, mem);
	}
	pthread_mutex_unlock(&store->mutex);
	return true;
}

/* ---- leases --------------------------------------------------------------------------------- */

#define GIVEN_BACK 0 /* lease.until */

/* For all but its holder. */
static bool is_over(const struct lease *found, int64_t for_us, struct lease_watch *watch,
		    struct clock *clock)
{
	if (found->until == GIVEN_BACK)
		return true;
	if (!watch)
		return found->until <= clock_wall_us(clock);
	return lease_watch_expired(watch, found->epoch, found->until, for_us, clock);
}

bool store_lease(struct store *store, struct slice name, struct slice holder, int64_t for_us,
		 struct lease_watch *watch, bool *held, uint64_t *epoch, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct clock *clock = store->options.clock;

	for (int i = 0; i < SWAPS_MAX; i++) {
		struct lease next = { .name = name, .holder = holder };
		const struct lease *found;
		const void *row;
		bool same, done;

		if (!store_row(store, TABLE_LEASES, &next, mem, &row, err))
			return err_wrap(err, "lease %.*s", SLICE_FMT(name));
		found = row;
		same = found && slice_eq(found->holder, holder);
		if (found && !same && !(for_us > 0 && is_over(found, for_us, watch, clock))) {
			*held = false;
			*epoch = found->epoch;
			return true;
		}
		next.epoch = !found ? 1 : found->epoch + !same;
		next.until = for_us > 0 ? clock_wall_us(clock) + for_us : GIVEN_BACK;
		if (!store_swap_row(store, TABLE_LEASES, found, &next, &done, err))
			return err_wrap(err, "lease %.*s", SLICE_FMT(name));
		if (done) {
			*held = true;
			*epoch = next.epoch;
			return true;
		}
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "too many processes are competing for the lock %.*s in the store; retry",
		       SLICE_FMT(name));
}

/* ---- totals -----------------------------------------------------------------------------------
 */

static bool on_total(void *ctx, const void *row)
{
	const struct owner_total *total = row;
	struct owner_usage *usage = ctx;

	usage->pins[total_status(total)] += (uint64_t)total->pins;
	usage->bytes += (uint64_t)total->bytes;
	return true;
}

/* A pin whose coming was not counted is counted when it goes. */
static uint64_t not_below_zero(uint64_t sum)
{
	return (int64_t)sum < 0 ? 0 : sum;
}

bool store_usage(struct store *store, struct slice owner, struct owner_usage *out, struct err *err)
{
	struct owner_total key = { .owner = owner };
	struct store_query query = { .table = TABLE_OWNER_TOTALS,
				     .equal = &key,
				     .n_equal = owner.ptr ? 1 : 0 };
	struct owner_usage usage = { .approximate = !store_serial(store) };

	if (!store_read(store, &query, on_total, &usage, err))
		return false;
	if (usage.approximate) {
		for (unsigned s = 0; s < STATUS_COUNT; s++)
			usage.pins[s] = not_below_zero(usage.pins[s]);
		usage.bytes = not_below_zero(usage.bytes);
	}
	*out = usage;
	return true;
}

bool store_expect_pins(struct store *store, struct slice owner, uint64_t pins,
		       struct owner_stripes *out, struct err *err)
{
	*out = (struct owner_stripes){ .count = 1 };
	return !store->ops->expect_pins ||
	       store->ops->expect_pins(store->backend, owner, pins, out, err);
}

bool store_deny_list_used(struct store *store, bool *used, struct err *err)
{
	*used = true;
	return !store->ops->deny_list_used || store->ops->deny_list_used(store->backend, used, err);
}

struct first_owner {
	struct arena *mem;
	struct slice name;
};

static bool on_first(void *ctx, const void *row)
{
	struct first_owner *first = ctx;
	const struct owner_total *total = row;

	if (total->writer >> TOTAL_WRITER_BITS) /* a further stripe, which is out of order */
		return true;
	first->name = arena_copy(first->mem, total->owner);
	return false;
}

/* The next owner who has totals; empty: none. */
static bool next_total(struct store *store, struct slice after, struct arena *mem,
		       struct slice *out, struct err *err)
{
	const struct owner_total key = { .owner = after };
	struct store_query query = { .table = TABLE_OWNER_TOTALS,
				     .after = after.len > 0 ? &key : NULL,
				     .n_after = 1,
				     .likely = 1 };
	struct first_owner first = { .mem = mem };

	if (!store_read(store, &query, on_first, &first, err))
		return false;
	*out = first.name;
	return true;
}

static int owner_order(const struct store *store, const struct owner_row *a,
		       const struct owner_row *b)
{
	return store->ops->order ? store->ops->order(TABLE_OWNERS, a, b)
				 : slice_cmp(a->owner, b->owner);
}

/* Both tables have owners in the same order.  Of the totals one row is read for each. */
bool store_owners(struct store *store, struct slice after, size_t limit, struct arena *mem,
		  struct owner_row **out, size_t *n, struct err *err)
{
	struct owner_row *owners = arena_new_array(mem, struct owner_row, limit);
	const struct owner_row key = { .owner = after };
	struct slice counted;
	const void **rows;
	size_t n_rows, next = 0;

	if (!store_rows(store, TABLE_OWNERS, after.len > 0 ? &key : NULL, limit, mem, &rows,
			&n_rows, err) ||
	    !next_total(store, after, mem, &counted, err))
		return false;
	for (*n = 0; *n < limit && (next < n_rows || counted.len > 0); ++*n) {
		const struct owner_row *row = next < n_rows ? rows[next] : NULL;
		const struct owner_row bare = { .owner = counted };
		int c = !row ? 1 : counted.len == 0 ? -1 : owner_order(store, row, &bare);

		owners[*n] = c > 0 ? bare : *row;
		next += c <= 0;
		if (c >= 0 && !next_total(store, counted, mem, &counted, err))
			return false;
	}
	*out = owners;
	return true;
}
