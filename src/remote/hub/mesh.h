/*
 * mesh.h -- sends items to the other servers of a cluster, with one queue and thread for each.
 *
 * A batch that cannot be delivered is dropped, and the next one says that something was lost.
 * Thread-safe, but only one thread may call mesh_update().
 */
#pragma once

#include "remote/protocol.h"
#include "store/roster.h"

#define MESH_ALL (MEMBERS_MAX + 1) /* instead of a member number: all the others */

struct mesh_options { /* what it points to outlives the mesh */
	const char *secret;
	const char *ca_file; /* NULL: the system's */
	size_t outbox_max;
	void *ctx;
	void (*failed)(void *ctx); /* a server has become unreachable; called without the lock */
	struct jobs *jobs;         /* may be NULL */
};

struct mesh;

struct mesh *mesh_new(const struct mesh_options *options);
void mesh_free(struct mesh *mesh); /* flushes it; NULL is fine */

/* Connects to the members of the view, and forgets all others. */
void mesh_update(struct mesh *mesh, const struct roster_view *view);

/* Queue a copy for a member.  It is dropped if there is no such member. */
void mesh_send(struct mesh *mesh, unsigned member, const PbItem *item);
void mesh_send_message(struct mesh *mesh, unsigned member, const struct bus_msg *msg);

/* Whether the member exists, and the last batch for it was delivered. */
bool mesh_reaches(struct mesh *mesh, unsigned member);

/* Waits until everything that is queued has been sent or dropped, for a second at most. */
void mesh_flush(struct mesh *mesh);

/* Asks every other member.  Fills `out`, which has MEMBERS_MAX places, with the summaries in `mem`, and
 * returns their number.  *complete: all members answered. */
size_t mesh_summarize(struct mesh *mesh, const PbSummaryQuery *query, struct arena *mem,
		      const PbSummary **out, bool *complete);
