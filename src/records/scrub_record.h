/* scrub_record.h -- the position of a node's scrub; see service/scrub_state.h.  Pure. */
#pragma once

#include "base/jobs.h"
#include "model/cid.h"
#include "json/field_table.h"

#define SCRUB_BUCKETS  4096
#define SCRUB_SEGMENTS 16

struct scrub_state {
	int64_t started_at; /* of the last round, or when the node was first seen; 0: never */
	bool running;
	uint16_t bucket;                   /* of a running round: it goes on here, */
	struct cid after;                  /* after this CID */
	int64_t segment_at;                /* when it entered the segment of that bucket */
	int64_t passed_at[SCRUB_SEGMENTS]; /* when the last complete pass of each began; 0: none */
	bool again;                        /* another round follows the running one at once */
	bool has_corrupt; /* the node has corrupt blocks that were not deleted, pinned or not */
	uint64_t corrupt_blocks;  /* that were ever found */
	uint64_t corrupt_present; /* of those: not deleted yet */

	/* Failures that a restart of the worker must not hide. */
	uint32_t failing_tests; /* as in struct node_faults */
	char gc_error[JOB_REASON_MAX + 1];
	int64_t unhashed_at; /* see role/worker/hash_trust.h */
};

/* The stored fields. */
extern const struct field scrub_fields[];

/* Fails with ERR_INVALID, because workers also send this form. */
bool scrub_state_decode(const json_t *body, struct scrub_state *out, struct err *err) MUST_CHECK;

/* A new object, which the caller releases. */
json_t *scrub_state_encode(const struct scrub_state *state);
