#include "bus/local/cid_queue.h"

#include <assert.h>
#include <search.h>
#include <stdlib.h>

#include "base/alloc.h"

/* Most CIDs wait with one hint, which takes far less memory in this form than as a message. */
struct first_hint {
	int64_t due_at;
	uint8_t cause;
	bool checked;
	bool is_present;
};

struct waiting_cid {
	struct slice cid; /* first, so that a slice serves as a search key; points to `bytes` */
	TAILQ_ENTRY(waiting_cid) link;
	struct owner_turn *owner;
	struct first_hint hint;
	struct message_list messages; /* after `hint` */
	size_t n_messages;            /* with `hint` */
	uint8_t bytes[];
};

struct owner_turn { /* exists while the owner has a CID */
	TAILQ_ENTRY(owner_turn) link;
	TAILQ_HEAD(, waiting_cid) cids;
	size_t n_messages;
};

static int compare_cids(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

void cid_queue_init(struct cid_queue *q)
{
	*q = (struct cid_queue){ 0 };
	TAILQ_INIT(&q->turns);
	STAILQ_INIT(&q->leaving);
}

void cid_queue_free(struct cid_queue *q)
{
	for (struct message *m; (m = cid_queue_take(q));)
		xfree(m);
	assert(!q->cids && q->owners.n == 0);
	map_free(&q->owners);
}

static struct waiting_cid *find(const struct cid_queue *q, struct slice cid)
{
	struct waiting_cid *const *found = tfind(&cid, &q->cids, compare_cids);

	return found ? *found : NULL;
}

static struct waiting_cid *add_cid(struct cid_queue *q, const struct bus_msg *msg)
{
	struct owner_turn *owner = map_ensure(&q->owners, msg->owner, sizeof(*owner));
	struct waiting_cid *w = xcalloc(1, sizeof(*w) + msg->cid.len);

	if (owner->n_messages == 0) {
		TAILQ_INIT(&owner->cids);
		TAILQ_INSERT_TAIL(&q->turns, owner, link);
	}
	memcpy(w->bytes, msg->cid.ptr, msg->cid.len);
	w->cid = SLICE_OF(w->bytes, msg->cid.len);
	w->owner = owner;
	STAILQ_INIT(&w->messages);
	TAILQ_INSERT_TAIL(&owner->cids, w, link);
	if (!tsearch(w, &q->cids, compare_cids))
		abort(); /* out of memory, as in xmalloc() */
	return w;
}

void cid_queue_add(struct cid_queue *q, const struct bus_msg *msg)
{
	struct waiting_cid *w = find(q, msg->cid);

	if (!w)
		w = add_cid(q, msg);
	if (w->n_messages == 0 && msg->topic == BUS_PIN_REQUEST) {
		w->hint = (struct first_hint){ .due_at = msg->due_at,
					       .cause = msg->cause,
					       .checked = msg->checked,
					       .is_present = true };
	} else {
		struct message *m = message_new(msg);

		STAILQ_INSERT_TAIL(&w->messages, m, link);
	}
	w->n_messages++;
	w->owner->n_messages++;
}

bool cid_queue_merge_report(struct cid_queue *q, const struct bus_msg *report)
{
	struct waiting_cid *w = find(q, report->cid);
	struct message *m = w ? STAILQ_FIRST(&w->messages) : NULL, *newer;

	while (m && m->msg.peer_no != report->peer_no)
		m = STAILQ_NEXT(m, link);
	if (!m || report->copy.stamp <= m->msg.copy.stamp)
		return m != NULL;
	newer = message_new(report);
	STAILQ_INSERT_AFTER(&w->messages, m, newer, link);
	STAILQ_REMOVE(&w->messages, m, message, link);
	xfree(m);
	return true;
}

/* Moves the messages to `out`, and releases the CID. */
static size_t release(struct cid_queue *q, struct waiting_cid *w, struct message_list *out)
{
	struct owner_turn *owner = w->owner;
	const size_t n = w->n_messages;

	if (w->hint.is_present) {
		struct message *m = message_new(&(struct bus_msg){ .topic = BUS_PIN_REQUEST,
								   .cid = w->cid,
								   .owner = map_key(owner),
								   .due_at = w->hint.due_at,
								   .cause = w->hint.cause,
								   .checked = w->hint.checked });

		STAILQ_INSERT_TAIL(out, m, link);
	}
	STAILQ_CONCAT(out, &w->messages);
	tdelete(w, &q->cids, compare_cids);
	TAILQ_REMOVE(&owner->cids, w, link);
	xfree(w);
	owner->n_messages -= n;
	assert((owner->n_messages == 0) == TAILQ_EMPTY(&owner->cids));
	if (owner->n_messages == 0) {
		TAILQ_REMOVE(&q->turns, owner, link);
		map_remove(&q->owners, owner);
	}
	return n;
}

/* Later messages about a leaving CID wait for a new turn, so a busy CID cannot keep the front. */
struct message *cid_queue_take(struct cid_queue *q)
{
	struct owner_turn *owner = TAILQ_FIRST(&q->turns);

	if (owner && STAILQ_EMPTY(&q->leaving)) {
		TAILQ_REMOVE(&q->turns, owner, link);
		TAILQ_INSERT_TAIL(&q->turns, owner, link);
		release(q, TAILQ_FIRST(&owner->cids), &q->leaving);
	}
	return message_list_pop(&q->leaving);
}

size_t cid_queue_take_cid(struct cid_queue *q, struct slice cid, struct message_list *out)
{
	struct waiting_cid *w = find(q, cid);
	size_t n = 0;

	while (!STAILQ_EMPTY(&q->leaving) && slice_eq(STAILQ_FIRST(&q->leaving)->msg.cid, cid)) {
		struct message *m = message_list_pop(&q->leaving);

		STAILQ_INSERT_TAIL(out, m, link);
		n++;
	}
	return n + (w ? release(q, w, out) : 0);
}

void cid_queue_count_owners(const struct cid_queue *q, struct map *counts)
{
	for (const struct owner_turn *owner = map_first(&q->owners); owner; owner = map_next(owner))
		*(size_t *)map_ensure(counts, map_key(owner), sizeof(size_t)) += owner->n_messages;
}
