/*
 * uploaded.c -- the roots that uploads pin on a node before any order names them.
 *
 * The inventory check skips such a pin while its upload runs.  Shortly afterwards the worker reports it
 * if it still has no order: the upload was cut, or the CID has its copies on other nodes.
 */
#include "base/alloc.h"
#include "model/lost_found.h"
#include "role/worker/node.h"

#define ORDER_WAIT_US (5 * US_PER_S) /* for the planner, which usually orders this copy */

struct uploaded {
	LIST_ENTRY(uploaded) link;
	struct cid cid;
	const struct worker_loan *loan; /* NULL once the upload has ended */
	bool pinned;
	int64_t due_at; /* mono; 0 until the worker has seen that end */
};

void worker_note_root(const struct worker_loan *loan, const struct cid *cid, bool pinned)
{
	struct node *node = loan->node;
	struct uploaded *u;

	if (!node)
		return;
	pthread_mutex_lock(&node->worker->lock);
	LIST_FOREACH(u, &node->uploaded, link)
	if (u->loan == loan && cid_eq(&u->cid, cid))
		break;
	if (!u) {
		u = xcalloc(1, sizeof(*u));
		*u = (struct uploaded){ .cid = *cid, .loan = loan };
		LIST_INSERT_HEAD(&node->uploaded, u, link);
	}
	u->pinned |= pinned;
	pthread_mutex_unlock(&node->worker->lock);
}

void uploaded_end(const struct worker_loan *loan)
{
	struct node *node = loan->node;
	struct uploaded *u;

	pthread_mutex_lock(&node->worker->lock);
	LIST_FOREACH(u, &node->uploaded, link)
	if (u->loan == loan)
		u->loan = NULL;
	pthread_mutex_unlock(&node->worker->lock);
}

bool uploaded_has(struct node *node, const struct cid *cid)
{
	const struct uploaded *u;

	pthread_mutex_lock(&node->worker->lock);
	LIST_FOREACH(u, &node->uploaded, link)
	if (cid_eq(&u->cid, cid))
		break;
	pthread_mutex_unlock(&node->worker->lock);
	return u != NULL;
}

/* Moves the roots that need no more waiting to `due`.  One that has a task needs no report. */
static void take_due(struct node *node, struct uploaded_list *due, int64_t *due_us)
{
	const int64_t now = node_mono_us(node);
	struct uploaded *next;

	pthread_mutex_lock(&node->worker->lock);
	for (struct uploaded *u = LIST_FIRST(&node->uploaded); u; u = next) {
		next = LIST_NEXT(u, link);
		if (journal_find(&node->journal, cid_slice(&u->cid)))
			u->pinned = false;
		if (u->loan)
			continue;
		if (u->due_at == 0)
			u->due_at = now + ORDER_WAIT_US;
		if (u->pinned && u->due_at > now) {
			*due_us = u->due_at < *due_us ? u->due_at : *due_us;
			continue;
		}
		LIST_REMOVE(u, link);
		LIST_INSERT_HEAD(due, u, link);
	}
	pthread_mutex_unlock(&node->worker->lock);
}

static void put_back(struct node *node, struct uploaded_list *due)
{
	pthread_mutex_lock(&node->worker->lock);
	for (struct uploaded *u; (u = LIST_FIRST(due));) {
		LIST_REMOVE(u, link);
		LIST_INSERT_HEAD(&node->uploaded, u, link);
	}
	pthread_mutex_unlock(&node->worker->lock);
}

void uploaded_free(struct uploaded_list *list)
{
	for (struct uploaded *u = LIST_FIRST(list), *next; u; u = next) {
		next = LIST_NEXT(u, link);
		xfree(u);
	}
	LIST_INIT(list);
}

/* An order that is younger than the upload has dealt with the pin, also if it was to remove it. */
static bool report_if_unordered(struct node *node, const struct uploaded *u, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t ended_at =
		node_wall_us(node) - (node_mono_us(node) - u->due_at) - ORDER_WAIT_US;
	struct bus_msg msg = { 0 };
	bool found;

	if (!cluster_assignment(node->worker->options.cluster, cid_slice(&u->cid), node->peer_no,
				mem, &msg, &found, err))
		return false;
	if (found && (msg.copy.desired || !copy_settled(&msg.copy)))
		return true;
	if (found && msg.copy.observed_at >= ended_at)
		return true;
	return node_report_found(node, &u->cid, FOUND_UPLOADED, copy_version(&msg.copy), err);
}

/* A root is kept while the server or the store is away.  After any other failure it is left to the
 * inventory check, which may put the pin into lost+found. */
bool uploaded_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct uploaded_list due = LIST_HEAD_INITIALIZER(due);
	struct uploaded *u;
	bool ok = true;

	take_due(node, &due, due_us);
	while (ok && (u = LIST_FIRST(&due))) {
		if (u->pinned && node->peer_no > 0)
			ok = report_if_unordered(node, u, err);
		if (!ok && (err->code == ERR_UNAVAILABLE || err->code == ERR_TIMEOUT))
			break;
		LIST_REMOVE(u, link);
		xfree(u);
	}
	put_back(node, &due);
	return ok;
}
