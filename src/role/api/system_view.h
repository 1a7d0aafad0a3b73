/* system_view.h -- the processes and services of an installation, as one server sees them.  An unknown text is empty. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct server_view {
	const char *address, *version;
	unsigned first_shard, shards;
	uint64_t backlog; /* with a version */
	bool answers, is_self, uses_nats;
};

struct worker_view {
	const char *name, *version;
	size_t nodes, nodes_up;
	bool is_standby, uses_nats;
};

struct database_node_view {
	const char *address, *version;
	bool answers;
};

struct system_view {
	struct server_view *servers;
	size_t n_servers;
	struct worker_view *workers;
	size_t n_workers;
	const char *database; /* the product */
	struct database_node_view *database_nodes;
	size_t n_database_nodes;
	bool has_nats, nats_is_up;
	const char *nats_version;
};
