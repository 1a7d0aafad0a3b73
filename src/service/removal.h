/*
 * removal.h -- the record of a pin that has ended, from which it can be restored.  Pure.
 *
 * It is an event of the stream "removed/OWNER", dated at the end and identified by the pin's id.
 */
#pragma once

#include "store/store.h"

#define REMOVAL_SHARDS 4 /* of an owner's stream */

/* The `reason` of an end by its owner, if the owner did not ask for it. */
#define REASON_DEBT   "debt"
#define REASON_FOLLOW "follow"

enum removal_cause {
	REMOVAL_REMOVED,
	REMOVAL_EXPIRED,
	REMOVAL_REPLACED,
	REMOVAL_DEBT,
	REMOVAL_FOLLOW, /* a version of a followed name */
	REMOVAL_CAUSES,
};

/* As it is stored, and as /v1 spells it. */
const char *removal_cause_name(enum removal_cause cause);

struct removal {
	/* As it was last listed: owner, id, CID, mode, creation time, settings and size. */
	struct owner_pin pin;
	int64_t at_us;
	enum removal_cause cause;
	struct ulid replaced_by, restored_as; /* zero: none */
	const uint32_t *peers;                /* that held it */
	size_t n_peers;
};

/* The name of an owner's stream. */
struct slice removal_stream(struct slice owner, struct arena *mem);

/* The shard of a pin's record. */
uint8_t removal_shard(const struct ulid *id);

/* The record of a pin that has just ended; it points into `ended`. */
struct removal removal_of(const struct ended_pin *ended, struct arena *mem);

/* The event, in `mem`. */
struct event_row removal_encode(const struct removal *removal, struct arena *mem);

/* Reads an event into `mem`.  ERR_CORRUPT if it is malformed. */
bool removal_decode(const struct event_row *row, struct arena *mem, struct removal *out,
		    struct err *err) MUST_CHECK;
