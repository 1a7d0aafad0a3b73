/*
 * api.h -- the HTTP interface for users: /pins, /v1, health and metrics.
 *
 * What it looks like is openapi.json in this folder, which the server serves and tests
 * hold it to.  routes.c has the table of routes, router.c dispatches, and admission.c does what
 * happens around a handler (authentication, authorisation, rate, audit); one file for each group of
 * routes has the handlers; errors.c has one table from errors to replies.
 *
 * A handler runs on a worker of the HTTP server, blocks at most on the store, and
 * holds its reply until what it tells is durable.  Waits and streams are resumed by the
 * server; nobody sleeps.
 */
#pragma once

#include "base/metrics.h"
#include "billing/settings.h"
#include "bus/events.h"
#include "content/traffic_meter.h"
#include "kubo/import_profile.h"
#include "net/http_server.h"
#include "net/readiness.h"
#include "nodes/checkup.h"
#include "nodes/nodes.h"
#include "nodes/slots.h"
#include "offsite/objects.h"
#include "planning/held_back.h"
#include "planning/shortage.h"
#include "planning/unplaced.h"
#include "role/api/client_address.h"
#include "role/api/pace.h"
#include "role/api/system_view.h"
#include "role/attention/attention.h"
#include "role/reconciler/reconciler.h"
#include "role/reconciler/spread.h"
#include "service/access/access.h"
#include "service/audit/audit.h"
#include "service/keys.h"
#include "service/peers.h"
#include "service/pins/pins.h"
#include "service/restored.h"
#include "service/webhooks/destinations.h"
#include "slo/slo_tracker.h"
#include "store/roster.h"
#include "tracing/tracer.h"

enum sweep_order {
	SWEEP_PLAIN,
	SWEEP_RESUME,  /* without the guard; it ends restore mode */
	SWEEP_RELEASE, /* likewise, and the entries of lost+found that were listed in it go */
};

struct api_orders { /* of operators, to roles in this process; any thread, short */
	void *ctx;
	/* Moves copies to where a fresh placement would put them; with `dry_run` only
	 * counts, for `for_us` at most.  NULL: no reconciler runs here. */
	bool (*rebalance)(void *ctx, bool dry_run, bool force, int64_t for_us,
			  struct rebalance_preview *out, struct err *err);
	/* Why a request has fewer copies than it asks for.  NULL: nothing is known of that here. */
	bool (*shortage)(void *ctx, const struct cid_view *view, const struct ulid *id,
			 struct arena *mem, struct shortage *out, struct err *err);
	/* Copies that the guard against mass unpins holds back.  NULL: no planner runs here. */
	uint64_t (*held_back)(void *ctx);
	/* Lists them: held_back_list().  NULL: likewise. */
	struct held_back_page (*list_held_back)(void *ctx, struct slice after, size_t limit,
						struct arena *mem);
	/* False while copies held back before the start may be missing from both.  NULL: likewise. */
	bool (*held_back_complete)(void *ctx);
	/* Orders a sweep without rebalancing.  NULL: likewise. */
	bool (*sweep)(void *ctx, enum sweep_order order, struct err *err);
	/* reconciler_note_import().  May be NULL. */
	bool (*note_import)(void *ctx, struct err *err);
	/* Copies that no peer qualifies for, and up to `max` of their CIDs.  NULL: likewise. */
	struct unplaced_seen (*unplaced)(void *ctx, size_t max, struct arena *mem);
	/* Updates the cluster_pin_* gauges.  NULL: likewise. */
	void (*refresh_gauges)(void *ctx);
	/* The samples of the other servers, in `mem`.  NULL: there are no others. */
	struct slo_others (*slo_others)(void *ctx, struct arena *mem);
	/* CIDs and events by prefix.  NULL: likewise. */
	void (*spread)(void *ctx, struct spread_counts *out);
	/* The state of this process's sweeps.  NULL: likewise. */
	void (*sweeps)(void *ctx, struct reconciler_state *out);
	/* The active servers; false outside a cluster.  May be NULL. */
	bool (*members)(void *ctx, struct roster_view *out);
	/* Asks the other servers, the database and NATS, which may take seconds.  May be NULL. */
	struct system_view (*system)(void *ctx, struct arena *mem);
};

struct invoice;

struct api_billing {
	const struct billing_settings *settings; /* NULL: no payment webhooks, and no callbacks */
	void *ctx;
	/* An invoice is due for work.  `invoice` is its new state, or NULL if that has not changed. */
	void (*invoice_changed)(void *ctx, const struct invoice *invoice);
	void (*webhooks_queued)(void *ctx, struct slice owner);
};

struct api_gateway {
	const char *domain, *public_url; /* "": none */
	struct slot_limits slots;        /* by client */
	size_t cache_bytes;              /* 0: no replies are cached */
	uint32_t requests_per_s;         /* of one client; 0: no limit */
	bool listens;                    /* this server has gateway.listen */
	bool serves_stored;        /* any block that a node stores, not only what pins reach */
	bool forwarded_host;       /* X-Forwarded-Host of a trusted proxy replaces Host */
	bool redirects_only_pages; /* other programs may not resolve names below the domain */
};

struct api_follows {
	size_t max; /* of one owner */
	int64_t min_interval_us;
	void (*changed)(void *ctx); /* a follow is due; may be NULL */
	void *ctx;
};

struct api_options { /* what they point to outlives the api */
	struct store *store;
	struct pins *pins;
	struct keys *keys;
	struct access *access;
	struct audit *audit;
	struct attention *attention;
	struct traffic_meter *traffic;
	struct nodes *nodes; /* may be NULL */
	struct clock *clock;
	unsigned instance;     /* of `store` */
	int64_t sole_since_us; /* as of `pins` */

	int64_t peer_up_us;      /* a peer counts as up so long after it was last seen; 0: 90 s */
	int64_t search_us;       /* plain GET /pins looks further after so long only while no other
				    does; 0: 500 ms */
	struct metrics *metrics; /* answers are counted in it; what /metrics shows */
	struct slo_tracker *slo; /* for /v1/slo; may be NULL */
	struct peer_watch *peer_watch;       /* may be NULL */
	struct reservations *reservations;   /* may be NULL */
	const struct readiness *readiness;   /* may be NULL */
	struct closed_watch *closed;         /* may be NULL */
	struct denied_blocks *denied_blocks; /* may be NULL */
	struct tracer *tracer;               /* may be NULL */
	struct events *events;               /* for /v1/events; may be NULL */

	struct objects_options
		offsite; /* its `url` is NULL or empty if there is no off-site copy */
	bool has_backup_key;
	const struct ip_net *origin_nets; /* private networks that workers may dial origins in */
	size_t n_origin_nets;
	struct destinations webhook_destinations;

	bool takes_adopted;    /* workers remove adopted pins whatever their name */
	const char *store_dir; /* of the embedded store; NULL: there is none */
	uint64_t max_upload;   /* bytes */
	enum import_profile upload_profile;
	uint64_t keep_free_bytes; /* on each node */
	struct slot_limits upload_slots;
	int64_t keep_removed_us; /* how long removed pins can be restored; 0: not at all */
	int64_t upload_wait_us;  /* for a slot */
	struct slot_limits download_slots;
	struct api_gateway gateway;
	struct checkup_policy checkup;
	/* Of requests without a key on the ipfs-cluster listener; NULL or "": none. */
	const char *anonymous_owner;
	const char *const *users; /* who may send a password there, as in users.h */
	size_t n_users;
	const char *users_owner;
	struct proxy_rules proxies;
	bool hide_node_usage; /* disk use and foreign pins are for operators only */

	unsigned
		calls_per_owner; /* that change pins and run at once (pace.h); 0: none is delayed */
	struct api_orders orders;
	struct api_billing billing;
	struct api_follows follows;

	/* Begins to drive the Kubo at `url` and tells its peer id, in `mem`; NULL: that is not
	 * possible in this process. */
	bool (*add_peer)(void *ctx, struct slice url, struct arena *mem, struct slice *peer_id,
			 struct err *err);
	/* A peer was removed: its Kubo is not driven any more, if it was added at run time; may be
	 * NULL. */
	bool (*leave_peer)(void *ctx, const struct peer_row *peer, struct arena *mem,
			   struct err *err);
	/* The Kubo at `url` is not driven any more, if it was added at run time: *dropped.  May be
	 * NULL. */
	bool (*leave_url)(void *ctx, struct slice url, struct arena *mem, bool *dropped,
			  struct err *err);
	void *add_peer_ctx; /* of these */
};

struct api;
struct api *api_new(const struct api_options *options);
void api_free(struct api *api); /* NULL is fine; the server has been freed */
DEFINE_CLEANUP(struct api, api_free)

/* What to give the HTTP server. */
void api_app(struct api *api, struct http_app *out);

/* The same for the listener that serves ipfs-cluster's REST API. */
void api_ipfs_cluster_app(struct api *api, struct http_app *out);

/* The same for the listener that serves its IPFS proxy. */
void api_ipfs_proxy_app(struct api *api, struct http_app *out);

/* The same for the listener of the IPFS gateway. */
void api_gateway_app(struct api *api, struct http_app *out);

/* Says how many servers share the rate limits.  Any thread. */
void api_set_servers(struct api *api, unsigned n);

/* As pace_set_behind(), from any thread. */
void api_set_behind(struct api *api, unsigned source, struct slice_list owners);

/* Starts no further upload, download or gateway request, because the server stops.  Any thread. */
void api_refuse_transfers(struct api *api);

/* Whether one of them is running.  Any thread. */
bool api_has_transfers(struct api *api);

/* Something about `cid` has changed: answers who waits for it.  Any thread. */
void api_pin_changed(struct api *api, struct slice cid);

/* Whether offsite.url is set. */
static inline bool api_has_offsite(const struct api_options *options)
{
	return options->offsite.url && *options->offsite.url;
}
