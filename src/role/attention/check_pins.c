/* The checks that find pins at risk.  Each reads only CIDs that an index or a down node points to. */
#include "base/jobs.h"
#include "model/revision.h"
#include "model/unfinished.h"
#include "role/attention/check.h"
#include "service/keys.h"
#include "service/lost_found.h"
#include "service/pin_risk.h"
#include "store/damage_index.h"
#include "store/kept.h"

/* `detail` may be empty. */
static void add_row(struct check_step *step, enum attention_code code, const struct owner_pin *pin,
		    const char *detail)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX] = "";
	struct err malformed;
	struct cid cid;

	ulid_text(&pin->request_id, id);
	if (cid_decode(pin->cid, &cid, &malformed))
		cid_text(&cid, (char)pin->cid_base, text);
	findings_add_subject(step->found, code,
			     (struct subject){ .type = SUBJECT_PIN,
					       .id = slice_str(id),
					       .owner = pin->owner,
					       .name = pin->name,
					       .cid = slice_str(text),
					       .detail = slice_str(detail) });
}

struct cid_pins {
	const struct cid_view *view;
	struct request *requests;
	size_t n;
	struct peer_zones zones;
	const struct ulid *pin_id; /* store_pin_id_of() the request that is judged */
};

static void add_pin_with(struct check_step *step, enum attention_code code,
			 const struct cid_pins *pins, const struct request *r, const char *detail)
{
	const struct owner_pin pin = { .owner = r->create->owner,
				       .request_id = *pins->pin_id,
				       .cid = pins->view->cid,
				       .cid_base = r->create->cid_base,
				       .settings = r->revision->settings };

	add_row(step, code, &pin, detail);
}

static void add_pin(struct check_step *step, enum attention_code code, const struct cid_pins *pins,
		    const struct request *r)
{
	add_pin_with(step, code, pins, r,
		     request_is_kept(r) ? "This is the replaced content that the pin keeps." : "");
}

typedef void judge_fn(struct check_step *step, const struct cid_pins *pins,
		      const struct request *r);

/* Reads these CIDs into `views`, and calls `judge` for each live request and for kept content. */
static bool judge_views(struct check_step *step, struct slice_list cids, struct cid_view *views,
			judge_fn *judge, struct err *err)
{
	struct peer_zones zones;

	if (cids.n == 0)
		return true;
	step->reads += 2 * cids.n;
	if (!store_views(step->docs.store, cids.at, cids.n, step->mem, views, err))
		return false;
	zones = store_zones(step->docs.store, step->mem);
	for (size_t i = 0; i < cids.n; i++) {
		struct cid_pins pins = { .view = &views[i], .zones = zones };

		pins.n = requests_fold(views[i].facts, views[i].n_facts, step->mem, &pins.requests);
		for (size_t k = 0; k < pins.n; k++) {
			const struct request *r = &pins.requests[k];

			if (!request_has_row(r))
				continue;
			step->reads += request_is_kept(r);
			if (!store_pin_id_of(step->docs.store, r, step->mem, &pins.pin_id, err))
				return false;
			if (pins.pin_id)
				judge(step, &pins, r);
		}
	}
	return true;
}

static bool judge_cids(struct check_step *step, struct slice_list cids, judge_fn *judge,
		       struct err *err)
{
	return judge_views(step, cids, arena_new_array(step->mem, struct cid_view, cids.n), judge,
			   err);
}

/* An entry of lost+found is nobody's content yet, and has an item of its own. */
static enum pin_risk risk_in(const struct check_step *step, const struct cid_pins *pins,
			     const struct request *r)
{
	return request_is_entry(r) ? RISK_NONE
				   : pin_risk_of(r, pins->view, pins->zones, step->nodes);
}

/* ---- lost and damaged ---- */

#define PRUNED_MAX     16 /* rows of one page, because a reader may be waiting */
#define PRUNE_REQUESTS 12 /* an estimate, for one row */

/* A crash or an earlier release can leave a sound CID in a list.  A failure to remove it does not fail
 * the check, which must work on a store that refuses writes. */
static void prune_list(struct check_step *step, enum damage_index list,
		       const struct cid_view *views, size_t n)
{
	const struct job_run run = { .job = "cleanup of the damage index", .keep_us = US_PER_MIN };
	struct store *store = step->docs.store;

	for (size_t i = 0, pruned = 0; i < n && pruned < PRUNED_MAX; i++) {
		const struct slice cid = views[i].cid;
		const struct folded_view folded =
			view_fold(&views[i], store_bucket(store, cid), step->mem);
		struct peer_open row;
		struct err err;

		if (derive_damage_row(&folded, list, &row))
			continue;
		pruned++;
		step->reads += PRUNE_REQUESTS;
		if (!jobs_report(store_jobs(store), run,
				 store_damage_index_prune(store, list, cid, &err), &err))
			return;
	}
}

static bool judge_list(struct check_step *step, enum damage_index list, judge_fn *judge,
		       struct err *err)
{
	struct cid_view *views;
	struct slice_list cids;

	step->reads++;
	if (!store_damage_index(step->docs.store, list, buf_slice(&step->cursor->after), step->page,
				step->mem, &cids, err))
		return false;
	views = arena_new_array(step->mem, struct cid_view, cids.n);
	if (!judge_views(step, cids, views, judge, err))
		return false;
	prune_list(step, list, views, cids.n);
	if (cids.n == step->page)
		check_continue_after(step, cids.at[cids.n - 1]);
	return true;
}

static void judge_lost(struct check_step *step, const struct cid_pins *pins,
		       const struct request *r)
{
	if (risk_in(step, pins, r) == RISK_LOST)
		add_pin(step, ATTENTION_PINS_LOST, pins, r);
}

bool check_lost(struct check_step *step, struct err *err)
{
	struct worker_node node;

	for (unsigned i = 0; nodes_at(step->options->nodes, i, &node); i++)
		step->partial |= node.state == NODE_UP && node.missing > 0;
	return judge_list(step, INDEX_LOST, judge_lost, err);
}

static void judge_damage(struct check_step *step, const struct cid_pins *pins,
			 const struct request *r)
{
	const enum pin_risk risk = risk_in(step, pins, r);

	if (risk == RISK_DAMAGED)
		add_pin(step, ATTENTION_PINS_DAMAGED, pins, r);
	if (risk == RISK_UNCHECKED)
		add_pin(step, ATTENTION_PINS_UNCHECKED, pins, r);
}

bool check_damage(struct check_step *step, struct err *err)
{
	return judge_list(step, INDEX_DAMAGED, judge_damage, err);
}

/* ---- unavailable ---- */

/* A pin with copies on several down nodes is counted at the first of them. */
static void judge_unavailable(struct check_step *step, const struct cid_pins *pins,
			      const struct request *r)
{
	if (risk_in(step, pins, r) != RISK_UNAVAILABLE)
		return;
	for (size_t i = 0; i < pins->view->n_copies; i++) {
		const struct copy *c = &pins->view->copies[i];
		const struct peer_row *node = node_list_find(step->nodes, c->peer_no);

		if (!node || !node_list_is_down(node, step->nodes) || !request_use(r, c).is_charged)
			continue;
		if (c->peer_no == step->cursor->peer_no)
			add_pin(step, ATTENTION_PINS_UNAVAILABLE, pins, r);
		return;
	}
}

/* Returns the number of rows in *n.  The cursor goes on in this node if they are `limit`. */
static bool judge_node(struct check_step *step, size_t limit, size_t *n, struct err *err)
{
	struct store *store = step->docs.store;
	const struct slice after = buf_slice(&step->cursor->after);
	const uint64_t bucket = after.len > 0 ? store_bucket(store, after) : 0;
	struct slice_list cids = { 0 };
	struct peer_pin *rows;

	step->reads += SHARDS;
	if (!store_peer_pins(store, step->cursor->peer_no,
			     (uint16_t)(bucket * PEER_PIN_BUCKETS >> BUCKET_BITS),
			     PEER_PIN_BUCKETS - 1, after, limit, step->mem, &rows, n, err))
		return false;
	cids.at = arena_new_array(step->mem, struct slice, *n);
	for (size_t i = 0; i < *n; i++)
		if (peer_pin_is_confirmed(&rows[i]) ||
		    (rows[i].size > 0 && !peer_pin_is_removed(&rows[i])))
			cids.at[cids.n++] = rows[i].cid;
	if (!judge_cids(step, cids, judge_unavailable, err))
		return false;
	if (*n == limit)
		check_continue_after(step, rows[*n - 1].cid);
	return true;
}

typedef bool node_filter(const struct check_step *step, const struct peer_row *node);
typedef bool node_judge(struct check_step *step, size_t limit, size_t *n, struct err *err);

/* One page of rows, of the nodes that pass the filter. */
static bool judge_nodes(struct check_step *step, node_filter *matters, node_judge *judge,
			struct err *err)
{
	size_t left = step->page, n;

	for (size_t i = 0; i < step->nodes.n && !step->more; i++) {
		const struct peer_row *node = &step->nodes.rows[i];

		if (node->peer_no < step->cursor->peer_no || !matters(step, node))
			continue;
		if (node->peer_no != step->cursor->peer_no)
			step->cursor->after.len = 0;
		step->cursor->peer_no = node->peer_no;
		if (!judge(step, left, &n, err))
			return false;
		left -= n;
	}
	return true;
}

static bool is_down(const struct check_step *step, const struct peer_row *node)
{
	return node_list_is_down(node, step->nodes);
}

bool check_unavailable(struct check_step *step, struct err *err)
{
	return judge_nodes(step, is_down, judge_node, err);
}

/* ---- too few nodes ---- */

#define UNPLACED_US (5 * US_PER_MIN) /* a restart of the nodes takes less */

/* The defaults are the operator's choice.  If they cannot be read, the pin stays the operator's matter. */
static bool exceeds_defaults(struct check_step *step, const struct request *r)
{
	const struct owner_row key = { .owner = r->create->owner }, *owner;
	const struct fact *asked = r->revision;
	struct err err;
	const void *found;

	step->reads++;
	if (!store_row(step->docs.store, TABLE_OWNERS, &key, step->mem, &found, &err))
		return false;
	owner = found ? found : &key;
	if (asked->rf_min > (owner->rf_min ? owner->rf_min : step->options->rf_min))
		return true;
	return !slice_list_eq(asked->zones, owner->zones) ||
	       !slice_list_eq(asked->peer_tags, owner->peer_tags);
}

static uint64_t placement_set_at(const struct fact *revision)
{
	static const enum pin_setting_bit settings[] = { SETTING_REPLICAS, SETTING_ZONES,
							 SETTING_PEER_TAGS };
	uint64_t at = 0;

	for (size_t i = 0; i < ARRAY_LEN(settings); i++)
		if (revision_set_at(revision, settings[i]) > at)
			at = revision_set_at(revision, settings[i]);
	return at;
}

/* Whether a tenant has asked for what the nodes could never give.  A node that an operator has changed or removed
 * after `asked_at` may have been suitable. */
static bool asks_too_much(struct check_step *step, const struct request *r, uint64_t asked_at)
{
	int32_t suitable = 0;

	for (size_t i = 0; i < step->nodes.n; i++) {
		const struct peer_row *node = &step->nodes.rows[i];
		const struct peer_zone where = { .peer_no = node->peer_no,
						 .zone = node->zone,
						 .tags = node->tags };

		suitable += node->wish_version > asked_at ||
			    (node->wish != PEER_FORGOTTEN && request_allows(r, &where));
	}
	if (suitable >= r->revision->rf_min || slice_eq_str(r->create->owner, KEYS_ADMIN))
		return false;
	return exceeds_defaults(step, r);
}

/* The obstacle of the node that comes nearest to taking a copy. */
static const char *why_unplaced(const struct check_step *step, const struct request *r)
{
	static const char *const reasons[] = {
		"There is no node.",
		("No node is in its zones, or has its node tags. These may be the defaults of its "
		 "owner."),
		"Every suitable node is paused or draining.",
		"Every suitable node is down, paused or draining.",
		"No suitable node has room for it.",
	};
	size_t nearest = 0;

	for (const struct peer_row *node = step->nodes.rows;
	     node && node < step->nodes.rows + step->nodes.n; node++) {
		const struct peer_zone where = { .peer_no = node->peer_no,
						 .zone = node->zone,
						 .tags = node->tags };
		const bool passes[] = { node->wish != PEER_FORGOTTEN, request_allows(r, &where),
					node->wish == PEER_ACTIVE,
					node_list_is_up(node, step->nodes) };
		size_t passed = 0;

		while (passed < ARRAY_LEN(passes) && passes[passed])
			passed++;
		nearest = passed > nearest ? passed : nearest;
	}
	return reasons[nearest];
}

/* A lost pin has its own item. */
static void judge_unplaced(struct check_step *step, const struct cid_pins *pins,
			   const struct request *r)
{
	const int64_t waited_us =
		clock_wall_us(step->docs.clock) - (int64_t)placement_set_at(r->revision);

	if (waited_us < UNPLACED_US || request_only_keeps(r) || risk_in(step, pins, r) != RISK_NONE)
		return;
	if (!asks_too_much(step, r, UINT64_MAX)) /* a node that was suitable would have a copy */
		add_pin_with(step, ATTENTION_PINS_UNPLACED, pins, r, why_unplaced(step, r));
}

/* A pin that has a node but no copy yet is failed or still queued. */
static void judge_shortage(struct check_step *step, const struct cid_pins *pins,
			   const struct request *r)
{
	const struct request_copies count =
		request_copies(r, pins->view->copies, pins->view->n_copies, pins->zones, 0);

	if (request_is_entry(r))
		return;
	if (count.pinned == 0 && count.desired == 0)
		judge_unplaced(step, pins, r);
	if (count.pinned > 0 && (int32_t)count.desired < r->revision->rf_min)
		add_pin(step,
			asks_too_much(step, r, placement_set_at(r->revision))
				? ATTENTION_PINS_EXCEED_NODES
				: ATTENTION_PINS_SHORT_OF_NODES,
			pins, r);
}

/* The planners' list has no cursor, so one page stands for all. */
bool check_short_of_nodes(struct check_step *step, struct err *err)
{
	const struct attention_options *o = step->options;
	struct slice_list cids = { 0 };
	struct unplaced_seen seen;

	if (!o->unplaced)
		return true;
	seen = o->unplaced(o->ctx, step->page, step->mem);
	step->partial = seen.n == step->page;
	cids.at = arena_new_array(step->mem, struct slice, seen.n);
	for (; cids.n < seen.n; cids.n++)
		cids.at[cids.n] = seen.at[cids.n].cid;
	return judge_cids(step, cids, judge_shortage, err);
}

/* ---- unfinished ---- */

/* Only the copy that has most matters, and the pin is counted at its node. */
static void judge_unfinished(struct check_step *step, const struct cid_pins *pins,
			     const struct request *r)
{
	const struct copy *best = NULL;
	const char *risk;

	for (size_t i = 0; i < pins->view->n_copies; i++) {
		const struct copy *c = &pins->view->copies[i];
		const struct copy_use use = request_use(r, c);

		if (use.serves || use.serves_damaged)
			return;
		if (!use.serves_unfinished || !c->desired || c->attempts == 0)
			continue;
		if (!best || c->partial.bytes > best->partial.bytes)
			best = c;
	}
	if (!best || best->peer_no != step->cursor->peer_no)
		return;
	risk = unfinished_risk(best,
			       check_is_nearly_full(node_list_find(step->nodes, best->peer_no)));
	if (risk)
		add_pin_with(step, ATTENTION_UNFINISHED_AT_RISK, pins, r, risk);
}

static bool judge_failed_fetches(struct check_step *step, size_t limit, size_t *n, struct err *err)
{
	struct slice_list cids = { 0 };
	struct peer_open *rows;

	if (!store_open_copies(step->docs.store, step->cursor->peer_no,
			       buf_slice(&step->cursor->after), limit, step->mem, &rows, n, err))
		return false;
	step->reads += SHARDS + *n;
	cids.at = arena_new_array(step->mem, struct slice, *n);
	for (size_t i = 0; i < *n; i++)
		if (rows[i].desired && rows[i].attempts > 0)
			cids.at[cids.n++] = rows[i].cid;
	if (*n == limit)
		check_continue_after(step, rows[*n - 1].cid);
	return judge_cids(step, cids, judge_unfinished, err);
}

/* The queue of a node is not read while all its fetches succeed (rule R16). */
static bool has_failed_fetches(const struct check_step *step, const struct peer_row *row)
{
	struct worker_node node;

	if (!nodes_get(step->options->nodes, row->peer_no, &node))
		return false;
	return node.retrying > 0 || (node.failed > 0 && node.active + node.patient > 0);
}

bool check_unfinished(struct check_step *step, struct err *err)
{
	return judge_nodes(step, has_failed_fetches, judge_failed_fetches, err);
}

/* ---- lost+found ---- */

static bool judge_entry(struct check_step *step, const struct owner_pin *entry,
			const struct cid_view *view, struct err *err)
{
	struct entry_notes notes;

	if (!lost_found_notes(step->docs.store, entry, view, &notes, err))
		return false;
	if (!notes.denied && entry->copies == 0 &&
	    slice_list_has(entry->tags, SLICE_LIT(ENTRY_TAG_OFFSITE)))
		add_row(step, ATTENTION_PINS_LOST, entry,
			"It has not come back from the off-site copy yet.");
	if (notes.denied)
		add_row(step, ATTENTION_LOST_FOUND_DENIED, entry, "");
	else if (!notes.claimed)
		add_row(step, ATTENTION_LOST_FOUND, entry,
			notes.removed ? "A pin of this CID was removed, so its owner may not want "
					"it back."
				      : "");
	return true;
}

bool check_lost_found(struct check_step *step, struct err *err)
{
	struct slice_list cids = { 0 };
	struct cid_view *views;
	struct pin_page page;

	step->reads++;
	if (!store_list(step->docs.store, SLICE_LIT(LOST_FOUND), &(struct pin_filter){ 0 },
			buf_slice(&step->cursor->after), step->page, step->mem, &page, err))
		return false;
	cids.at = arena_new_array(step->mem, struct slice, page.n);
	for (; cids.n < page.n; cids.n++)
		cids.at[cids.n] = page.rows[cids.n].cid;
	views = arena_new_array(step->mem, struct cid_view, cids.n);
	step->reads += 3 * cids.n;
	if (cids.n > 0 && !store_views(step->docs.store, cids.at, cids.n, step->mem, views, err))
		return false;
	for (size_t i = 0; i < page.n; i++)
		if (!judge_entry(step, &page.rows[i], &views[i], err))
			return false;
	if (page.next.len > 0)
		check_continue_after(step, page.next);
	return true;
}
