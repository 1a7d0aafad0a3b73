/*
 * follower.h -- the role that visits follows when they are due.
 *
 * Every server scans the whole schedule, and leases decide which one visits a follow.  Scans take
 * at most a tenth of one thread's time.  A visit waits for a node, so several threads step one follower.  Owners take turns,
 * and each may occupy only some of the threads (rule R15).
 */
#pragma once

#include "service/follows/visit.h"

struct follower_options {
	struct follow_visitor visitor;
	int64_t poll_us;         /* the longest time between two scans */
	unsigned per_owner;      /* visits at once */
	void (*wake)(void *ctx); /* makes all threads step; may be NULL */
	void *wake_ctx;
};

struct follower;

/* Copies the options. */
struct follower *follower_new(const struct follower_options *options);
void follower_free(struct follower *follower); /* NULL is fine; no step is running */

/* Scans the schedule or visits one follow.  *due_us is monotonic.  Any thread. */
bool follower_step(struct follower *follower, int64_t *due_us, struct err *err) MUST_CHECK;

/* Tells it that a follow has become due.  Any thread. */
void follower_knock(struct follower *follower);
