/*
 * real_nodes.h -- the back end on nodes of Apache Cassandra that somebody has started.
 *
 * CASSANDRA_HOST is one of them, and CASSANDRA_REPLICATION says how many have each row.  What goes
 * wrong fails the test.
 */
#pragma once

#include "store/store_ops.h"

/* It takes seconds to make the tables, so they stay and are emptied for each test. */
void real_nodes_empty(void);
/* On those tables; the caller closes it. */
struct store_backend *real_nodes_attach(struct clock *clock);
