/*
 * policies.h -- what the configuration says to the roles, in their own words.
 *
 * The roles know nothing of options: each takes a policy, a struct of times and bounds that its
 * header explains.  Here is the one place where an option becomes a field of one.  Which roles
 * there are, and what they are connected with, is server.h's.
 */
#pragma once

#include "base/arena.h"
#include "config/config.h"
#include "planning/replan.h"
#include "role/worker/worker.h"

struct policies {
	struct health_policy health; /* when a peer that is silent counts as down */
	struct replan_policy replan; /* of all who decide: planner, reconciler, TTL */
	struct worker_policy worker; /* its lists lie in the arena that policies_read() was given */
};

/* The configured Kubo nodes, in `mem`. */
struct worker_node_options *policies_nodes(const struct config *config, struct arena *mem);

/* ERR_INVALID names the option whose text cannot be read. */
bool policies_read(const struct config *config, struct arena *mem, struct policies *out,
		   struct err *err) MUST_CHECK;
