#include "role/worker/worker.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "role/worker/node.h"

#define TAKE_MAX        256               /* assignments taken at once */
#define OWN_CALLS       10                /* signs of life, lists and a collection: on one node */
#define RESULTS_MAX     256               /* of Kubo calls, before the nodes have their turn */
#define QUICK_FETCH_US  (200 * US_PER_MS) /* an earlier report comes with the end of its fetch */
#define RESOLVE_LOOK_US (20 * US_PER_MS)  /* between two looks at names being looked up */
#define RELEASE_US      (2 * US_PER_S)    /* that a stop waits for the nodes */

/* ---- calls ------------------------------------------------------------------------- */

static void advanced(void *ctx, struct kubo_progress progress)
{
	const struct call *call = ctx;

	if (call->orphan || !call->task || call->task->step != TASK_FETCHING)
		return;
	limits_advance(call->node, call->task, progress);
	task_tell(call->node, call->task, EVENT(PROGRESS, .progress = progress));
	if (call->task->fetch.seen_at - call->task->call.started_at > QUICK_FETCH_US)
		kubo_wake(call->node->worker->options.kubo);
}

bool node_call_for(struct call purpose, struct kubo_op op, uint64_t *id, struct err *err)
{
	struct worker *w = purpose.node->worker;
	struct call *call = xmalloc(sizeof(*call));

	*call = purpose;
	call->kind = op.kind;
	op.node = purpose.node->index;
	op.ctx = call;
	op.advanced = advanced;
	if (!kubo_start(w->options.kubo, &op, id, err)) {
		xfree(call);
		*id = 0;
		return false;
	}
	call->id = *id;
	LIST_INSERT_HEAD(&w->calls, call, running);
	return true;
}

bool node_dial(struct node *node, const char *addr, struct err *err)
{
	uint64_t op;

	if (node->n_dials >= node->worker->policy.max_dials)
		return err_set(err, ERR_EXHAUSTED,
			       "the worker is already connecting to too many origin addresses");
	if (!node_call(node, (struct kubo_op){ .kind = KUBO_SWARM_CONNECT, .addr = addr }, &op,
		       err))
		return false;
	node->n_dials++;
	return true;
}

/* ---- making ------------------------------------------------------------------------ */

/* Begins to drive the node; its texts are kept already.  The lock is held, if others know the
 * worker yet. */
static bool add_node(struct worker *w, const struct worker_node_options *options, struct err *err)
{
	struct kubo_node kubo = options->kubo;
	struct node *node;
	unsigned index;

	/* All that may ever run: nothing waits for what takes longer. */
	if (kubo.max_connections == 0)
		kubo.max_connections = slots_of(WORKER_FETCHES_MAX, true) + w->policy.max_patient +
				       2 * CALLS_MAX + w->policy.max_dials + OWN_CALLS +
				       MEASURE_CALLS + SCRUB_READERS + REPAIR_CALLS;
	if (!kubo_add_node(w->options.kubo, &kubo, &index, err))
		return false;
	node = xcalloc(1, sizeof(*node));
	*node = (struct node){ .worker = w, .options = *options, .index = index };
	LIST_INIT(&node->running);
	room_ledger_init(&node->room);
	holders_note(&node->holders, slice_str(w->store_id));
	node->journal.salt = rand_u64(w->options.rand);
	turn_init(&node->turn, owner_bound, &w->bounds);
	turn_init(&node->removals, NULL, NULL);
	read_queue_init(&node->scrub.queue, node->journal.salt);
	w->nodes = xrealloc(w->nodes, (w->n_nodes + 1) * sizeof(w->nodes[0]));
	w->nodes[w->n_nodes++] = node;
	w->n_driven++;
	return true;
}

static const char *keep_text(struct arena *mem, const char *text)
{
	return text ? arena_printf(mem, "%s", text) : NULL;
}

static struct worker_node_options keep_options(struct arena *mem,
					       const struct worker_node_options *o)
{
	return (struct worker_node_options){
		.is_found = o->is_found,
		.kubo = { .url = keep_text(mem, o->kubo.url),
			  .auth = o->kubo.auth,
			  .secret = keep_text(mem, o->kubo.secret),
			  .ca_file = keep_text(mem, o->kubo.ca_file),
			  .max_connections = o->kubo.max_connections,
			  .gateway_url = keep_text(mem, o->kubo.gateway_url) },
		.zone = arena_copy(mem, o->zone),
		.tags = slice_list_copy(mem, o->tags),
	};
}

bool worker_new(const struct worker_options *options, struct worker **out, struct err *err)
{
	struct worker *w = xcalloc(1, sizeof(*w));

	w->options = *options;
	w->policy = *options->policy;
	w->deny_changes = UINT64_MAX; /* not known yet: each fetch asks */
	w->mem = arena_new();
	w->kept = arena_new();
	w->resolver = resolver_new();
	w->jobs = jobs_new(options->clock);
	w->bounds = (struct fetch_bounds){ .cluster = options->cluster,
					   .clock = options->clock,
					   .most = options->policy->max_owner_fetches };
	LIST_INIT(&w->calls);
	TAILQ_INIT(&w->questions);
	pthread_mutex_init(&w->lock, NULL);
	snprintf(w->pin_name, sizeof(w->pin_name), "pinfold/%s", options->store_id);
	w->store_id = strchr(w->pin_name, '/') + 1;
	for (unsigned i = 0; i < options->n_nodes; i++) {
		struct worker_node_options kept = keep_options(w->kept, &options->nodes[i]);

		if (!add_node(w, &kept, err)) {
			worker_free(w);
			return false;
		}
	}
	*out = w;
	return true;
}

void worker_add_node(struct worker *w, const struct worker_node_options *node)
{
	pthread_mutex_lock(&w->lock);
	w->added = xrealloc(w->added, (w->n_added + 1) * sizeof(w->added[0]));
	w->added[w->n_added++] = keep_options(w->kept, node);
	pthread_mutex_unlock(&w->lock);
	worker_knock(w);
}

/* Begins with the nodes that were ordered since.  All under one lock: who drops a node finds it
 * either among these or among those that are driven. */
static void take_added(struct worker *w)
{
	pthread_mutex_lock(&w->lock);
	for (unsigned i = 0; i < w->n_added; i++) {
		struct err err = { 0 };

		if (!add_node(w, &w->added[i], &err))
			log_err(LOG_ERROR, &err, "cannot add a node");
	}
	w->n_added = 0;
	pthread_mutex_unlock(&w->lock);
}

void worker_drop_node(struct worker *w, struct slice url)
{
	unsigned kept = 0;

	pthread_mutex_lock(&w->lock);
	for (unsigned i = 0; i < w->n_added; i++)
		if (!slice_eq_str(url, w->added[i].kubo.url))
			w->added[kept++] = w->added[i];
	w->n_added = kept;
	for (unsigned i = 0; i < w->n_nodes; i++) {
		struct node *node = w->nodes[i];

		if (!slice_eq_str(url, node->options.kubo.url))
			continue;
		node->dropped = true;
		node->shown =
			(struct worker_node){ .state = NODE_GONE, .failed = node->shown.failed };
	}
	pthread_mutex_unlock(&w->lock);
	worker_knock(w);
}

static void leave_dropped(struct worker *w)
{
	pthread_mutex_lock(&w->lock);
	for (unsigned i = 0; i < w->n_nodes; i++)
		if (w->nodes[i]->dropped && w->nodes[i]->state != NODE_GONE)
			node_leave(w->nodes[i]);
	pthread_mutex_unlock(&w->lock);
}

void worker_free(struct worker *w)
{
	if (!w)
		return;
	kubo_free(w->options.kubo);
	resolver_free(w->resolver);
	jobs_free(w->jobs);
	map_free(&w->paused_owners);
	while (!LIST_EMPTY(&w->calls)) {
		struct call *call = LIST_FIRST(&w->calls);

		LIST_REMOVE(call, running);
		xfree(call->query);
		xfree(call);
	}
	for (unsigned i = 0; i < w->n_nodes; i++) {
		node_deinit(w->nodes[i]);
		uploaded_free(&w->nodes[i]->uploaded);
		map_free(&w->nodes[i]->pin_locks);
		xfree(w->nodes[i]);
	}
	xfree(w->nodes);
	xfree(w->fetches);
	xfree(w->added);
	arena_free(w->kept);
	arena_free(w->mem);
	pthread_mutex_destroy(&w->lock);
	xfree(w);
}

struct jobs *worker_jobs(struct worker *w)
{
	return w->jobs;
}

void worker_knock(void *w)
{
	kubo_wake(((struct worker *)w)->options.kubo);
}

/* ---- assignments --------------------------------------------------------------------------- */

static void take_assignment(void *ctx, const struct bus_msg *msg)
{
	struct node *node = ctx;

	if (msg->copy.desired &&
	    past_removals_supersede(&node->worker->removed, node->peer_no, msg->cid, msg->copy.gen,
				    node_mono_us(node)))
		return;
	node_assign(node, msg, 0);
}

static bool take_assignments(struct node *node, int64_t *due_us, struct err *err)
{
	struct worker *w = node->worker;
	size_t n;

	if (!node->subscribed)
		return true;
	/* What can be done without makes room for what is new: the store brings it back. */
	while (node->journal.tasks.n >= 2 * w->policy.journal_max && node_evict(node))
		continue;
	if (node->journal.tasks.n >= 2 * w->policy.journal_max)
		return true;
	if (bus_overflowed(w->options.bus, BUS_PIN_ASSIGN, node->peer_no)) {
		node->syncing = true;
		sync_rewind(node);
		node->news |= node->knows_epoch; /* the server may be back with a restored store */
	}
	if (!bus_take(w->options.bus, BUS_PIN_ASSIGN, node->peer_no, TAKE_MAX, take_assignment,
		      node, &n, err))
		return false;
	if (n == TAKE_MAX)
		sooner(due_us, node_mono_us(node));
	return true;
}

/* ---- a step ------------------------------------------------------------------------------------
 */

static bool finish(struct worker *w, const struct kubo_done *done, struct err *err)
{
	struct call *call = done->ctx;
	const struct call ended = *call;

	if (!done->more) {
		pin_lock_release(call->node, call->pin_lock);
		LIST_REMOVE(call, running);
		xfree(call);
	}
	assert(ended.node->worker == w);
	if (!ended.orphan)
		faults_see(ended.node, done);
	if (ended.newcomer)
		return contest_take(ended.newcomer, ended.node, ended.sampled, done, err);
	if (ended.query) {
		bool ok = ended.orphan || confirm_probed(ended.node, ended.query, done, err);

		xfree(ended.query);
		return ok;
	}
	if (ended.orphan)
		return true;
	if (ended.task)
		return node_done(ended.node, ended.task, done, err);
	return node_answered(ended.node, done, err);
}

static void show(struct worker *w)
{
	pthread_mutex_lock(&w->lock);
	w->n_fetches = 0;
	for (unsigned i = 0; i < w->n_nodes; i++) {
		struct node *node = w->nodes[i];
		struct worker_node *s = &node->shown;

		node_show_fetches(node);
		if (node->dropped) {
			*s = (struct worker_node){ .state = NODE_GONE, .failed = node->failed };
			continue;
		}

		*s = (struct worker_node){
			.state = node->state,
			.peer_no = node->peer_no,
			.queued = node->turn.n_fresh + node->removals.n_fresh,
			.retrying = node->turn.n_retries + node->removals.n_retries,
			.active = node->n_calls + node->n_confirming + (unsigned)node->n_leaving,
			.patient = node->n_patient,
			.pinned = node->pinned,
			.unpinned = node->unpinned,
			.failed = node->failed,
			.lost = node->lost,
			.foreign = node->foreign,
			.surplus = node->surplus,
			.compared_at = node->compared_at,
			.free_bytes = node->free_bytes,
			.used_bytes = node->used_bytes,
			.gc = node->gc.phase,
			.gc_at = node->gc.ended_at,
			.gc_collected = node->gc.collected,
			.gc_verdict = node->auto_gc.verdict,
			.gc_failed = node->gc.failed,
			.gc_postponed = node->gc.is_postponed,
			.verification = node->verification,
			.scrubbed = node->scrub.counts,
			.corrupt_blocks = node->scrub.state.corrupt_blocks,
			.damaged = node->counts.damaged,
			.missing = node->counts.missing,
			.disk_full = node->disk_full,
			.cannot_write = node_cannot_write(node),
			.is_faulty = node->faults.failing != 0,
			.other_stores = node->other_stores,
			.replaces = node->replaces,
			.has_read_claim = node->claim.has_run,
			.unpinned_bytes = node->unpinned_bytes,
		};
		node->shown_route = node->route;
		faults_publish(node);
		if (node->verify_ordered)
			s->verification = (struct verification){ .state = VERIFY_QUEUED,
								 .deep = node->deep_ordered };
		snprintf(s->peer_id, sizeof(s->peer_id), "%s", node->peer_id);
		memcpy(s->gc_error, node->gc.error, sizeof(s->gc_error));
		snprintf(s->url, sizeof(s->url), "%s", node->options.kubo.url);
		snprintf(s->down_reason, sizeof(s->down_reason), "%s", node->down_reason);
	}
	pthread_mutex_unlock(&w->lock);
}

/* What goes wrong keeps nothing else from its turn; the first such is what the step tells. */
static void expect(bool done, bool *ok, struct err *err, const struct err *why)
{
	if (done)
		return;
	if (*ok)
		*err = *why;
	else if (strcmp(why->text, err->text) != 0) /* an outage fails every part alike */
		log_err(LOG_WARN, why, "a worker step failed");
	*ok = false;
}

/* A report that cannot be written is tried again soon, not at each step. */
static bool tell_health(struct node *node, int64_t now, struct err *err)
{
	if (node_tell_health(node, now, err))
		return true;
	node->news = false;
	node->report_at = now + node->worker->policy.heartbeat_us;
	return false;
}

static bool compare(struct node *node, int64_t now, int64_t *due_us, struct err *err)
{
	if (node->state == NODE_UP && inventory_is_due(node, now) && !inventory_start(node, err))
		return false;
	return inventory_step(node, due_us, err);
}

/* No part waits for another that fails: while the store takes no writes, as on a full disk, the
 * node collects and ends what runs. */
static bool step_node(struct node *node, int64_t *due_us, struct err *err)
{
	int64_t now = node_mono_us(node);
	bool ok = true;
	struct err why;

	if (node->state == NODE_GONE)
		return true;
	expect(node_heartbeat(node, now, &why), &ok, err, &why);
	expect(space_step(node, due_us, &why), &ok, err, &why);
	expect(faults_step(node, due_us, &why), &ok, err, &why);
	expect(limits_step(node, due_us, &why), &ok, err, &why);
	expect(tell_health(node, now, &why), &ok, err, &why);
	expect(take_assignments(node, due_us, &why), &ok, err, &why);
	expect(sync_step(node, due_us, &why), &ok, err, &why);
	sooner(due_us, node_judge_tasks(node));
	expect(hash_trust_step(node, &why), &ok, err, &why);
	expect(uploaded_step(node, due_us, &why), &ok, err, &why);
	verify_step(node);
	/* Slots are taken away before they are given. */
	expect(compare(node, now, due_us, &why), &ok, err, &why);
	expect(protect_step(node, due_us, &why), &ok, err, &why);
	expect(gc_step(node, due_us, &why), &ok, err, &why);
	expect(node_watch(node, due_us, &why), &ok, err, &why);
	expect(confirm_step(node, due_us, &why), &ok, err, &why);
	expect(sharing_step(node, due_us, &why), &ok, err, &why);
	expect(direct_pins_step(node, &why), &ok, err, &why);
	expect(node_carry(node, &why), &ok, err, &why);
	expect(measure_step(node, &why), &ok, err, &why);
	expect(scrub_step(node, due_us, &why), &ok, err, &why);
	expect(sources_step(node, due_us, &why), &ok, err, &why);
	expect(repair_step(node, due_us, &why), &ok, err, &why);
	expect(claim_step(node, due_us, &why), &ok, err, &why);
	verify_step(node);
	if (node->verification.state == VERIFY_CHECKING && !node->inventory && ok)
		*due_us = now;
	if (!node->id_op)
		sooner(due_us, node->heartbeat_at);
	if (node->peer_no > 0)
		sooner(due_us, node->report_at);
	sooner(due_us, node_begin_due(node));
	return ok;
}

bool worker_step(struct worker *w, int64_t until_us, int64_t *due_us, struct err *err)
{
	struct kubo_done done;
	struct err why = { 0 };
	int64_t until = until_us;
	bool ok = true;
	unsigned n = 0;

	arena_reset(w->mem);
	w->bounds.silent = false;
	*due_us = clock_mono_us(w->options.clock) + w->policy.heartbeat_us;
	while (n < RESULTS_MAX && kubo_next(w->options.kubo, until, &done)) {
		expect(finish(w, &done, &why), &ok, err, &why);
		until = 0;
		n++;
		if (done.more) /* a part of a long list: others have their turn before the next */
			n = RESULTS_MAX;
	}
	if (n == RESULTS_MAX)
		*due_us = 0; /* there may be more */
	for (unsigned i = 0; i < w->n_nodes; i++)
		expect(node_look_last(w->nodes[i], &why), &ok, err, &why);
	take_added(w);
	leave_dropped(w);
	if (resolver_take(w->resolver, worker_dial_found, w) > 0)
		sooner(due_us, clock_mono_us(w->options.clock) + RESOLVE_LOOK_US);
	expect(worker_watch_deny_list(w, &why), &ok, err, &why);
	sooner(due_us, w->deny_at);
	deliveries_step(w);
	for (unsigned i = 0; i < w->n_nodes; i++)
		expect(step_node(w->nodes[i], due_us, &why), &ok, err, &why);
	show(w);
	return ok;
}

static bool release_claims(struct worker *w)
{
	bool is_busy = false;

	for (unsigned i = 0; i < w->n_nodes; i++)
		is_busy |= claim_release(w->nodes[i]);
	return is_busy;
}

void worker_stop(struct worker *w)
{
	const int64_t until_us = clock_mono_us(w->options.clock) + RELEASE_US;
	struct kubo_done done;
	struct err err;

	for (struct call *call = LIST_FIRST(&w->calls); call; call = LIST_NEXT(call, running)) {
		call->orphan = call->id != call->node->claim.op;
		call->newcomer = NULL;
		if (call->orphan)
			kubo_cancel(w->options.kubo, call->id);
	}
	while (clock_mono_us(w->options.clock) < until_us && release_claims(w)) {
		if (kubo_next(w->options.kubo, until_us, &done) && !finish(w, &done, &err)) {
			log_err(LOG_WARN, &err, "cannot record the stop on the nodes");
			return;
		}
	}
}

unsigned worker_node_count(struct worker *w)
{
	LOCKED(&w->lock);

	return w->n_nodes;
}

bool worker_node_at(struct worker *w, unsigned i, struct worker_node *out)
{
	LOCKED(&w->lock);

	if (i < w->n_nodes)
		*out = w->nodes[i]->shown;
	return i < w->n_nodes;
}

struct node *worker_find(const struct worker *w, uint32_t peer_no)
{
	for (unsigned i = 0; i < w->n_nodes && peer_no > 0; i++)
		if (w->nodes[i]->shown.peer_no == peer_no)
			return w->nodes[i];
	return NULL;
}

struct node *worker_find_up(const struct worker *w, uint32_t peer_no)
{
	struct node *node = worker_find(w, peer_no);

	return node && node->shown.state == NODE_UP ? node : NULL;
}

bool worker_node_of(struct worker *w, uint32_t peer_no, struct worker_node *out)
{
	LOCKED(&w->lock);
	const struct node *node = worker_find(w, peer_no);

	if (node)
		*out = node->shown;
	return node != NULL;
}

static struct kubo_node kubo_of(const struct node *node)
{
	struct kubo_node kubo = node->options.kubo;

	kubo.route = node->shown_route;
	return kubo;
}

bool worker_kubo_of(struct worker *w, uint32_t peer_no, struct kubo_node *out)
{
	LOCKED(&w->lock);
	const struct node *node = worker_find(w, peer_no);

	if (node)
		*out = kubo_of(node);
	return node != NULL;
}

bool worker_lend(struct worker *w, uint32_t peer_no, struct worker_loan *out)
{
	LOCKED(&w->lock);
	struct node *node = worker_find_up(w, peer_no);

	*out = (struct worker_loan){ 0 };
	if (!node || node->shown.gc != GC_NONE || node->shown.cannot_write)
		return false;
	*out = (struct worker_loan){ .kubo = kubo_of(node), .pin_name = w->pin_name, .node = node };
	atomic_fetch_add(&node->gc.loans, 1);
	return true;
}

void worker_return(struct worker_loan *loan)
{
	if (loan->node) {
		uploaded_end(loan);
		room_charge_set(&loan->node->room, &loan->charge, (struct room_charge){ 0 });
		atomic_fetch_sub(&loan->node->gc.loans, 1);
		worker_knock(loan->node->worker);
	}
	*loan = (struct worker_loan){ 0 };
}

bool worker_charge_upload(struct worker_loan *loan, uint64_t bytes)
{
	return room_charge_upload(&loan->node->room, &loan->charge, bytes);
}

bool worker_note_sent(struct worker_loan *loan, uint64_t bytes)
{
	const enum room_spent spent =
		loan->node ? room_charge_spend(&loan->node->room, &loan->charge, bytes)
			   : SPENT_WITHIN;

	if (spent == SPENT_MUCH)
		worker_knock(loan->node->worker);
	return spent != SPENT_TOO_MUCH;
}

enum worker_gc worker_order_gc(struct worker *w, uint32_t peer_no, bool force)
{
	LOCKED(&w->lock);

	if (!worker_find_up(w, peer_no))
		return WORKER_GC_NO_PEER;
	if (worker_find_up(w, w->gc_peer)) /* an order is about to be taken */
		return WORKER_GC_BUSY;
	for (unsigned i = 0; i < w->n_nodes; i++)
		if (w->nodes[i]->shown.gc != GC_NONE && w->nodes[i]->shown.state == NODE_UP)
			return WORKER_GC_BUSY;
	w->gc_peer = peer_no;
	w->gc_force = force;
	worker_knock(w);
	return WORKER_GC_ORDERED;
}

struct worker_fetch *worker_fetches(struct worker *w, struct arena *mem, size_t *n)
{
	LOCKED(&w->lock);
	struct worker_fetch *all = arena_new_array(mem, struct worker_fetch, w->n_fetches);

	for (*n = 0; *n < w->n_fetches; ++*n)
		all[*n] = w->fetches[*n];
	return all;
}

bool worker_progress(struct worker *w, uint32_t peer_no, struct slice cid,
		     struct kubo_progress *out)
{
	LOCKED(&w->lock);

	for (unsigned i = 0; i < w->n_fetches; i++) {
		if (w->fetches[i].peer_no == peer_no &&
		    slice_eq(cid_slice(&w->fetches[i].cid), cid)) {
			*out = w->fetches[i].progress;
			return true;
		}
	}
	return false;
}
