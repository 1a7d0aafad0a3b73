/*
 * mark.h -- whether this installation writes the off-site copy, by the mark in the store's folder.  Pure.
 *
 * A restored store has the id of its original, and so the same folder.  Only the monotonic clock measures how long a
 * mark has stood still, so neither a wrong date nor the clock of another machine can take the copy from its writer.
 */
#pragma once

#include "base/clock.h"
#include "offsite/manifest.h"

#define MARK_RENEW_US (3 * US_PER_MIN)
#define MARK_STANDBY_US \
	(5 * US_PER_MIN) /* a server without the lease renews the mark after so long */
#define MARK_LAPSE_US (10 * US_PER_MIN)

struct mark_watch { /* of one process; zeroed at first */
	bool has_seen, is_yielding;
	bool has_moved; /* since the first look, so another installation's mark is not merely left over */
	uint64_t epoch,
		serial; /* of the mark as last seen or written; a missing one has the serial 0 */
	uint64_t
		own_serial; /* the highest that this installation can have written; 0 before the first look */
	int64_t changed_us;
};

struct mark_view {
	struct writer_mark found; /* the newest; zeroed if there is none */
	struct writer_mark
		source; /* the last of a store that has moved into this one; zeroed if there is none */
	uint64_t epoch;           /* of this installation */
	uint64_t known_serial;    /* the highest that it is known to have written */
	uint64_t reserved_serial; /* the last that it has begun to write */
	int64_t now_us;           /* mono */
	bool has_lease, takes_over, has_news;
	bool is_alone; /* no other server of this installation is active */
};

enum mark_action { MARK_KEEP, MARK_WRITE, MARK_YIELD };

struct mark_step {
	enum mark_action action;
	bool doubts_files; /* they may have changed without the records */
	uint64_t serial;   /* to write */
};

/* Notes what was found, and decides. */
struct mark_step mark_decide(struct mark_watch *watch, const struct mark_view *view);

/* Notes a mark that this process has written. */
void mark_note_written(struct mark_watch *watch, const struct writer_mark *mark, int64_t now_us);

/* Notes that the mark could not be read or written.  Its writer may have failed likewise, so the wait starts again. */
void mark_note_failure(struct mark_watch *watch, int64_t now_us);
