/*
 * preflight.h -- checks that a database is fit for a keyspace, before one is created or upgraded.
 *
 * A keyspace that is in use is never refused, because that would turn a risk into an outage.  The
 * server reports the same conditions as items of attention instead.
 */
#pragma once

#include "cql/cql.h"

struct preflight {
	const char *keyspace;
	const char *replication;
	const char *const *hosts; /* that are configured, and therefore expected to join */
	size_t n_hosts;
	bool accepts_lost_writes; /* store.scylla.accept_lost_writes */
	bool (*stop)(void);       /* whether to give up waiting; may be NULL */
};

/* ERR_INVALID: a node is known to acknowledge writes before they are on disk. */
bool preflight_durability(struct cql *db, struct err *err) MUST_CHECK;

/* Succeeds at once if the keyspace has its tables.  Otherwise it checks durability, and waits while
 * the default replication factor would be lowered only because nodes have not joined yet.
 * ERR_UNAVAILABLE: they have not joined in time.  ERR_CANCELED: `stop` has said so. */
bool preflight_creation(struct cql *db, const struct preflight *plan, struct err *err) MUST_CHECK;
