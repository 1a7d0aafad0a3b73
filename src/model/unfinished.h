/* unfinished.h -- what an owner is told about content that no node has whole yet (rule R20).  Pure. */
#pragma once

#include "base/clock.h"
#include "model/copy_status.h"

#define UNFINISHED_SEARCH_US \
	(3 * US_PER_S) /* a fetch without a block is not worth a note before that */
#define UNFINISHED_NOTES_MAX 3

struct fetch_sample { /* of a running fetch; zeroed if its worker has told nothing */
	uint64_t blocks, bytes;
	int64_t running_us;
};

struct unfinished_pin {
	bool has_begun;
	bool has_failed;   /* an attempt, at least */
	bool is_not_found; /* no fetch has received a block, and one has searched in vain */
	/* The state and bytes of the copy that has most, and the largest size and limit of all. */
	struct copy_partial partial;
};

/* Sums up the copies of a request, with a sample for each.  All zero if one of them is whole or damaged. */
struct unfinished_pin unfinished_of(const struct copy *copies, const struct fetch_sample *samples,
				    size_t n, struct copy_need need);

/* Whole sentences that say why it is unfinished and what to do.  Returns their number. */
size_t unfinished_notes(const struct unfinished_pin *u, const char *notes[UNFINISHED_NOTES_MAX]);

/* Why the next garbage collection may delete what has arrived of a copy, or NULL. */
const char *unfinished_risk(const struct copy *copy, bool node_is_nearly_full);

/* The names in the API; NULL for PARTIAL_UNKNOWN, FETCH_LIMIT_NONE and the values of a later release. */
const char *unfinished_state_name(struct copy_partial partial);
const char *unfinished_limit_name(struct copy_partial partial);
