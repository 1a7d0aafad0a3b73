/* sim_cluster.c -- a remote worker's calls, which may fail before or after they take effect. */
#include "base/alloc.h"
#include "role/coordinator/cluster_ops.h"
#include "sim.h"

struct remote {
	struct cluster base;
	struct cluster *server;
	struct process *process;
};

static struct remote *downcast(struct cluster *cluster)
{
	return CONTAINER_OF(cluster, struct remote, base);
}

/* One direction of a call. */
static bool crosses(struct cluster *cluster, const char *call, struct err *err)
{
	struct process *p = downcast(cluster)->process;

	sim_yield(p->sim);
	return !sim_chance(p->sim, p->sim->fault.call) ||
	       err_set(err, ERR_TIMEOUT, "the worker's call %s was lost", call);
}

#define FORWARD(call, ...)                                                        \
	(crosses(c, #call, err) &&                                                \
	 downcast(c)->server->ops->call(downcast(c)->server, __VA_ARGS__, err) && \
	 crosses(c, #call, err))

static bool join(struct cluster *c, struct slice peer_id, uint32_t *peer_no, struct err *err)
{
	return FORWARD(join, peer_id, peer_no);
}

static bool report(struct cluster *c, const struct peer_report *peer, unsigned *max_fetches,
		   struct err *err)
{
	return FORWARD(report, peer, max_fetches);
}

static bool introduce(struct cluster *c, uint32_t peer_no, struct slice zone,
		      struct slice_list tags, struct err *err)
{
	return FORWARD(introduce, peer_no, zone, tags);
}

static bool sync_peer(struct cluster *c, uint32_t peer_no, struct slice after, size_t limit,
		      struct arena *mem, struct bus_msg **out, size_t *n, struct err *err)
{
	return FORWARD(sync, peer_no, after, limit, mem, out, n);
}

static bool assignment(struct cluster *c, struct slice cid, uint32_t peer_no, struct arena *mem,
		       struct bus_msg *out, bool *found, struct err *err)
{
	return FORWARD(assignment, cid, peer_no, mem, out, found);
}

static bool owner_bound(struct cluster *c, struct slice owner, unsigned *out, struct err *err)
{
	return FORWARD(owner_bound, owner, out);
}

static bool neighbours(struct cluster *c, uint32_t peer_no, uint32_t *after, struct arena *mem,
		       struct slice_list *out, struct err *err)
{
	return FORWARD(neighbours, peer_no, after, mem, out);
}

static bool holdings(struct cluster *c, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
		     struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
		     size_t *n, struct err *err)
{
	return FORWARD(holdings, peer_no, pb, last_pb, after, limit, mem, out, n);
}

static bool denied(struct cluster *c, const struct cid *cid, struct arena *mem,
		   const struct deny **out, struct err *err)
{
	return FORWARD(denied, cid, mem, out);
}

static bool deny_changes(struct cluster *c, uint64_t *n, struct err *err)
{
	return FORWARD(deny_changes, n);
}

static bool owns_pin(struct cluster *c, struct slice cid, struct slice peer_id, struct slice name,
		     bool *owned, struct err *err)
{
	return FORWARD(owns_pin, cid, peer_id, name, owned);
}

static bool check_unpins(struct cluster *c, uint32_t peer_no, struct unpin_check *checks, size_t n,
			 struct arena *mem, struct err *err)
{
	return FORWARD(check_unpins, peer_no, checks, n, mem);
}

static void release(struct cluster *c)
{
	cluster_free(downcast(c)->server);
	xfree(downcast(c));
}

struct cluster *sim_cluster_attach(struct process *process, struct cluster *server)
{
	static const struct cluster_ops ops = { release,     join,       report,       introduce,
						sync_peer,   assignment, owner_bound,  neighbours,
						holdings,    denied,     deny_changes, owns_pin,
						check_unpins };
	struct remote *r = xmalloc(sizeof(*r));

	*r = (struct remote){ { &ops }, server, process };
	return &r->base;
}
