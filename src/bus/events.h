/*
 * events.h -- the recent status changes of all pins, for clients that watch them.
 *
 * Each server keeps the last EVENTS_KEPT changes of the whole cluster in memory, in the order in
 * which it learned of them.  An event id holds the process, a sequence number and the time.  The same
 * process resumes exactly after it.  Another one replays from EVENTS_OVERLAP_US before that time, so
 * delivery is at least once.  A reader that may have missed a change is told so.  Thread-safe.
 */
#pragma once

#include <sys/queue.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/rand.h"
#include "model/pin.h"
#include "model/ulid.h"

#define EVENTS_KEPT       32768
#define EVENTS_OVERLAP_US (5 * US_PER_S)
#define EVENT_ID_MAX      60 /* bytes with the NUL */

struct pin_event {
	struct slice owner, cid; /* the CID is binary */
	struct ulid id;
	uint8_t cid_base;
	uint8_t status; /* enum pin_status */
	bool removed;
};

struct events;

struct events *events_new(struct clock *clock, struct rand *rand);
void events_free(struct events *events); /* NULL is fine; nobody waits */
DEFINE_CLEANUP(struct events, events_free)

/* Copies the event and wakes its owner's waiters. */
void events_add(struct events *events, const struct pin_event *event);

/* Says that events may have been lost just now.  Every reader starts over. */
void events_gap(struct events *events);

struct event_cursor {
	uint64_t next; /* sequence number */
	int64_t at;    /* wall; everything before this time has been read */
};

/* The end of the events. */
struct event_cursor events_end(struct events *events);

/* The position before the owner's last `n` events, or before as many as are still kept. */
struct event_cursor events_recent(struct events *events, struct slice owner, size_t n);

/* The position after an event id.  False if it is malformed or too old. */
bool events_seek(struct events *events, struct slice id, struct event_cursor *out);

/* The id that events_seek() takes for a position. */
void events_id(const struct events *events, struct event_cursor cursor, char out[EVENT_ID_MAX]);

enum event_read { EVENT_FOUND, EVENT_NONE, EVENT_MISSED };

/* Moves the cursor past the owner's next event and copies it into `mem`.  Otherwise it moves the
 * cursor to the end. */
enum event_read events_next(struct events *events, struct event_cursor *cursor, struct slice owner,
			    struct arena *mem, struct pin_event *out);

struct event_waiter {
	struct slice owner;
	void (*wake)(void *ctx); /* called once, under the lock */
	void *ctx;
	bool waiting; /* private, as is the link */
	LIST_ENTRY(event_waiter) link;
};

/* Calls wake() when the owner has an event after `cursor`, or possibly earlier. */
void events_wait(struct events *events, struct event_cursor cursor, struct event_waiter *waiter);

/* Ends the wait.  True if it was still waiting, so that wake() is not called. */
bool events_cancel(struct events *events, struct event_waiter *waiter);
