/* backlog.h -- estimates how long the waiting copies will take, from the recent pace.  Pure. */
#pragma once

#include "base/arena.h"

#define BACKLOG_MIN 1000 /* waiting copies that are worth a word */

struct backlog_sample {
	int64_t at_us; /* mono */
	uint64_t waiting, pinned;
	bool is_counted;  /* by a sweep since the last start or change of shards */
	bool is_estimate; /* from the shards of some servers */
};

struct shard_copies { /* what one server has counted */
	uint64_t waiting, pinned;
	unsigned shards;
	bool is_counted;
};

/* The sum, without a time.  The keyed hash spreads copies evenly, so it is scaled if the parts do not
 * have exactly `all_shards`. */
struct backlog_sample backlog_sum(const struct shard_copies *parts, size_t n, unsigned all_shards);

struct backlog_meter { /* zero: it has no sample */
	struct backlog_sample older, newer;
};

enum backlog_pace { PACE_UNKNOWN, PACE_STALLED, PACE_MOVING };

struct backlog_estimate {
	enum backlog_pace pace;
	int64_t seconds; /* with PACE_MOVING */
};

/* Takes in a sample, and estimates from the last one or two minutes. */
struct backlog_estimate backlog_measure(struct backlog_meter *meter, struct backlog_sample now);

/* The estimate as a sentence, in `mem`. */
const char *backlog_text(struct backlog_estimate estimate, struct arena *mem);
