/*
 * chains.h -- appends audit records to hash chains, and checkpoints their heads.
 *
 * A chain has one append in flight at a time, so a crash leaves no gap in it.  Concurrent callers
 * use different chains.  After a failed append the chain ends and a new one starts.  Any thread,
 * but one at a time for chains_checkpoint().
 */
#pragma once

#include "service/audit/record.h"
#include "service/secrets.h"

/* Concurrent records share a shard, so that a cluster store writes them in one request.  The next shard follows
 * after so many, which keeps the partitions as small as if all were used at once. */
#define AUDIT_SHARD_RECORDS 4096

struct chains;

/* `secrets` may be NULL. */
struct chains *chains_new(struct store *store, struct clock *clock, struct rand *rand,
			  struct secrets *secrets);
void chains_free(struct chains *chains); /* NULL is fine */

/* Appends a record of an owner.  `object` is its JSON, which has at least one member. */
bool chains_append(struct chains *chains, struct slice owner, struct slice object,
		   struct err *err) MUST_CHECK;

struct chain;

/* The two halves of chains_append(), for a caller that writes *row itself.  The row is in `mem`.
 * The chain is reserved until chains_end(), which must follow. */
struct chain *chains_begin(struct chains *chains, struct slice owner, struct slice object,
			   struct arena *mem, struct event_row *row);
/* `written` is false if the row is not stored, or may not be. */
void chains_end(struct chains *chains, struct chain *chain, bool written);

/* Records the heads that have moved, so that a truncated or removed chain is noticed. */
bool chains_checkpoint(struct chains *chains, struct err *err) MUST_CHECK;
