/*
 * revision.h -- combines the revisions of a request, setting by setting.
 *
 * Two servers may revise a request without seeing each other's revision.  So a revision holds all
 * settings, and for each a stamp that identifies the change that last set it.  The higher stamp
 * wins, whichever revision is newer:
 *
 *	2 * rev             a change, by its revision number
 *	previous stamp + 1  a conditional change.  Every change that it has not seen wins against
 *	                    it, so it counts as the first of them.
 *
 * A revision without stamps sets everything, as the first revision and those of earlier releases do.
 * One more stamp, that of SETTING_RETRY, belongs to `retry_at`.  Pure.
 */
#pragma once

#include "model/request.h"

/* Whether `a` includes every change that `b` does.  Each is a revision or an expiry. */
bool revision_covers(const struct fact *a, const struct fact *b);

/* The state that all revisions among `facts` give together; `newest` has the highest `rev` of them.
 * The result is `newest` itself if that covers the others, and else a copy of it in `mem`. */
const struct fact *revision_combine(const struct fact *facts, size_t n, const struct fact *newest,
				    struct arena *mem);

/* The number of the revision that last set one setting. */
uint64_t revision_set_at(const struct fact *revision, enum pin_setting_bit setting);

struct revision_change {
	struct pin_settings values;
	int64_t retry_at; /* with SETTING_RETRY */
	unsigned sets;    /* bits of enum pin_setting_bit */
	bool conditional;
};

/* The revision `rev` that applies a change to `base`.  It points into both, and into `mem`. */
struct fact revision_next(const struct fact *base, const struct revision_change *change,
			  uint64_t rev, struct arena *mem);

/* What a replacement took over from the request that it replaces. */
struct inheritance {
	struct pin_settings values;
	unsigned settings;
};

/* Whether an inherited setting was changed before the old request ended with the settings `last`.
 * If so, *out is the change that the replacement lacks, and `inherited` is brought up to date. */
bool inheritance_catch_up(struct inheritance *inherited, const struct pin_settings *last,
			  struct revision_change *out);
