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
};

struct mesh;

struct mesh *mesh_new(const struct mesh_options *options);
void mesh_free(struct mesh *mesh); /* sends what waits, for a second at most; NULL is fine */

/* Connects to the members of the view, and forgets all others. */
void mesh_update(struct mesh *mesh, const struct roster_view *view);

/* Queue a copy for a member.  It is dropped if there is no such member. */
void mesh_send(struct mesh *mesh, unsigned member, const PbItem *item);
void mesh_send_message(struct mesh *mesh, unsigned member, const struct bus_msg *msg);

/* Asks every other member.  Fills `out`, which has MEMBERS_MAX places, with the summaries in `mem`, and
 * returns their number.  *complete: all members answered. */
size_t mesh_summarize(struct mesh *mesh, const PbSummaryQuery *query, struct arena *mem,
		      const PbSummary **out, bool *complete);
