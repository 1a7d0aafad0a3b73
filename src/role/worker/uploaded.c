/*
 * uploaded.c -- the roots that uploads pin on a node before any order names them.
 *
 * The inventory check skips such a pin while its upload runs.  Shortly afterwards the worker reports it
 * if it still has no order: the upload was cut, or the CID has its copies on other nodes.  It repeats
 * that report until the store has it, because the check's own report would put the pin into lost+found.
 *
 * At most one pin/add or pin/rm of a CID runs on a node.  Kubo's pin/add first removes an existing recursive pin
 * (doPinRecursive() in boxo), so a second call that is cancelled leaves content unpinned that was reported as pinned.
 */
#include "base/alloc.h"
#include "model/lost_found.h"
#include "role/worker/node.h"

#define ORDER_WAIT_US (5 * US_PER_S)    /* for the planner, which usually orders this copy */
#define GIVE_UP_US    (10 * US_PER_MIN) /* then the pin is left to the inventory check */

struct uploaded {
	LIST_ENTRY(uploaded) link;
	struct cid cid;
	const struct worker_loan *loan; /* NULL once the upload has ended */
	bool pinned;
	bool wants_lock, has_lock;
	bool has_news;            /* for the task of its CID */
	int64_t ended_at, due_at; /* mono; 0 until the worker has seen that end */
	struct copy report;       /* zero until it is first sent; a repeat has the same version */
};

/* The caller has the worker's lock. */
static struct uploaded *entry_of(const struct worker_loan *loan, const struct cid *cid)
{
	struct uploaded *u;

	for (u = LIST_FIRST(&loan->node->uploaded); u; u = LIST_NEXT(u, link))
		if (u->loan == loan && cid_eq(&u->cid, cid))
			return u;
	u = xmalloc(sizeof(*u));
	*u = (struct uploaded){ .cid = *cid, .loan = loan };
	LIST_INSERT_HEAD(&loan->node->uploaded, u, link);
	return u;
}

void worker_note_root(const struct worker_loan *loan, const struct cid *cid, bool pinned)
{
	if (!loan->node)
		return;
	pthread_mutex_lock(&loan->node->worker->lock);
	entry_of(loan, cid)->pinned |= pinned;
	pthread_mutex_unlock(&loan->node->worker->lock);
}

bool worker_claim_root(const struct worker_loan *loan, const struct cid *cid)
{
	struct node *node = loan->node;
	struct uploaded *own;
	bool is_free;

	if (!node)
		return true;
	pthread_mutex_lock(&node->worker->lock);
	own = entry_of(loan, cid);
	is_free = !map_get(&node->pin_locks, cid_slice(cid));
	for (const struct uploaded *u = LIST_FIRST(&node->uploaded); u; u = LIST_NEXT(u, link))
		is_free &= u == own || !u->has_lock || !cid_eq(&u->cid, cid);
	own->wants_lock = true;
	own->has_lock = is_free;
	pthread_mutex_unlock(&node->worker->lock);
	if (!is_free)
		worker_knock(node->worker);
	return is_free;
}

static void release(struct uploaded *u)
{
	u->has_news |= u->has_lock;
	u->wants_lock = u->has_lock = false;
}

void worker_release_root(const struct worker_loan *loan, const struct cid *cid)
{
	if (!loan->node)
		return;
	pthread_mutex_lock(&loan->node->worker->lock);
	release(entry_of(loan, cid));
	pthread_mutex_unlock(&loan->node->worker->lock);
	worker_knock(loan->node->worker);
}

/* A running upload that has found the pin relies on it until its request is stored. */
static bool blocks(const struct uploaded *u, bool removes)
{
	return u->wants_lock || u->has_news || (removes && u->loan);
}

void *pin_lock_take(struct node *node, const struct cid *cid, bool removes)
{
	LOCKED(&node->worker->lock);

	/* A call from before the node joined again may still have it. */
	if (map_get(&node->pin_locks, cid_slice(cid)))
		return NULL;
	for (const struct uploaded *u = LIST_FIRST(&node->uploaded); u; u = LIST_NEXT(u, link))
		if (blocks(u, removes) && cid_eq(&u->cid, cid))
			return NULL;
	return map_ensure(&node->pin_locks, cid_slice(cid), 1);
}

void pin_lock_release(struct node *node, void *lock)
{
	if (!lock)
		return;
	pthread_mutex_lock(&node->worker->lock);
	map_remove(&node->pin_locks, lock);
	pthread_mutex_unlock(&node->worker->lock);
}

void uploaded_end(const struct worker_loan *loan)
{
	LOCKED(&loan->node->worker->lock);

	for (struct uploaded *u = LIST_FIRST(&loan->node->uploaded); u; u = LIST_NEXT(u, link)) {
		if (u->loan == loan) {
			release(u);
			u->loan = NULL;
		}
	}
}

bool uploaded_has(struct node *node, const struct cid *cid)
{
	LOCKED(&node->worker->lock);

	for (const struct uploaded *u = LIST_FIRST(&node->uploaded); u; u = LIST_NEXT(u, link))
		if (cid_eq(&u->cid, cid))
			return true;
	return false;
}

/* Moves the roots that need no more waiting to `due`.  One that has a task needs no report. */
static void take_due(struct node *node, struct uploaded_list *due, int64_t *due_us)
{
	const int64_t now = node_mono_us(node);
	struct uploaded *next;

	pthread_mutex_lock(&node->worker->lock);
	for (struct uploaded *u = LIST_FIRST(&node->uploaded); u; u = next) {
		struct task *task = journal_find(&node->journal, cid_slice(&u->cid));

		next = LIST_NEXT(u, link);
		if (task && u->wants_lock && task->step == TASK_FETCHING &&
		    !task->call.is_cancelled)
			task_tell(node, task, EVENT(CANCEL, .restarts = true));
		if (task && u->has_news) {
			task_tell(node, task, EVENT(IMPORTED, .yes = true));
			*due_us = now;
		}
		u->pinned &= !task;
		u->has_news = false;
		if (u->loan)
			continue;
		if (u->due_at == 0) {
			u->ended_at = now;
			u->due_at = now + ORDER_WAIT_US;
		}
		if (u->pinned && !node_is_due(node, u->due_at, due_us))
			continue;
		LIST_REMOVE(u, link);
		LIST_INSERT_HEAD(due, u, link);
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

/* An order or a report that is younger than the upload has dealt with the pin, also if it is removed. */
static bool store_knows(const struct node *node, const struct uploaded *u, const struct copy *copy)
{
	const int64_t ended_at = node_wall_us(node) - (node_mono_us(node) - u->ended_at);

	return copy->desired || !copy_settled(copy) || copy->observed_at >= ended_at;
}

static bool report_if_unknown(struct node *node, struct uploaded *u, bool *known, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct bus_msg msg = { 0 };
	bool found;

	if (!node_assignment(node, cid_slice(&u->cid), mem, &msg, &found, err))
		return false;
	*known = found && store_knows(node, u, &msg.copy);
	if (*known)
		return true;
	if (u->report.stamp == 0)
		u->report = node_found_report(node, FOUND_UPLOADED, copy_version(&msg.copy));
	return node_report_copy(node, cid_slice(&u->cid), &u->report, err);
}

static void check_again(struct node *node, struct uploaded *u, int64_t *due_us)
{
	u->due_at = node_mono_us(node) + ORDER_WAIT_US;
	sooner(due_us, u->due_at);
	pthread_mutex_lock(&node->worker->lock);
	LIST_INSERT_HEAD(&node->uploaded, u, link);
	pthread_mutex_unlock(&node->worker->lock);
}

bool uploaded_step(struct node *node, int64_t *due_us, struct err *err)
{
	struct uploaded_list due = LIST_HEAD_INITIALIZER(due);
	bool ok = true;

	take_due(node, &due, due_us);
	for (struct uploaded *u = LIST_FIRST(&due), *next; u; u = next) {
		bool done = !u->pinned || node->peer_no == 0;

		next = LIST_NEXT(u, link);
		if (ok && !done)
			ok = report_if_unknown(node, u, &done, err);
		if (done || node_mono_us(node) - u->ended_at > GIVE_UP_US)
			xfree(u);
		else
			check_again(node, u, due_us);
	}
	return ok;
}
