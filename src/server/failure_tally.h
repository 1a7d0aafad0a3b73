/*
 * failure_tally.h -- turns the failure counts of remote nodes into one counter that never falls.
 *
 * A node's count starts at 0 with its worker, and disappears with it.  Every server follows all
 * counts, but only the one that exports the nodes adds their increases, so the sum over the servers
 * has each failure once.  Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct failure_tally { /* starts zeroed */
	uint64_t total;
	struct buf seen; /* the last count of each peer, sorted by peer */
};

struct failure_count {
	uint32_t peer_no;
	uint64_t failed;
};

enum tally_mode {
	TALLY_FOLLOW,   /* another server counts the increases */
	TALLY_STARTING, /* a first count may be from before this server started, and is left out */
	TALLY_ALL,
};

/* Takes a node's current count. */
void failure_tally_note(struct failure_tally *tally, struct failure_count count,
			enum tally_mode mode);

/* Releases its memory. */
void failure_tally_free(struct failure_tally *tally);
