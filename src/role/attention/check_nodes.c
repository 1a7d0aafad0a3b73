/* The checks of nodes. */
#include <assert.h>
#include <inttypes.h>

#include "base/protocol_number.h"
#include "model/time_text.h"
#include "role/attention/check.h"
#include "role/attention/garbage.h"
#include "service/bindings.h"
#include "service/drains.h"
#include "service/node_checks.h"
#include "service/refusals.h"

#define DRAIN_SAMPLE 200 /* copies of a draining node */

struct subject check_node_subject(const struct peer_row *node, struct arena *mem)
{
	return (struct subject){
		.type = SUBJECT_NODE,
		.id = node->peer_id,
		.name = node->name.len > 0 ? node->name
					   : slice_str(arena_printf(mem, "%" PRIu32, node->peer_no))
	};
}

static void add_node(struct check_step *step, enum attention_code code, const struct peer_row *node,
		     const char *detail, const char *remedy)
{
	struct subject subject = check_node_subject(node, step->mem);

	subject.detail = slice_str(detail);
	subject.remedy = slice_str(remedy);
	findings_add_subject(step->found, code, subject);
}

static const char *why_down(const struct peer_row *node, struct arena *mem)
{
	const struct slice reason =
		node->down_reason.len > 0 ? node->down_reason : SLICE_LIT("no worker reports it");
	char seen[TIME_TEXT_MAX];

	if (node->last_seen == 0)
		return arena_printf(mem, "never seen: %.*s", SLICE_FMT(reason));
	time_text_ms(node->last_seen, seen);
	return arena_printf(mem, "last seen %s: %.*s", seen, SLICE_FMT(reason));
}

/* The node that now answers at the URL of `gone`, or NULL.  Remote workers each have their own 127.0.0.1:5001, so an
 * equal URL proves that only if there are none. */
static const struct peer_row *successor_of(struct check_step *step, const struct peer_row *gone)
{
	for (const struct peer_row *row = step->nodes.rows; row < step->nodes.rows + step->nodes.n;
	     row++) {
		struct worker_node node;
		struct err ignored;
		bool any_remote;

		if (!slice_eq(row->url, gone->url) ||
		    !nodes_get(step->options->nodes, row->peer_no, &node))
			continue;
		if (node.replaces == gone->peer_no)
			return row;
		if (!step->options->has_own_worker)
			continue;
		step->reads++;
		if (binding_any(&step->docs, &any_remote, &ignored) && !any_remote)
			return row;
	}
	return NULL;
}

static bool is_url_in_use(const struct check_step *step, struct slice url)
{
	for (size_t i = 0; i < step->nodes.n; i++)
		if (slice_eq(step->nodes.rows[i].url, url) &&
		    node_list_is_up(&step->nodes.rows[i], step->nodes))
			return true;
	return false;
}

static const char *remedy_if_gone(struct check_step *step, const struct peer_row *row)
{
	const char *command =
		arena_printf(step->mem, "`pinfold node rm %" PRIu32 " --lost`", row->peer_no);
	const struct slice name = check_node_subject(row, step->mem).name;
	struct worker_node node;
	const bool is_managed = nodes_get(step->options->nodes, row->peer_no, &node);
	const struct peer_row *successor = is_managed ? NULL : successor_of(step, row);

	if (successor)
		return arena_printf(step->mem,
				    "Node %.*s has replaced node %.*s at this address; remove node "
				    "%.*s with %s.",
				    SLICE_FMT(check_node_subject(successor, step->mem).name),
				    SLICE_FMT(name), SLICE_FMT(name), command);
	if (row->url.len == 0 || (!is_managed && is_url_in_use(step, row->url)))
		return arena_printf(step->mem, "If it will not return, run %s.", command);
	return arena_printf(
		step->mem, "If it will not return, run %s, and take %.*s out of the configuration.",
		command, SLICE_FMT(row->url));
}

/* NULL if it has room. */
static const char *why_full(const struct check_step *step, const struct peer_row *node)
{
	const enum write_fault fault = nodes_write_fault(step->options->nodes, node);
	const uint64_t percent = node->capacity_bytes > 0
					 ? (uint64_t)(100.0 * (double)node->used_bytes /
						      (double)node->capacity_bytes)
					 : 0;

	if (fault == WRITE_DISK_FULL)
		return "its disk is full";
	if (check_is_nearly_full(node))
		return arena_printf(step->mem, "it uses %" PRIu64 "%% of Datastore.StorageMax",
				    percent);
	if (fault == WRITE_OK && node->capacity_bytes > 0 &&
	    node->free_bytes < step->options->keep_free_bytes)
		return "it has less free space than planner.keep_free, so it gets no new copies";
	return NULL;
}

/* For the items that recommend a garbage collection. */
static const char *collection_warning(const struct check_step *step, const struct peer_row *row)
{
	struct worker_node node;

	if (nodes_get(step->options->nodes, row->peer_no, &node) &&
	    node.failed + node.retrying + node.active == 0)
		return "";
	return "A collection also deletes what has arrived of unfinished pins, if their blocks are "
	       "unprotected or the node stays nearly full. First save any pins that are listed as "
	       "unfinished_at_risk.";
}

static bool is_url_of_peer(struct node_list nodes, const char *url)
{
	for (size_t i = 0; i < nodes.n; i++)
		if (nodes.rows[i].wish != PEER_FORGOTTEN && slice_eq_str(nodes.rows[i].url, url))
			return true;
	return false;
}

/* A node that has never answered has no row. */
static void add_unreached(struct check_step *step)
{
	struct worker_node node;

	for (unsigned i = 0; nodes_at(step->options->nodes, i, &node); i++) {
		if (node.state != NODE_DOWN || node.peer_id[0] ||
		    is_url_of_peer(step->nodes, node.url))
			continue;
		findings_add_subject(
			step->found, ATTENTION_NODES_DOWN,
			(struct subject){
				.type = SUBJECT_NODE,
				.id = slice_str(node.url),
				.remedy = SLICE_LIT("If it has moved or is gone, take this URL out "
						    "of the configuration."),
				.detail = slice_str(arena_printf(
					step->mem,
					"no answer since it was added or the server started: %s",
					node.down_reason)) });
	}
}

/* A worker learns of all lost pins at once, but reports each only when it is its turn to be fetched. */
static void add_if_missing_pins(struct check_step *step, const struct peer_row *row)
{
	struct worker_node node;

	if (!node_list_is_up(row, step->nodes) ||
	    !nodes_get(step->options->nodes, row->peer_no, &node))
		return;
	if (node.missing > 0)
		add_node(step, ATTENTION_NODES_LOST_PINS, row,
			 arena_printf(step->mem, "pins that are not restored yet: %u",
				      node.missing),
			 "");
}

static struct gc_verdict gc_verdict_of(const struct check_step *step, const struct peer_row *row)
{
	struct worker_node node;

	return nodes_get(step->options->nodes, row->peer_no, &node) ? node.gc_verdict
								    : (struct gc_verdict){ 0 };
}

static bool add_if_collectable(struct check_step *step, const struct peer_row *node, bool full,
			       struct err *err)
{
	const struct gc_verdict gc = gc_verdict_of(step, node);
	const bool waits = gc.is_due && gc.hold != GC_UNHELD;
	struct garbage garbage;
	const char *detail;

	if (!garbage_estimate(step->options->leftovers, step->options->nodes, node, step->mem,
			      &garbage, err))
		return false;
	if (!waits &&
	    (garbage.bytes < GARBAGE_MIN_BYTES || (!full && garbage.bytes < node->used_bytes / 10)))
		return true;
	detail = garbage.bytes >> 20
			 ? arena_printf(step->mem, "about %" PRIu64 " MiB", garbage.bytes >> 20)
			 : "less than 1 MiB";
	if (garbage.owner.len > 0)
		detail = arena_printf(step->mem, "%s, most of it from owner %.*s", detail,
				      SLICE_FMT(garbage.owner));
	if (gc.hold != GC_UNHELD)
		detail =
			arena_printf(step->mem, "%s; it is not collected automatically, because %s",
				     detail, gc_hold_text(gc.hold));
	add_node(step, ATTENTION_NODES_COLLECTABLE, node, detail, collection_warning(step, node));
	return true;
}

bool check_garbage(struct check_step *step, struct err *err)
{
	step->reads += 2;
	for (size_t i = 0; i < step->nodes.n; i++) {
		const struct peer_row *node = &step->nodes.rows[i];
		const bool full = why_full(step, node) != NULL;

		if (node->wish != PEER_FORGOTTEN && !add_if_collectable(step, node, full, err))
			return false;
	}
	return true;
}

static void add_refused(struct check_step *step, const struct worker_refusal *refusal)
{
	const char *id = arena_printf(step->mem, "%s (%s)", refusal->address, refusal->credential);

	findings_add_subject(
		step->found, ATTENTION_WORKERS_REFUSED,
		(struct subject){ .type = SUBJECT_WORKER,
				  .id = slice_str(id),
				  .detail = slice_str(refusal_text(refusal->protocol,
								   PINFOLD_PROTOCOL, step->mem)) });
}

bool check_refused_workers(struct check_step *step, struct err *err)
{
	struct refusals refusals;

	step->reads++;
	if (!refusals_list(&step->docs, REFUSAL_CURRENT_US, step->mem, &refusals, err))
		return false;
	for (size_t i = 0; i < refusals.n; i++)
		add_refused(step, &refusals.at[i]);
	return true;
}

/* While workers are refused, a silent node is probably sound, and must not be removed as lost. */
static const char *remedy_for_down(struct check_step *step, const struct peer_row *node)
{
	if (step->present[ATTENTION_WORKERS_REFUSED] && node->down_reason.len == 0)
		return "Upgrade the workers that are listed as workers_refused first.";
	return remedy_if_gone(step, node);
}

bool check_nodes(struct check_step *step, struct err *err UNUSED)
{
	for (size_t i = 0; i < step->nodes.n; i++) {
		const struct peer_row *node = &step->nodes.rows[i];
		const char *full = why_full(step, node);

		if (node_list_is_down(node, step->nodes))
			add_node(step, ATTENTION_NODES_DOWN, node, why_down(node, step->mem),
				 remedy_for_down(step, node));
		else if (node->wish != PEER_FORGOTTEN && full)
			add_node(step, ATTENTION_NODES_FULL, node, full,
				 collection_warning(step, node));
		add_if_missing_pins(step, node);
	}
	add_unreached(step);
	return true;
}

static void add_if_shared(struct check_step *step, const struct peer_row *row, struct slice ids,
			  const json_t *acknowledged)
{
	const struct slice id = other_store_unacknowledged(ids, acknowledged);

	if (id.len > 0)
		add_node(step, ATTENTION_NODES_SHARED, row,
			 arena_printf(step->mem, "it has pins of store %.*s", SLICE_FMT(id)),
			 arena_printf(step->mem,
				      "If that was this server's store, start it on the right data "
				      "directory or restore a backup. Otherwise stop the other "
				      "installation, and run `pinfold node verify %" PRIu32
				      " --acknowledge %.*s`.",
				      row->peer_no, SLICE_FMT(id)));
}

bool check_other_stores(struct check_step *step, struct err *err)
{
	CLEANUP(json_decref) json_t *acknowledged = NULL;

	for (size_t i = 0; i < step->nodes.n; i++) {
		const struct peer_row *row = &step->nodes.rows[i];
		struct worker_node node;

		if (row->wish == PEER_FORGOTTEN ||
		    !nodes_get(step->options->nodes, row->peer_no, &node) ||
		    !*node.other_stores.text)
			continue;
		step->reads += !acknowledged;
		if (!acknowledged && !documents_all(&step->docs, other_store_name(SLICE_LIT("")),
						    &acknowledged, err))
			return false;
		add_if_shared(step, row, slice_str(node.other_stores.text), acknowledged);
	}
	return true;
}

static void add_failed_checks(struct check_step *step, const struct peer_row *node,
			      const struct node_findings *findings)
{
	static const enum attention_code codes[NODE_CHECKS] = {
		[NODE_CHECK_CONNECT] = ATTENTION_NODES_CANNOT_CONNECT,
		[NODE_CHECK_IDENTITY] = ATTENTION_NODES_CLONED,
		[NODE_CHECK_IMPORT] = ATTENTION_NODES_IMPORT_DIFFERS,
		[NODE_CHECK_COMMANDS] = ATTENTION_NODES_REFUSE_COMMANDS,
		[NODE_CHECK_GATEWAY] = ATTENTION_NODES_GATEWAY_LIMITED,
		[NODE_CHECK_HASH_ON_READ] = ATTENTION_NODES_HASH_ON_READ_OFF,
		[NODE_CHECK_STORAGE_MAX] = ATTENTION_NODES_DEFAULT_STORAGE_MAX,
		[NODE_CHECK_OWN_GC] = ATTENTION_NODES_OWN_GC,
		[NODE_CHECK_VERSION] = ATTENTION_NODES_OUTDATED,
		[NODE_CHECK_DISK] = ATTENTION_NODES_DISK_TOO_SMALL,
		[NODE_CHECK_ADDRESS] = ATTENTION_NODES_BEHIND_BALANCER,
		[NODE_CHECK_BLOCK_STORE] = ATTENTION_NODES_SHARE_BLOCKS,
		[NODE_CHECK_FINDABLE] = ATTENTION_NODES_UNFINDABLE,
		[NODE_CHECK_BROWSERS] = ATTENTION_NODES_NO_BROWSERS,
	};

	for (enum node_check check = 0; check < NODE_CHECKS; check++) {
		const struct node_result *result = &findings->results[check];

		if (!node_check_needs_attention(findings, check))
			continue;
		assert(codes[check] != 0);
		add_node(step, codes[check], node, result->detail ? result->detail : "",
			 result->remedy ? result->remedy : "");
	}
}

/* A count below the dismissed one has begun again, as after a restore. */
static void add_if_corrupt(struct check_step *step, const struct peer_row *row, uint64_t dismissed)
{
	struct worker_node node;
	const char *detail;

	if (row->wish == PEER_FORGOTTEN || !nodes_get(step->options->nodes, row->peer_no, &node))
		return;
	if (node.corrupt_blocks == 0 || node.corrupt_blocks == dismissed)
		return;
	detail = arena_printf(step->mem, "corrupt blocks found: %" PRIu64, node.corrupt_blocks);
	if (dismissed > 0 && dismissed < node.corrupt_blocks)
		detail = arena_printf(step->mem, "%s, of which %" PRIu64 " are new", detail,
				      node.corrupt_blocks - dismissed);
	add_node(step, ATTENTION_NODES_CORRUPT_BLOCKS, row, detail,
		 "Check its disk and its memory. Then run `pinfold status --dismiss "
		 "nodes_corrupt_blocks`.");
}

bool check_node_setup(struct check_step *step, struct err *err)
{
	struct node_findings *all;
	size_t n, at = 0;

	step->reads += 2;
	if (!node_findings_list(&step->docs, step->mem, &all, &n, err))
		return false;
	for (size_t i = 0; i < step->nodes.n; i++) { /* both lists are sorted */
		const struct peer_row *node = &step->nodes.rows[i];
		const struct node_findings *findings;

		while (at < n && all[at].peer < node->peer_no)
			at++;
		findings = at < n && all[at].peer == node->peer_no ? &all[at] : NULL;
		if (findings)
			add_failed_checks(step, node, findings);
		add_if_corrupt(step, node, findings ? findings->dismissed.corrupt_blocks : 0);
	}
	return true;
}

/* Why a drain cannot end by waiting; NULL if it can, as far as this CID is concerned. */
static const char *why_stalled(struct check_step *step, const struct cid_view *view,
			       const struct place_peer *drain)
{
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, step->mem, &requests);

	for (size_t i = 0; i < n; i++) {
		struct dependent d;

		if (!request_has_row(&requests[i]))
			continue;
		d = dependent_of(&requests[i], view, drain->peer_no, step->nodes);
		if (dependent_blocks_drain(&d, drain->allow_fewer))
			return dependent_reason(&d, step->mem);
	}
	return NULL;
}

static bool check_drain(struct check_step *step, const struct peer_row *node, struct err *err)
{
	struct place_peer drain = { .peer_no = node->peer_no, .wish = PLACE_DRAINING };
	struct slice cids[DRAIN_SAMPLE];
	struct cid_view *views;
	struct peer_pin *rows;
	size_t n_rows, n = 0;

	if (!drains_load(&step->docs, &drain, 1, err) ||
	    !store_peer_pins(step->docs.store, node->peer_no, 0, PEER_PIN_BUCKETS - 1,
			     (struct slice){ 0 }, DRAIN_SAMPLE, step->mem, &rows, &n_rows, err))
		return false;
	for (size_t i = 0; i < n_rows; i++)
		if (!peer_pin_is_removed(&rows[i]))
			cids[n++] = rows[i].cid;
	step->reads += SHARDS + 2 * n;
	views = arena_new_array(step->mem, struct cid_view, n);
	if (n > 0 && !store_views(step->docs.store, cids, n, step->mem, views, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		const char *why = why_stalled(step, &views[i], &drain);

		if (why) {
			add_node(step, ATTENTION_DRAINS_STALLED, node,
				 arena_printf(step->mem, "a pin depends on it: %s", why), "");
			break;
		}
	}
	return true;
}

/* One node is a page. */
bool check_drains(struct check_step *step, struct err *err)
{
	bool checked = false;

	for (size_t i = 0; i < step->nodes.n && !step->more; i++) {
		const struct peer_row *node = &step->nodes.rows[i];

		if (node->wish != PEER_DRAINING || node->peer_no <= step->cursor->peer_no)
			continue;
		step->more = checked;
		if (checked)
			break;
		if (!check_drain(step, node, err))
			return false;
		step->cursor->peer_no = node->peer_no;
		checked = true;
	}
	return true;
}
