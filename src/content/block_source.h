/*
 * block_source.h -- gives a download the blocks of a pin, from any of its holders (rule R18).
 *
 * Each block is checked against the deny list and against its CID.  A holder that fails or has a damaged
 * block is replaced by the next one, which is asked only for the subtrees that are still needed.  A block
 * that no holder has fails alone: the caller may go on with others (rule R20).
 *
 * A depth-first walk takes one stream.  That leaves a repeated subtree out, which is read by a second
 * stream while the first one waits.  Leaves that were needed twice are kept for further repetitions.
 */
#pragma once

#include "base/map.h"
#include "content/block_stream.h"
#include "content/fair_cache.h"
#include "content/holders.h"
#include "content/leaf_stream.h"
#include "service/deny.h"

enum content_fault { /* the cause of a failure; the error's text is for the tenant, except the store's */
		     CONTENT_STORE,
		     CONTENT_NODES,  /* none can serve it; see failover_give_up() */
		     CONTENT_ABSENT, /* every holder lacks a block, or has it corrupt */
		     CONTENT_DENIED,
		     CONTENT_MALFORMED,
};

struct block_source {
	struct failover failover;
	struct store *store;            /* has the deny list; NULL if that is not in use */
	struct fair_cache *directories; /* keeps their blocks for dag_lookup(); may be NULL */
	enum content_fault fault;
	struct cid
		missing; /* with CONTENT_ABSENT, the block if it is known; otherwise its `len` is 0 */

	/* Private, and zeroed at first. */
	struct deny_batch deny;
	struct block_stream outer, inner;
	uint64_t
		listing_credit; /* for the blocks that `outer` passes over; 0: no listing has begun */
	struct map kept;        /* struct buf by CID */
	size_t kept_bytes;
	struct cid inlined; /* holds the last inline block */
	struct leaf_stream leaves;
	unsigned leaf_misses; /* in a row; at a limit, `leaves` is not used any more */
};

/* Sets *out until the next call.  `whole`: the blocks below it will be asked for next, depth first. */
bool block_source_get(struct block_source *s, const struct cid *cid, bool whole, struct slice *out,
		      struct err *err) MUST_CHECK;

/* The same for a part of one large `file`, whose parts are asked for in their order. */
bool block_source_get_part(struct block_source *s, const struct cid *file,
			   const struct file_part *part, bool whole, struct slice *out,
			   struct err *err) MUST_CHECK;

/* The same for a shard of `directory` or the first block of an entry, which are asked for in their order.  They come from one
 * stream of the whole directory while its entries are small. */
bool block_source_get_listed(struct block_source *s, const struct cid *directory,
			     const struct cid *cid, struct slice *out, struct err *err) MUST_CHECK;

/* The same for a block that will be asked for again in its turn.  It does not advance an export. */
bool block_source_preview(struct block_source *s, const struct cid *cid, struct slice *out,
			  struct err *err) MUST_CHECK;

/* Takes the next block of the caller's stream; *out is NULL after the last.  No other function may be called while that
 * stream is open. */
bool block_source_next(struct block_source *s, struct block_stream *stream,
		       const struct car_block **out, struct err *err) MUST_CHECK;

/* Only the size of a block.  It is read and verified only on a damaged copy. */
bool block_source_measure(struct block_source *s, const struct cid *cid, uint64_t *size,
			  struct err *err) MUST_CHECK;

/* Fails with CONTENT_DENIED if `cid` is on the deny list.  For blocks that are read in other ways. */
bool block_source_screen(struct block_source *s, const struct cid *cid, struct err *err) MUST_CHECK;

/* Makes sure that failover.link is set. */
bool block_source_link(struct block_source *s, struct err *err) MUST_CHECK;

/* Gives up the current holder after the failure in *err, and links to the next one.  Other calls on the
 * link must be closed. */
bool block_source_fail_over(struct block_source *s, struct err *err) MUST_CHECK;

/* Sets the fault, and returns false. */
static inline bool block_source_fail(struct block_source *s, enum content_fault fault)
{
	s->fault = fault;
	s->missing.len = 0;
	return false;
}

/* Releases the holder and all memory.  It may be called again. */
void block_source_close(struct block_source *s);
