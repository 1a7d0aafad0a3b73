/*
 * scrub_state.h -- how far the background check of a node's copies has come.
 *
 * A round reads the copies in the order of their buckets.  Nothing is stored for a healthy copy, so
 * the time of its check is known only from the segment of buckets that contains it.
 */
#pragma once

#include "records/scrub_record.h"
#include "service/documents.h"

#define SCRUB_SEGMENT_BUCKETS (PEER_PIN_BUCKETS / SCRUB_SEGMENTS)

/* JSON text, as it is stored and sent. */
struct slice scrub_state_text(const struct scrub_state *state, struct arena *mem);
bool scrub_state_parse(struct slice text, struct scrub_state *out, struct err *err) MUST_CHECK;

/* The earliest time at which the last round may have checked this copy of a CID in `bucket`, which is
 * one of store_bucket(); 0 if none has. */
int64_t scrub_state_checked_at(const struct scrub_state *state, uint32_t bucket,
			       const struct copy *copy);

/* Zero if none is stored, or it cannot be read. */
bool scrub_state_load(const struct documents *docs, uint32_t peer_no, struct scrub_state *out,
		      struct err *err) MUST_CHECK;
bool scrub_state_save(const struct documents *docs, uint32_t peer_no,
		      const struct scrub_state *state, struct err *err) MUST_CHECK;
