/*
 * checker.h -- the role that checks each node when it is added, when it returns, and daily.
 *
 * Of several servers, the owner of shard 0 does it.  The schedule is kept in memory, so a server that
 * starts or takes that shard over checks every node, by its own options.
 */
#pragma once

#include "nodes/checkup.h"
#include "store/shard.h"

struct checker;

/* Copies both arguments. */
struct checker *checker_new(const struct checkup *checkup, struct shard_source shards);
void checker_free(struct checker *checker); /* NULL is fine */

/* Runs the check that has been due for longest, if there is one. */
bool checker_step(struct checker *checker, int64_t *due_us, struct err *err) MUST_CHECK;
