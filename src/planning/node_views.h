/*
 * node_views.h -- the nodes and holds that the reconcile passes of a process decide from.
 *
 * All replanners share one cached view, so more lanes cost no more reads, and all of them learn of a change at
 * once.  Each invalidation starts an epoch.  Running passes are registered with theirs, so that a walk over a
 * node's copies can wait for those that do not know the node's state.
 *
 * Any thread.  Nothing waits for another thread's read, because the simulation runs all lanes on one thread.
 */
#pragma once

#include <sys/queue.h>

#include "base/cache.h"
#include "planning/reservations.h"
#include "planning/throttle.h"
#include "service/holds.h"

struct node_view { /* immutable */
	struct peers peers;
	struct holds holds;
	size_t n_zones;
	uint64_t epoch;
	uint64_t peer_changes; /* peer_watch_changes() before the read */
	int64_t read_at;       /* mono */
};

struct node_source {
	struct store *store;
	struct clock *clock;
	struct peer_watch *watch;
	struct reservations *reservations;
	struct throttles *throttles; /* may be NULL */
	int64_t max_age_us;
};

struct node_views;

/* Has no view yet. */
struct node_views *node_views_new(void) __attribute__((returns_nonnull));
void node_views_free(struct node_views *views); /* NULL is fine */

/* A reference to a current struct node_view.  A read also refreshes the reservations and the throttles. */
bool node_views_get(struct node_views *views, const struct node_source *source, struct cached **out,
		    struct err *err) MUST_CHECK;

/* Has the nodes read again before the next pass.  Returns the new epoch. */
uint64_t node_views_forget(struct node_views *views);

/* The current epoch. */
uint64_t node_views_epoch(struct node_views *views);

struct running_pass { /* private */
	LIST_ENTRY(running_pass) link;
	uint64_t epoch;
};

/* Call them before a pass gets its view, and after its last write. */
void node_views_begin_pass(struct node_views *views, struct running_pass *pass);
void node_views_end_pass(struct node_views *views, struct running_pass *pass);

/* Whether a pass that began before that epoch is still running. */
bool node_views_has_older_pass(struct node_views *views, uint64_t epoch);
