#include "service/redundancy.h"

#include <inttypes.h>

#include "model/lost_found.h"

#define SAMPLE_CIDS 2000

const char *dependence_name(enum dependence why)
{
	static const char *const names[] = { "", "too_few_nodes", "failing", "waiting" };

	return names[why];
}

const struct peer_row *node_list_find(struct node_list nodes, uint32_t peer_no)
{
	for (size_t i = 0; i < nodes.n; i++)
		if (nodes.rows[i].peer_no == peer_no)
			return &nodes.rows[i];
	return NULL;
}

static bool allows(const struct request *r, const struct peer_row *node)
{
	return request_allows(r, &(struct peer_zone){ node->peer_no, node->zone, node->tags });
}

bool node_list_is_up(const struct peer_row *node, struct node_list nodes)
{
	return node->wish != PEER_FORGOTTEN && peer_is_up(node, nodes.liveness);
}

bool node_list_is_down(const struct peer_row *node, struct node_list nodes)
{
	return node->wish != PEER_FORGOTTEN && !peer_is_up(node, nodes.liveness);
}

struct dependent dependent_of(const struct request *r, const struct cid_view *view,
			      uint32_t peer_no, struct node_list nodes)
{
	const int32_t rf_max = r->revision->rf_max;
	const unsigned least = r->revision->rf_min > 1 ? (unsigned)r->revision->rf_min : 1;
	struct dependent d = { r };
	const struct copy *unchecked = NULL;
	bool has_own = false, has_other = false;

	for (size_t i = 0; i < nodes.n; i++)
		d.eligible += nodes.rows[i].peer_no != peer_no &&
			      nodes.rows[i].wish == PEER_ACTIVE && allows(r, &nodes.rows[i]);
	for (const struct copy *c = view->copies; c && c < view->copies + view->n_copies; c++) {
		const struct peer_row *node = node_list_find(nodes, c->peer_no);
		const bool whole = request_use(r, c).counts;

		if (c->peer_no == peer_no) {
			has_own = request_use(r, c).is_source || copy_is_damaged(c);
		} else if (node && c->desired) {
			has_other |= whole && node_list_is_up(node, nodes);
			d.pinned += whole && node_list_is_up(node, nodes) &&
				    node->wish != PEER_DRAINING && allows(r, node);
			if (!whole && c->failure != FAILURE_NONE)
				d.failing = c;
			if (whole && copy_check(c) == CHECK_SKIPPED)
				unchecked = c;
		}
	}
	d.is_last = has_own && !has_other;
	if (request_is_entry(r)) {
		d.why = has_own && d.pinned == 0 ? DEPENDS_WAITING : DEPENDS_NOT;
	} else if (d.pinned == 1 && unchecked) { /* an only copy must be read (R11) */
		d.failing = unchecked;
		d.why = DEPENDS_FAILING;
	} else if (d.pinned >= least &&
		   (d.pinned >= d.eligible || (rf_max > 0 && d.pinned >= (unsigned)rf_max))) {
		d.why = DEPENDS_NOT;
	} else if (d.eligible < least) {
		d.why = DEPENDS_TOO_FEW_NODES;
	} else {
		d.why = d.failing ? DEPENDS_FAILING : DEPENDS_WAITING;
	}
	return d;
}

const char *dependent_reason(const struct dependent *d, struct arena *mem)
{
	const int32_t rf_min = d->request->revision->rf_min;

	if (request_is_entry(d->request))
		return "an entry of " LOST_FOUND
		       " is never copied; pin its CID for another owner, or remove it";
	if (d->why == DEPENDS_TOO_FEW_NODES && d->eligible == 0)
		return "no other node may hold it";
	if (d->why == DEPENDS_TOO_FEW_NODES && !d->failing)
		return arena_printf(mem,
				    "it needs %" PRId32
				    " copies, and only %u other nodes may hold it",
				    rf_min, d->eligible);
	if (d->failing && copy_check(d->failing) == CHECK_SKIPPED)
		return arena_printf(mem, "its only other copy, on node %" PRIu32 ", is %s",
				    d->failing->peer_no, copy_trouble(d->failing).text);
	if (d->failing)
		return arena_printf(mem, "its copy on node %" PRIu32 " has failed: %s",
				    d->failing->peer_no, copy_trouble(d->failing).text);
	return arena_printf(mem, "its other copies are not all pinned yet (%u so far)", d->pinned);
}

bool dependent_blocks_drain(const struct dependent *d, bool allow_fewer)
{
	if (d->why == DEPENDS_TOO_FEW_NODES)
		return !allow_fewer || d->eligible == 0 || d->failing;
	return d->why == DEPENDS_FAILING ||
	       (d->why == DEPENDS_WAITING && request_is_entry(d->request));
}

bool has_single_copy(const struct request *r, const struct cid_view *view, struct node_list nodes)
{
	uint32_t holder = 0;

	if (r->life != REQUEST_LIVE || r->revision->rf_max != 1 || request_is_entry(r))
		return false;
	for (size_t i = 0; i < view->n_copies; i++) {
		if (view->copies[i].desired && holder > 0)
			return false;
		if (view->copies[i].desired)
			holder = view->copies[i].peer_no;
	}
	for (const struct peer_row *node = nodes.rows; holder > 0 && node < nodes.rows + nodes.n;
	     node++)
		if (node->peer_no != holder && node->wish == PEER_ACTIVE &&
		    node_list_is_up(node, nodes) && allows(r, node))
			return true;
	return false;
}

struct sample {
	struct store *store;
	struct node_list nodes;
	struct arena *mem;
	uint64_t cids, pins;
	uint32_t last_bucket;
};

static bool count_cid(void *ctx, const struct cid_view *view, struct slice position UNUSED,
		      bool read_ends UNUSED)
{
	struct sample *s = ctx;
	struct request *requests;

	arena_reset(s->mem);
	for (size_t i = requests_fold(view->facts, view->n_facts, s->mem, &requests); i-- > 0;)
		s->pins += has_single_copy(&requests[i], view, s->nodes);
	s->last_bucket = store_bucket(s->store, view->cid);
	return ++s->cids < SAMPLE_CIDS;
}

/* The store is in the order of a hash, so its first CIDs are a fair sample. */
bool single_copies_count(struct store *store, struct node_list nodes, struct single_copies *out,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sample s = { store, nodes, mem };

	if (nodes.n > 1 && !store_scan_cids(store, 0, 1, (struct slice){ 0 }, count_cid, &s, err))
		return false;
	*out = (struct single_copies){ s.pins, s.cids == SAMPLE_CIDS };
	if (out->estimated)
		out->pins = (s.pins << BUCKET_BITS) / ((uint64_t)s.last_bucket + 1);
	return true;
}
