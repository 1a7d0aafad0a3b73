/* The query of an ipfs-cluster pin call is refused with a reason, or gives options within bounds. */
#include "fuzz_target.h"

#include "role/api/ipfs_cluster/ic.h"

static void check_list(struct slice_list list)
{
	for (size_t i = 0; i < list.n; i++)
		assert(list.at[i].len > 0 && !memchr(list.at[i].ptr, ',', list.at[i].len));
}

static void check_ask(const struct ic_query *query, const struct pin_ask *ask)
{
	assert(ask->rf_min >= REPLICAS_EVERYWHERE && ask->rf_min <= PIN_REPLICAS_MAX);
	assert(ask->rf_max >= REPLICAS_EVERYWHERE && ask->rf_max <= PIN_REPLICAS_MAX);
	assert(!ask->rf_min == !ask->rf_max && !ask->rf_min == !(ask->given & ASK_REPLICAS));
	assert(ask->expires_at >= 0 && (ask->ttl_us == 0 || ask->ttl_us >= US_PER_S));
	assert(!(ask->expires_at && ask->ttl_us));
	assert(!(ask->expires_at || ask->ttl_us) == !(ask->given & ASK_EXPIRY));
	assert(ask->direct == slice_eq_str(ic_query_get(query, "mode"), "direct"));
	check_list(ask->origins);
	check_list(ask->allocations);
	for (size_t i = 0; i < ask->meta.n; i++)
		assert(ask->meta.at[i].key.len > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct http_request req = { .mem = mem, .query = SLICE_OF(data, size) };
	struct call call = { .req = &req, .mem = mem };
	struct err err = { 0 };
	struct ic_query query;
	struct pin_ask ask;

	if (ic_query_read(&call, &query, &err) && ic_query_pin(&query, mem, &ask, &err)) {
		ic_complete_replicas(&ask, 2, 4);
		check_ask(&query, &ask);
	} else {
		assert(err.code == ERR_INVALID && *err.text);
	}
	return 0;
}
