#include "migrate/adopt.h"

#include "migrate/shards.h"
#include "migrate/writer.h"
#include "store/state.h"

#define BATCH 128

struct owned_cid {
	struct slice owner, cid;
};

struct adoption {
	struct store *store;
	int64_t now_us;
	const struct adopt_hooks *hooks;
	struct adopt_counts *counts;
	struct arena *mem; /* of the batch */
	struct migrate_item *items;
	size_t n_items;
	struct owned_cid listed[BATCH]; /* the items, and the pins that were adopted earlier */
	size_t n_listed;
	bool root_refused;
	struct err *err;
	bool ok;
};

static bool is_peer_pin(const struct request *r, struct arena *mem)
{
	return r->create->pin_proto.len > 0 &&
	       cluster_pin_migration(r->create, mem).source.len == 0;
}

/* Whether `r` is the adopted form of one of the owner's pins. */
static bool is_successor(const struct request *r, struct slice owner, struct arena *mem)
{
	const struct pin_migration migration = cluster_pin_migration(r->create, mem);
	bool is_part = slice_eq_str(r->create->owner, SHARDS_OWNER);

	return slice_eq_str(migration.source, CLUSTER_SOURCE) &&
	       slice_eq(is_part ? migration.source_id : r->create->owner, owner);
}

/* Ends what migrate_write() leaves: the parts that went to another owner, and the older requests
 * of a CID that two peers added concurrently. */
static bool end_predecessors(void *ctx, const struct cid_view *view, int64_t now_us,
			     struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	const struct owned_cid *pin = ctx;
	struct request *requests;
	size_t n = requests_fold(view->facts, view->n_facts, mem, &requests), n_ends = 0;
	struct fact *ends = arena_new_array(mem, struct fact, n + 1);
	struct wake *wake = arena_new_of(mem, struct wake);
	bool succeeded = false;

	for (const struct request *r = requests; r < requests + n; r++) {
		if (r->life != REQUEST_LIVE)
			continue;
		succeeded |= is_successor(r, pin->owner, mem);
		if (slice_eq(r->create->owner, pin->owner) && is_peer_pin(r, mem))
			ends[n_ends++] = (struct fact){ .owner = pin->owner,
							.request_id = r->create->request_id,
							.rev = view->next,
							.kind = FACT_END,
							.cause = END_BY_OWNER };
	}
	*wake = (struct wake){ .due_at = now_us, .cause = WAKE_REQUEST };
	if (succeeded && n_ends > 0)
		*out = (struct cid_change){
			.facts = ends, .n_facts = n_ends, .wake = wake, .n_wake = 1
		};
	return true;
}

/* One change takes distinct CIDs, and the owners of one CID are listed in a row. */
static bool end_listed(struct adoption *a)
{
	struct slice cids[BATCH];
	void *pins[BATCH];

	for (size_t at = 0; at < a->n_listed;) {
		size_t n = 0;

		do {
			cids[n] = a->listed[at].cid;
			pins[n++] = &a->listed[at++];
		} while (at < a->n_listed && !slice_eq(a->listed[at].cid, cids[n - 1]));
		if (!store_change(a->store, cids, pins, n, end_predecessors, a->mem, a->err))
			return false;
	}
	return true;
}

static void count(struct adoption *a, const struct migrate_item *item)
{
	const struct cluster_pin *pin = &item->in.pin;

	if (item->outcome == MIGRATE_REFUSED) {
		a->counts->refused++;
		a->root_refused |= pin->type == CLUSTER_META;
		a->hooks->refused(a->hooks->ctx, item->in.owner, pin->cid, item->detail);
	} else if (migrate_needs_write(item)) {
		a->counts->adopted += !cluster_pin_is_part(pin);
		a->counts->sharded += pin->type == CLUSTER_META;
	} else {
		a->counts->already += !cluster_pin_is_part(pin);
	}
}

static bool flush(struct adoption *a)
{
	struct cluster_pin *pins[BATCH];

	for (size_t i = 0; i < a->n_items; i++)
		pins[i] = &a->items[i].in.pin;
	if (!a->hooks->locate(a->hooks->ctx, pins, a->n_items, a->mem, a->err) ||
	    !migrate_compare(a->store, a->now_us, a->items, a->n_items, a->mem, a->err) ||
	    !migrate_write(a->store, a->items, a->n_items, a->mem, a->err) || !end_listed(a))
		return false;
	for (size_t i = 0; i < a->n_items; i++)
		count(a, &a->items[i]);
	a->n_items = a->n_listed = 0;
	arena_reset(a->mem);
	return true;
}

static bool add_item(struct adoption *a, const struct request *r, struct slice owner)
{
	struct migrate_item *item = &a->items[a->n_items++];
	struct cluster_pin *pin = &item->in.pin;

	*item = (struct migrate_item){ .in.owner = owner };
	item->in.settings.values = pin_settings_copy(&r->revision->settings, a->mem);
	item->in.settings.values.expires_at = 0; /* that of the pin counts */
	item->in.settings.given = SETTINGS_BESIDE_CLUSTER;
	if (!cluster_pin_decode(arena_copy(a->mem, cluster_pin_bytes(r, a->mem)), a->mem, pin,
				a->err))
		return false;
	pin->migration = (struct pin_migration){
		.source = SLICE_LIT(CLUSTER_SOURCE),
		.owned_names = { arena_new_of(a->mem, struct slice), 1 }, /* the unnamed Kubo pin */
	};
	if (cluster_pin_is_part(pin)) /* an expired part would be skipped, and stay in Kubo */
		pin->expire_at = 0;
	return true;
}

static bool on_pin(void *ctx, const struct request *r)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct adoption *a = ctx;
	bool is_new = is_peer_pin(r, mem);
	struct owned_cid *listed;

	if (!is_new && !is_successor(r, r->create->owner, mem))
		return true;
	listed = &a->listed[a->n_listed++];
	*listed = (struct owned_cid){ arena_copy(a->mem, r->create->owner),
				      arena_copy(a->mem, r->create->cid) };
	a->counts->already += !is_new;
	a->ok = (!is_new || add_item(a, r, listed->owner)) && (a->n_listed < BATCH || flush(a));
	return a->ok;
}

bool adopt_pins(struct store *store, int64_t now_us, const struct adopt_hooks *hooks,
		struct adopt_counts *counts, struct err *err)
{
	CLEANUP(arena_free) struct arena *items = arena_new();
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct adoption a = { .store = store,
			      .now_us = now_us,
			      .hooks = hooks,
			      .counts = counts,
			      .mem = mem,
			      .items = arena_new_array(items, struct migrate_item, BATCH),
			      .err = err,
			      .ok = true };

	if (!state_list(store, (struct slice){ NULL, 0 }, on_pin, &a, err) || !a.ok || !flush(&a))
		return false;
	/* The parts of a refused root are all that protects its blocks. */
	return a.root_refused || shards_set_incomplete(store, false, err);
}
