/*
 * peer_lease.h -- how ipfs-cluster peers and Pinfold servers exclude each other from a keyspace.
 *
 * All users of libpinfold hold the servers' leader lease together, under one holder name.
 */
#pragma once

#include "store/store.h"

#define LEADER_LEASE SLICE_LIT("server")
#define PEERS_HOLDER SLICE_LIT("ipfs-cluster")

/* Returns false, with ERR_INVALID, if the peers hold the leader lease.  A server calls it after it
 * has seen the lease being renewed.  A failed read counts as no peers, since the server retries. */
static inline bool peer_lease_absent(struct store *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct lease key = { .name = LEADER_LEASE };
	const void *row;

	if (!store_row(store, TABLE_LEASES, &key, mem, &row, err) || !row ||
	    !slice_eq(((const struct lease *)row)->holder, PEERS_HOLDER))
		return true;
	return err_set(err, ERR_INVALID,
		       "the keyspace is in use by ipfs-cluster peers; stop all of them first");
}
