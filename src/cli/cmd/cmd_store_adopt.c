/* cmd_store_adopt.c -- `pinfold store adopt`: takes a keyspace over from ipfs-cluster-scylla. */
#include <inttypes.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/migrate/placement.h"
#include "cli/offline.h"
#include "cli/progress.h"
#include "migrate/adopt.h"
#include "server/scylla/peer_lease.h"
#include "json/json_writer.h"

#define POLL_US (200 * US_PER_MS)

struct takeover {
	struct offline offline;
	struct slice holder; /* of the leader lease, which keeps peers and servers out meanwhile */
	uint64_t epoch;
	struct placement placement;
	struct adopt_counts counts;
	struct progress progress;
};

static bool acquire_lease(struct takeover *t, struct err *err)
{
	struct store *store = t->offline.store;
	struct lease_watch watch = { 0 };
	bool held;

	for (;;) {
		int64_t seen = watch.until;

		if (!store_lease(store, LEADER_LEASE, t->holder,
				 t->offline.cluster->store.scylla.lease_us, &watch, &held,
				 &t->epoch, err))
			return false;
		if (held)
			return true;
		if (seen == 0)
			fputs("Waiting for the lease on the keyspace to expire.\n", stderr);
		else if (watch.until != seen)
			return peer_lease_absent(store, err) &&
			       err_set(err, ERR_INVALID,
				       "The keyspace is in use by a Pinfold server. Stop it "
				       "first.");
		usleep(POLL_US);
	}
}

/* `for_us` 0 releases the lease. */
static bool renew_lease(struct takeover *t, int64_t for_us, struct err *err)
{
	struct lease_watch watch = { 0 };
	uint64_t epoch;
	bool held;

	return store_lease(t->offline.store, LEADER_LEASE, t->holder, for_us, &watch, &held, &epoch,
			   err) &&
	       ((held && epoch == t->epoch) ||
		err_set(err, ERR_UNAVAILABLE,
			"A peer or server took over the keyspace. Stop it and run the command "
			"again."));
}

static bool locate(void *ctx, struct cluster_pin *const *pins, size_t n, struct arena *mem,
		   struct err *err)
{
	struct takeover *t = ctx;
	struct placement *p = &t->placement;
	struct cluster_pin **unmapped = arena_new_array(mem, struct cluster_pin *, n + 1);
	size_t n_unmapped = 0;

	progress_show(&t->progress, t->counts.adopted + t->counts.already, t->counts.refused, -1);
	for (size_t i = 0; i < n; i++) {
		if (pins[i]->type !=
		    CLUSTER_META) /* its allocations say nothing about its blocks */
			pins[i]->migration.holders = peer_map_holders(&p->map, pins[i], mem);
		if (pins[i]->migration.holders.n == 0)
			unmapped[n_unmapped++] = pins[i];
	}
	for (size_t i = 0; i < p->n_nodes; i++)
		if (!holders_find(&p->nodes[i], &p->clock, unmapped, n_unmapped, mem, err))
			return err_wrap(err, "Cannot ask node %.*s which pins it holds",
					SLICE_FMT(peer_text_of(p->nodes[i].id, mem)));
	return renew_lease(t, t->offline.cluster->store.scylla.lease_us, err);
}

static void refused(void *ctx, struct slice owner, struct slice bytes, const char *why)
{
	char text[CID_TEXT_MAX] = "(invalid CID)";
	struct err ignored;
	struct cid cid;

	if (cid_decode(bytes, &cid, &ignored))
		cid_text(&cid, 0, text);
	progress_clear(&((struct takeover *)ctx)->progress);
	fprintf(stderr, "Pin %s of %.*s was not adopted: %s\n", text, SLICE_FMT(owner), why);
}

static bool adopt(struct takeover *t, struct invocation *in, struct err *err)
{
	const struct adopt_hooks hooks = { locate, refused, t };
	size_t configured = t->offline.cluster->n_kubo;
	bool ok;

	if (!placement_open(&t->placement, in, t->offline.store, err))
		return false;
	if ((configured == 0 || t->placement.n_nodes < configured) &&
	    !is_given(in, "skip-unreachable"))
		return err_set(err, ERR_UNAVAILABLE,
			       "%zu of %zu configured Kubo nodes answer, so no pin was adopted. "
			       "Configure and start every node, or add --skip-unreachable.",
			       t->placement.n_nodes, configured);
	progress_start(&t->progress);
	ok = adopt_pins(t->offline.store, clock_wall_us(&t->offline.clock), &hooks, &t->counts,
			err);
	progress_clear(&t->progress);
	return ok;
}

static void print_counts(const struct adopt_counts *c, bool json)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	if (!json) {
		printf("Adopted %" PRIu64 " pins, of which %" PRIu64 " were sharded. %" PRIu64
		       " were adopted earlier and %" PRIu64 " refused.\n"
		       "Next, run `pinfold up` and `pinfold migrate finish`.\n",
		       c->adopted, c->sharded, c->already, c->refused);
		return;
	}
	json_begin_object(&w);
	json_key_u64(&w, "adopted", c->adopted);
	json_key_u64(&w, "sharded", c->sharded);
	json_key_u64(&w, "already_adopted", c->already);
	json_key_u64(&w, "refused", c->refused);
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
}

static enum exit_code take_over(struct takeover *t, struct invocation *in)
{
	const struct adopt_counts *c = &t->counts;
	struct err err, release;
	bool ok;

	t->holder =
		slice_str(arena_printf(in->mem, "adopt-%016" PRIx64, rand_u64(&t->offline.rand)));
	if (!acquire_lease(t, &err))
		return offline_failed(&err);
	ok = adopt(t, in, &err);
	if (!renew_lease(t, 0, &release) && ok)
		return offline_failed(&release);
	if (ok && c->adopted + c->already + c->refused == 0)
		ok = err_set(&err, ERR_INVALID, "Keyspace %s holds no pins of ipfs-cluster peers.",
			     t->offline.cluster->store.scylla.keyspace);
	if (!ok)
		return offline_failed(&err);
	print_counts(c, is_given(in, "json"));
	return c->refused > 0 ? EXIT_FAILED : EXIT_DONE;
}

enum exit_code cmd_store_adopt(struct invocation *in)
{
	struct takeover t = { 0 };
	const char *path = offline_path(in, &t.offline);
	enum exit_code code;
	struct err err;

	if (!path)
		return EXIT_USAGE;
	if (!t.offline.cluster)
		return usage_error(in, "The peers' pins are in ScyllaDB. Configure the store with "
				       "--store scylla and their hosts and keyspace.");
	code = peer_map_option(in, &t.placement.map);
	if (code)
		return code;
	code = offline_open(path, OFFLINE_CHANGE, &t.offline, &err) ? take_over(&t, in)
								    : offline_failed(&err);
	placement_close(&t.placement);
	offline_close(&t.offline);
	return code;
}
