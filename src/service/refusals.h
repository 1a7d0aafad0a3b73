/*
 * refusals.h -- the workers that the servers refuse because they speak another protocol.
 *
 * Such a worker waits, and its nodes fall silent although nothing is wrong with them.  The record is in
 * the store, so that every server names the worker and none gives up its nodes.
 */
#pragma once

#include "records/refusal_record.h"
#include "service/documents.h"

#define REFUSAL_WRITE_US (10 * US_PER_S) /* between two records of one worker */
#define REFUSAL_CURRENT_US \
	(3 * REFUSAL_WRITE_US) /* an older record is of a worker that has stopped */

/* Records a refusal, in place of the worker's previous one. */
bool refusals_put(const struct documents *docs, const struct worker_refusal *refusal,
		  struct err *err) MUST_CHECK;

struct refusals {
	struct worker_refusal *at;
	size_t n;
};

/* The workers that were refused within the last `age_us`, in `mem`. */
bool refusals_list(const struct documents *docs, int64_t age_us, struct arena *mem,
		   struct refusals *out, struct err *err) MUST_CHECK;

/* Whether the peer is bound to the credential of one of them.  It reads nothing if there are none. */
bool refusals_cover(const struct documents *docs, struct refusals refusals, uint32_t peer_no,
		    bool *out, struct err *err) MUST_CHECK;

/* The sentence that names both protocol numbers and the remedy, in `mem`. */
const char *refusal_text(int64_t worker_protocol, int64_t server_protocol, struct arena *mem);
