/*
 * real_nodes.h -- the back end on nodes of ScyllaDB or Apache Cassandra that somebody has started.
 *
 * CASSANDRA_HOST is one of them, CASSANDRA_PORT their port if it is not 9042, and
 * CASSANDRA_REPLICATION says how many have each row.  What goes wrong fails the test.  Link with
 * --wrap=cql_prepare.
 */
#pragma once

#include "store/store_ops.h"

#define REAL_KEYSPACE "pinfold_test_contract"

/* It takes seconds to make the tables, so they stay.  Each test empties those that were written. */
void real_nodes_empty(void);
/* On those tables; the caller closes it. */
struct store_backend *real_nodes_attach(struct clock *clock);
