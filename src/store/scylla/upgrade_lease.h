/*
 * upgrade_lease.h -- keeps other processes away from a keyspace during an upgrade.
 *
 * While the rows of version 4 are copied, the `server` lease keeps servers out.
 *  Nothing keeps out an import, but every process leases an
 * instance number, so the other leases show whether one has used the keyspace.
 */
#pragma once

#include "base/clock.h"
#include "store/lease_watch.h"
#include "store/scylla/upgrade.h"

struct upgrade_lease {
	struct cql *db;
	const struct upgrade_options *options;
	struct clock *clock;
	const char *table; /* of the leases */
	/* Zero at first. */
	int64_t others; /* a checksum of all other leases when this one was taken; never 0 */
	int64_t epoch, turn, renewed_at;
	bool has_turn;
	struct lease_watch watch;   /* of the lease of an earlier upgrade */
	struct lease_watch servers; /* of the leases that servers have not released */
};

/* ERR_UNAVAILABLE, naming the holder, if a process may be active.  Watches the lease of a killed
 * server or upgrade for at most one lease period, or 30 s if that is longer. */
bool upgrade_lease_is_free(struct upgrade_lease *l, struct err *err) MUST_CHECK;

/* After upgrade_lease_is_free(): ends the leases that processes have not released.  One that was only
 * suspended or cut off then finds its lease lost, and exits.  ERR_UNAVAILABLE if one is active now. */
bool upgrade_lease_revoke_all(struct upgrade_lease *l, struct err *err) MUST_CHECK;

/* As upgrade_lease_is_free(), and then takes the `server` lease. */
bool upgrade_lease_take(struct upgrade_lease *l, struct err *err) MUST_CHECK;

/* Renews it if that is due.  ERR_UNAVAILABLE if it is lost or the other leases have changed. */
bool upgrade_lease_keep(struct upgrade_lease *l, struct err *err) MUST_CHECK;

/* The same, whether it is due or not. */
bool upgrade_lease_confirm(struct upgrade_lease *l, struct err *err) MUST_CHECK;

/* Lets an old server start at once.  If that fails, the lease expires. */
void upgrade_lease_release(struct upgrade_lease *l);
