/* sync.c -- reads a node's open copies from the store, for those whose assignment or report was lost. */
#include "base/log.h"
#include "planning/wanted.h"
#include "role/worker/node.h"

#define PAGE       256
#define SINGLY_MAX 8 /* unknown copies of a page that are read one by one */

/* A store that does not answer blocks the worker once in this time, not once for each retry. */
#define REFRESH_PAUSE_US US_PER_MIN

/* The copy has waited in the store, for example while the journal was full. */
static void assign_listed(struct node *node, const struct bus_msg *msg)
{
	const int64_t now = node_wall_us(node), assigned_at = msg->copy.assigned_at;
	const bool has_waited = assigned_at > 0 && assigned_at < now;

	node_assign(node, msg, has_waited ? node_mono_us(node) - (now - assigned_at) : 0);
}

/* Retries are left out when the journal is half full, because planners remind of them (R10).  What was never
 * tried must not wait behind what fails for ever. */
static void take(struct node *node, const struct bus_msg *msg)
{
	const struct copy *c = &msg->copy;
	const bool is_retry = c->desired && copy_backs_off(c) && !copy_awaits_repin(c);

	if (c->gen == 0 || copy_settled(c))
		return;
	if (!is_retry || node->journal.tasks.n < node->worker->policy.journal_max / 2)
		assign_listed(node, msg);
}

/* A poll leaves copies that have failed to the planners' reminders, or it would read them for ever. */
static bool is_missing(const struct node *node, const struct bus_msg *msg)
{
	const struct task *t = journal_find(&node->journal, msg->cid);

	if (t && t->copy.gen == msg->copy.gen)
		return false;
	return node->syncing || msg->copy.attempts == 0;
}

struct page {
	struct bus_msg *msgs;
	size_t n;
	struct read_pause pause;
};

static bool read_page(struct node *node, bool brief, struct page *out, struct err *err)
{
	const struct worker *w = node->worker;

	out->pause =
		(struct read_pause){ .state = buf_slice(&node->sync_paused_at), .mem = w->mem };
	return cluster_sync(w->options.cluster, node->peer_no, cid_slice(&node->sync_after), PAGE,
			    brief, &out->pause, w->mem, &out->msgs, &out->n, err);
}

static bool take_unknown(struct node *node, const struct bus_msg *listed, size_t n, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		struct bus_msg msg;
		bool found;

		if (!is_missing(node, &listed[i]))
			continue;
		if (!node_assignment(node, listed[i].cid, node->worker->mem, &msg, &found, err))
			return false;
		if (found)
			take(node, &msg);
	}
	return true;
}

/* A copy that waits in the journal costs no read of its own. */
static bool take_page(struct node *node, struct page *page, struct err *err)
{
	size_t unknown = 0;
	struct err why; /* the whole page skips a CID that cannot be read */

	if (node->journal.tasks.n > 0 || !node->syncing) {
		if (!read_page(node, true, page, err))
			return false;
		for (size_t i = 0; i < page->n; i++)
			unknown += is_missing(node, &page->msgs[i]);
		if (unknown <= SINGLY_MAX && take_unknown(node, page->msgs, page->n, &why))
			return true;
	}
	if (!read_page(node, false, page, err))
		return false;
	for (size_t i = 0; i < page->n; i++)
		if (node->syncing || is_missing(node, &page->msgs[i]))
			take(node, &page->msgs[i]);
	return true;
}

void sync_rewind(struct node *node)
{
	node->sync_after.len = 0;
	node->sync_paused_at.len = 0;
}

static void poll_when_due(struct node *node, int64_t *due_us)
{
	const int64_t now = node_mono_us(node), every_us = node->worker->policy.resync_us;

	if (every_us == 0 || !node->subscribed)
		return;
	if (node->syncing || node->polling) {
		node->polling = !node->syncing;
		node->poll_at = now + every_us;
	} else if (now >= node->poll_at) {
		node->polling = true;
		sync_rewind(node);
		node->poll_at = now + every_us;
	}
	sooner(due_us, node->poll_at);
}

/* A poll has as much room as new assignments.  Beyond that it becomes a sync, which waits for room. */
static bool make_room(struct node *node)
{
	const size_t room = node->worker->policy.journal_max;

	if (node->polling && node->journal.tasks.n < 2 * room)
		return true;
	node->polling = false;
	node->syncing = true;
	while (node->journal.tasks.n >= room && node_evict_retry(node))
		continue;
	return node->journal.tasks.n < room;
}

/* No fetch begins or ends while the worker waits for a page, so a backlog would slow its own end. */
static bool gives_way(const struct node *node, int64_t now_us)
{
	return now_us < node->sync_page_at && node_has_waiting_tasks(node);
}

static int64_t count_readers(const struct worker *w)
{
	int64_t n = 0;

	for (unsigned i = 0; i < w->n_nodes; i++)
		n += w->nodes[i]->state == NODE_UP &&
		     (w->nodes[i]->syncing || w->nodes[i]->polling);
	return n;
}

bool sync_step(struct node *node, int64_t *due_us, struct err *err)
{
	const int64_t began_at = node_mono_us(node);
	struct page page;
	int64_t ended_at;
	bool ok;

	poll_when_due(node, due_us);
	if (node->state != NODE_UP || !(node->syncing || node->polling))
		return true;
	if (!make_room(node))
		return true;
	if (gives_way(node, began_at)) {
		sooner(due_us, node->sync_page_at);
		return true;
	}
	ok = take_page(node, &page, err);
	node->sync_paused_at.len = 0; /* after a failure too: the database may have refused it */
	if (!ok)
		return false;
	if (page.pause.is_paused)
		buf_add_slice(&node->sync_paused_at, page.pause.state);
	ended_at = node_mono_us(node);
	node->sync_page_at =
		ended_at + pause_after_reads_us(ended_at - began_at, count_readers(node->worker));
	if (page.n > 0 && !cid_decode(page.msgs[page.n - 1].cid, &node->sync_after, err))
		return false;
	if (page.n == PAGE || page.pause.is_paused)
		sooner(due_us, node_mono_us(node));
	else
		node->syncing = node->polling = false;
	return true;
}

bool sync_read_requests(struct node *node, const struct task *task, struct bus_msg *out)
{
	struct worker *w = node->worker;
	struct err err;
	bool found;

	if (node_mono_us(node) < w->refresh_paused_until)
		return false;
	if (!node_assignment(node, cid_slice(&task->cid), w->mem, out, &found, &err)) {
		if (!row_at_fault(&err))
			w->refresh_paused_until = node_mono_us(node) + REFRESH_PAUSE_US;
		log_err(LOG_WARN, &err, "cannot re-read the requests of a fetch before its retry");
		return false;
	}
	if (found && out->copy.gen > task->copy.gen)
		return true;
	/* Without an owner no request is left, and the order to remove the copy follows. */
	return found && out->copy.gen == task->copy.gen && out->owner.len > 0;
}

bool node_load_task(struct node *node, const struct cid *cid, struct task **out, struct err *err)
{
	struct bus_msg msg;
	bool found;

	*out = journal_find(&node->journal, cid_slice(cid));
	if (*out)
		return true;
	if (!node_assignment(node, cid_slice(cid), node->worker->mem, &msg, &found, err))
		return false;
	if (found && !copy_settled(&msg.copy))
		*out = node_assign(node, &msg, 0);
	return true;
}

bool sync_has_source(struct node *node, const struct task *task)
{
	struct unpin_check check = { .cid = cid_slice(&task->cid) };
	struct worker *w = node->worker;
	struct err err;

	if (node_mono_us(node) < w->refresh_paused_until)
		return false;
	if (cluster_check_unpins(w->options.cluster, node->peer_no, &check, 1, w->mem, &err))
		return check.n_witnesses > 0;
	log_err(LOG_DEBUG, &err, "cannot look for the sources of a fetch");
	w->refresh_paused_until = node_mono_us(node) + REFRESH_PAUSE_US;
	return false;
}
