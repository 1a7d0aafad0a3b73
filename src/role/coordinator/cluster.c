#include "role/coordinator/cluster.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/loopback.h"
#include "model/version.h"
#include "planning/wanted.h"
#include "reconcile/drain.h"
#include "reconcile/excess.h"
#include "reconcile/unexplained.h"
#include "role/coordinator/cluster_ops.h"
#include "role/coordinator/peer_cache.h"
#include "service/adoption.h"
#include "service/deny.h"
#include "service/node_claims.h"
#include "service/recovery.h"

struct coordinator {
	struct cluster base;
	struct store *store;
	struct clock *clock;
	struct peer_watch *watch;
	struct peer_cache *peers;
	unsigned instance;
	cluster_look *look; /* NULL: nothing is known elsewhere */
	void *look_ctx;
	uint64_t default_quota;
	struct gc_settings gc;
};

static struct coordinator *downcast(struct cluster *cluster)
{
	return CONTAINER_OF(cluster, struct coordinator, base);
}

static void local_free(struct cluster *cluster)
{
	peer_cache_free(downcast(cluster)->peers);
	xfree(downcast(cluster));
}

void cluster_look_elsewhere(struct cluster *cluster, cluster_look *look, void *ctx)
{
	downcast(cluster)->look = look;
	downcast(cluster)->look_ctx = ctx;
}

static bool local_join(struct cluster *base, struct slice peer_id, uint32_t *peer_no,
		       struct err *err)
{
	struct coordinator *cluster = downcast(base);

	return store_peer_no(cluster->store, peer_id, peer_no, err);
}

/* Takes what a report says about a restore and about the time. */
static bool update_holds(struct coordinator *c, const struct peer_report *report, uint64_t *epoch,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct documents docs = { c->store, c->clock };
	struct holds holds;

	if (!recovery_read(&docs, mem, &holds, err))
		return false;
	*epoch = holds.epoch;
	if (report->checked_epoch == holds.epoch &&
	    !holds_node_is_checked(&holds, report->peer_no) &&
	    !recovery_note_check(&docs, holds.epoch, report->peer_no, err))
		return false;
	return report->other_clock == 0 || !holds_doubt_clock(&holds, clock_wall_us(c->clock)) ||
	       recovery_compare_clock(&docs, report->other_clock, "a worker on another machine",
				      err);
}

/* The leftovers come last, so that a report which fails is less likely to add them twice. */
static bool update_documents(struct coordinator *c, const struct peer_report *report,
			     struct peer_reply *reply, struct err *err)
{
	const struct documents docs = { c->store, c->clock };

	if (report->peers_mem && !node_sharer_read(&docs, report->peer_no, &reply->sharer, err))
		return false;
	return (!report->wants_scrub ||
		scrub_state_load(&docs, report->peer_no, &reply->scrub, err)) &&
	       (!report->scrub || scrub_state_save(&docs, report->peer_no, report->scrub, err)) &&
	       ((!report->collected && !report->unpinned && report->n_leftovers == 0) ||
		leftovers_add(&docs, report->peer_no,
			      (struct leftovers_news){ report->collected, report->unpinned,
						       report->leftovers, report->n_leftovers },
			      err));
}

/* A peer that was removed, or whose worker went, may have been up to the last: its row says so for
 * ever. */
static bool is_neighbour(struct coordinator *c, const struct peer_row *row)
{
	return row->down_reason.len == 0 && row->wish != PEER_FORGOTTEN &&
	       !peer_watch_expects_nothing(c->watch, row);
}

static void list_peers(struct coordinator *c, const struct peer_snapshot *peers,
		       const struct peer_report *report, struct peer_reply *reply)
{
	reply->peers = arena_new_array(report->peers_mem, uint32_t, peers->n);
	for (const struct peer_row *row = peers->rows; row && row < peers->rows + peers->n; row++)
		if (row->peer_no != report->peer_no && is_neighbour(c, row))
			reply->peers[reply->n_peers++] = row->peer_no;
}

static bool local_report(struct cluster *base, const struct peer_report *report,
			 struct peer_reply *reply, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	CLEANUP(peer_snapshot_release) struct peer_snapshot *peers = NULL;
	int64_t now = clock_wall_us(cluster->clock);
	const struct peer_row *old;
	struct peer_row row;
	bool written;

	if (!peer_cache_get(cluster->peers, &peers, err))
		return false;
	old = peer_snapshot_find(peers, report->peer_no);
	row = (struct peer_row){
		.peer_no = report->peer_no,
		.report_version =
			version_next(old ? old->report_version : 0, now, cluster->instance),
		.addresses = report->addresses,
		.url = report->url,
		.agent = report->agent,
		.free_bytes = report->free_bytes,
		.used_bytes = report->used_bytes,
		.capacity_bytes = report->capacity_bytes,
		.measured_at = report->measured_at,
		.last_seen = report->last_seen,
		.compared_at = report->compared_at,
		.down_reason = report->down_reason,
	};
	/* Two workers of a dead node remember different times, and a change is a sign of life. */
	if (old && report->down_reason.len > 0 && old->last_seen > row.last_seen)
		row.last_seen = old->last_seen;
	*reply = (struct peer_reply){ old ? old->max_fetches : 0, .version = row.report_version };
	if (report->peers_mem)
		list_peers(cluster, peers, report, reply);
	written = store_peer_report(cluster->store, &row, err);
	if (written || !row_at_fault(err))
		peer_watch_told(cluster->watch, written);
	if (written && old && (old->down_reason.len > 0) != (row.down_reason.len > 0))
		peer_watch_note_change(cluster->watch);
	return written && update_holds(cluster, report, &reply->epoch, err) &&
	       update_documents(cluster, report, reply, err);
}

static bool local_introduce(struct cluster *base, uint32_t peer_no, struct slice zone,
			    struct slice_list tags, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	CLEANUP(peer_snapshot_release) struct peer_snapshot *peers = NULL;
	const struct peer_row *old;
	struct peer_row row;
	bool first;

	if (!peer_cache_get(cluster->peers, &peers, err))
		return false;
	old = peer_snapshot_find(peers, peer_no);
	if (old && old->wish_version > 0)
		return true; /* the operator's word stands */
	row = (struct peer_row){
		.peer_no = peer_no,
		.wish_version = version_next(0, clock_wall_us(cluster->clock), cluster->instance),
		.zone = zone,
		.tags = tags,
		.wish = PEER_ACTIVE,
	};
	/* An operator may speak at this very moment: then his word stands, too. */
	return store_swap_peer_wish(cluster->store, &row, 0, &first, err);
}

/* False if the peer has no copy. */
static bool assignment_of(const struct cid_view *view, uint32_t peer_no, struct arena *mem,
			  struct bus_msg *out)
{
	struct request *requests;
	size_t n;

	for (size_t i = 0; i < view->n_copies; i++) {
		if (view->copies[i].peer_no != peer_no)
			continue;
		n = requests_fold(view->facts, view->n_facts, mem, &requests);
		*out = assignment(&view->copies[i], view->cid, requests, n, mem);
		return true;
	}
	return false;
}

static bool local_assignment(struct cluster *base, struct slice cid, uint32_t peer_no,
			     struct arena *mem, struct bus_msg *out, bool *found, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	struct cid_view view;

	if (!store_view(cluster->store, cid, mem, &view, err))
		return false;
	*found = assignment_of(&view, peer_no, mem, out);
	return true;
}

/* One that cannot be read is empty. */
static bool read_each(struct coordinator *c, const struct slice *cids, size_t n, struct arena *mem,
		      struct cid_view *views, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		if (store_view(c->store, cids[i], mem, &views[i], err))
			continue;
		if (!row_at_fault(err))
			return false;
		log_err(LOG_ERROR, err, "skipping an unreadable assignment");
		views[i] = (struct cid_view){ .cid = cids[i] };
	}
	return true;
}

static struct bus_msg brief_assignment(const struct peer_open *row)
{
	return (struct bus_msg){ .topic = BUS_PIN_ASSIGN,
				 .cid = row->cid,
				 .peer_no = row->peer_no,
				 .copy = { .peer_no = row->peer_no,
					   .gen = row->gen,
					   .desired = row->desired,
					   .mode = row->mode,
					   .attempts = row->attempts } };
}

static bool local_sync(struct cluster *base, uint32_t peer_no, struct slice after, size_t limit,
		       bool brief, struct read_pause *pause, struct arena *mem,
		       struct bus_msg **out, size_t *n, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	struct peer_open *rows;
	struct cid_view *views;
	struct slice *cids;

	if (!store_walk_open_copies(cluster->store, peer_no, after, limit, pause, mem, &rows, n,
				    err))
		return false;
	*out = arena_new_array(mem, struct bus_msg, *n);
	for (size_t i = 0; brief && i < *n; i++)
		(*out)[i] = brief_assignment(&rows[i]);
	if (brief)
		return true;
	cids = arena_new_array(mem, struct slice, *n);
	views = arena_new_array(mem, struct cid_view, *n);
	for (size_t i = 0; i < *n; i++)
		cids[i] = rows[i].cid;
	/* The rows tell that there is work; what it is, the truth tells. */
	if (!store_views(cluster->store, cids, *n, mem, views, err) &&
	    (!row_at_fault(err) || !read_each(cluster, cids, *n, mem, views, err)))
		return false;
	for (size_t i = 0; i < *n; i++) {
		(*out)[i] = (struct bus_msg){ .topic = BUS_PIN_ASSIGN, .cid = cids[i] };
		(void)assignment_of(&views[i], peer_no, mem, &(*out)[i]);
	}
	return true;
}

static bool local_owner_bound(struct cluster *base, struct slice owner, unsigned *out,
			      struct err *err)
{
	struct coordinator *cluster = downcast(base);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_row key = { .owner = owner }, *found;
	const void *row;

	if (!store_row(cluster->store, TABLE_OWNERS, &key, mem, &row, err))
		return false;
	found = row;
	*out = found ? found->max_fetches : 0;
	return true;
}

void cluster_set_default_quota(struct cluster *cluster, uint64_t bytes)
{
	downcast(cluster)->default_quota = bytes;
}

static bool local_allowance(struct cluster *base, uint32_t peer_no UNUSED, struct slice cid,
			    uint64_t needed, struct allowance *out, struct err *err)
{
	const struct coordinator *cluster = downcast(base);

	return allowance_read(cluster->store, cluster->default_quota, cid, needed, out, err);
}

#define NEIGHBOURS_MAX 4 /* told at once */
#define ADDRESSES_MAX  8 /* of each */

enum parts {                /* how many of an address are looked at */
	     HOST = 2,      /* "/ip4/192.0.2.1" of "/ip4/192.0.2.1/tcp/4001/p2p/..." */
	     TRANSPORT = 3, /* "/ip4/192.0.2.1/tcp" */
};

static struct slice first_parts(struct slice addr, enum parts n)
{
	size_t len = 0;

	for (unsigned slashes = 0; len < addr.len; len++)
		if (addr.ptr[len] == '/' && ++slashes > n)
			break;
	return SLICE_OF(addr.ptr, len);
}

static bool is_loopback(struct slice host)
{
	const size_t from = strlen("/ip4/");

	return (slice_starts_with(host, "/ip4/") || slice_starts_with(host, "/ip6/")) &&
	       host_is_loopback(SLICE_OF(host.ptr + from, host.len - from));
}

/* Adds the first address of each host, or of each transport of it, that `out` does not have from
 * `first` on. */
static void add_first(struct slice_list *out, size_t first, const struct slice_list *addrs,
		      enum parts n, bool loopback)
{
	for (size_t i = 0; i < addrs->n && out->n < first + ADDRESSES_MAX; i++) {
		struct slice addr = addrs->at[i], parts = first_parts(addr, n);
		size_t seen = first;

		while (seen < out->n && !slice_eq(first_parts(out->at[seen], n), parts))
			seen++;
		if (seen == out->n && is_loopback(first_parts(addr, HOST)) == loopback)
			out->at[out->n++] = addr;
	}
}

/* Which of them can be reached from elsewhere only a dial tells.  Each host comes before a second
 * transport (QUIC beside TCP) of any. */
static void add_addresses(struct slice_list *out, const struct slice_list *addrs, bool loopback)
{
	size_t first = out->n;

	add_first(out, first, addrs, HOST, loopback);
	add_first(out, first, addrs, TRANSPORT, loopback);
}

static bool local_neighbours(struct cluster *base, uint32_t peer_no, uint32_t *after,
			     struct arena *mem, struct slice_list *out, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	CLEANUP(peer_snapshot_release) struct peer_snapshot *peers = NULL;
	const struct peer_row *rows;
	size_t n, i = 0;

	if (!peer_cache_get(cluster->peers, &peers, err))
		return false;
	rows = peers->rows;
	n = peers->n;
	*out = (struct slice_list){ .at = arena_new_array(mem, struct slice,
							  NEIGHBOURS_MAX * ADDRESSES_MAX) };
	while (i < n && rows[i].peer_no <= *after)
		i++;
	for (unsigned told = 0; i < n && told < NEIGHBOURS_MAX; i++) {
		size_t before = out->n;

		*after = rows[i].peer_no;
		if (rows[i].peer_no == peer_no || !is_neighbour(cluster, &rows[i]))
			continue;
		add_addresses(out, &rows[i].addresses, false);
		if (out->n == before)
			add_addresses(out, &rows[i].addresses, true);
		told++;
	}
	if (i == n)
		*after = 0;
	for (size_t k = 0; k < out->n; k++)
		out->at[k] = arena_copy(mem, out->at[k]);
	return true;
}

static bool local_holdings(struct cluster *base, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
			   struct slice after, size_t limit, struct arena *mem,
			   struct peer_pin **out, size_t *n, struct err *err)
{
	struct coordinator *cluster = downcast(base);

	return store_peer_pins(cluster->store, peer_no, pb, last_pb, after, limit, mem, out, n,
			       err);
}

static bool local_denied(struct cluster *base, const struct cid *cid, struct arena *mem,
			 const struct deny **out, struct err *err)
{
	struct coordinator *cluster = downcast(base);

	return deny_find(cluster->store, cid, mem, out, err);
}

static bool local_deny_changes(struct cluster *base, uint64_t *n, struct err *err)
{
	struct coordinator *cluster = downcast(base);

	return deny_changes(cluster->store, n, err);
}

static bool local_owns_pin(struct cluster *base, struct slice cid, struct slice peer_id,
			   struct slice name, bool *owned, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cid_view view;

	if (!store_view(cluster->store, cid, mem, &view, err))
		return false;
	*owned = adoption_owns(&view, peer_id, name, mem);
	return true;
}

void cluster_set_gc(struct cluster *cluster, struct gc_settings settings)
{
	downcast(cluster)->gc = settings;
}

static bool local_gc_facts(struct cluster *base, uint32_t peer_no, struct slice other_stores,
			   struct gc_store_facts *out, struct err *err)
{
	const struct coordinator *c = downcast(base);

	return gc_facts_read(&(struct documents){ .store = c->store, .clock = c->clock }, c->gc,
			     peer_no, other_stores, out, err);
}

static bool local_judge_claim(struct cluster *base, uint32_t peer_no,
			      const struct claim_sight *sight, struct claim_answer *out,
			      struct err *err)
{
	const struct coordinator *c = downcast(base);

	return node_claims_judge(&(struct documents){ .store = c->store, .clock = c->clock },
				 peer_no, sight, out, err);
}

static bool answers(const struct peers *peers, uint32_t peer_no)
{
	for (size_t i = 0; i < peers->n; i++)
		if (peers->at[i].peer_no == peer_no)
			return peers->at[i].health == HEALTH_UP;
	return false;
}

/* As they are now: by the zone that a peer had, its copy may look useless. */
static struct peer_zones zones_of(const struct peers *peers, struct arena *mem)
{
	struct peer_zone *at = arena_new_array(mem, struct peer_zone, peers->n);

	for (size_t i = 0; i < peers->n; i++)
		at[i] = (struct peer_zone){ peers->at[i].peer_no, peers->at[i].zone,
					    peers->at[i].tags };
	return (struct peer_zones){ at, peers->n };
}

struct last_look {
	struct coordinator *cluster;
	uint32_t peer_no;
	struct peers peers;
	struct peer_zones zones;
	struct holds holds;
	uint64_t finished; /* migrations */
	int64_t now_us;
	struct arena *mem;
};

struct copies_for {
	const struct request *request;
	const struct copy *at;
	size_t n;
};

static bool has_copy(const void *ctx, uint32_t peer_no)
{
	const struct copies_for *copies = ctx;

	for (size_t i = 0; i < copies->n; i++)
		if (copies->at[i].peer_no == peer_no)
			return request_use(copies->request, &copies->at[i]).vouches;
	return false;
}

static const struct place_peer *own_peer(const struct last_look *l)
{
	for (size_t i = 0; i < l->peers.n; i++)
		if (l->peers.at[i].peer_no == l->peer_no)
			return &l->peers.at[i];
	return NULL;
}

/* True if the request can do without the peer's copy, given these other copies. */
static bool can_do_without(const struct last_look *l, const struct request *r,
			   const struct copy *copies, size_t n)
{
	const struct fact *asked = r->revision;
	const struct peer_zone own = peer_zone(l->zones, l->peer_no);
	struct other_copies others = {
		.allowed = request_copies(r, copies, n, l->zones, l->now_us).pinned
	};

	if (others.allowed >= (unsigned)(asked->rf_min > 1 ? asked->rf_min : 1))
		return true;
	for (size_t i = 0; i < n; i++)
		others.all += request_use(r, &copies[i]).vouches;
	if (copy_is_excess(asked->rf_max, request_allows(r, &own), others))
		return true;
	return drain_allows_fewer(own_peer(l), l->peers.at, l->peers.n, asked->zones,
				  asked->peer_tags, has_copy,
				  &(struct copies_for){ .request = r, .at = copies, .n = n });
}

static bool copies_suffice(const struct last_look *l, const struct wanted_request *requests,
			   size_t n_requests, const struct copy *copies, size_t n_copies)
{
	for (size_t i = 0; i < n_requests; i++)
		if (requests[i].wanted && !can_do_without(l, requests[i].request, copies, n_copies))
			return false;
	return true;
}

/* True if the copy is still to be direct, and no request wants more than its root block.  A DAG behind
 * a copy that was direct in a backup may belong to a request that the restore has lost (rule R13). */
static bool may_narrow(const struct last_look *l, const struct cid_view *view, uint64_t gen,
		       const struct wanted_request *requests, size_t n_requests)
{
	bool in_backup = false;

	for (size_t i = 0; i < n_requests; i++) {
		const struct fact *create = requests[i].request->create;

		if (requests[i].wanted && create->mode != PIN_DIRECT)
			return false;
		in_backup |= requests[i].wanted && (uint64_t)create->created_at < l->holds.epoch;
	}
	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *c = &view->copies[i];

		if (c->peer_no == l->peer_no)
			return c->desired && c->mode == PIN_DIRECT && c->gen == gen &&
			       (!in_backup || (copy_is_narrowing(c) && gen > l->holds.epoch)) &&
			       l->holds.restored_at == 0;
	}
	return false;
}

/* A confirmation holds only for the generation that it was requested for. */
static bool is_confirmed(const struct unpin_check *check, const struct copy *copy)
{
	for (size_t i = 0; i < check->n_confirmed; i++)
		if (check->confirmed[i].peer_no == copy->peer_no &&
		    check->confirmed[i].gen == copy->gen)
			return true;
	return false;
}

/* Rules R13 and R17: without a row, or with one that no order of this store explains, the copy stays. */
static bool lacks_order(const struct last_look *l, struct slice cid, const struct copy *own,
			const struct wanted_request *requests, size_t n)
{
	const struct cid_records records = { .cid = cid,
					     .requests = requests,
					     .n_requests = n,
					     .restored_at =
						     holds_doubted_before(&l->holds, l->now_us) };

	return !own || copy_lacks_order(own, &records);
}

static void set_witnesses(struct unpin_check *check, const struct copy *copies, size_t n,
			  struct arena *mem)
{
	check->witnesses = arena_new_array(mem, struct witness, n);
	check->n_witnesses = n;
	for (size_t i = 0; i < n; i++)
		check->witnesses[i] = (struct witness){ .peer_no = copies[i].peer_no,
							.gen = copies[i].gen,
							.mode = copies[i].mode };
}

static bool check_unpin(const struct last_look *l, const struct cid_view *view,
			struct unpin_check *check, struct err *err)
{
	struct copy *others = arena_new_array(l->mem, struct copy, view->n_copies);
	struct copy *confirmed = arena_new_array(l->mem, struct copy, view->n_copies);
	size_t n, n_others = 0, n_confirmed = 0;
	const struct copy *own = NULL;
	struct wanted_request *requests;

	check->verdict = UNPIN_KEEP;
	if (adoption_is_pending(view, l->finished, l->mem))
		return true;
	if (!wanted_requests(l->cluster->store, view, l->now_us, l->mem, &requests, &n, NULL, err))
		return false;
	if (check->narrows) {
		check->verdict = may_narrow(l, view, check->narrows, requests, n) ? UNPIN_REMOVE
										  : UNPIN_KEEP;
		return true;
	}
	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *c = &view->copies[i];

		if (c->peer_no == l->peer_no) {
			own = c;
			continue;
		}
		if (!copy_use(c, (struct copy_need){ .mode = PIN_DIRECT }).vouches ||
		    !answers(&l->peers, c->peer_no))
			continue;
		others[n_others++] = *c;
		if (is_confirmed(check, c))
			confirmed[n_confirmed++] = *c;
	}
	if (own && own->desired) {
		set_witnesses(check, others, n_others, l->mem);
		return true;
	}
	if (l->holds.restored_at > 0 || lacks_order(l, view->cid, own, requests, n))
		return true;
	if (copies_suffice(l, requests, n, confirmed, n_confirmed)) {
		check->verdict = UNPIN_REMOVE;
		set_witnesses(check, confirmed, n_confirmed, l->mem);
	} else if (copies_suffice(l, requests, n, others, n_others)) {
		check->verdict = UNPIN_CONFIRM;
		set_witnesses(check, others, n_others, l->mem);
	}
	return true;
}

/* Only migrated pins depend on it. */
static bool read_finished(struct last_look *l, const struct cid_view *views, size_t n,
			  struct err *err)
{
	for (size_t i = 0; i < n; i++)
		if (adoption_is_pending(&views[i], 0, l->mem))
			return adoption_finished(l->cluster->store, &l->finished, err);
	return true;
}

static int compare_numbers(const void *a, const void *b)
{
	const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

/* The peer itself and those whose copies may count, sorted and distinct. */
static uint32_t *holders_of(const struct last_look *l, const struct cid_view *views, size_t n_views,
			    size_t *n)
{
	size_t all = 1;
	uint32_t *nos;

	for (size_t i = 0; i < n_views; i++)
		all += views[i].n_copies;
	nos = arena_new_array(l->mem, uint32_t, all);
	nos[0] = l->peer_no;
	all = 1;
	for (size_t i = 0; i < n_views; i++)
		for (size_t k = 0; k < views[i].n_copies; k++)
			if (views[i].copies[k].desired)
				nos[all++] = views[i].copies[k].peer_no;
	qsort(nos, all, sizeof(*nos), compare_numbers);
	*n = 0;
	for (size_t i = 0; i < all; i++)
		if (i == 0 || nos[i] != nos[*n - 1])
			nos[(*n)++] = nos[i];
	return nos;
}

/* A drain that allows fewer copies needs all peers, or it would overlook one that can take the copy. */
static bool read_holders(struct last_look *l, const struct cid_view *views, size_t n_views,
			 struct err *err)
{
	const struct coordinator *c = l->cluster;
	const struct place_peer *own;
	size_t n;
	const uint32_t *nos = holders_of(l, views, n_views, &n);

	if (!peers_load_some(c->store, c->watch, nos, n, l->mem, &l->peers, err))
		return false;
	own = own_peer(l);
	return !own || !own->allow_fewer || peers_load(c->store, c->watch, l->mem, &l->peers, err);
}

static bool local_check_unpins(struct cluster *base, uint32_t peer_no, struct unpin_check *checks,
			       size_t n, struct arena *mem, struct err *err)
{
	struct coordinator *cluster = downcast(base);
	struct cid_view *views = arena_new_array(mem, struct cid_view, n);
	struct slice *cids = arena_new_array(mem, struct slice, n);
	struct last_look look = { .cluster = cluster,
				  .peer_no = peer_no,
				  .now_us = clock_wall_us(cluster->clock),
				  .mem = mem };
	bool goes = false;

	for (size_t i = 0; i < n; i++)
		cids[i] = checks[i].cid;
	if (!recovery_read(&(struct documents){ cluster->store, cluster->clock }, mem, &look.holds,
			   err) ||
	    !store_views(cluster->store, cids, n, mem, views, err) ||
	    !read_finished(&look, views, n, err) ||
	    (cluster->look && !cluster->look(cluster->look_ctx, views, n, mem, err)) ||
	    !read_holders(&look, views, n, err))
		return false;
	look.zones = zones_of(&look.peers, mem);
	for (size_t i = 0; i < n; i++) {
		if (!check_unpin(&look, &views[i], &checks[i], err))
			return false;
		goes |= checks[i].verdict == UNPIN_REMOVE;
	}
	/* "Not wanted" is about to be acted on: it has to outlive a crash. */
	return !goes || store_sync(cluster->store, store_mark(cluster->store), err);
}

struct cluster *cluster_new(struct store *store, struct clock *clock, struct peer_watch *watch,
			    unsigned instance)
{
	static const struct cluster_ops ops = {
		.free = local_free,
		.join = local_join,
		.report = local_report,
		.introduce = local_introduce,
		.sync = local_sync,
		.assignment = local_assignment,
		.owner_bound = local_owner_bound,
		.neighbours = local_neighbours,
		.holdings = local_holdings,
		.denied = local_denied,
		.deny_changes = local_deny_changes,
		.allowance = local_allowance,
		.owns_pin = local_owns_pin,
		.judge_claim = local_judge_claim,
		.gc_facts = local_gc_facts,
		.check_unpins = local_check_unpins,
	};
	struct coordinator *c = xcalloc(1, sizeof(*c));

	*c = (struct coordinator){ .base.ops = &ops,
				   .store = store,
				   .clock = clock,
				   .watch = watch,
				   .peers = peer_cache_new(store, clock, watch),
				   .instance = instance,
				   .gc.keep_removed_us = INT64_MAX };
	return &c->base;
}
