/*
 * frontier.h -- the blocks of a DAG that are known to be missing, while blocks arrive from an untrusted source.  Pure.
 *
 * A block is wanted only if it is the root, or if a block that was accepted links to it.  Memory is bounded: the
 * oldest accepted blocks are forgotten, so a further link to one of them makes it wanted again.
 */
#pragma once

#include "base/cleanup.h"
#include "model/cid.h"

#define FRONTIER_MAX \
	250000 /* blocks that are wanted at once, and accepted ones that are remembered */

struct frontier;

/* `salt` is random, so that the author of a DAG cannot slow down its tables. */
struct frontier *frontier_new(const struct cid *root, bool only_root, uint64_t salt);
void frontier_free(struct frontier *f); /* NULL is fine */
DEFINE_CLEANUP(struct frontier, frontier_free)

/* Whether a block is wanted, under either version of its CID. */
bool frontier_wants(const struct frontier *f, const struct cid *cid);

/* The number of wanted blocks. */
size_t frontier_size(const struct frontier *f);

/* The first wanted block that was not skipped, depth first.  False if there is none. */
bool frontier_next(const struct frontier *f, struct cid *out);

/* Leaves a block out of frontier_next().  It stays wanted. */
void frontier_skip(struct frontier *f, const struct cid *cid);

/* The highest block above a wanted one that no earlier call has returned.  False if there is none. */
bool frontier_take_ancestor(struct frontier *f, const struct cid *cid, struct cid *out);

/* Accepts a wanted block, which the caller has verified.  ERR_INVALID if it is malformed, and ERR_TOO_MUCH above
 * FRONTIER_MAX.  The frontier is useless after a failure. */
bool frontier_accept(struct frontier *f, const struct cid *cid, struct slice block,
		     struct err *err) MUST_CHECK;
