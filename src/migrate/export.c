#include "migrate/export.h"

#include "interop/cluster_pin_json.h"
#include "migrate/shards.h"
#include "model/origin_url.h"
#include "store/store.h"

#define PAGE_BYTES ((size_t)1 << 20)
#define PAGE_CIDS  20000 /* bounds the time of a page when few pins match */

struct exporter {
	const struct export_options *options;
	struct peer_map map;
	struct sharded_pins sharded; /* empty unless the parts go back to ipfs-cluster */
	struct sharded_pins met;     /* those whose cluster DAG is on this page, unsorted */
	struct peer_row *peers;
	struct slice *cluster_ids; /* one for each of `peers`; empty if it is not in the map */
	size_t n_peers, n_cids;
	struct arena *mem, *scratch;
	struct buf text;
	struct export_page page;
};

static struct slice cluster_id(const struct exporter *x, uint32_t peer_no)
{
	for (size_t i = 0; i < x->n_peers; i++)
		if (x->peers[i].peer_no == peer_no)
			return x->cluster_ids[i];
	return (struct slice){ 0 };
}

/* For a pin that has no copy and was neither imported nor uploaded.  It has nothing to lose, so any
 * peers will do. */
static bool allocate_unplaced(const struct exporter *x, struct cluster_pin *pin)
{
	struct slice_list ids = { arena_new_array(x->scratch, struct slice, x->n_peers), 0 };

	for (size_t i = 0; i < x->n_peers && ids.n < (size_t)pin->rf_max; i++) {
		const size_t at = (x->page.pins + i) % x->n_peers;

		if (x->cluster_ids[at].len > 0 && x->peers[at].wish == PEER_ACTIVE)
			ids.at[ids.n++] = x->cluster_ids[at];
	}
	if (ids.n > 0)
		pin->allocations = ids;
	return ids.n > 0;
}

/* Returns false if ipfs-cluster would unpin a copy or leave the pin unallocated. */
static bool allocate(const struct exporter *x, const struct cid_view *view,
		     const struct fact *create, struct cluster_pin *pin)
{
	struct slice_list ids = { arena_new_array(x->scratch, struct slice, view->n_copies), 0 };
	size_t copies = 0;

	if (pin->rf_max == REPLICAS_EVERYWHERE || pin->type == CLUSTER_META)
		return true;
	if (view->n_copies == 0 && create->pin_proto.len == 0 && create->allocations.n == 0)
		return allocate_unplaced(x, pin);
	for (size_t i = 0; i < view->n_copies; i++) {
		struct slice id = cluster_id(x, view->copies[i].peer_no);

		copies += view->copies[i].desired;
		if (view->copies[i].desired && id.len > 0)
			ids.at[ids.n++] = id;
	}
	if (ids.n == 0) /* the allocations that it was imported with hold until it is placed */
		return copies == 0 && peer_map_holders(&x->map, pin, x->scratch).n > 0;
	pin->allocations = ids;
	return ids.n == copies;
}

static bool has_exported_owner(const struct exporter *x, const struct request *r)
{
	return x->options->owner.len == 0 || slice_eq(r->create->owner, x->options->owner);
}

static bool is_exported(const struct exporter *x, const struct request *r)
{
	return r->life == REQUEST_LIVE && has_exported_owner(x, r);
}

static int32_t more_replicas(int32_t a, int32_t b)
{
	return a == REPLICAS_EVERYWHERE || (a > b && b != REPLICAS_EVERYWHERE) ? a : b;
}

/* ipfs-cluster keeps one pin of a CID, so each line must satisfy all requests for it. */
static void cover(struct cluster_pin *pin, const struct request *other)
{
	uint64_t expiry = (uint64_t)(other->revision->expires_at / US_PER_S);

	if (other->create->mode == PIN_RECURSIVE && pin->max_depth == 0 && pin->type == CLUSTER_PIN)
		pin->max_depth = CLUSTER_RECURSIVE;
	if (pin->expire_at != 0 && (expiry == 0 || expiry > pin->expire_at))
		pin->expire_at = expiry;
	pin->rf_min = more_replicas(pin->rf_min, other->revision->rf_min);
	pin->rf_max = more_replicas(pin->rf_max, other->revision->rf_max);
}

/* ipfs-cluster removes the parts of a sharded pin only through a meta-pin of its root. */
static void restore_sharding(struct exporter *x, struct cluster_pin *pin)
{
	const struct sharded_pin *sharded = shards_find(&x->sharded, pin->cid);

	if (sharded && pin->type == CLUSTER_PIN) {
		pin->type = CLUSTER_META;
		pin->reference = sharded->dag;
		pin->allocations.n = 0;
	}
	if (pin->type != CLUSTER_DAG || !shards_find(&x->sharded, pin->reference))
		return;
	x->met.at = arena_grow(x->mem, x->met.at, x->met.n, &x->met.cap, sizeof(*x->met.at));
	x->met.at[x->met.n++] = (struct sharded_pin){ arena_copy(x->mem, pin->reference),
						      arena_copy(x->mem, pin->cid) };
}

/* Parts whose root was removed here, or never imported, get a root through which the operator can
 * remove them.  It must not expire: ipfs-cluster would also remove shards that other pins share. */
static bool write_missing_root(struct exporter *x, struct store *store,
			       const struct sharded_pin *sharded, struct err *err)
{
	struct cluster_pin pin = { .cid = sharded->root,
				   .type = CLUSTER_META,
				   .max_depth = CLUSTER_RECURSIVE,
				   .reference = sharded->dag,
				   .rf_min = 1,
				   .rf_max = 1 };
	struct request *requests;
	struct cid_view view;
	size_t n;

	arena_reset(x->scratch);
	if (!store_view(store, sharded->root, x->scratch, &view, err))
		return false;
	n = requests_fold(view.facts, view.n_facts, x->scratch, &requests);
	for (size_t i = 0; i < n; i++) {
		if (is_exported(x, &requests[i]))
			return true;
		if (requests[i].end && requests[i].create && requests[i].create->pin_proto.len > 0)
			pin.name = SLICE_LIT("removed in Pinfold");
	}
	x->page.lossy += !cluster_pin_json_write(&pin, SLICE_LIT(SHARDS_OWNER), &x->text);
	x->page.pins++;
	return true;
}

static void write_pin(struct exporter *x, const struct cid_view *view, const struct request *r,
		      const struct request *all, size_t n)
{
	struct cluster_pin pin = cluster_pin_of(r, x->scratch);
	struct slice owner = x->options->owner.len > 0 ? (struct slice){ 0 } : r->create->owner;

	for (size_t i = 0; i < n && x->map.n > 0; i++) /* a map means that it is for ipfs-cluster */
		if (&all[i] != r && is_exported(x, &all[i]))
			cover(&pin, &all[i]);
	restore_sharding(x, &pin);
	x->page.unmapped += !allocate(x, view, r->create, &pin);
	x->page.lossy += !cluster_pin_json_export(&pin, owner, &r->revision->settings, &x->text) ||
			 origins_urls(request_origins(r), x->scratch).n > 0;
	x->page.pins++;
}

static void write_id(struct exporter *x, const struct cid_view *view, const struct request *r)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX];
	struct err ignored;
	struct cid cid;

	if (!slice_eq(cluster_pin_migration(r->create, x->scratch).source, x->options->source) ||
	    !cid_decode(view->cid, &cid, &ignored))
		return;
	ulid_text(&r->create->request_id, id);
	cid_text(&cid, 0, text);
	buf_printf(&x->text, "%s %s\n", id, text);
	x->page.pins++;
}

static bool on_cid(void *ctx, const struct cid_view *view, struct slice position,
		   bool read_ends UNUSED)
{
	struct exporter *x = ctx;
	struct slice written = { 0 };
	struct request *requests;
	size_t n;

	arena_reset(x->scratch);
	n = requests_fold(view->facts, view->n_facts, x->scratch, &requests);
	/* Backwards, so that the newest request of each owner comes first. */
	for (size_t i = n; i-- > 0;) {
		struct slice owner = requests[i].create->owner;

		x->page.kept +=
			request_is_kept(&requests[i]) && has_exported_owner(x, &requests[i]);
		if (!is_exported(x, &requests[i]))
			continue;
		if (x->options->source.len > 0)
			write_id(x, view, &requests[i]);
		else if (!slice_eq(owner, written))
			write_pin(x, view, &requests[i], requests, n);
		written = owner;
	}
	if (x->text.len < PAGE_BYTES && ++x->n_cids < PAGE_CIDS)
		return true;
	x->page.cursor = arena_copy(x->mem, position);
	return false;
}

bool export_page(struct store *store, const struct export_options *options, struct slice cursor,
		 struct arena *mem, struct export_page *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *scratch = arena_new();
	struct exporter x = { .options = options, .mem = mem, .scratch = scratch };
	bool ok;

	if (!peer_map_load(store, mem, &x.map, err) ||
	    !peer_map_parse(options->peer_map, mem, &x.map, err) ||
	    !store_peers(store, mem, &x.peers, &x.n_peers, err))
		return false;
	if (x.map.n > 0 && options->owner.len == 0 && options->source.len == 0 &&
	    !shards_list(store, mem, &x.sharded, err))
		return false;
	x.cluster_ids = arena_new_array(mem, struct slice, x.n_peers);
	for (size_t i = 0; i < x.n_peers; i++)
		x.cluster_ids[i] =
			peer_map_cluster(&x.map, peer_binary_of(x.peers[i].peer_id, mem));
	ok = store_scan_cids(store, 0, 1, cursor, on_cid, &x, err);
	for (size_t i = 0; ok && i < x.met.n; i++)
		ok = write_missing_root(&x, store, &x.met.at[i], err);
	x.page.text = arena_copy(mem, buf_slice(&x.text));
	buf_free(&x.text);
	if (ok)
		*out = x.page;
	return ok;
}
