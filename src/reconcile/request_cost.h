/*
 * request_cost.h -- the CQL requests that imports, repairs and idling cause.  Pure.
 *
 * `system/cql_requests` compares these estimates with what servers do.
 */
#pragma once

struct request_load {
	double pins, peers, replicas, servers;
	double import_rate; /* pins per second, in bulk calls */
	double repair_s;    /* in which the copies of one lost node are replaced */
};

struct request_rates { /* per second, of all servers together */
	double idle;
	double import, repair; /* on top of that */
};

/* The rates with the default options. */
struct request_rates request_rates_of(const struct request_load *load);
