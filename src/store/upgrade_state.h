/*
 * upgrade_state.h -- whether a server of release 0.2.0 may still use the store.
 *
 * Every stored form that such a server cannot read waits for store_upgrade_finished().  Until then a
 * feature writes the old form, or refuses with UPGRADE_PENDING.
 */
#pragma once

#include "store/store.h"

/* The end of a message about something that has to wait. */
#define UPGRADE_PENDING "upgrade all servers, then run `pinfold schema upgrade --finish`"

/* True for an embedded store and a new keyspace, and for any other keyspace within a second of
 * its first `pinfold schema upgrade --finish`.  It then stays true and reads nothing.  Any thread. */
bool store_upgrade_finished(struct store *store);

/* The same for the servers of CQL schema 6, which would list a kept request (row_is_kept()) as a pin,
 * ignore recount claims, and rely on any wake row to cover a crash. */
bool store_schema_6_is_gone(struct store *store);

/* The same for the servers of CQL schema 7, which would take the target of a published name from the network. */
bool store_schema_7_is_gone(struct store *store);
