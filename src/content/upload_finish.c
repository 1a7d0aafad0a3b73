/* upload_finish.c -- checks the roots of an upload whose body has arrived, pins them, and stores their requests. */
#include "auth/bytes.h"
#include "base/log.h"
#include "content/root_pin.h"
#include "content/rotten_blocks.h"
#include "content/upload_steps.h"

#define REPAIR_ROUNDS 4 /* a corrupt block hides those below it */

static struct store *store_of(const struct upload *u)
{
	return pins_options_of(u->request.pins)->store;
}

/* ---- on the nodes ---- */

struct root_step { /* in the upload's arena, because a step may outlast its caller */
	const struct upload *upload;
	struct slice cid;
	uint64_t max_bytes;
	struct root_stat stats[TARGETS_MAX];
	_Atomic bool made_pin[TARGETS_MAX];
};

/* A new version has no blocks but those of the old one and those that were sent.  UINT64_MAX: no bound is known. */
static uint64_t dag_bytes_max(const struct upload *u)
{
	if (!u->request.options.delta || u->prospect.replaced_bytes == 0)
		return UINT64_MAX;
	return u->prospect.replaced_bytes + u->received;
}

static struct root_step *step_for(const struct upload *u, const struct root *root)
{
	struct root_step *s = arena_new_of(u->mem, struct root_step);

	*s = (struct root_step){ .upload = u, .cid = root->text, .max_bytes = dag_bytes_max(u) };
	return s;
}

static enum step_result result_of(struct target *t, const char *missing)
{
	if (missing)
		err_set(&t->why, ERR_INVALID, "%s", missing);
	return missing ? STEP_LACKING : STEP_DONE;
}

/* The CAR is not to blame if the node lacks a block that it was sent. */
static enum step_result check_on(struct target *t, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct root_step *s = ctx;
	struct root_stat *stat = &s->stats[t->index];
	bool has;

	if (!root_check(t->loan.link, s->cid, mem, stat, &t->why))
		return STEP_FAILED;
	for (size_t i = 0; stat->missing && i < s->upload->n_samples; i++)
		if (!root_has_block(t->loan.link, &s->upload->samples[i], &has, &t->why) || !has)
			return STEP_FAILED;
	return result_of(t, TAKE(stat->missing));
}

static enum step_result pin_on(struct target *t, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct root_step *s = ctx;
	struct root_pinned pinned;

	if (!root_pin_within(t->loan.link, s->cid, s->max_bytes,
			     pins_options_of(s->upload->request.pins)->clock, mem, &pinned,
			     &t->why))
		return STEP_FAILED;
	s->made_pin[t->index] = pinned.is_new;
	return result_of(t, pinned.missing);
}

static bool refuse_delta(struct upload *u, const char *why)
{
	return upload_refuse(
		u, UPLOAD_INCOMPLETE,
		arena_printf(u->mem,
			     "the nodes cannot complete the new version from the replaced pin: %s",
			     why));
}

/* `is_deleted`: the corrupt blocks are gone, so that the same node can take the next attempt. */
static bool refuse_as_corrupt(struct upload *u, bool is_deleted, const struct err *err)
{
	log_err(LOG_WARN, err, "upload failed");
	for (size_t i = u->targets.n; i-- > 0 && !is_deleted;)
		if (u->targets.at[i].state == TARGET_FAILED)
			memo_put(u->request.shared->failed_nodes, u->request.call.owner,
				 u->targets.at[i].loan.peer_no, US_PER_MIN);
	u->node_failed = true;
	if (u->request.options.delta)
		return refuse_delta(u, "a stored block is corrupt");
	if (is_deleted)
		return upload_refuse(u, UPLOAD_UNAVAILABLE,
				     "the Kubo node has skipped an uploaded block, because it had "
				     "a corrupt or deleted one with that CID; it will store the "
				     "block now, so send the upload again");
	return upload_refuse(u, UPLOAD_UNAVAILABLE,
			     "the Kubo node has kept a corrupt block in place of an uploaded one; "
			     "a retry prefers any other node, and an operator can delete the block "
			     "with `ipfs repo verify --drop`");
}

/* Kubo has verified what it was sent, so a corrupt block is one that the node had before. */
static bool blame_read(struct upload *u, const struct err *err)
{
	if (err->code != ERR_INVALID ||
	    kubo_classify(500, exchange_error_text(err)) != KUBO_CORRUPT)
		return upload_blame_node(u, err);
	return refuse_as_corrupt(u, false, err);
}

enum read_back {
	READ_INTACT,
	READ_UNCHECKED, /* the later steps decide about such a DAG */
	READ_FAILED,
	READ_ROT_DELETED, /* and the good bytes are no longer at hand */
	READ_ROT_KEPT,
};

/* Replaces corrupt blocks where it can, and missing ones under a pin.  t->why explains the last three results. */
static enum read_back read_back_on(struct upload *u, struct target *t, const struct root *root)
{
	struct dag_reading reading;
	struct cid pinned;

	for (unsigned round = 0;; round++) {
		if (!dag_read_back(t->loan.link, &root->cid, root->is_pinned, &reading, &t->why))
			return READ_FAILED;
		if (reading.health == DAG_INTACT)
			return READ_INTACT;
		if (reading.health == DAG_UNCHECKED ||
		    (reading.health == DAG_INCOMPLETE && !root->is_pinned))
			return READ_UNCHECKED;
		if (!rotten_blocks_remove(t->loan.link, &reading, &pinned, &t->why)) {
			node_pool_check_copy(u->request.pool, &t->loan, &pinned,
					     u->request.call.owner);
			err_wrap(&t->why, "node %u has a corrupt block", t->loan.peer_no);
			return READ_ROT_KEPT;
		}
		err_set(&t->why, ERR_CORRUPT, "node %u had a corrupt or missing block",
			t->loan.peer_no);
		if (!u->push || !push_can_repeat(u->push) || round == REPAIR_ROUNDS)
			return READ_ROT_DELETED;
		if (!push_repeat(u->push, t))
			return READ_FAILED;
	}
}

/* Rule R18: one node must have the DAG intact.  A node that drops out fetches it from that one. */
static bool read_back(struct upload *u, struct root *root, struct err *err)
{
	enum read_back result = READ_FAILED;

	FOR_EACH_TARGET (t, &u->targets) {
		result = t == root->read_on ? READ_INTACT : read_back_on(u, t, root);
		if (result == READ_INTACT)
			root->read_on = t;
		if (result == READ_INTACT || result == READ_UNCHECKED)
			return true;
		*err = t->why;
		target_drop(t, TARGET_FAILED);
	}
	if (result == READ_FAILED)
		return upload_blame_node(u, err);
	return refuse_as_corrupt(u, result == READ_ROT_DELETED, err);
}

static void screen_block(void *upload, const struct cid *cid)
{
	upload_check_denied(upload, cid, SLICE_LIT(""));
}

/* Applies the deny list to the blocks that the nodes had already. */
static bool screen_whole_dag(struct upload *u, const struct root *root, struct err *err)
{
	bool is_used;

	if (!store_deny_list_used(store_of(u), &is_used, err))
		return false;
	if (!is_used)
		return true;
	FOR_EACH_TARGET (t, &u->targets) {
		if (!root_list_blocks(t->loan.link, &root->cid, screen_block, u, err) &&
		    upload_is_running(u))
			continue;
		*err = u->fault;
		return err->code == ERR_NONE;
	}
	return u->request.options.delta ? refuse_delta(u, "no node can read it")
					: blame_read(u, err);
}

/* The walk of the pin finds a missing block too, if it can be stopped before it fetches much. */
static bool is_bounded(struct upload *u)
{
	FOR_EACH_TARGET (t, &u->targets)
		if (!kubo_reports_pin_bytes(
			    (const char *)arena_copy(u->mem, t->loan.peer->agent).ptr))
			return false;
	return dag_bytes_max(u) < UINT64_MAX && upload_holds_quota(u, dag_bytes_max(u));
}

/* For blocks whose links the client has written. */
static bool check_dag(struct upload *u, struct root *root, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	struct root_step *s = step_for(u, root);
	const struct root_stat *stat;
	enum step_result result;

	if (is_bounded(u))
		return screen_whole_dag(u, root, err);
	result = targets_run(&u->targets, check_on, s, err);
	if (result == STEP_FAILED)
		return blame_read(u, err);
	if (result == STEP_LACKING && o->delta)
		return refuse_delta(u, err->text);
	if (result == STEP_LACKING) {
		u->has_unpinned = root->incomplete = true;
		return o->partial ||
		       err_wrap(
			       err,
			       "the uploaded content is incomplete; send all of its CARs together");
	}
	stat = &s->stats[targets_next(&u->targets, NULL)->index];
	if (!o->car || (!o->delta && stat->blocks <= u->n_blocks))
		return true;
	return !upload_fits_quota(u, stat->bytes) || screen_whole_dag(u, root, err);
}

static bool pin_on_targets(struct upload *u, struct root_step *step, struct err *err)
{
	const enum step_result result = targets_run(&u->targets, pin_on, step, err);

	if (result == STEP_LACKING)
		return u->request.options.delta ? refuse_delta(u, err->text)
						: upload_refuse_as_collected(u);
	return result == STEP_DONE || blame_read(u, err);
}

/* Copies stay where they are, so a CID that has some needs fewer new ones. */
static bool drop_surplus_targets(struct upload *u, struct err *err)
{
	const struct target *first = targets_next(&u->targets, NULL);
	int64_t n_new = u->prospect.settings.rf_max;
	struct cid_view view;

	if (u->n_roots > 1 || n_new == REPLICAS_EVERYWHERE || !targets_next(&u->targets, first))
		return true;
	if (!store_view(store_of(u), cid_slice(&u->roots->cid), u->mem, &view, err))
		return false;
	for (size_t i = 0; i < view.n_copies; i++)
		n_new -= view.copies[i].desired && copy_counts_for(&view.copies[i], PIN_RECURSIVE);
	FOR_EACH_TARGET (t, &u->targets) {
		bool is_new = true;

		for (size_t i = 0; i < view.n_copies; i++)
			is_new &= !view.copies[i].desired ||
				  view.copies[i].peer_no != t->loan.peer_no;
		n_new -= is_new;
		if (is_new && n_new < 0 && t != first)
			target_drop(t, TARGET_UNNEEDED);
	}
	return true;
}

/* ---- the request ---- */

static void add_peer(struct slice_list *list, struct slice peer_id)
{
	if (!slice_list_has(*list, peer_id))
		list->at[list->n++] = peer_id;
}

/* The first node is an allocation.  The others are only preferred, so that a rebalance can move their copies. */
static void record_nodes(struct upload *u, struct pin_ask *ask)
{
	const struct slice_list given = ask->allocations, earlier = u->prospect.predecessor_nodes;
	const struct slice first = targets_next(&u->targets, NULL)->loan.peer_id;
	struct slice_list *others = &ask->predecessor_nodes;

	if (!slice_list_has(given, first)) {
		ask->allocations = (struct slice_list){ .at = arena_new_array(u->mem, struct slice,
									      given.n + 1) };
		add_peer(&ask->allocations, first);
		for (size_t i = 0; i < given.n; i++)
			add_peer(&ask->allocations, given.at[i]);
	}
	if (u->targets.n == 1)
		return;
	*others = (struct slice_list){ .at = arena_new_array(u->mem, struct slice,
							     TARGETS_MAX + earlier.n) };
	for (const struct target *t = u->targets.at; t < u->targets.at + u->targets.n; t++)
		if (t->state == TARGET_ACTIVE || t->state == TARGET_BEHIND)
			add_peer(others, t->loan.peer_id);
	for (size_t i = 0; i < earlier.n && (int64_t)others->n < u->prospect.settings.rf_max; i++)
		add_peer(others, earlier.at[i]);
}

static bool request_pin(struct upload *u, struct root *root, bool dry_run, struct err *err)
{
	struct pins_call call = u->request.call;
	struct pin_ask ask = root->ask;

	call.dry_run = dry_run;
	call.reservation = &root->reservation;
	if (dry_run)
		ask.key.len = 0;
	if (!root->is_held && !root->is_replay)
		record_nodes(u, &ask);
	if (!u->request.pin(u->request.ctx, &call, &ask, &u->status.result, err))
		return false;
	if (u->status.result.outcome != PINS_DONE)
		u->status.state = UPLOAD_REFUSED;
	if (u->status.result.outcome == PINS_NOT_FOUND && u->request.options.replaced)
		u->status.result.why = "the pin was replaced or removed meanwhile by another call, "
				       "so this upload has changed nothing";
	return true;
}

/* Sets *held if the request will change a pin whose copies are complete. */
static bool is_held(const struct upload *u, const struct root *root, bool *held, struct err *err)
{
	const struct owner_pin *pin = NULL;

	if (u->request.options.reuses_pin &&
	    !store_find_cid(pins_options_of(u->request.pins)->store, u->request.call.owner,
			    root->ask.cid, u->mem, &pin, err))
		return false;
	*held = pin && pin->mode != PIN_DIRECT &&
		(pin->status == STATUS_PINNED || pin->status == STATUS_EXPIRING);
	return true;
}

/* The last root has the upload's own key, so a result under that key means that all roots are done. */
static struct slice key_of(const struct upload *u, const struct root *root)
{
	const struct slice parts[] = { u->request.options.ask.key, cid_slice(&root->cid) };
	const struct digest digest = digest_of_parts(parts, ARRAY_LEN(parts));

	if (parts[0].len == 0 || root == &u->roots[u->n_roots - 1])
		return parts[0];
	return slice_str(hex_text(digest_slice(&digest), u->mem));
}

static bool admit_root(struct upload *u, struct root *root, struct err *err)
{
	const struct upload_options *o = &u->request.options;

	root->ask.cid = cid_slice(&root->cid);
	root->ask.key = key_of(u, root);
	root->ask.is_upload = true;
	/* read_back() covers one node, and the others may have a corrupt block too. */
	root->ask.read_first = u->targets.n > 1;
	if (!pins_key_is_done(u->request.pins, &u->request.call, root->ask.key, u->mem,
			      &root->is_replay, err))
		return false;
	if (root->is_replay)
		return true;
	if (u->is_replay) {
		u->status.result.outcome = PINS_KEY_REUSED;
		return upload_refuse(
			u, UPLOAD_REFUSED,
			"this idempotency key was used for a different upload; use a new one");
	}
	if (!is_held(u, root, &root->is_held, err))
		return false;
	if (!root->is_held && u->over_quota)
		return upload_refuse_for_quota(u, u->over_quota);
	if (!upload_stores_nothing(u) && !read_back(u, root, err))
		return false;
	if (!upload_is_running(u))
		return true;
	if ((o->car || o->kind != UPLOAD_FILES) && !check_dag(u, root, err))
		return false;
	return !upload_is_running(u) || request_pin(u, root, true, err);
}

/* A repetition shows the pin as it is now. */
static bool find_replayed_pin(struct upload *u, struct err *err)
{
	struct pins_result *result = &u->status.result;

	if (!store_find(store_of(u), u->request.call.owner, result->request_id, u->mem,
			&result->pin, err))
		return false;
	if (result->pin)
		return true;
	result->outcome = PINS_KEY_REUSED;
	return upload_refuse(u, UPLOAD_REFUSED,
			     "the upload with this idempotency key has succeeded, and its pin has "
			     "ended since; use a new key");
}

/* A pin that was there before may be all that is left of a lost request, and so is not ours to give up. */
static void discard_root(struct upload *u, const struct root *root, const struct root_step *step)
{
	struct slice_list nodes = { .at = arena_new_array(u->mem, struct slice, TARGETS_MAX) };
	struct err err;

	if (u->status.result.outcome ==
	    PINS_KEY_IN_USE) /* another attempt is storing its request */
		return;
	for (size_t i = 0; i < u->targets.n; i++)
		if (step->made_pin[i])
			add_peer(&nodes, u->targets.at[i].loan.peer_id);
	if (nodes.n > 0 && !pins_discard_upload(u->request.pins, u->request.call.owner,
						cid_slice(&root->cid), nodes, u->mem, &err))
		log_err(LOG_WARN, &err, "cannot record a refused upload, so lost+found keeps it");
}

/* The size of a CAR's root is not known, so the first one takes the whole claim. */
static void spend_claim(struct upload *u, const struct root *root)
{
	const bool knows_size = !u->request.options.car && u->request.options.kind == UPLOAD_FILES;

	if (upload_claim_is_open(&u->claim) && !root->is_held && !u->status.result.replayed)
		upload_claim_spend(&u->claim, u->status.result.request_id,
				   knows_size ? root->entry.size : UINT64_MAX);
}

/* After a fault the request may have been stored, so only a refusal discards the root. */
static bool keep_root(struct upload *u, struct root *root, struct err *err)
{
	const bool needs_pin = !root->incomplete && !root->is_replay && !upload_stores_nothing(u);
	struct root_step *step = step_for(u, root);

	if (needs_pin && (!drop_surplus_targets(u, err) || !pin_on_targets(u, step, err)))
		return false;
	/* The node that was read may have dropped out, or the pin may have fetched a missing block.  A pin that was there
	 * before has fetched none. */
	root->is_pinned = needs_pin;
	if (needs_pin && upload_is_running(u) && !read_back(u, root, err))
		return false;
	if (upload_is_running(u) && !request_pin(u, root, false, err))
		return false;
	if (!upload_is_running(u)) {
		discard_root(u, root, step);
		return true;
	}
	spend_claim(u, root);
	return !u->status.result.replayed || find_replayed_pin(u, err);
}

/* A client must not take this for a failure without effect, which it would repeat. */
static bool fail_midway(struct upload *u, size_t n_pinned, bool ok, const struct err *err)
{
	const char *why = ok ? u->status.result.why : err_code_name(err->code);

	return upload_refuse(u, UPLOAD_PARTLY_DONE,
			     arena_printf(u->mem, "only the first %zu of %zu roots were pinned: %s",
					  n_pinned, u->n_roots, why));
}

bool upload_finish(struct upload *u, struct err *err)
{
	const struct upload_options *o = &u->request.options;
	const struct push_totals imported =
		u->push ? push_totals(u->push) : (struct push_totals){ 0 };
	struct upload_root *roots;

	for (size_t i = 0; i < u->n_roots && upload_is_running(u) && !o->only_hash; i++)
		if (!admit_root(u, &u->roots[i], err))
			return false;
	if (!upload_is_running(u) || !upload_settles_quota(u))
		return true;
	roots = arena_new_array(u->mem, struct upload_root, u->n_roots);
	for (size_t i = 0; i < u->n_roots; i++) {
		bool ok = o->only_hash || keep_root(u, &u->roots[i], err);

		if (!ok || !upload_is_running(u))
			return i == 0 ? ok : fail_midway(u, i, ok, err);
		roots[i] = (struct upload_root){ .entry = u->roots[i].entry,
						 .pin = u->status.result.pin,
						 .is_replay = u->status.result.replayed,
						 .imported = imported };
	}
	upload_claim_close(&u->claim);
	u->status.state = UPLOAD_DONE;
	u->status.roots = roots;
	u->status.n_roots = u->n_roots;
	return true;
}
