/*
 * inventory.c -- a node's whole list of pins against what it should hold.
 *
 * Of each pin listed a hash is kept, and the rows of the node are walked in their order: a row
 * whose hash is not there is missing.  Pins under our name that no row told of are suspects; if
 * there are any, the list is read a second time for their CIDs.  So nothing is read from the store
 * for each pin, which in the list's order would be as many reads from all over it.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/log.h"
#include "model/root_block.h"
#include "planning/wanted.h"
#include "reconcile/sweep_cost.h"
#include "role/worker/hash_set.h"
#include "role/worker/node.h"
#include "role/worker/pin_name.h"

#define PAGES_A_STEP  64
#define ROWS_A_STEP   4000
#define STEP_MAX_US   US_PER_S /* each missing pin costs a read, and the worker must keep reporting */
#define HOLDINGS_PAGE 250

/* Each pin that is reported may become an entry of lost+found.  A check reports this many, or a share
 * of a large node, and the next check waits in proportion. */
#define FINDS_A_CHECK    5000
#define FINDS_SHARE      20
#define FINDS_PER_SECOND 500

/* Kubo's database also shrinks when it is compacted, so only a larger loss counts, and such checks are paced. */
#define SHRINK_MIN_BYTES  (UINT64_C(16) << 10)
#define SHRINK_SHARE      1000
#define SHRINK_CHECKS_MAX 12 /* within the usual pause between two checks */

enum phase {
	LISTING_RECURSIVE,
	LISTING_DIRECT,
	COMPARING,
	ASKING_RECURSIVE, /* for the suspects */
	ASKING_DIRECT,
};

#define UNDER_OUR_NAME 1U /* the lowest bit of what is kept of a pin */

struct inventory {
	enum phase phase;
	uint64_t op;      /* the list being read */
	int64_t began_at; /* wall clock */
	uint64_t salt;
	uint32_t *seen; /* hashes of the CIDs listed; sorted before comparing: 4 bytes a pin */
	uint8_t *held;  /* a bit for each of them: a row told of it */
	size_t n, cap;
	struct buf direct; /* sorted hashes of direct pins that may stand for a recursive copy */
	struct hash_set pinned_since; /* by this worker, after the check began */
	size_t suspects;
	size_t room; /* so many of them may yet be reported */
	size_t told;
	bool untold;     /* there were more */
	bool for_shrink; /* it began early, because the repository has shrunk */
	bool for_gc;     /* it began when a collection waited for it */
	uint64_t foreign, surplus;
	size_t n_holders;             /* of ours; they are among the `n` */
	uint64_t adopted, empty_dirs; /* among the foreign pins */
	struct store_ids seen_stores,
		other_stores; /* the second lacks those that were migrated into this store */
	uint64_t held_bytes;  /* of the rows; blocks that copies share count for each */
	bool has_unmeasured;
	uint64_t epoch;    /* of the store when it began */
	bool has_unknown;  /* the store did not know that such a pin is there */
	unsigned pb;       /* compared up to this bucket, and in it ... */
	struct cid after;  /* ... up to this CID */
	int64_t step_at;   /* mono; the next rows are not read before then */
	bool singly;       /* bucket by bucket: one of them cannot be read */
	struct arena *mem; /* of one pin, or one page of holdings */
};

void inventory_free(struct inventory *inventory)
{
	if (!inventory)
		return;
	xfree(inventory->seen);
	xfree(inventory->held);
	buf_free(&inventory->direct);
	hash_set_free(&inventory->pinned_since);
	arena_free(inventory->mem);
	xfree(inventory);
}

/* FNV-1a with a final mix; without the lowest bit.  With a chance of 2^-31 for each pin of the node
 * (1 in 200 with 10^7) a lost pin is hidden by another one; not again the next time, for the salt
 * is new. */
static uint32_t hash(const struct inventory *inv, struct slice cid)
{
	uint64_t h = 14695981039346656037u ^ inv->salt;

	for (size_t i = 0; i < cid.len; i++)
		h = (h ^ cid.ptr[i]) * 1099511628211u;
	h ^= h >> 33;
	h *= UINT64_C(0xff51afd7ed558ccd);
	return (uint32_t)(h >> 32) & ~UNDER_OUR_NAME;
}

static int hash_cmp(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return x < y ? -1 : x > y;
}

/* The first of those listed that have this hash; n or another one if there is none. */
static size_t first_of(const struct inventory *inv, uint32_t h)
{
	size_t low = 0, high = inv->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (inv->seen[middle] < h)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static bool has_hash(const struct inventory *inv, size_t i, uint32_t h)
{
	return i < inv->n && (inv->seen[i] & ~UNDER_OUR_NAME) == h;
}

static bool is_held(const struct inventory *inv, size_t i)
{
	return inv->held[i / 8] >> i % 8 & 1;
}

static bool is_listed(const struct inventory *inv, struct slice cid)
{
	uint32_t h = hash(inv, cid);

	return has_hash(inv, first_of(inv, h), h);
}

/* `ipfs init` pins it. */
static bool is_empty_dir(struct slice cid)
{
	return slice_ends_with(
		cid, "\x12\x20\x59\x94\x84\x39\x06\x5f\x29\x61\x9e\xf4\x12\x80\xcb\xb9\x32"
		     "\xbe\x52\xc5\x6d\x99\xc5\x96\x6b\x65\xe0\x11\x12\x39\xf0\x98\xbb\xef");
}

static void mark_held(struct inventory *inv, struct slice cid)
{
	uint32_t h = hash(inv, cid);

	for (size_t i = first_of(inv, h); has_hash(inv, i, h); i++) {
		inv->adopted +=
			!(inv->seen[i] & UNDER_OUR_NAME) && !is_held(inv, i) && !is_empty_dir(cid);
		inv->held[i / 8] |= (uint8_t)(1 << i % 8);
	}
}

static bool is_suspect(const struct inventory *inv, struct slice cid)
{
	uint32_t h = hash(inv, cid);

	for (size_t i = first_of(inv, h); has_hash(inv, i, h); i++)
		if (inv->seen[i] & UNDER_OUR_NAME && !is_held(inv, i))
			return true;
	return false;
}

static void count_suspects(struct inventory *inv)
{
	for (size_t i = 0; i < inv->n; i++)
		inv->suspects += inv->seen[i] & UNDER_OUR_NAME && !is_held(inv, i);
}

/* A list does not yield to fetches that it blocks, nor when a collection waits for it. */
static bool start_list(struct node *node, enum kubo_type type, uint64_t *op, struct err *err)
{
	const struct kubo_op list = { .kind = KUBO_PIN_LIST,
				      .type = type,
				      .yields = !kubo_listing_blocks_pins(node->agent) &&
						node->gc.phase != GC_COMPARING };

	return node_call(node, list, op, err);
}

void inventory_hurry(struct node *node)
{
	if (inventory_is_listing(node->inventory))
		kubo_set_rate(node->worker->options.kubo, node->inventory->op, 0);
}

void inventory_repeat(struct node *node)
{
	node->repeats_check = true;
}

void inventory_see_size(struct node *node, uint64_t used_bytes)
{
	const uint64_t loss = node->used_bytes > used_bytes ? node->used_bytes - used_bytes : 0;

	if (!node_gc_holds(node))
		node->has_shrunk |=
			loss >= SHRINK_MIN_BYTES && loss >= node->used_bytes / SHRINK_SHARE;
}

bool inventory_is_due(const struct node *node, int64_t now_us)
{
	if (node->inventory)
		return false;
	if (node->repeats_check)
		return true;
	return now_us >= node->compare_at || (node->has_shrunk && now_us >= node->shrink_check_at);
}

bool inventory_start(struct node *node, struct err *err)
{
	uint64_t op;

	if (!start_list(node, KUBO_RECURSIVE, &op, err))
		return false;
	node->inventory = xcalloc(1, sizeof(*node->inventory));
	node->inventory->op = op;
	node->inventory->for_shrink = node->has_shrunk && node_mono_us(node) < node->compare_at;
	node->has_shrunk = node->repeats_check = false;
	node->inventory->began_at = node_wall_us(node);
	node->inventory->epoch = node->epoch;
	node->inventory->for_gc = node->gc.phase == GC_COMPARING;
	node->inventory->salt = rand_u64(node->worker->options.rand);
	node->inventory->mem = arena_new();
	holders_begin_check(&node->holders);
	return true;
}

/* The next one begins after `pause_us`, or soon if a collection or a restore waits for one. */
static void end(struct node *node, int64_t pause_us)
{
	const int64_t paced_us = (int64_t)node->inventory->told * US_PER_S / FINDS_PER_SECOND;
	int64_t soon_us = node->worker->policy.retry.min_us;

	if (node->gc.phase == GC_COMPARING && node->gc.compared_at == 0 && pause_us > soon_us)
		pause_us = soon_us;
	if (node->epoch > 0 && !node->checked && pause_us > soon_us)
		pause_us = soon_us;
	if (pause_us < paced_us)
		pause_us = paced_us;
	if (node->inventory->for_shrink)
		node->shrink_check_at = node_mono_us(node) + pause_us / SHRINK_CHECKS_MAX;
	verify_compared(node, false, 0); /* no effect after conclude() */
	inventory_free(node->inventory);
	node->inventory = NULL;
	node->compare_at = node_mono_us(node) + pause_us;
}

/* After a restore of an old backup there may be millions of them: half of the node's share of the
 * bus, the rest is for what its tasks tell.  The next comparison tells more, for those are known
 * then. */
static size_t room_for_suspects(const struct node *node)
{
	const struct worker *w = node->worker;
	size_t room = bus_room(w->options.bus, BUS_PIN_STATUS, 0);
	const size_t most = FINDS_A_CHECK + node->inventory->n / FINDS_SHARE;

	room = room > w->owed ? room - w->owed : 0;
	room = room / w->n_driven / 2 + (room > 0);
	return room < most ? room : most;
}

bool inventory_is_listing(const struct inventory *inventory)
{
	return inventory && inventory->phase != COMPARING;
}

size_t inventory_owes(const struct inventory *inventory)
{
	return inventory ? inventory->room : 0;
}

/* What is told is ahead of all that is stored, the marks of rows that were removed included. */
struct copy node_found_report(const struct node *node, enum copy_found found, uint64_t stored)
{
	const int64_t now = node_wall_us(node);
	const uint64_t stamp = stored < (uint64_t)now ? (uint64_t)now : stored + 1;

	return (struct copy){ .stamp = stamp,
			      .state = COPY_PINNED,
			      .state_gen = stamp,
			      .found = (uint8_t)found,
			      .observed_at = now };
}

/* A pin under our name that nobody knows of: a planner decides. */
static bool report_surplus(struct node *node, const struct cid *cid, uint64_t stored_version,
			   struct err *err)
{
	struct inventory *inv = node->inventory;
	const struct copy found = node_found_report(
		node, inv->phase == ASKING_DIRECT ? FOUND_DIRECT : FOUND_RECURSIVE, stored_version);

	inv->surplus++;
	inv->has_unknown = true;
	if (inv->room == 0) {
		inv->untold = true;
		return true;
	}
	inv->room--;
	inv->told++;
	return node_report_copy(node, cid_slice(cid), &found, err);
}

static bool journal_is_full(const struct node *node)
{
	return node->journal.tasks.n >= node->worker->policy.journal_max;
}

/* No planner has ordered what its worker last reported, or a restore has lost that order. */
static bool is_unordered(const struct copy *copy)
{
	return copy->gen == 0 ||
	       (!copy->desired && copy->state_gen > copy->gen && copy->state != COPY_UNPINNED);
}

/* The copy was pinned once and then removed, so the pin that is there now is a new one (rule R17). */
static bool is_pinned_anew(const struct copy *copy)
{
	return !copy->desired && copy_settled(copy) && copy->size > 0;
}

static bool awaits_another_fetch(const struct task *t)
{
	return t->copy.desired && t->turn.place == TURN_RETRY && !t->pin.owed;
}

/* An anchor that a crash has left waits until no task needs one. */
static bool is_anchor_in_use(struct node *node, const struct cid *cid)
{
	if (!root_block_is_anchor(cid_slice(cid)))
		return false;
	FOR_EACH_TASK (t, &node->journal)
		if (t->pin.anchored || t->step == TASK_ANCHORING)
			return true;
	return false;
}

/* A pin under our name that no row told of: is it known, and to stay?  One that ended late, after its
 * fetch was cancelled, is taken away. */
static bool check_suspect(struct node *node, const struct cid *cid, struct err *err)
{
	struct arena *mem = node->inventory->mem;
	struct task *task;
	struct bus_msg msg;
	bool found;

	task = journal_find(&node->journal, cid_slice(cid));
	if (task && !awaits_another_fetch(task)) {
		node->inventory->has_unknown |= !task->copy.desired;
		return true;
	}
	if (uploaded_has(node, cid) || is_anchor_in_use(node, cid))
		return true;
	arena_reset(mem);
	if (!node_assignment(node, cid_slice(cid), mem, &msg, &found, err))
		return false;
	if (task && found && msg.copy.gen >= task->copy.gen)
		return true;
	if (task) /* a rollback has lost its order, and its retries would hide its pinned root for ever */
		node_forget(node, task);
	if (!found)
		return report_surplus(node, cid, 0, err);
	/* Planners send no reminder for a copy that they never ordered.  If the report of its
	 * completed fetch was lost, only this check can tell them that the copy is there. */
	if (is_unordered(&msg.copy) && !copy_was_found(&msg.copy) && !copy_is_damaged(&msg.copy))
		return report_surplus(node, cid, copy_version(&msg.copy), err);
	if (is_pinned_anew(&msg.copy))
		return report_surplus(node, cid, copy_version(&msg.copy), err);
	if (!msg.copy.desired && copy_was_found(&msg.copy))
		measure_stray(node, cid, &msg.copy);
	node->inventory->has_unknown |= !msg.copy.desired && copy_settled(&msg.copy);
	if (!msg.copy.desired && copy_settled(&msg.copy) && !journal_is_full(node))
		node_assign(node, &msg, 0);
	return true;
}

static void note_pin(struct inventory *inv, const struct cid *cid, bool ours)
{
	if (inv->n == inv->cap) {
		inv->cap = inv->cap ? 2 * inv->cap : 1024;
		inv->seen = xrealloc(inv->seen, inv->cap * sizeof(inv->seen[0]));
	}
	inv->seen[inv->n++] = hash(inv, cid_slice(cid)) | (ours ? UNDER_OUR_NAME : 0);
	inv->foreign += !ours;
}

/* A direct pin of ours has the mode that the store knows, unless the store was restored.  A rollback
 * goes unnoticed only by a worker that has restarted since, so its first check doubts the modes too. */
static void note_direct_pin(struct node *node, const struct cid *cid, bool ours)
{
	const bool doubts_mode = node->compared_at == 0 || (node->epoch > 0 && !node->checked);
	uint32_t h = hash(node->inventory, cid_slice(cid));

	if (!ours || doubts_mode)
		buf_add(&node->inventory->direct, &h, sizeof(h));
}

/* The first pin of a store shows whether a migration has taken its pins over. */
static void note_other_store(struct node *node, const struct cid *cid, const char *name)
{
	const struct slice id = pin_name_store(name);
	struct err err;
	bool owned;

	if (id.len == 0 || slice_eq_str(id, node->worker->store_id))
		return;
	if (!store_ids_add(&node->inventory->seen_stores, id))
		return;
	if (!cluster_owns_pin(node->worker->options.cluster, cid_slice(cid),
			      slice_str(node->peer_id), slice_str(name), &owned, &err) ||
	    !owned)
		store_ids_add(&node->inventory->other_stores, id);
}

/* Such a store has nothing under way, and its pins speak for themselves.  A new installation that a restore replaces leaves one. */
static bool is_of_stopped_store(const struct cid *claim, const char *name)
{
	char store_id[STORE_ID_LEN + 1] = "";
	const struct slice id = pin_name_store(name);
	struct claim_token token;

	memcpy(store_id, id.ptr, id.len);
	return claim_token_parse(store_id, claim, &token) && token.interval_us == 0;
}

/* A holder of ours that no row accounts for is as much a suspect as a pin of its content. */
static bool take_holder(struct node *node, const struct cid *cid, const char *name, struct err *err)
{
	const struct slice store_id = pin_name_store(name);
	struct inventory *inv = node->inventory;
	struct cid held;

	if (store_id.len == 0 || !root_block_held(store_id, cid, &held))
		return true;
	holders_note(&node->holders, store_id);
	if (!slice_eq_str(store_id, node->worker->store_id))
		return true;
	if (inv->phase > COMPARING)
		return !is_suspect(inv, cid_slice(cid)) || check_suspect(node, &held, err);
	note_pin(inv, cid, true);
	inv->n_holders++;
	return true;
}

static bool skips_unreadable(struct err *err)
{
	if (!row_at_fault(err))
		return false;
	log_err(LOG_ERROR, err, "skipping a pin whose rows are unreadable");
	return true;
}

static bool take_pin(struct node *node, const struct kubo_pin *pin, struct err *err)
{
	struct inventory *inv = node->inventory;
	bool first = inv->phase < COMPARING, ours;
	struct err why = { 0 };
	struct cid cid;

	if (!cid_parse(slice_str(pin->cid), &cid, NULL, &why)) {
		log_err(LOG_DEBUG, &why, "ignoring a pin with an unsupported CID");
		inv->foreign += first;
		return true;
	}
	if (cid_eq(&cid, &node->faults.pin)) /* its test removes it */
		return true;
	if (pin_name_is_holder(pin->name))
		return take_holder(node, &cid, pin->name, err) || skips_unreadable(err);
	if (pin_name_is_auxiliary(pin->name)) {
		if (first && !is_of_stopped_store(&cid, pin->name))
			note_other_store(node, &cid, pin->name);
		return true;
	}
	ours = pin_name_is_ours(node->worker->pin_name, pin->name);
	if (first)
		note_pin(inv, &cid, ours);
	if (first && !ours)
		note_other_store(node, &cid, pin->name);
	inv->empty_dirs += first && !ours && is_empty_dir(cid_slice(&cid));
	if (inv->phase == LISTING_DIRECT)
		note_direct_pin(node, &cid, ours);
	if (first || !ours || !is_suspect(inv, cid_slice(&cid)))
		return true;
	return check_suspect(node, &cid, err) || skips_unreadable(err);
}

/* Given up and soon begun anew: a list that was read in part would miss pins. */
static bool break_off(struct node *node)
{
	kubo_cancel(node->worker->options.kubo, node->inventory->op);
	end(node, node->worker->policy.retry.min_us);
	return false;
}

static void conclude(struct node *node)
{
	const struct worker_policy *policy = &node->worker->policy;
	const struct inventory *inv = node->inventory;

	node->foreign = inv->foreign;
	node->auto_gc.adopted_pins = inv->adopted;
	node->auto_gc.foreign_pins = inv->foreign - inv->empty_dirs - inv->adopted;
	node->other_stores = inv->other_stores;
	node->surplus = inv->surplus;
	node->unpinned_bytes = inv->foreign - inv->empty_dirs + inv->surplus == 0 &&
					       !inv->has_unmeasured && node->n_calls == 0 &&
					       node->used_bytes > inv->held_bytes
				       ? node->used_bytes - inv->held_bytes
				       : 0;
	node->compared_at = node_wall_us(node);
	node->news = true;
	/* Reports may be lost, so only a check that finds nothing new is complete. */
	if (!node->checked && inv->epoch == node->epoch && !inv->has_unknown) {
		node->checked = node->epoch > 0;
	}
	jobs_clear(node->worker->jobs, node_job(node, JOB_INVENTORY));
	holders_end_check(&node->holders);
	verify_compared(node, true, inv->n - inv->n_holders);
	if (inv->for_gc && node->gc.phase == GC_COMPARING)
		node->gc.compared_at = node_mono_us(node);
	end(node,
	    inv->untold ? policy->retry.min_us : inventory_pause_us(policy->compare_us, inv->n));
}

/* What follows a phase that is over; a comparison without suspects is whole. */
static bool next_phase(struct node *node, struct err *err)
{
	struct inventory *inv = node->inventory;

	switch (inv->phase) {
	case LISTING_RECURSIVE:
	case ASKING_RECURSIVE:
		inv->phase++;
		return start_list(node, KUBO_DIRECT, &inv->op, err);
	case LISTING_DIRECT:
		inv->phase = COMPARING;
		if (inv->n > 0)
			qsort(inv->seen, inv->n, sizeof(inv->seen[0]), hash_cmp);
		if (inv->direct.len > 0)
			qsort(inv->direct.ptr, inv->direct.len / sizeof(uint32_t), sizeof(uint32_t),
			      hash_cmp);
		inv->held = xcalloc(1, inv->n / 8 + 1);
		holders_begin_rows(&node->holders, inv->n);
		return true;
	case COMPARING:
		count_suspects(inv);
		if (inv->suspects > 0) {
			inv->phase = ASKING_RECURSIVE;
			inv->room = room_for_suspects(node);
			if (inv->room > inv->suspects)
				inv->room = inv->suspects;
			return start_list(node, KUBO_RECURSIVE, &inv->op, err);
		}
		break;
	case ASKING_DIRECT:
		break;
	}
	conclude(node);
	return true;
}

bool inventory_take(struct node *node, const struct kubo_done *done, struct err *err)
{
	const struct worker_policy *policy = &node->worker->policy;
	struct inventory *inv = node->inventory;
	struct job_run run = node_job(node, JOB_INVENTORY);

	if (!inv || done->id != inv->op)
		return true; /* given up meanwhile */
	if (done->outcome != KUBO_OK) {
		log_warn("comparing the pins on node %u with the store failed: %s", node->peer_no,
			 done->text);
		run.at_once =
			!node_trouble(done->outcome); /* a node that returns is checked at once */
		jobs_fail(node->worker->jobs, run, done->text);
		/* From then on it is known that there are suspects. */
		end(node, inv->phase > COMPARING ? policy->retry.min_us : policy->compare_us);
		return true;
	}
	for (unsigned i = 0; i < done->list.n; i++)
		if (!take_pin(node, &done->list.pins[i], err))
			return break_off(node);
	return done->more || next_phase(node, err) || break_off(node);
}

/* The store counts it as pinned in at least this mode, the node does not list it so: look again,
 * then fetch.  A copy that was pinned after `listed_at` counts as missing only if that look fails. */
static bool repair_copy(struct node *node, struct slice cid, enum pin_mode mode, int64_t listed_at,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct bus_msg msg;
	bool found;

	if (journal_find(&node->journal, cid))
		return true;
	mem = arena_new(); /* rare; the page that the CID lies in is read on */
	if (!node_assignment(node, cid, mem, &msg, &found, err))
		return false;
	if (!found || !msg.copy.desired || copy_state(&msg.copy) != COPY_PINNED ||
	    msg.copy.mode < mode)
		return true;
	task_tell(node, node_assign(node, &msg, 0),
		  EVENT(NOT_LISTED, .yes = msg.copy.observed_at <= listed_at));
	return true;
}

bool node_repair_copy(struct node *node, struct slice cid, struct err *err)
{
	return repair_copy(node, cid, PIN_DIRECT, INT64_MAX, err);
}

static bool is_only_direct(const struct inventory *inv, struct slice cid)
{
	uint32_t h = hash(inv, cid);

	return inv->direct.len > 0 &&
	       bsearch(&h, inv->direct.ptr, inv->direct.len / sizeof(h), sizeof(h), hash_cmp);
}

void inventory_note_pinned(struct inventory *inventory, const struct cid *cid)
{
	if (inventory)
		hash_set_add(&inventory->pinned_since,
			     hash(inventory, cid_slice(cid)) | UNDER_OUR_NAME);
}

/* A pin that was made during the check is as well confirmed as one that was listed. */
static bool is_missing(const struct inventory *inv, const struct peer_pin *row)
{
	if (!row->desired || row->state != COPY_PINNED)
		return false;
	if (is_listed(inv, row->cid) && !is_only_direct(inv, row->cid))
		return false;
	return !hash_set_has(&inv->pinned_since, hash(inv, row->cid) | UNDER_OUR_NAME);
}

/* Without a task the removal may never come: nobody is reminded of a copy that is ahead of the store. */
static bool is_being_removed(struct node *node, const struct peer_pin *row)
{
	return row->state != COPY_UNPINNED &&
	       (journal_is_full(node) || journal_find(&node->journal, row->cid));
}

/* The store counts a copy as pinned whose task has failed.  An earlier report may have a higher stamp,
 * which the assignment brings. */
static bool catch_up(struct node *node, const struct peer_pin *row, struct err *err)
{
	const struct task *task = journal_find(&node->journal, row->cid);
	struct bus_msg msg;
	bool found;

	if (row->state != COPY_PINNED || !task || task->copy.state != COPY_ERROR)
		return true;
	if (!node_assignment(node, row->cid, node->inventory->mem, &msg, &found, err))
		return false;
	if (found && msg.copy.gen == task->copy.gen)
		node_assign(node, &msg, 0);
	return true;
}

/* Whether the node has listed our holder of the row's content. */
static bool find_holder(const struct node *node, const struct peer_pin *row, struct cid *holder)
{
	struct cid cid;

	return node->inventory->n_holders > 0 && cid_decode(row->cid, &cid, &(struct err){ 0 }) &&
	       root_block_holder(slice_str(node->worker->store_id), &cid, holder) &&
	       is_listed(node->inventory, cid_slice(holder));
}

static void account_for(struct node *node, const struct peer_pin *row)
{
	struct cid holder;

	mark_held(node->inventory, row->cid);
	if (find_holder(node, row, &holder))
		mark_held(node->inventory, cid_slice(&holder));
}

/* Only a pin of somebody else keeps the content. */
static bool is_adopted(const struct node *node, const struct peer_pin *row)
{
	const struct inventory *inv = node->inventory;
	const uint32_t h = hash(inv, row->cid);

	if (inv->foreign == 0 || !has_hash(inv, first_of(inv, h), h) ||
	    hash_set_has(&inv->pinned_since, h | UNDER_OUR_NAME))
		return false;
	for (size_t i = first_of(inv, h); has_hash(inv, i, h); i++)
		if (inv->seen[i] & UNDER_OUR_NAME)
			return false;
	return true;
}

static bool lacks_holder(const struct node *node, const struct peer_pin *row)
{
	return (node->options.is_found || is_adopted(node, row)) &&
	       !find_holder(node, row, &(struct cid){ 0 });
}

/* No order makes the worker look at a copy that is kept without an order, so only this check can end its charge. */
static bool report_stray_gone(struct node *node, const struct peer_pin *row, struct err *err)
{
	struct bus_msg msg;
	struct copy gone;
	bool found;

	if (row->state != COPY_QUEUED || row->size == 0)
		return true;
	if (is_listed(node->inventory, row->cid) || journal_find(&node->journal, row->cid))
		return true;
	if (find_holder(node, row, &(struct cid){ 0 }))
		return true;
	if (!node_assignment(node, row->cid, node->inventory->mem, &msg, &found, err))
		return false;
	if (!found || !copy_is_kept_unordered(&msg.copy))
		return true;
	gone = node_found_report(node, FOUND_NONE, copy_version(&msg.copy));
	gone.state = COPY_UNPINNED;
	return node_report_copy(node, row->cid, &gone, err);
}

/* Repairs a copy that the node has lost, or queues one that lacks its size or its holder. */
static bool follow_up(struct node *node, const struct peer_pin *row, bool missing, struct err *err)
{
	const int64_t listed_at = node->inventory->began_at;

	if (!catch_up(node, row, err))
		return false;
	if (!row->desired)
		return report_stray_gone(node, row, err);
	if (missing && !is_listed(node->inventory, row->cid))
		return repair_copy(node, row->cid, PIN_DIRECT, listed_at, err);
	if (missing && !repair_copy(node, row->cid, PIN_RECURSIVE, listed_at, err))
		return false;
	if (row->state != COPY_PINNED)
		return true;
	if (row->size == 0)
		return measure_add_stored(node, row->cid, node->inventory->mem, err);
	return missing || !lacks_holder(node, row) ||
	       holders_add_missing(node, row, node->inventory->mem, err);
}

static void go_on_at(struct inventory *inv, unsigned pb)
{
	inv->pb = pb;
	inv->after.len = 0;
}

/* For one that is missing, which the store does not know of yet; a retry it does know of may go. */
static bool make_room(struct node *node)
{
	return !journal_is_full(node) || (node->turn.n_retries > 0 && node_evict(node));
}

/* Compares a page of what the node should hold, as far as the journal has room for what is
 * missing and its reads fit into STEP_MAX_US; *looked: so many rows. */
static bool compare_page(struct node *node, size_t *looked, bool *full, struct err *err)
{
	struct inventory *inv = node->inventory;
	unsigned last_pb = inv->singly ? inv->pb : PEER_PIN_BUCKETS - 1;
	struct peer_pin *rows;
	int64_t until_us;
	size_t n, i;

	*looked = 0;
	arena_reset(inv->mem);
	if (!cluster_holdings(node->worker->options.cluster, node->peer_no, (uint16_t)inv->pb,
			      (uint16_t)last_pb, cid_slice(&inv->after), HOLDINGS_PAGE, inv->mem,
			      &rows, &n, err)) {
		if (!row_at_fault(err))
			return false;
		if (inv->singly) {
			log_err(LOG_ERROR, err,
				"skipping an unreadable part of the inventory check");
			go_on_at(inv, last_pb + 1);
		}
		inv->singly = true;
		return true;
	}
	until_us = node_mono_us(node) + STEP_MAX_US;
	for (i = 0; i < n && node_mono_us(node) < until_us; i++) {
		bool missing = is_missing(inv, &rows[i]);

		if (missing && !make_room(node)) {
			*full = true;
			break;
		}
		if (!follow_up(node, &rows[i], missing, err) && !skips_unreadable(err))
			return false;
		if (rows[i].desired || is_being_removed(node, &rows[i]))
			account_for(node, &rows[i]);
		if (is_listed(inv, rows[i].cid)) {
			inv->held_bytes += rows[i].size;
			inv->has_unmeasured |= rows[i].size == 0;
		}
		inv->pb = rows[i].pb;
		inv->after.len = (uint8_t)rows[i].cid.len;
		memcpy(inv->after.bytes, rows[i].cid.ptr, inv->after.len);
	}
	*looked = i;
	if (i == n && n < HOLDINGS_PAGE)
		go_on_at(inv, last_pb + 1);
	return true;
}

/* The worker's one thread serves no node while it reads rows.  Without a pause, each fetch slot would
 * make one call between two steps.  A collection is skipped if its check takes too long, so that
 * check does not pause. */
static int64_t pause_after_step(const struct node *checked, int64_t took_us)
{
	const struct worker *w = checked->worker;
	int64_t comparing = 0;
	bool is_busy = false;

	if (checked->gc.phase == GC_COMPARING)
		return 0;
	for (unsigned i = 0; i < w->n_nodes; i++) {
		const struct node *node = w->nodes[i];

		comparing += node->inventory && node->inventory->phase == COMPARING;
		is_busy |= node->journal.tasks.n > 0;
	}
	return is_busy ? pause_after_reads_us(took_us, comparing) : 0;
}

bool inventory_step(struct node *node, int64_t *due_us, struct err *err)
{
	const int64_t began_at = node_mono_us(node);
	struct inventory *inv = node->inventory;
	size_t rows = 0, looked;
	bool full = false;

	if (!inv || inv->phase != COMPARING)
		return true;
	if (began_at < inv->step_at) {
		sooner(due_us, inv->step_at);
		return true;
	}
	for (unsigned i = 0; i < PAGES_A_STEP && rows < ROWS_A_STEP; i++, rows += looked) {
		if (inv->pb == PEER_PIN_BUCKETS || node_mono_us(node) >= began_at + STEP_MAX_US)
			break;
		if (!compare_page(node, &looked, &full, err))
			return false;
		if (full)
			return true; /* a repository that was lost: bit by bit, as tasks end */
	}
	if (inv->pb == PEER_PIN_BUCKETS)
		return next_phase(node, err) || break_off(node);
	inv->step_at = node_mono_us(node);
	inv->step_at += pause_after_step(node, inv->step_at - began_at);
	sooner(due_us, inv->step_at);
	return true;
}
