/*
 * replan_role.h -- what the lanes of one role share: its unpin guard, and an operator's orders.
 *
 * The guard's limit therefore does not grow with the number of lanes.  Any thread.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/single_flight.h"
#include "planning/guard.h"

struct replan_role {
	atomic_bool rebalance; /* copies move to where a fresh placement would put them */
	atomic_bool force;     /* the guard lets everything pass */
	struct single_flight
		*marks; /* so that the lanes' transactions do not time each other out */

	/* Private. */
	pthread_mutex_t lock;
	struct guard guard;
};

/* Neither order is in force. */
struct replan_role *replan_role_new(void) __attribute__((returns_nonnull));
void replan_role_free(struct replan_role *role); /* NULL is fine */

/* As guard_see(). */
void replan_role_see(struct replan_role *role, const struct guard_bounds *bounds, int64_t mono_us,
		     size_t n);

/* As guard_take() of one copy. */
bool replan_role_give_up(struct replan_role *role, const struct guard_bounds *bounds);

/* True once in each window of the guard, for the caller that is to log what it holds back. */
bool replan_role_claim_log(struct replan_role *role);
