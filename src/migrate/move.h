/*
 * move.h -- the target's record of a move from another store: the setting "migration.source".
 *
 * Only one source can move into a store as a whole, and only if the store has no pin and no invoice.
 * Any other is merged, and leaves no record.
 */
#pragma once

#include "migrate/move_rules.h"
#include "service/documents.h"

struct move_source {
	struct slice id;  /* of the store */
	uint64_t history; /* a fingerprint of its usage events */
};

/* How this source moves.  With `write` a whole move is recorded, durably.  ERR_INVALID if the
 * source has changed since a run that was interrupted or found differences. */
bool move_begin(const struct documents *docs, const struct move_source *source, bool write,
		struct move *out, struct err *err) MUST_CHECK;

/* The recorded move of this source; not `whole` if there is none. */
bool move_find(struct store *store, struct slice source_id, struct move *out,
	       struct err *err) MUST_CHECK;

/* Whether a whole move has begun, and not brought all of its source yet. */
bool move_is_incomplete(struct store *store, bool *out, struct err *err) MUST_CHECK;

/* Records that a whole move has reached at least this stage, after all earlier writes. */
bool move_advance(struct store *store, struct slice source_id, enum move_stage stage,
		  struct err *err) MUST_CHECK;
