#include "server/scylla/cluster_sites.h"

#include <pthread.h>

#include "base/alloc.h"
#include "server/scylla/cluster_cql.h"
#include "store/scylla/store_scylla.h"

#define FRESH_US  US_PER_MIN /* data centres come and go by hand */
#define ANSWER_MS 2000       /* what a read in one that is out of reach may cost */
#define PAUSE_US  (10 * US_PER_S)

struct site {
	struct site *next;
	struct store *store; /* through nodes there; NULL: not reached yet */
	bool there;          /* has replicas, when that was looked at last */
	char dc[];
};

struct cluster_sites {
	const struct config *config;
	const struct store_backend *backend;
	struct clock *clock;
	struct rand *rand;
	pthread_mutex_t lock; /* of all below */
	struct site *sites;   /* never fewer */
	int64_t read_at;      /* monotonic us; 0: never */
	int64_t failed_until; /* monotonic us: one of them did not answer */
};

struct cluster_sites *cluster_sites_new(const struct config *config,
					const struct store_backend *backend, struct clock *clock,
					struct rand *rand)
{
	struct cluster_sites *s = xcalloc(1, sizeof(*s));

	*s = (struct cluster_sites){
		.config = config, .backend = backend, .clock = clock, .rand = rand
	};
	pthread_mutex_init(&s->lock, NULL);
	return s;
}

void cluster_sites_free(struct cluster_sites *sites)
{
	if (!sites)
		return;
	for (struct site *s = sites->sites, *next; s; s = next) {
		next = s->next;
		store_close(s->store);
		xfree(s);
	}
	pthread_mutex_destroy(&sites->lock);
	xfree(sites);
}

/* ---- which there are ----------------------------------------------------------------------- */

static void take_site(struct cluster_sites *s, struct slice dc)
{
	struct site *site = s->sites;

	while (site && !slice_eq_str(dc, site->dc))
		site = site->next;
	if (!site) {
		site = xcalloc(1, sizeof(*site) + dc.len + 1);
		memcpy(site->dc, dc.ptr, dc.len);
		site->next = s->sites;
		s->sites = site;
	}
	site->there = true;
}

/* By the read that made the views, if that was one of LOCAL_QUORUM and cannot have gone elsewhere. */
static bool was_asked(const struct config *config, struct slice dc)
{
	return cluster_cql(config).consistency == CQL_LOCAL_QUORUM &&
	       !config->store.scylla.dc_failover && slice_eq_str(dc, config->store.scylla.local_dc);
}

/* From the keyspace, for the configuration tells only how it was made. */
static bool read_sites(struct cluster_sites *s, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice_list dcs;

	if (!store_scylla_data_centres(s->backend, mem, &dcs, err))
		return false;
	for (struct site *site = s->sites; site; site = site->next)
		site->there = false;
	for (size_t i = 0; i < dcs.n; i++)
		if (!was_asked(s->config, dcs.at[i]))
			take_site(s, dcs.at[i]);
	return true;
}

/* ---- asking -------------------------------------------------------------------------------- */

static bool open_site(struct cluster_sites *s, struct site *site, struct err *err)
{
	struct store_scylla_options options = {
		.cql = cluster_cql(s->config),
		.keyspace = s->config->store.scylla.keyspace,
		.clock = s->clock,
	};
	struct store_backend *backend;

	options.cql.local_dc = site->dc;
	options.cql.dc_failover = options.cql.any_dc = false;
	options.cql.local_rack = NULL;
	options.cql.consistency = CQL_LOCAL_QUORUM;
	options.cql.timeout_ms = ANSWER_MS;
	options.cql.connect_ms = ANSWER_MS / 3; /* cql_open() waits longer, 7 s at most */
	options.cql.retries = -1;
	return store_scylla_open(&options, &backend, err) &&
	       store_open(
		       backend,
		       &(struct store_options){ .clock = s->clock, .rand = s->rand, .looks = true },
		       &site->store, err);
}

/* Those that are to be asked, opened. */
static bool reach(struct cluster_sites *s, struct arena *mem, struct site ***out, size_t *n,
		  struct err *err)
{
	int64_t now = clock_mono_us(s->clock);
	size_t cap = 0;

	if (now < s->failed_until)
		return err_set(err, ERR_UNAVAILABLE,
			       "unpins are paused until every data centre of the database responds "
			       "again, since one of them may know of a newer pin");
	if (s->read_at == 0 || now - s->read_at >= FRESH_US) {
		if (!read_sites(s, err))
			return err_wrap(err, "cannot list the data centres");
		s->read_at = now;
	}
	for (struct site *site = s->sites; site; site = site->next) {
		if (!site->there)
			continue;
		if (!site->store && !open_site(s, site, err))
			return err_wrap(err, "data centre %s", site->dc);
		*out = arena_grow(mem, *out, *n, &cap, sizeof(struct site *));
		(*out)[(*n)++] = site;
	}
	return true;
}

static void pause_asking(struct cluster_sites *s)
{
	int64_t now = clock_mono_us(s->clock);

	if (now >= s->failed_until)
		s->failed_until = now + PAUSE_US;
}

static bool look_there(const struct site *site, struct cid_view *views, size_t n, struct arena *mem,
		       struct err *err)
{
	struct cid_view *there = arena_new_array(mem, struct cid_view, n);
	struct slice *cids = arena_new_array(mem, struct slice, n);

	for (size_t i = 0; i < n; i++)
		cids[i] = views[i].cid;
	if (!store_views(site->store, cids, n, mem, there, err))
		return err_wrap(err, "data centre %s", site->dc);
	for (size_t i = 0; i < n; i++)
		views[i] = store_join_views(&views[i], &there[i], mem);
	return true;
}

bool cluster_sites_look(struct cluster_sites *sites, struct cid_view *views, size_t n,
			struct arena *mem, struct err *err)
{
	struct site **asked = NULL;
	size_t n_asked = 0;
	bool ok;

	if (!*sites->config->store.scylla.local_dc &&
	    sites->config->store.scylla.dc_aware_routing) /* there is but one */
		return true;
	pthread_mutex_lock(&sites->lock);
	ok = reach(sites, mem, &asked, &n_asked, err);
	if (!ok)
		pause_asking(sites);
	pthread_mutex_unlock(&sites->lock);
	for (size_t i = 0; ok && i < n_asked; i++) {
		ok = look_there(asked[i], views, n, mem, err);
		if (ok || store_unreadable(err)) /* it has answered */
			continue;
		pthread_mutex_lock(&sites->lock);
		pause_asking(sites);
		pthread_mutex_unlock(&sites->lock);
	}
	return ok;
}
