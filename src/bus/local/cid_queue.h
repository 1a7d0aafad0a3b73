/*
 * cid_queue.h -- the hints or reports that wait for one lane.  Pure, and not thread-safe.
 *
 * Owners take turns, with one CID each (rule R15).  All messages about a CID leave together, so one pass
 * handles them.  They count for the owner of the first.
 */
#pragma once

#include "base/map.h"
#include "bus/local/message.h"

struct cid_queue {  /* private */
	void *cids; /* a tsearch() tree */
	struct map owners;
	TAILQ_HEAD(, owner_turn) turns;
	struct message_list leaving; /* the rest of the CID whose turn it is */
};

/* The queue must not be moved. */
void cid_queue_init(struct cid_queue *q);
void cid_queue_free(struct cid_queue *q);

/* Adds a copy of the message. */
void cid_queue_add(struct cid_queue *q, const struct bus_msg *msg);

/* If a report of the same copy waits, keeps the newer of the two in its place and returns true. */
bool cid_queue_merge_report(struct cid_queue *q, const struct bus_msg *report);

/* Removes the next message, which the caller frees; NULL if there is none. */
struct message *cid_queue_take(struct cid_queue *q);

/* Moves the messages about a CID to the end of `out`, ahead of their turn.  Returns their number. */
size_t cid_queue_take_cid(struct cid_queue *q, struct slice cid, struct message_list *out);

/* Adds the number of each owner's messages to `counts`, a map from owners to size_t. */
void cid_queue_count_owners(const struct cid_queue *q, struct map *counts);
