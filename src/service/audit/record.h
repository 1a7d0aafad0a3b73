/*
 * record.h -- the stored form of audit records and checkpoints.  Pure.
 *
 * A body is a JSON object followed by a 32-byte seal.  For a record the seal is a hash over the
 * previous record's hash, the row's key, its owner and the JSON.  A chain belongs to one writer and
 * one hour, so retention removes whole chains.  For a checkpoint, which lists the heads of chains,
 * the seal is a MAC under the audit_key.
 */
#pragma once

#include "auth/bytes.h"
#include "store/event_log.h"
#include "json/json_reader.h"

#define AUDIT_STREAM           SLICE_LIT("audit")
#define AUDIT_SHARDS           16           /* of records */
#define AUDIT_CHECKPOINT_SHARD AUDIT_SHARDS /* the shard after them */

struct audit_body {
	struct json_doc *json; /* the caller frees it */
	struct slice text;
	struct digest seal;
};

/* False if the body does not have that form. */
bool audit_body_parse(struct slice body, struct audit_body *out) MUST_CHECK;

/* The hash of a record whose JSON is `text`.  The first of a chain follows a zero hash. */
struct digest audit_record_hash(const struct digest *previous, const struct event_row *row,
				struct slice text);

/* The seal of a checkpoint.  Without an audit_key, `key` is zero. */
struct digest audit_checkpoint_seal(const struct digest *key, const struct event_row *row,
				    struct slice text);

static inline int64_t audit_hour_start(int64_t us)
{
	return us - us % US_PER_H;
}
