#include "role/worker/limits.h"

#include "base/log.h"
#include "role/worker/fetch_room.h"
#include "role/worker/node.h"

#define REPORT_US       (600 * US_PER_MS) /* Kubo reports the progress of a fetch within this time */
#define BLOCK_BYTES_MAX (UINT64_C(2) << 20)
#define MEASURE_US      US_PER_S   /* between measurements of a node that is half full and grows */
#define ALLOWANCE_US    US_PER_MIN /* a running fetch asks again after this time */
#define RESUMES_MAX     256        /* in one check of the limited tasks */
#define ASKS_MAX        32         /* for allowances, in one check */
#define REFUSALS_MAX    2          /* of those */

/* ---- room ---- */

static bool is_online_fetch(const struct task *t)
{
	return t->step == TASK_FETCHING && t->fetch.limit == FETCH_LIMIT_NONE;
}

static struct room_fetch room_fetch_of(const struct task *t)
{
	return (struct room_fetch){ .before = partial_wants_dag(t) ? t->partial.facts
								   : (struct copy_partial){ 0 },
				    .walked = t->op ? partial_walked(t) : 0,
				    .was_held = copy_was_held(&t->copy) };
}

static uint64_t most_used(const struct node *node)
{
	return node->used_bytes + (node->limits.walked - node->limits.measured);
}

/* Walks also count blocks that the node had, so only a measurement shows that it is full.  If that is late or
 * fails, the walks must stop the fetches at the margin, because nothing else would. */
static uint64_t assumed_used(const struct node *node)
{
	const struct node_room at_most = { .capacity = node->capacity_bytes,
					   .used = most_used(node) };
	const int64_t since = node->limits.unanswered_since;
	const bool is_late = since != 0 && node_mono_us(node) - since >= REPORT_US;

	return is_late && room_is_overdrawn(at_most) ? at_most.used : node->used_bytes;
}

static struct node_room room_of(const struct node *node)
{
	return (struct node_room){ .capacity = node->capacity_bytes,
				   .used = assumed_used(node),
				   .reserved = room_ledger_total(&node->room),
				   .full_at = node->limits.full_at };
}

/* For what can wait until the next measurement. */
static struct node_room least_room_of(const struct node *node)
{
	return (struct node_room){ .capacity = node->capacity_bytes,
				   .used = most_used(node),
				   .reserved = room_ledger_total(&node->room) };
}

void limits_charge(struct node *node, struct task *t)
{
	const struct room_fetch fetch = room_fetch_of(t);
	const uint64_t bytes = is_online_fetch(t) ? room_lacked(&fetch) : 0;

	if (bytes != t->charge.bytes)
		room_charge_set(&node->room, &t->charge, (struct room_charge){ ROOM_FETCH, bytes });
}

void limits_return(struct node *node, struct task *t)
{
	if (t->charge.bytes > 0)
		room_charge_set(&node->room, &t->charge, (struct room_charge){ 0 });
}

static void take_balance(struct node *node)
{
	const struct node_room room = { .capacity = node->capacity_bytes, .used = most_used(node) };
	const uint64_t written =
		room_ledger_balance(&node->room, room_left(room), room_is_overdrawn(room_of(node)));

	node->limits.walked += written;
}

static bool may_have_filled(const struct node *node)
{
	return node->capacity_bytes > 0 && node->limits.walked > node->limits.measured &&
	       most_used(node) >= node->capacity_bytes;
}

/* Kubo's other users fill the node too, and this worker sees their bytes only in a measurement. */
static bool needs_measuring(const struct node *node)
{
	const uint64_t unmeasured = node->limits.walked - node->limits.measured;
	uint64_t taken;

	if (node->measured_at == 0)
		return true;
	if (node->capacity_bytes == 0 || unmeasured == 0)
		return false;
	taken = most_used(node) + room_ledger_charged(&node->room, ROOM_UPLOAD);
	if (taken + unmeasured >= node->capacity_bytes)
		return true;
	return taken > node->capacity_bytes / 2 && node_mono_us(node) - node->used_at >= MEASURE_US;
}

int64_t limits_next_start(const struct node *node)
{
	const struct node_room room = least_room_of(node);
	int64_t first_report = INT64_MAX, now;
	unsigned n_unreported = 0;

	if (may_have_filled(node) && node->repo_op)
		return INT64_MAX;
	if (room_takes_another(room, node->n_fetching))
		return 0;
	now = node_mono_us(node);
	FOR_EACH_RUNNING (t, node) {
		n_unreported += t->call.holds_slot && t->step == TASK_PROBING;
		if (!is_online_fetch(t) || t->call.started_at + REPORT_US <= now)
			continue;
		n_unreported++;
		sooner(&first_report, t->call.started_at + REPORT_US);
	}
	return room_takes_another(room, n_unreported) ? 0 : first_report;
}

void limits_advance(struct node *node, const struct task *t, struct kubo_progress progress)
{
	const struct kubo_progress before = t->fetch.seen;

	if (progress.nodes <= before.nodes && progress.bytes <= before.bytes)
		return;
	if (!is_online_fetch(t))
		return;
	node->limits.walked += progress.bytes > 0
				       ? progress.bytes - before.bytes
				       : (progress.nodes - before.nodes) * BLOCK_BYTES_MAX;
	node->limits.has_news = true;
}

void limits_measuring(struct node *node)
{
	node->limits.asked = node->limits.walked;
	if (node->limits.unanswered_since == 0)
		node->limits.unanswered_since = node_mono_us(node);
}

void limits_measured(struct node *node)
{
	struct node_limits *limits = &node->limits;

	limits->measured = limits->asked;
	limits->unanswered_since = 0;
	if (node->used_bytes <= node->capacity_bytes)
		limits->over_since = 0;
	else if (limits->over_since == 0)
		limits->over_since = node_mono_us(node);
	limits->has_news = true;
	if (node->disk_full && node->used_bytes > limits->full_at) {
		if (limits->full_at == 0 && limits->full_for_us < US_PER_DAY)
			limits->full_for_us = 2 * limits->full_for_us + US_PER_H;
		limits->full_at = node->used_bytes;
	}
	if (node->disk_full)
		limits->full_until = node_mono_us(node) + limits->full_for_us;
	else if (limits->full_at > 0 && node->used_bytes >= limits->full_at) /* it has room again */
		limits->full_at = limits->full_for_us = 0;
	else if (node_mono_us(node) > limits->full_until)
		limits->full_at = 0;
	FOR_EACH_RUNNING (t, node)
		if (is_online_fetch(t))
			task_tell(node, t, EVENT(MEASURED));
}

/* ---- the quota ---- */

/* A store that does not answer blocks the worker for at most a fifth of its time. */
bool limits_ask(struct node *node, const struct cid *cid, uint64_t needed, struct allowance *out)
{
	const int64_t began = node_mono_us(node);
	struct err err;

	if (began < node->limits.ask_at)
		return false;
	if (!cluster_allowance(node->worker->options.cluster, node->peer_no, cid_slice(cid), needed,
			       out, &err)) {
		if (node->limits.ask_at == 0)
			log_err(LOG_WARN, &err,
				"cannot read the quota of a fetch, so only its node's room limits "
				"it");
		node->limits.ask_at = began + US_PER_S + 5 * (node_mono_us(node) - began);
		return false;
	}
	node->limits.ask_at = 0;
	return true;
}

static bool quota_stops(struct node *node, struct task *t)
{
	const uint64_t walked = partial_walked(t);
	struct allowance allowance;

	if (walked <= ALLOWANCE_MARGIN_MIN || walked <= t->partial.facts.bytes ||
	    !partial_wants_dag(t))
		return false;
	if (walked <= t->call.allowance && node_mono_us(node) - t->call.allowance_at < ALLOWANCE_US)
		return false;
	if (!limits_ask(node, &t->cid, walked, &allowance))
		return false;
	task_tell(node, t, EVENT(ALLOWANCE, .bytes = allowance.bytes));
	return walked > allowance.bytes;
}

/* Each fetch has the whole allowance, so a list of oversized pins would fill the node all the same (rule R15). */
static bool overruns_refuse(struct node *node, const struct task *t)
{
	struct allowance allowance;

	if (!overruns_exclude(&node->limits.overruns, t->order.owner, node->capacity_bytes))
		return false;
	if (!limits_ask(node, &t->cid, ALLOWANCE_UNLIMITED, &allowance))
		return false;
	return allowance.bytes != ALLOWANCE_UNLIMITED && !allowance.is_shared &&
	       !allowance.is_irreplaceable;
}

/* Without an answer, a task stays as it was, unless a new order may stand for another owner. */
static bool quota_refuses(struct node *node, const struct task *t)
{
	const struct copy_partial facts = t->partial.facts;
	struct allowance allowance;

	if (!partial_wants_dag(t) || cid_codec(&t->cid) == CODEC_RAW)
		return false;
	if (facts.state <= PARTIAL_NONE)
		return overruns_refuse(node, t);
	if (facts.min_size <= ALLOWANCE_MARGIN_MIN)
		return false;
	/* Blocks that were within the quota stay protected while the rest is not to be found. */
	if (t->copy.failure == FAILURE_STALLED && facts.bytes == facts.min_size &&
	    !t->fetch.is_stopped)
		return false;
	if (!limits_ask(node, &t->cid, facts.min_size, &allowance))
		return facts.limit == FETCH_LIMIT_QUOTA && t->copy.state_gen == t->copy.gen;
	return facts.min_size > allowance.bytes;
}

/* ---- an attempt ---- */

enum fetch_limit limits_admit(struct node *node, const struct task *t)
{
	const struct room_fetch fetch = room_fetch_of(t);

	if (quota_refuses(node, t))
		return FETCH_LIMIT_QUOTA;
	return room_admits(room_of(node), &fetch) ? FETCH_LIMIT_NONE : FETCH_LIMIT_ROOM;
}

static bool room_stops_delivery(struct node_room room, const struct task *t,
				const struct delivery_news *news)
{
	struct room_fetch fetch = room_fetch_of(t);

	fetch.walked = news->dag_bytes + news->next_bytes;
	return room_stops(room, &fetch);
}

/* A fetch that runs was admitted already, and its reservation must not count against its own delivery. */
static enum fetch_limit room_limit_of_delivery(const struct node *node, const struct task *t,
					       const struct delivery_news *news)
{
	const struct room_fetch fetch = room_fetch_of(t);

	if (news->next_bytes == 0)
		return is_online_fetch(t) || room_admits(room_of(node), &fetch) ? FETCH_LIMIT_NONE
										: FETCH_LIMIT_ROOM;
	return room_stops_delivery(room_of(node), t, news) ? FETCH_LIMIT_ROOM : FETCH_LIMIT_NONE;
}

enum fetch_limit limits_grant(struct node *node, const struct task *t,
			      const struct delivery_news *news, uint64_t *granted)
{
	const struct node_room room = least_room_of(node);
	/* A direct pin holds only the root, so the rest of its DAG is new content. */
	const bool is_held = t->pin.probed == KUBO_RECURSIVE || news->dag_bytes == 0;
	const bool is_repair = task_is_damaged(t) && t->pin.is_there && is_held;
	uint64_t bytes = room_grant(room, news->dag_bytes, news->next_bytes);
	struct allowance allowance = { .bytes = ALLOWANCE_UNLIMITED };

	if (news->next_bytes == 0 && quota_refuses(node, t))
		return FETCH_LIMIT_QUOTA;
	/* Also for a direct order, because the server may already know of a recursive one. */
	if (news->dag_bytes + bytes > ALLOWANCE_MARGIN_MIN &&
	    !limits_ask(node, &t->cid, news->dag_bytes + bytes, &allowance))
		return FETCH_LIMIT_NONE; /* it asks again later */
	if (news->dag_bytes + news->next_bytes > allowance.bytes)
		return FETCH_LIMIT_QUOTA;
	if (!is_repair && room_limit_of_delivery(node, t, news))
		return FETCH_LIMIT_ROOM;
	if (!is_repair && node->repo_op && room_stops_delivery(room, t, news))
		return FETCH_LIMIT_NONE; /* it asks again after the measurement */
	*granted = bytes < allowance.bytes - news->dag_bytes ? bytes
							     : allowance.bytes - news->dag_bytes;
	return FETCH_LIMIT_NONE;
}

void limits_count_overrun(struct node *node, const struct task *t)
{
	struct task_view view;

	if (t->partial.facts.limit != FETCH_LIMIT_QUOTA)
		return;
	view = node_view(node);
	if (partial_facts(t, &view).state == PARTIAL_OVERSIZED)
		overruns_add(&node->limits.overruns, t->order.owner, t->partial.facts.bytes);
}

/* A heartbeat may see blocks that no report has counted yet.  A fetch that was stopped then would seem to fit. */
static bool has_reported_excess(const struct node *node, const struct task *t)
{
	const uint64_t walked = node->limits.walked - t->call.walked_before;

	return t->call.used_before + walked >= node->capacity_bytes ||
	       t->fetch.seen_at > node->limits.over_since;
}

/* An upload cannot be resumed, so it keeps the room that it was charged. */
static void stop_fetches(struct node *node)
{
	struct node_room room = room_of(node);

	room.used += room_ledger_charged(&node->room, ROOM_UPLOAD);
	FOR_EACH_RUNNING (t, node) {
		const struct room_fetch fetch = room_fetch_of(t);

		if (!is_online_fetch(t) || t->fetch.is_stopped)
			continue;
		if (t->fetch.seen.nodes == 0 || t->fetch.seen_at + 2 * REPORT_US < node->used_at)
			continue; /* it adds nothing */
		if ((room_stops(room, &fetch) && has_reported_excess(node, t)) ||
		    quota_stops(node, t))
			task_tell(node, t, EVENT(CANCEL, .is_stopped = true));
	}
}

/* ---- resuming ---- */

/* A round checks each limited task once.  It takes many checks if many tasks wait for their quota. */
struct resume_check {
	struct node *node;
	struct node_room room;
	unsigned n_limited, n_resumed, n_asked, n_refused;
	bool is_round_open;
};

static bool quota_resumes(struct resume_check *check, struct task *t)
{
	if (t->resume_round == check->node->limits.resume_round)
		return false;
	if (check->n_asked == ASKS_MAX || check->n_refused == REFUSALS_MAX) {
		check->is_round_open = true;
		return false;
	}
	t->resume_round = check->node->limits.resume_round;
	check->n_asked++;
	if (!quota_refuses(check->node, t))
		return true;
	check->n_refused++;
	return false;
}

static void check_limited(struct resume_check *check, struct task *t)
{
	const struct room_fetch fetch = room_fetch_of(t);
	const enum fetch_limit limit = t->partial.facts.limit;

	if (limit == FETCH_LIMIT_NONE || !t->copy.desired)
		return;
	check->n_limited++;
	if (t->turn.place != TURN_RETRY || check->n_resumed == RESUMES_MAX)
		return;
	if (limit == FETCH_LIMIT_QUOTA ? !quota_resumes(check, t)
				       : !room_admits(check->room, &fetch))
		return;
	check->n_resumed++;
	check->room.reserved += room_lacked(&fetch);
	task_tell(check->node, t, EVENT(RESUME));
}

static void resume_fetches(struct node *node)
{
	struct resume_check check = { .node = node, .room = room_of(node) };

	map_free(&node->limits.overruns);
	FOR_EACH_TASK (t, &node->journal)
		limits_count_overrun(node, t);
	FOR_EACH_TASK (t, &node->journal)
		check_limited(&check, t);
	node->limits.may_have_limited = check.n_limited > 0;
	node->limits.resume_round += !check.is_round_open;
	node->limits.resume_at = node_mono_us(node) + node->worker->policy.heartbeat_us;
}

bool limits_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct node_limits *limits = &node->limits;

	take_balance(node);
	if (limits->has_news) {
		limits->has_news = false;
		stop_fetches(node);
	}
	if (limits->may_have_limited && node->state == NODE_UP && !node_cannot_write(node)) {
		if (node_mono_us(node) >= limits->resume_at)
			resume_fetches(node);
		sooner(due_us, limits->resume_at);
	}
	if (limits->walked == limits->asked)
		return true;
	return !needs_measuring(node) || node_measure(node, err);
}
