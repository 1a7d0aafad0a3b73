/* cluster_ops.h -- for implementations of cluster.h, which embed `struct cluster`. */
#pragma once

#include "role/coordinator/cluster.h"

struct cluster_ops {
	void (*free)(struct cluster *cluster);
	bool (*join)(struct cluster *cluster, struct slice peer_id, uint32_t *peer_no,
		     struct err *err);
	bool (*report)(struct cluster *cluster, const struct peer_report *report,
		       struct peer_reply *reply, struct err *err);
	bool (*introduce)(struct cluster *cluster, uint32_t peer_no, struct slice zone,
			  struct slice_list tags, struct err *err);
	bool (*sync)(struct cluster *cluster, uint32_t peer_no, struct slice after, size_t limit,
		     bool brief, struct read_pause *pause, struct arena *mem, struct bus_msg **out,
		     size_t *n, struct err *err);
	bool (*assignment)(struct cluster *cluster, struct slice cid, uint32_t peer_no,
			   struct arena *mem, struct bus_msg *out, bool *found, struct err *err);
	bool (*owner_bound)(struct cluster *cluster, struct slice owner, unsigned *out,
			    struct err *err);
	bool (*neighbours)(struct cluster *cluster, uint32_t peer_no, uint32_t *after,
			   struct arena *mem, struct slice_list *out, struct err *err);
	bool (*holdings)(struct cluster *cluster, uint32_t peer_no, uint16_t pb, uint16_t last_pb,
			 struct slice after, size_t limit, struct arena *mem, struct peer_pin **out,
			 size_t *n, struct err *err);
	bool (*denied)(struct cluster *cluster, const struct cid *cid, struct arena *mem,
		       const struct deny **out, struct err *err);
	bool (*deny_changes)(struct cluster *cluster, uint64_t *n, struct err *err);
	bool (*allowance)(struct cluster *cluster, uint32_t peer_no, struct slice cid,
			  uint64_t needed, struct allowance *out, struct err *err);
	bool (*owns_pin)(struct cluster *cluster, struct slice cid, struct slice peer_id,
			 struct slice name, bool *owned, struct err *err);
	bool (*gc_facts)(struct cluster *cluster, uint32_t peer_no, struct slice other_stores,
			 struct gc_store_facts *out, struct err *err);
	bool (*judge_claim)(struct cluster *cluster, uint32_t peer_no,
			    const struct claim_sight *sight, struct claim_answer *out,
			    struct err *err);
	bool (*check_unpins)(struct cluster *cluster, uint32_t peer_no, struct unpin_check *checks,
			     size_t n, struct arena *mem, struct err *err);
};

struct cluster {
	const struct cluster_ops *ops;
};
