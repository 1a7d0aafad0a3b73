/*
 * confirm.c -- confirms the other copies of a CID before one is removed (rule R11).
 *
 * A stored "pinned" can be as old as the last inventory check.  Before a worker removes a copy of
 * a CID that is still wanted, it sends a query to the worker of each other copy, which runs pin/ls
 * and replies.  Replies are matched by a random token and timed on the asking worker's monotonic
 * clock.  A lost message delays the removal.  Nothing here writes to the store, but a worker that
 * finds its copy missing starts a repair.
 *
 * A copy that would be the only one is read whole before its pin/ls.  That may take hours, so the
 * removal soon gives up its turn and asks again now and then.  The reply brings it back at once.
 */
#include "base/alloc.h"
#include "base/log.h"
#include "role/worker/node.h"

#define VALID_US     (60 * US_PER_S) /* from the query to pin/rm */
#define READ_WAIT_US US_PER_S        /* for which a removal keeps its turn during a read */
#define ASK_AGAIN_US (30 * US_PER_S)

struct confirmation {
	LIST_ENTRY(confirmation) link; /* in node->confirming while `waiting` */
	struct node *node;
	struct task *task;
	uint64_t token;
	int64_t sent_at; /* mono */
	bool waiting;
	bool whole;  /* its only witness was asked to read the copy */
	bool parked; /* the task has given up its turn to wait for that */
	bool absent; /* a witness reported its copy missing */
	size_t n, n_confirmed;
	struct witness witnesses[]; /* the confirmed ones come first */
};

struct confirm_query {
	struct cid cid;
	struct bus_confirm request;
	enum kubo_type probed;
};

bool confirm_send(struct node *node, uint32_t to, const struct cid *cid, struct bus_confirm body,
		  struct err *err)
{
	struct bus_msg msg = {
		.topic = BUS_PIN_CONFIRM, .cid = cid_slice(cid), .peer_no = to, .confirm = body
	};

	msg.confirm.sender = node->peer_no;
	msg.sender_id = slice_str(node->peer_id);
	return bus_publish(node->worker->options.bus, &msg, 1, err);
}

/* ---- the worker that removes a copy ---------------------------------------------------- */

bool confirm_begin(struct node *node, struct task *task, const struct witness *witnesses, size_t n,
		   struct err *err)
{
	struct bus_confirm query = { .kind = CONFIRM_QUERY,
				     .check = n == 1 ? CONFIRM_WHOLE : CONFIRM_PIN,
				     .token = rand_u64(node->worker->options.rand) };
	int64_t now = node_mono_us(node);
	struct confirmation *c;

	for (size_t i = 0; i < n; i++) {
		query.mode = witnesses[i].mode;
		if (!confirm_send(node, witnesses[i].peer_no, &task->cid, query, err))
			return false;
	}
	c = xmalloc(sizeof(*c) + n * sizeof(c->witnesses[0]));
	*c = (struct confirmation){ .node = node,
				    .task = task,
				    .token = query.token,
				    .sent_at = now,
				    .waiting = true,
				    .whole = n == 1,
				    .n = n };
	memcpy(c->witnesses, witnesses, n * sizeof(c->witnesses[0]));
	LIST_INSERT_HEAD(&node->confirming, c, link);
	node->n_confirming++;
	task->confirmation = c;
	task_tell(node, task, EVENT(CONFIRMING));
	return true;
}

size_t confirm_results(const struct task *task, const struct witness **out)
{
	const struct confirmation *c = task->confirmation;

	if (!c || c->absent)
		return 0;
	*out = c->witnesses;
	return c->n_confirmed;
}

bool confirm_expired(const struct node *node, const struct task *task)
{
	return task->confirmation && node_mono_us(node) - task->confirmation->sent_at > VALID_US;
}

bool confirm_lacks_read(const struct task *task, const struct unpin_check *check,
			struct witness *sole)
{
	if (!task->confirmation || task->confirmation->whole || check->n_witnesses != 1)
		return false;
	*sole = check->witnesses[0];
	return true;
}

static bool is_answered(const struct confirmation *c)
{
	return c->absent || c->n_confirmed == c->n;
}

static void stop_waiting(struct confirmation *c)
{
	if (!c->waiting)
		return;
	LIST_REMOVE(c, link);
	c->node->n_confirming--;
	c->waiting = false;
}

void confirm_drop(struct task *task)
{
	if (!task->confirmation)
		return;
	stop_waiting(task->confirmation);
	xfree(task->confirmation);
	task->confirmation = NULL;
}

void confirm_drop_unfinished(const struct node *node, struct task *task)
{
	const struct confirmation *c = task->confirmation;

	if (c && c->parked && !c->absent && (!is_answered(c) || confirm_expired(node, task)))
		confirm_drop(task);
}

/* Has the task wait for another turn, and keeps its token. */
static void park(struct node *node, struct confirmation *c)
{
	struct task *task = c->task;

	stop_waiting(c);
	c->parked = true;
	task->confirmation = NULL;
	if (is_answered(c))
		task_tell(node, task, EVENT(REQUEUE));
	else
		task_tell(node, task, EVENT(RETRY_AT, .at_us = node_mono_us(node) + ASK_AGAIN_US));
	task->confirmation = c;
}

static void note_present(struct confirmation *c, uint32_t sender)
{
	for (size_t i = c->n_confirmed; i < c->n; i++) {
		const struct witness witness = c->witnesses[i];

		if (witness.peer_no != sender)
			continue;
		c->witnesses[i] = c->witnesses[c->n_confirmed];
		c->witnesses[c->n_confirmed++] = witness;
		return;
	}
}

static void take_reply(struct node *node, const struct bus_msg *msg)
{
	struct task *task = journal_find(&node->journal, msg->cid);
	struct confirmation *c = task ? task->confirmation : NULL;

	sharing_take_reply(node, msg);
	if (sources_take_reply(node, msg) || !c || c->token != msg->confirm.token)
		return;
	if (msg->confirm.kind == CONFIRM_PRESENT)
		note_present(c, msg->confirm.sender);
	else
		c->absent = true;
	if (c->parked && is_answered(c) && task->turn.place == TURN_RETRY)
		park(node, c);
}

/* The task probes its own pin again, because a user may have replaced it during the wait. */
static bool resume(struct node *node, struct confirmation *c, struct err *err)
{
	struct task *task = c->task;

	stop_waiting(c);
	if (node->state != NODE_UP || node->troubled || node->gc.phase == GC_RUNNING) {
		task_tell(node, task, EVENT(REQUEUE));
		return true;
	}
	return task_send(node, task, EVENT(TURN), err);
}

bool confirm_doubt_sources(struct node *node, const struct task *task, struct err *err)
{
	const struct bus_confirm doubt = { .kind = CONFIRM_QUERY, .check = CONFIRM_DOUBT };
	struct unpin_check check = { .cid = cid_slice(&task->cid) };
	struct worker *w = node->worker;

	if (!cluster_check_unpins(w->options.cluster, node->peer_no, &check, 1, w->mem, err))
		return false;
	for (size_t i = 0; i < check.n_witnesses; i++)
		if (!confirm_send(node, check.witnesses[i].peer_no, &task->cid, doubt, err))
			return false;
	return true;
}

/* ---- the worker that is asked ---------------------------------------------------------- */

static bool reply(struct node *node, const struct confirm_query *query, bool present,
		  struct err *err)
{
	return confirm_send(node, query->request.sender, &query->cid,
			    (struct bus_confirm){ .token = query->request.token,
						  .check = query->request.check,
						  .kind = present ? CONFIRM_PRESENT
								  : CONFIRM_ABSENT },
			    err);
}

static bool probe(struct node *node, const struct confirm_query *query, enum kubo_type type,
		  struct err *err)
{
	struct confirm_query *kept = xmalloc(sizeof(*kept));
	const bool of_block = query->request.check == CONFIRM_BLOCK;
	const struct cid_string cid =
		scrub_target(&query->cid, of_block ? PIN_DIRECT : PIN_RECURSIVE);
	const struct kubo_op op = { .kind = of_block ? KUBO_DAG_EXPORT : KUBO_PIN_LS,
				    .cid = cid.text,
				    .type = type,
				    .timeout_us = REPLY_TIMEOUT_US };

	*kept = *query;
	kept->probed = type;
	if (!node_call_for((struct call){ .node = node, .query = kept }, op, &(uint64_t){ 0 },
			   err)) {
		xfree(kept);
		return false;
	}
	node->n_queries++;
	return true;
}

static bool cannot_vouch(const struct node *node, const struct cid *cid)
{
	const struct task *task = journal_find(&node->journal, cid_slice(cid));

	return task &&
	       (!task->copy.desired || task->step == TASK_REMOVING || task_is_damaged(task));
}

bool confirm_after_read(struct node *node, const struct cid *cid, const struct bus_confirm *request,
			bool whole, struct err *err)
{
	const struct confirm_query query = { .cid = *cid, .request = *request };

	return whole ? probe(node, &query, KUBO_RECURSIVE, err) : reply(node, &query, false, err);
}

/* *read is NULL if the node is not to have the copy.  The store says whose turn the read takes. */
static bool queue_read(struct node *node, const struct cid *cid, struct queued_read **read,
		       struct err *err)
{
	struct worker *w = node->worker;
	struct bus_msg own;
	bool found;

	*read = read_queue_find(&node->scrub.queue, cid);
	if (*read)
		return true;
	if (!node_assignment(node, cid_slice(cid), w->mem, &own, &found, err))
		return false;
	if (found && own.copy.desired)
		*read = read_queue_add(&node->scrub.queue, cid, &own.copy, own.owner,
				       w->policy.journal_max);
	return true;
}

static bool read_first(struct node *node, const struct confirm_query *query, struct err *err)
{
	const enum recent_read recent =
		recent_find(&node->scrub.queue, &query->cid, (enum pin_mode)query->request.mode,
			    node_mono_us(node));
	struct queued_read *read;

	if (cannot_vouch(node, &query->cid))
		return reply(node, query, false, err);
	if (recent != RECENT_NONE)
		return confirm_after_read(node, &query->cid, &query->request,
					  recent == RECENT_WHOLE, err);
	if (!queue_read(node, &query->cid, &read, err))
		return false;
	if (!read || read->mode < query->request.mode)
		return reply(node, query, false, err);
	read_queue_attach(read, &query->request);
	return true;
}

static bool read_again(struct node *node, const struct cid *cid, struct err *err)
{
	struct queued_read *read;

	recent_forget(&node->scrub.queue, cid);
	return cannot_vouch(node, cid) || queue_read(node, cid, &read, err);
}

/* Only a node that is up is known to be this peer.  One that cannot check sends no reply. */
static bool take_query(struct node *node, const struct bus_msg *msg, struct err *err)
{
	struct confirm_query query = { .request = msg->confirm };

	if (!cid_decode(msg->cid, &query.cid, err))
		return false;
	if (node->state != NODE_UP)
		return true;
	if (query.request.check == CONFIRM_DOUBT)
		return read_again(node, &query.cid, err);
	if (query.request.check == CONFIRM_WHOLE)
		return read_first(node, &query, err);
	return probe(node, &query, KUBO_RECURSIVE, err);
}

bool confirm_probed(struct node *node, const struct confirm_query *query,
		    const struct kubo_done *done, struct err *err)
{
	bool missing = done->outcome == KUBO_NOT_PINNED;

	node->n_queries--;
	if (done->outcome == KUBO_CORRUPT) { /* some copy of this node may hold the block (R18) */
		scrub_note_corrupt(node, true);
		scrub_soon(node);
	}
	if (query->request.check == CONFIRM_BLOCK)
		return reply(node, query, done->outcome == KUBO_OK, err);
	if (!missing && done->outcome != KUBO_OK)
		return true;
	if (missing && query->probed == KUBO_RECURSIVE && query->request.mode == PIN_DIRECT)
		return probe(node, query, KUBO_DIRECT, err);
	if (!reply(node, query, !missing && !cannot_vouch(node, &query->cid), err))
		return false;
	return !missing || node_repair_copy(node, cid_slice(&query->cid), err);
}

/* ---- both ------------------------------------------------------------------------------ */

static void take_message(void *ctx, const struct bus_msg *msg)
{
	struct err err = { 0 };

	if (msg->confirm.kind != CONFIRM_QUERY)
		take_reply(ctx, msg);
	else if (!take_query(ctx, msg, &err))
		log_err(LOG_WARN, &err, "cannot confirm a copy for another node");
}

bool confirm_step(struct node *node, int64_t *due_us, struct err *err)
{
	size_t n = 0, room = node->n_queries < CALLS_MAX ? CALLS_MAX - node->n_queries : 0;
	struct confirmation *c, *next;
	int64_t now;

	if (!node->subscribed)
		return true;
	if (room > 0 && !bus_take(node->worker->options.bus, BUS_PIN_CONFIRM, node->peer_no, room,
				  take_message, node, &n, err))
		return false;
	now = node_mono_us(node);
	if (n > 0 && n == room)
		*due_us = now;
	for (c = LIST_FIRST(&node->confirming); c; c = next) {
		int64_t deadline = c->sent_at + (c->whole ? READ_WAIT_US : REPLY_TIMEOUT_US);

		next = LIST_NEXT(c, link);
		if (c->whole && !is_answered(c) && now >= deadline) {
			park(node, c);
		} else if (is_answered(c) || now >= deadline) {
			if (!resume(node, c, err))
				return false;
		} else if (deadline < *due_us) {
			*due_us = deadline;
		}
	}
	return true;
}
