/*
 * read_queue.h -- the copies of a node that must be read whole soon, and what recent reads have found.
 *
 * Somebody waits for these reads, so scrub.c runs them without a rate limit.  It runs one at a time,
 * and owners take turns.  Nothing is stored; a requester repeats its query if needed.
 *
 * Pure but for its own memory.  Internal to role/worker/.
 */
#pragma once

#include "base/clock.h"
#include "base/map.h"
#include "bus/bus.h"
#include "model/cid.h"
#include "role/worker/task.h"

#define READ_WHOLE_US    US_PER_H          /* for how long a read vouches for a copy */
#define READ_FAILED_US   (10 * US_PER_MIN) /* until one that Kubo cannot export is read again */
#define READS_RECENT_MAX 16384

struct queued_read {
	struct turn_entry turn;
	struct cid cid;
	uint64_t gen;
	enum pin_mode mode;
	bool was_skipped;            /* by its last check */
	bool ordered;                /* somebody waits for its result to be reported */
	struct bus_confirm *queries; /* heap; that wait for it, at most one of each sender */
	size_t n_queries;
};

struct read_queue {
	struct turn turn;
	struct map queued; /* of struct queued_read, including the running one */
	struct map recent; /* oldest first */
	uint64_t salt;
};

/* `salt`: any number that tenants cannot know. */
void read_queue_init(struct read_queue *q, uint64_t salt);
/* Forgets everything.  It leaves an empty queue that holds no memory. */
void read_queue_clear(struct read_queue *q);

/* The waiting or running read of `cid`, or NULL. */
struct queued_read *read_queue_find(const struct read_queue *q, const struct cid *cid);
/* Queues the read of an assigned copy, unless it has one.  Beyond `max` reads, the owner with the most
 * loses one. */
struct queued_read *read_queue_add(struct read_queue *q, const struct cid *cid,
				   const struct copy *copy, struct slice owner, size_t max);
/* Has the query answered after the read.  It replaces an earlier one of the same sender. */
void read_queue_attach(struct queued_read *read, const struct bus_confirm *query);
/* The next read to run, which stays in the queue until it is removed; NULL if none waits. */
struct queued_read *read_queue_next(struct read_queue *q);
/* Frees the read. */
void read_queue_remove(struct read_queue *q, struct queued_read *read);

enum recent_read {
	RECENT_NONE,
	RECENT_WHOLE,
	RECENT_FAILED, /* without a sign of damage */
};

/* Records a read that has ended at `now_us` (mono).  The oldest results make room. */
void recent_note(struct read_queue *q, const struct cid *cid, enum pin_mode mode,
		 enum recent_read result, int64_t now_us);
/* What is known of `cid` from a read in at least this mode. */
enum recent_read recent_find(const struct read_queue *q, const struct cid *cid, enum pin_mode mode,
			     int64_t now_us);
/* Forgets the result for `cid`, or all results if that is NULL. */
void recent_forget(struct read_queue *q, const struct cid *cid);
