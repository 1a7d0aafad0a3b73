/* Refreshes the caches that a change of pins needs together, instead of in one round trip each. */
#include "base/overlap.h"
#include "base/single_flight.h"
#include "role/api/call.h"
#include "service/access/policies.h"
#include "store/recount_claims.h"

enum call_cache {
	CACHE_SERVICE_POLICY,
	CACHE_OWNER_POLICY,
	CACHE_OWNER,
	CACHE_AUDIT_KEY,
	CACHE_CLAIMS,
	CACHE_OF_NEW_PINS, /* the first of NEW_PIN_CACHES */
};

struct refresh {
	const struct call *call;
	struct slice owner;
	struct span_ref span;
	atomic_flag failed;
	struct err err;
};

static bool load(const struct refresh *r, size_t cache, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct api_options *o = &r->call->api->options;

	switch (cache) {
	case CACHE_SERVICE_POLICY:
		return policies_load(o->access, ALL_OWNERS, err);
	case CACHE_OWNER_POLICY:
		return policies_load(o->access, r->owner, err);
	case CACHE_OWNER:
		return pins_owner(o->pins, r->owner, mem, &(const struct owner_row *){ NULL }, err);
	case CACHE_AUDIT_KEY:
		return audit_load_key(o->audit, r->owner, err);
	case CACHE_CLAIMS:
		return claims_recent(o->store, mem, &(struct recount_claims){ 0 }, err);
	default:
		return pins_load_cache(o->pins, (enum new_pin_cache)(cache - CACHE_OF_NEW_PINS),
				       r->owner, err);
	}
}

/* The call would wait for a silent database a second time.  Other faults are left to the step that they concern. */
static void run_load(void *ctx, size_t cache)
{
	struct refresh *r = ctx;
	struct err err;
	SPAN_REF_SCOPE(r->span);

	if (load(r, cache, &err) || err.code != ERR_UNAVAILABLE)
		return;
	if (!atomic_flag_test_and_set(&r->failed))
		r->err = err;
}

static bool load_all(void *ctx, struct err *err)
{
	struct refresh *r = ctx;
	const bool writes = r->call->route->action == ACTION_PINS_WRITE;

	overlap_run(r->call->api->cache_threads, CACHE_OF_NEW_PINS + (writes ? NEW_PIN_CACHES : 0),
		    run_load, r);
	if (r->err.code)
		*err = r->err;
	return !r->err.code;
}

bool call_refresh_caches(const struct call *c, struct slice owner, struct err *err)
{
	struct refresh r = {
		.call = c, .owner = owner, .span = span_current(), .failed = ATOMIC_FLAG_INIT
	};

	if (store_is_atomic(c->api->options.store) || owner.len == 0 || !call_changes_pins(c))
		return true;
	return single_flight_run(c->api->cache_loads, owner, load_all, &r, err);
}
