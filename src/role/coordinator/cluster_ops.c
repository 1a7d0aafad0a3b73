#include "role/coordinator/cluster_ops.h"

void cluster_free(struct cluster *cluster)
{
	if (cluster)
		cluster->ops->free(cluster);
}

bool cluster_join(struct cluster *cluster, struct slice peer_id, uint32_t *peer_no, struct err *err)
{
	return cluster->ops->join(cluster, peer_id, peer_no, err);
}

bool cluster_report(struct cluster *cluster, const struct peer_report *report,
		    struct peer_reply *reply, struct err *err)
{
	return cluster->ops->report(cluster, report, reply, err);
}

bool cluster_introduce(struct cluster *cluster, uint32_t peer_no, struct slice zone,
		       struct slice_list tags, struct err *err)
{
	return cluster->ops->introduce(cluster, peer_no, zone, tags, err);
}

bool cluster_sync(struct cluster *cluster, uint32_t peer_no, struct slice after, size_t limit,
		  bool brief, struct read_pause *pause, struct arena *mem, struct bus_msg **out,
		  size_t *n, struct err *err)
{
	return cluster->ops->sync(cluster, peer_no, after, limit, brief, pause, mem, out, n, err);
}

bool cluster_assignment(struct cluster *cluster, struct slice cid, uint32_t peer_no,
			struct arena *mem, struct bus_msg *out, bool *found, struct err *err)
{
	return cluster->ops->assignment(cluster, cid, peer_no, mem, out, found, err);
}

bool cluster_owner_bound(struct cluster *cluster, struct slice owner, unsigned *out,
			 struct err *err)
{
	return cluster->ops->owner_bound(cluster, owner, out, err);
}

bool cluster_neighbours(struct cluster *cluster, uint32_t peer_no, uint32_t *after,
			struct arena *mem, struct slice_list *out, struct err *err)
{
	return cluster->ops->neighbours(cluster, peer_no, after, mem, out, err);
}

bool cluster_holdings(struct cluster *cluster, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
		      struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
		      size_t *n, struct err *err)
{
	return cluster->ops->holdings(cluster, peer_no, pb, last_pb, after, limit, mem, out, n,
				      err);
}

bool cluster_denied(struct cluster *cluster, const struct cid *cid, struct arena *mem,
		    const struct deny **out, struct err *err)
{
	return cluster->ops->denied(cluster, cid, mem, out, err);
}

bool cluster_deny_changes(struct cluster *cluster, uint64_t *n, struct err *err)
{
	return cluster->ops->deny_changes(cluster, n, err);
}

bool cluster_allowance(struct cluster *cluster, uint32_t peer_no, struct slice cid, uint64_t needed,
		       struct allowance *out, struct err *err)
{
	return cluster->ops->allowance(cluster, peer_no, cid, needed, out, err);
}

bool cluster_owns_pin(struct cluster *cluster, struct slice cid, struct slice peer_id,
		      struct slice name, bool *owned, struct err *err)
{
	return cluster->ops->owns_pin(cluster, cid, peer_id, name, owned, err);
}

bool cluster_gc_facts(struct cluster *cluster, uint32_t peer_no, struct slice other_stores,
		      struct gc_store_facts *out, struct err *err)
{
	return cluster->ops->gc_facts(cluster, peer_no, other_stores, out, err);
}

bool cluster_judge_claim(struct cluster *cluster, uint32_t peer_no, const struct claim_sight *sight,
			 struct claim_answer *out, struct err *err)
{
	return cluster->ops->judge_claim(cluster, peer_no, sight, out, err);
}

bool cluster_check_unpins(struct cluster *cluster, uint32_t peer_no, struct unpin_check *checks,
			  size_t n, struct arena *mem, struct err *err)
{
	return cluster->ops->check_unpins(cluster, peer_no, checks, n, mem, err);
}
