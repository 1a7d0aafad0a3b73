#include "role/api/ipfs_cluster/ic.h"

/* The first match wins. */
static const struct route routes[] = {
	{ METHOD_GET, "/id", ACTION_STATUS_READ, false, ic_id },
	{ METHOD_GET, "/version", ACTION_STATUS_READ, false, ic_version },
	{ METHOD_GET, "/peers", ACTION_STATUS_READ, false, ic_peers },
	{ METHOD_POST, "/peers", ACTION_CLUSTER_WRITE, false, ic_add_peer },
	{ METHOD_DELETE, "/peers/{peer}", ACTION_CLUSTER_WRITE, false, ic_remove_peer },
	{ METHOD_POST, "/add", ACTION_PINS_WRITE, true, ic_add },
	{ METHOD_GET, "/allocations", ACTION_PINS_READ, false, ic_allocations },
	{ METHOD_GET, "/allocations/{cid}", ACTION_PINS_READ, false, ic_allocation },
	{ METHOD_GET, "/pins", ACTION_PINS_READ, false, ic_statuses },
	{ METHOD_POST, "/pins/recover", ACTION_PINS_WRITE, false, ic_recover_all },
	{ METHOD_POST, "/pins/{cid}/recover", ACTION_PINS_WRITE, false, ic_recover },
	{ METHOD_GET, "/pins/{cid}", ACTION_PINS_READ, false, ic_status },
	{ METHOD_POST, "/pins/{*path}", ACTION_PINS_WRITE, false, ic_pin },
	{ METHOD_DELETE, "/pins/{*path}", ACTION_PINS_DELETE, false, ic_unpin },
	{ METHOD_POST, "/ipfs/gc", ACTION_CLUSTER_WRITE, false, ic_gc },
	{ METHOD_GET, "/health/graph", ACTION_STATUS_READ, false, ic_graph },
	{ METHOD_GET, "/health/alerts", ACTION_STATUS_READ, false, ic_alerts },
	{ METHOD_GET, "/health/bandwidth", ACTION_STATUS_READ, false, ic_bandwidth },
	{ METHOD_GET, "/monitor/metrics", ACTION_STATUS_READ, false, ic_metric_names },
	{ METHOD_GET, "/monitor/metrics/{name}", ACTION_STATUS_READ, false, ic_metric },
	{ METHOD_POST, "/token", ACTION_STATUS_READ, false, ic_token },
	{ METHOD_GET, "/health", ACTION_PUBLIC, false, ic_health },
};

const struct route_table ic_routes = { routes, ARRAY_LEN(routes) };
