/*
 * replacer.h -- plans the CIDs that had no peer again when a silent peer answers.
 *
 * It goes through them twice: at once, and when every planner of the process knows of that peer.
 */
#pragma once

#include "planning/replan.h"
#include "planning/unplaced.h"

struct replacer;

/* `unplaced` may be NULL.  `refresh_us` is how old a planner's view of the peers may be. */
struct replacer *replacer_new(struct unplaced *unplaced, struct replanner *replanner,
			      size_t batch_max, int64_t refresh_us);
void replacer_free(struct replacer *r); /* NULL is fine */

/* A peer is back. */
void replacer_start(struct replacer *r, int64_t mono_us);

/* Plans one batch, if any is due. */
bool replacer_step(struct replacer *r, int64_t mono_us, struct err *err) MUST_CHECK;

/* True while a pass is under way. */
bool replacer_is_busy(const struct replacer *r);
