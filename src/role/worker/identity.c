/* identity.c -- who a node is, whether it is there, and what is known of it. */
#include <assert.h>
#include <stdio.h>

#include "base/log.h"
#include "kubo/route.h"
#include "model/heap_text.h"
#include "role/worker/node.h"

/* ---- who a node is -------------------------------------------------------------------- */

static void drop_tasks(struct node *node)
{
	FOR_EACH_TASK (t, &node->journal) {
		node_leave_turn(t);
		limits_return(node, t);
	}
	assert(room_ledger_charged(&node->room, ROOM_FETCH) == 0);
	journal_clear(&node->journal);
	map_free(&node->limits.overruns);
}

void node_deinit(struct node *node)
{
	drop_tasks(node);
	assert(node->gc.loans > 0 || room_ledger_total(&node->room) == 0);
	room_ledger_deinit(&node->room);
	turn_deinit(&node->turn);
	turn_deinit(&node->removals);
	map_free(&node->unmeasured);
	job_work_end(node->gc.work);
	inventory_free(node->inventory);
	heap_texts_free(node->addresses);
	space_clear_leftovers(node);
	sources_free(node->sources);
	map_free(&node->vouched);
	protect_reset(node);
	buf_free(&node->sync_paused_at);
	xfree(node->scrub.orders);
	xfree(node->leaving);
	read_queue_clear(&node->scrub.queue);
}

/* What was seen of the Kubo at a URL says nothing of another one there. */
static void forget_numbers(struct node *node)
{
	node->free_bytes = node->used_bytes = node->capacity_bytes = 0;
	node->measured_at = 0;
	node->compared_at = node->gc.ended_at = 0;
	node->foreign = node->surplus = node->lost = node->gc.collected = 0;
	node->logged_lost = node->verify_lost = 0;
	node->other_stores.text[0] = node->gc.error[0] = '\0';
	node->auto_gc = (struct auto_gc){ 0 };
}

/* Leaves all work of a node: what runs is broken off and nobody waits for its end. */
static void drop_work(struct node *node)
{
	struct worker *w = node->worker;

	for (struct call *call = LIST_FIRST(&w->calls); call; call = LIST_NEXT(call, running)) {
		if (call->node != node || call->kind == KUBO_ID || call->orphan)
			continue;
		call->orphan = true;
		kubo_cancel(w->options.kubo, call->id);
	}
	drop_tasks(node);
	LIST_INIT(&node->running);
	node->n_calls = node->n_fetching = node->n_patient = node->n_dials = node->n_queries = 0;
	node->n_leaving = 0;
	node->counts = (struct task_counts){ 0 };
	node->limits = (struct node_limits){ 0 };
	verify_compared(node, false, 0);
	w->owed -= node->owed;
	node->owed = 0;
	inventory_free(node->inventory);
	node->inventory = NULL;
	node->direct_pins = (struct direct_pins){ 0 };
	node->repo_op = node->gc.op = 0;
	job_work_end(TAKE(node->gc.work));
	node->gc.phase = GC_NONE;
	node->gc.is_postponed = false;
	node->protection.op = 0;
	node->sharing = (struct sharing){ 0 };
	protect_reset(node);
	node->syncing = node->subscribed = false;
	node->faults = (struct node_faults){ 0 };
	node->claim = (struct claim){ 0 };
	jobs_clear_peer(w->jobs, node->peer_no);
	node->peer_no = 0;
	node->knows_epoch = node->checked = false;
	node->epoch = 0;
	node->newest_asked_at = node->newest_cid.len = 0;
	forget_numbers(node);
	measure_drop_all(node);
	scrub_drop(&node->scrub);
	node->hash_trust = (struct hash_trust){ 0 };
	space_clear_leftovers(node);
	sources_free(TAKE(node->sources));
	node->drop_refusal = NULL;
	node->n_repairing = 0;
	node->drop_op = node->probe_op = node->empty_block_op = node->unpinned_bytes = 0;
	node->disk_full = node->drop_wanted = node->dropping = false;
}

void node_leave(struct node *node)
{
	log_info("stopped managing the node at %s", node->options.kubo.url);
	claim_abandon(node);
	drop_work(node);
	node->state = NODE_GONE;
	node->worker->n_driven--;
}

/* Of two URLs with one peer ID, the one that has won their contest has the work. */
static void retire_others(struct node *node)
{
	struct worker *w = node->worker;

	for (unsigned i = 0; i < w->n_nodes; i++) {
		struct node *other = w->nodes[i];

		if (other == node || other->peer_no == 0 ||
		    strcmp(other->peer_id, node->peer_id) != 0)
			continue;
		drop_work(other);
		other->state = NODE_DUPLICATE;
		other->down_reason[0] = '\0';
	}
}

/* The other URL that is in use for this peer, whether it answers or not; NULL: none. */
static struct node *incumbent_of(const struct node *node, const char *peer_id)
{
	const struct worker *w = node->worker;

	for (unsigned i = 0; i < w->n_nodes; i++)
		if (w->nodes[i] != node && w->nodes[i]->peer_no > 0 &&
		    strcmp(w->nodes[i]->peer_id, peer_id) == 0)
			return w->nodes[i];
	return NULL;
}

static void ignore(struct node *node, const struct node *incumbent)
{
	if (node->state != NODE_DUPLICATE) {
		node->down_reason[0] = '\0';
		node->contest.repeat_at = 0;
		node->logged_as_same = false;
	}
	if (node->peer_no > 0)
		drop_work(node);
	node->state = NODE_DUPLICATE;
	memcpy(node->peer_id, incumbent->peer_id, sizeof(node->peer_id));
}

static bool has_address(const struct node *node, const char *addr)
{
	for (size_t i = 0; i < node->addresses.n; i++)
		if (slice_eq(node->addresses.at[i], slice_str(addr)))
			return true;
	return false;
}

/* In whatever order. */
static bool same_addresses(const struct node *node, const struct kubo_node_id *who)
{
	if (node->addresses.n != who->n_addrs)
		return false;
	for (unsigned i = 0; i < who->n_addrs; i++)
		if (!has_address(node, who->addrs[i]))
			return false;
	return true;
}

static void keep_addresses(struct node *node, const struct kubo_node_id *who)
{
	heap_texts_free(node->addresses);
	node->addresses = (struct slice_list){ .at = xcalloc(who->n_addrs, sizeof(struct slice)) };
	for (unsigned i = 0; i < who->n_addrs; i++)
		node->addresses.at[node->addresses.n++] = slice_str(xstrdup(who->addrs[i]));
}

/* Kubo nodes that serve one store should know each other: copies travel between them.  Asked for
 * with each report, as neighbours come and connections break; to one that stands Kubo says yes. */
static void meet_neighbours(struct node *node)
{
	struct slice_list list;
	struct err err = { 0 };

	if (!cluster_neighbours(node->worker->options.cluster, node->peer_no, &node->met,
				node->worker->mem, &list, &err)) {
		log_err(LOG_DEBUG, &err, "cannot list the other nodes");
		return;
	}
	for (size_t i = 0; i < list.n; i++)
		if (!node_dial(node, (const char *)list.at[i].ptr, &err))
			log_err(LOG_DEBUG, &err, "cannot connect to another node");
}

/* After a restore its number and its tasks may belong to a state that the store has lost. */
static void rejoin(struct node *node)
{
	log_warn("the store was restored; the node at %s joins again and its pins are checked",
		 node->options.kubo.url);
	drop_work(node);
	node->state = NODE_UNKNOWN;
	node->heartbeat_at = 0;
}

static bool take_number(struct node *node, struct err *err)
{
	struct worker *w = node->worker;

	if (!cluster_join(w->options.cluster, slice_str(node->peer_id), &node->peer_no, err))
		return false;
	for (unsigned i = 0; i < w->n_nodes; i++)
		if (w->nodes[i]->peer_no == node->peer_no &&
		    strcmp(w->nodes[i]->peer_id, node->peer_id) != 0)
			rejoin(w->nodes[i]);
	return true;
}

static bool join(struct node *node, const char *peer_id, struct err *err)
{
	struct worker *w = node->worker;

	if (node->peer_no > 0 && strcmp(node->peer_id, peer_id) == 0)
		return true;
	if (node->peer_no > 0)
		log_warn("the peer id at %s changed to %s from %s", node->options.kubo.url, peer_id,
			 node->peer_id);
	if (node->peer_no > 0) {
		node->replaces = node->peer_no;
		drop_work(node);
		node->state = NODE_UNKNOWN; /* it is greeted as a new one */
	}
	snprintf(node->peer_id, sizeof(node->peer_id), "%s", peer_id);
	if (!take_number(node, err) ||
	    !cluster_introduce(w->options.cluster, node->peer_no, node->options.zone,
			       node->options.tags, err)) {
		node->peer_no = 0;
		return false;
	}
	return true;
}

static bool node_up(struct node *node, const struct kubo_node_id *who, struct err *err)
{
	struct worker *w = node->worker;
	struct node *incumbent = incumbent_of(node, who->peer_id);
	bool was_up, won;

	if (incumbent) {
		ignore(node, incumbent);
		if (!contest_step(node, incumbent, &won, err))
			return false;
		if (!won)
			return true;
	}
	if (!join(node, who->peer_id, err))
		return false;
	node->route = route_of(who->peer_id, who->ip);
	was_up = node->state == NODE_UP;
	retire_others(node);
	if (!node->subscribed) {
		if (!bus_subscribe(w->options.bus, BUS_PIN_ASSIGN, node->peer_no, worker_knock, w,
				   err) ||
		    !bus_subscribe(w->options.bus, BUS_PIN_CONFIRM, node->peer_no, worker_knock, w,
				   err))
			return false;
		node->subscribed = true;
	}
	node->last_seen = clock_wall_us(w->options.clock);
	node->down_reason[0] = '\0';
	node->state = NODE_UP;
	node->troubled = false;
	if (!same_addresses(node, who)) { /* soon after a start it knows local ones alone */
		keep_addresses(node, who);
		node->news = true;
	}
	if (was_up)
		return true;
	snprintf(node->agent, sizeof(node->agent), "%s", who->agent);
	node->news = true;
	node->syncing = true;
	sync_rewind(node);
	node->compare_at = 0;
	claim_restart_watch(node);
	recent_forget(&node->scrub.queue, NULL); /* its repository may have been replaced */
	log_info("node %u is up: %s at %s", node->peer_no, who->peer_id, node->options.kubo.url);
	node->limits.full_at = node->limits.full_for_us = 0;
	node->protection.cp_refused = false;
	if (!node_gc_holds(node))
		protect_reset(node);
	node_revive(node);
	return true;
}

static void node_down(struct node *node, const char *reason)
{
	if (node->state != NODE_DOWN) {
		log_warn("%s is down: %s", node->options.kubo.url, reason);
		node->news = node->peer_no > 0;
		scrub_note_outage(&node->scrub);
	}
	/* A URL that was never in use is listed as unreached from now on. */
	if (node->state == NODE_DUPLICATE && node->last_seen == 0)
		node->peer_id[0] = '\0';
	node->state = NODE_DOWN;
	snprintf(node->down_reason, sizeof(node->down_reason), "%s", reason);
}

/* ---- signs of life ----------------------------------------------------------------------- */

static bool ask(struct node *node, enum kubo_kind kind, uint64_t *op, struct err *err)
{
	return node_call(node,
			 (struct kubo_op){ .kind = kind,
					   .timeout_us =
						   node->worker->policy.heartbeat_timeout_us },
			 op, err);
}

bool node_heartbeat(struct node *node, int64_t now, struct err *err)
{
	if (now < node->heartbeat_at || node->id_op)
		return true;
	node->heartbeat_at = now + node->worker->policy.heartbeat_us;
	return ask(node, KUBO_ID, &node->id_op, err) && node_measure(node, err);
}

bool node_measure(struct node *node, struct err *err)
{
	if (node->repo_op)
		return true;
	limits_measuring(node);
	node->repo_asked_at = node_wall_us(node);
	return ask(node, KUBO_REPO_STAT, &node->repo_op, err);
}

/* A server refuses times from the future, which a clock that was ahead leaves behind.  Such a time is
 * corrected once, because one that followed the clock would keep a dead node alive. */
static int64_t not_after_now(const struct node *node, int64_t *at_us)
{
	int64_t now = node_wall_us(node);

	if (*at_us > now)
		*at_us = now;
	return *at_us;
}

bool node_tell_health(struct node *node, int64_t now, struct err *err)
{
	struct worker *w = node->worker;
	struct peer_report report;
	struct peer_reply reply;

	if (node->peer_no == 0 || node->state == NODE_DUPLICATE ||
	    (!node->news && now < node->report_at))
		return true;
	report = (struct peer_report){
		.peer_no = node->peer_no,
		.addresses = node->addresses,
		.url = slice_str(node->options.kubo.url),
		.agent = slice_str(node->agent),
		.down_reason = slice_str(node->down_reason),
		.free_bytes = node_cannot_write(node) ? 0 : node->free_bytes,
		.used_bytes = node->used_bytes,
		.capacity_bytes = node->capacity_bytes,
		.measured_at = not_after_now(node, &node->measured_at),
		.last_seen = not_after_now(node, &node->last_seen),
		.compared_at = not_after_now(node, &node->compared_at),
		.checked_epoch = node->checked ? node->epoch : 0,
		.newest_cid = cid_slice(&node->newest_cid),
		.newest_asked_at = node->newest_asked_at,
		.scrub = node->scrub.loaded && node->scrub.changed ? &node->scrub.state : NULL,
		.wants_scrub = !node->scrub.loaded,
		.collected = node->collected,
		.unpinned = node->auto_gc.has_unpinned,
		.leftovers = node->leftovers,
		.n_leftovers = node->n_leftovers,
		.peers_mem =
			sources_need_peers(node->sources) || node->sharing.phase == SHARING_LISTING
				? w->mem
				: NULL,
	};
	if (!cluster_report(w->options.cluster, &report, &reply, err))
		return false;
	if (reply.outdated || (node->knows_epoch && reply.epoch != node->epoch)) {
		rejoin(node);
		return true;
	}
	if (!node->knows_epoch) {
		node->knows_epoch = true;
		node->epoch = reply.epoch;
		if (node->epoch > 0)
			node->compare_at = 0;
	}
	node->newest_asked_at = node->newest_cid.len = 0;
	if (!node->scrub.loaded && !node->scrub.state.running)
		node->scrub.state = reply.scrub;
	if (!node->scrub.loaded) {
		node->scrub.state.has_corrupt |= reply.scrub.has_corrupt;
		node->scrub.state.corrupt_blocks = reply.scrub.corrupt_blocks;
		node->scrub.state.corrupt_present = reply.scrub.corrupt_present;
		node->scrub.state.unhashed_at = reply.scrub.unhashed_at;
		node->faults.suspected |= reply.scrub.failing_tests & (TEST_BIT(SELF_TESTS) - 1);
		gc_restore_failure(node, reply.scrub.gc_error);
	}
	node->scrub.loaded = true;
	node->scrub.changed = false;
	if (sources_need_peers(node->sources))
		sources_set_peers(node->sources, reply.peers, reply.n_peers);
	sharing_take_peers(node, &reply);
	space_clear_leftovers(node);
	node->max_fetches = reply.max_fetches;
	node->news = false;
	node->report_at = now + w->policy.report_us;
	if (node->state == NODE_UP)
		meet_neighbours(node);
	return !report.wants_scrub || hash_trust_ask(node, err);
}

static void note_repo(struct node *node, const struct kubo_repo *repo)
{
	bool first = node->capacity_bytes == 0;
	const bool was_full = node->free_bytes == 0;

	inventory_see_size(node, repo->used_bytes);
	node->used_bytes = repo->used_bytes;
	node->capacity_bytes = repo->max_bytes;
	node->measured_at = node->repo_asked_at;
	node->free_bytes =
		repo->max_bytes > repo->used_bytes ? repo->max_bytes - repo->used_bytes : 0;
	node->news |= first || was_full != (node->free_bytes == 0);
	limits_measured(node);
}

static void report_measurement(struct node *node, const struct kubo_done *done)
{
	const struct job_run run = { .job = JOB_COMMAND,
				     .peer = node->peer_no,
				     .subject = SLICE_LIT("repo/stat") };

	if (done->outcome == KUBO_OK)
		jobs_clear(node->worker->jobs, run);
	else if (node->state == NODE_UP)
		jobs_fail(node->worker->jobs, run, done->text);
}

static bool take_repo_stat(struct node *node, const struct kubo_done *done, struct err *err)
{
	report_measurement(node, done);
	if (done->outcome == KUBO_OK) {
		node->used_at = node_mono_us(node) - done->took_us;
		note_repo(node, &done->repo);
	}
	if (done->id == node->gc.op)
		return gc_done(node, done, err);
	node->repo_op = 0;
	return true;
}

static bool take_id(struct node *node, const struct kubo_done *done, struct err *err)
{
	struct err old;

	assert(done->kind == KUBO_ID);
	node->id_op = 0;
	if (node->state == NODE_GONE)
		return true;
	if (done->outcome != KUBO_OK)
		node_down(node, done->text);
	else if (!kubo_check_agent(done->who.agent, !node->worker->policy.take_adopted, &old))
		node_down(node, old.text);
	else
		return node_up(node, &done->who, err) && hash_trust_ask(node, err);
	return true;
}

bool node_answered(struct node *node, const struct kubo_done *done, struct err *err)
{
	if (done->id == node->claim.op)
		return claim_done(node, done, err);
	if (done->id == node->direct_pins.op)
		direct_pins_take(node, done);
	else if (done->id == node->protection.op)
		protect_done(node, done);
	else if (done->id == node->empty_block_op)
		node->empty_block_op = 0;
	else if (done->id == node->sharing.op)
		return sharing_written(node, done, err);
	else if (done->kind == KUBO_REPO_VERIFY)
		repair_dropped(node, done);
	else if (done->kind == KUBO_SELF_TEST)
		faults_done(node, done);
	else if (done->kind == KUBO_BLOCK_PUT)
		space_probed(node, done);
	else if (done->kind == KUBO_SWARM_CONNECT)
		node->n_dials--;
	else if (done->kind == KUBO_HASH_ON_READ || done->kind == KUBO_PROCESS)
		return hash_trust_done(node, done, err);
	else if (done->kind == KUBO_PIN_LIST)
		return inventory_take(node, done, err);
	else if (done->kind == KUBO_DAG_STAT || done->kind == KUBO_BLOCK_STAT)
		return measure_done(node, done, err);
	else if (done->kind == KUBO_DAG_EXPORT || done->kind == KUBO_PIN_LS)
		return scrub_done(node, done, err);
	else if (done->kind == KUBO_REPO_STAT)
		return take_repo_stat(node, done, err);
	else if (done->kind == KUBO_REPO_GC)
		return gc_done(node, done, err);
	else
		return take_id(node, done, err);
	return true;
}
