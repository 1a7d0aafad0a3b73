/*
 * memos.h -- what is remembered of the CIDs that have just been changed.
 *
 * A memo replaces the first read of the next change.  On a cluster it is never trusted: that change
 * compares it with the store before it writes a derived row.  In an embedded store it is exact, because
 * every writer of the CID removes it under the CID's lock.  A change takes the memo out and may put a new
 * one back, so two threads never share one.  Any thread.
 */
#pragma once

#include "store/store.h"

#define MEMOS_MAX          65536 /* on a cluster: the pins and the removals of half a minute */
#define MEMOS_MAX_EMBEDDED 8192
#define MEMO_FACTS_MAX     8
#define MEMO_COPIES_MAX    8

struct memo {
	unsigned shard;              /* of the CID */
	struct cid_view view;        /* as last written */
	struct cid_view derived;     /* the view that the derived rows follow from */
	const struct owner_pin *row; /* as stored, if the CID has one request; or NULL */
	struct wake standing;        /* the wake row that covers all of this */
	bool owed;                   /* `derived` is behind `view` */
	bool spends;                 /* `standing` is needed only as long as the memo is there */
	int64_t until_us;            /* mono; when the rows are due, or else the memo is dropped */
};

struct memos;

/* An empty table. */
struct memos *memos_new(void) __attribute__((returns_nonnull));
void memos_free(struct memos *memos); /* NULL is fine */
DEFINE_CLEANUP(struct memos, memos_free)

/* The number of memos in the table. */
size_t memos_count(struct memos *memos);

/* Stores a copy of `memo` in place of any other for its CID. */
void memos_put(struct memos *memos, const struct memo *memo);

/* Removes the memo of a CID, and returns a copy in `mem`; NULL if there is none. */
const struct memo *memos_take(struct memos *memos, unsigned shard, struct slice cid,
			      struct arena *mem);

/* The peer of every desired copy that is open and has no derived rows yet, in any order. */
uint32_t *memos_open_peers(struct memos *memos, struct arena *mem, size_t *n);

/* Makes the rows of those copies due now, if they are on this peer. */
void memos_hurry(struct memos *memos, uint32_t peer_no);

/* Returns up to `limit` CIDs of `shards` whose rows are due, and drops their other memos whose time is over. */
struct deferred_work memos_due(struct memos *memos, uint64_t shards, int64_t now_us, size_t limit,
			       struct arena *mem);
