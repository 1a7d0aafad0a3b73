/* v1_risks.h -- what the replies about peers share with /v1/risks. */
#pragma once

#include "role/api/call.h"

/* A worker reports no free space below the node's limit only if its writes fail. */
static inline bool peer_disk_is_full(const struct peer_row *row)
{
	return row->free_bytes == 0 && row->used_bytes < row->capacity_bytes;
}

/* An estimate of the bytes that a garbage collection would free on a node. */
bool v1_reclaimable(struct call *c, uint32_t peer_no, uint64_t *out, struct err *err) MUST_CHECK;
