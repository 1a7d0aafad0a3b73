/*
 * call.h -- one request on its way through the API; for the handlers.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/log.h"
#include "nodes/pool.h"
#include "role/api/api.h"
#include "role/api/availability.h"
#include "role/api/delegates.h"
#include "role/api/errors.h"
#include "role/api/psa/psa_count.h"
#include "role/api/psa/search_slots.h"
#include "role/api/rate.h"
#include "role/api/users.h"
#include "role/api/waiters.h"
#include "json/json_reader.h"
#include "json/json_writer.h"

struct route_table {
	const struct route *routes;
	size_t n;
};

struct api_listener { /* the context of an http_app */
	struct api *api;
	struct route_table table;
	bool ipfs_cluster, ipfs_proxy; /* as in struct call */
};

struct api {
	struct api_options options;
	struct api_listener main, ipfs_cluster, ipfs_proxy;
	struct rate *rate, *verify_rate, *guess_rate;
	struct users *users;
	struct waiters *waiters;
	struct delegates *delegates;
	struct pace *pace;                 /* NULL: no call is delayed */
	struct single_flight *cache_loads; /* by owner */
	struct thread_cache *cache_threads;
	struct psa_counts *psa_counts;
	atomic_bool refuses_transfers;
	struct upload_shared *upload_shared;
	struct node_pool *node_pool;
	struct slots *download_slots, *gateway_slots;
	struct rate *gateway_rate;
	struct node_loads *node_loads;
	struct published *published;
	struct links *links;
	struct fair_cache *gateway_replies, *proxy_paths;
	struct stored *stored;
	/* Of what reads whole tables, or whole lists of nodes, one runs at a time. */
	atomic_bool checking, drifting, listing_foreign, sending_backup;
	struct search_slots searches;
	pthread_mutex_t lock;         /* guards what follows */
	struct once_running *running; /* calls under a key in this process: once.c */
};

#define ROUTE_PARAMS 1 /* of a path, at most */

enum pacing { PACING_NONE, PACING_WAITS, PACING_RUNS, PACING_OVER };

struct call {
	struct api *api;
	struct http_request *req;
	struct http_response *res;
	struct arena *mem; /* of the request */
	const struct route *route;
	struct slice params[ROUTE_PARAMS]; /* decoded */
	struct principal who;              /* its subject is empty until it is authenticated */
	struct slice owner;                /* who is acted for */
	struct ip address;                 /* of the client */
	struct decision decision;          /* the last that was made about the request */
	uint64_t further_actions;  /* bits: what the handler has authorised beyond the route */
	const char *target;        /* for the audit record; NULL: the path's parameter */
	struct slice target_owner; /* whose log gets it, if not `owner`; ALL_OWNERS: no tenant's */
	struct slice role_owner;   /* the last owner for which the caller has shown a role */
	bool has_wide_role;        /* it has shown one for all owners */
	struct permit *permits;    /* what call_may() has decided */
	bool audited;              /* its record was written or queued */
	struct audit_pending record; /* while a change that carries it is written */
	struct ulid id;              /* of the pin that is asked about or was made, if any */
	const char *refused;         /* code of the error that was replied; NULL: none */
	struct span *span;           /* NULL: the request is not traced */
	bool ipfs_cluster;           /* it came to one of the two listeners of ipfs_cluster/ */
	bool ipfs_proxy;             /* to the one of proxy.h */
	bool psa;                    /* errors in the shape of /pins */
	struct counted_request counted;
	enum pacing pacing;
	struct pace_turn turn; /* while it waits or runs */
	struct span_ref
		span_ref;      /* a copy, because the loop thread may end `span` while it waits */
	int64_t delayed_until; /* mono; the latest end of its wait for a backlog */
};

/* Returns false with *err after a fault; everything else is replied to. */
typedef bool route_handler(struct call *c, struct err *err);

enum route_repeat {                /* what an Idempotency-Key does */
		    REPEAT_OWN,    /* the handler sees to it, or there is nothing to do */
		    REPEAT_SAME,   /* the same reply again: once.h */
		    REPEAT_SECRET, /* the same, but the reply is not kept */
		    REPEAT_CALLER, /* the same reply again, but only for the same credential */
		    REPEAT_LINES,  /* refused: each line has its own */
		    REPEAT_NEVER,  /* refused: a stream, a sign-in, or a link */
};

struct route {
	enum http_method method;
	const char *pattern; /* "/v1/pins/{id}": {...} is one segment, {*...} the rest */
	enum action action;  /* what the caller must be allowed */
	bool stream;         /* the body is taken chunk by chunk */
	route_handler *handler;
	enum route_repeat repeat;
};

/* All routes; *n tells how many. */
const struct route *api_routes(size_t *n);

/* ---- replies (reply.c); each returns true, so that a handler can end with it ------------ */

void reply_header(struct call *c, const char *name, const char *value);

bool reply_error(struct call *c, enum api_error error, const char *detail);
/* 404: there is no `what` of the name that the path has; /pins says it in the standard's words. */
bool reply_missing(struct call *c, const char *what);
/* The error that a fault means for this call.  A call that only reads has no unknown outcome. */
enum api_error call_error(const struct call *c, const struct err *fault);
/* The reply to a handler that returned false. */
void reply_fault(struct call *c, const struct err *err);
/* What a verb did not do. */
bool reply_outcome(struct call *c, const struct pins_result *result);
/* A JSON body, which was written to res->body before. */
bool reply_json(struct call *c, unsigned status);
/* No body. */
bool reply_empty(struct call *c, unsigned status);

/* The reply leaves when all up to `mark` is durable, or says that it is not. */
void reply_when_durable(struct call *c, uint64_t mark);

/* A writer to the response's body. */
static inline struct json_writer reply_writer(struct call *c)
{
	return json_writer(&c->res->body);
}

/* Is anybody still there to be told?  Work of more than moments asks now and then. */
static inline bool call_wanted(struct call *c)
{
	return !http_response_unwanted(c->res);
}

/* A peer that was last seen before this time (wall) counts as down. */
static inline struct liveness call_liveness(const struct call *c)
{
	const struct api_options *o = &c->api->options;

	return (struct liveness){ clock_wall_us(o->clock) - o->peer_up_us, o->peer_watch };
}

/* ---- access (credentials.c, admission.c) ------------------------------------------------ */

/* The credential in the Authorization header: a bearer token, or on the ipfs-cluster listener also
 * the password of Basic authentication.  Without one, the console's cookie. */
bool call_credential(const struct call *c, struct slice *key);

/* The user of ipfs_cluster.users as whom the request signs in with a password, or NULL. */
const char *call_user(const struct call *c, struct arena *mem);

/* True if the credential is the token in the path.  The handler admits such a request. */
bool call_is_by_upload_link(const struct call *c);

/* Verifies the credential.  Without one, the caller may be the ipfs-cluster listener's anonymous owner. */
bool call_identify(const struct call *c, struct arena *mem, struct authentication *out,
		   struct err *err) MUST_CHECK;

/* The origin of a session or link that the caller makes. */
struct session_origin;
bool call_origin(const struct call *c, struct session_origin *out, struct err *err) MUST_CHECK;

/* The peer's address, or the one that trusted proxies report. */
struct ip call_address(const struct call *c);

/* True if admission needs no store: a public route, or /metrics with a key that is remembered. */
bool call_is_at_once(struct call *c);

/* Authenticates, authorises and rate-limits a request.  *go false: it was replied to. */
bool call_admit(struct call *c, bool *go, struct err *err) MUST_CHECK;

/* Counts the request against the rate limit of c->who's owner.  *within false: it was replied to. */
bool call_within_rate(struct call *c, bool *within, struct err *err) MUST_CHECK;

/* Authorises one more action, for any owner or ALL_OWNERS.  *go false: it was replied to. */
bool call_authorize(struct call *c, enum action action, struct slice owner, bool *go,
		    struct err *err) MUST_CHECK;

/* Whether the caller may also do that.  A refusal is not one of the call, so it is not audited. */
bool call_may(struct call *c, enum action action, struct slice owner, bool *out,
	      struct err *err) MUST_CHECK;

/* Refuses an authenticated caller with 403 or a step-up, and keeps the reason for the audit log. */
bool reply_denied(struct call *c, enum verdict verdict, const char *why);

/* The uniform 401.  `why` goes only to the audit log. */
bool reply_unauthenticated(struct call *c, const char *why);

/* True if the caller may see the internals of nodes. */
static inline bool call_is_operator(const struct call *c)
{
	return grants_allow(c->decision.grants, ACTION_CLUSTER_READ) != NULL;
}

/* True if the caller may see the disk use and foreign pins of nodes. */
static inline bool call_sees_node_usage(const struct call *c)
{
	return !c->api->options.hide_node_usage || call_is_operator(c);
}

/* ---- back-pressure (call_pace.c) -------------------------------------------------------- */

/* True if the route creates, changes or removes pins. */
bool call_changes_pins(const struct call *c);

/* True for a removal by an operator that names the owner, as in a take-down. */
bool call_takes_down(const struct call *c);

/* Asks for a turn of c->owner.  True: the request waits, and call_resume() follows; the caller returns at once. */
bool call_must_wait(struct call *c);

/* Gives the turn back, if the request has one. */
void call_end_turn(struct call *c);

#define CALL_LEFT_TEXT "the connection was closed while the call waited; nothing was changed"

/* Runs the handler of a request that has waited, unless it would not be admitted now.  With a `refusal` it
 * replies 503 instead. */
void call_resume(struct call *c, const char *refusal);

/* ---- caches (call_caches.c) ------------------------------------------------------------- */

/* On a cluster store, refreshes what a call that changes the owner's pins will look up. */
bool call_refresh_caches(const struct call *c, struct slice owner, struct err *err) MUST_CHECK;

/* ---- the audit log (call_audit.c) ------------------------------------------------------- */

/* Records a request after its handler.  A change is durable with its record when this returns. */
void call_audit(struct call *c);

/* Writes a record of a change now; for streams, before each piece is acknowledged. */
bool call_audit_change(struct call *c, struct slice target, struct arena *mem,
		       struct err *err) MUST_CHECK;

/* Queues a record of what was refused or has failed.  `targets` has a line for each item. */
void call_audit_failure(struct call *c, struct slice targets, const char *outcome);

/* The same for a stream that ends, unless it has a record already. */
void call_audit_stream_end(struct call *c, const char *outcome);

/* Records the start or the end of a long read of the store, with c->target.  It waits until the record
 * is durable, and queues it if the store takes no writes. */
void call_audit_progress(struct call *c, const char *outcome);

/* Notes the roles that a decision has found, which say whose log the caller may write to. */
void call_note_grants(struct call *c, struct slice owner, struct grants grants);

/* Sets c->target_owner to the owner that a subject belongs to, if that is known. */
bool call_affects_subject(struct call *c, struct slice subject, struct err *err) MUST_CHECK;

/* Writes a further record now, of a change to `owner`, which may be ALL_OWNERS. */
bool call_audit_effect(struct call *c, enum action action, struct slice owner, struct slice target,
		       struct err *err) MUST_CHECK;

/* What authorises and records each pin of a verb. */
struct pins_guard call_guard(struct call *c);

/* Is the caller still authenticated and allowed?  What lasts for hours asks again. */
bool call_key_is_good(const struct call *c, bool *good, struct err *err) MUST_CHECK;

/* The same before each piece of a stream: ERR_DENIED cuts it. */
bool call_goes_on(const struct call *c, struct err *err) MUST_CHECK;

/* ---- the log (request_log.c) ------------------------------------------------------------ */

/*
 * One line about a request that has ended; `route` NULL: its path is none.  Of what the client
 * sent it shows the method, the pattern of the path, the owner and the id of the pin request;
 * never a key, another header, a query, a body, or the path itself.
 */
void request_log(enum log_level level, const struct route *route, const struct http_answer *answer);

/* One line, at info, about an operator's lever that was moved: whose key did it, what, on what (""
 * where there is one thing alone), and how that was and is.  The same becomes the target of
 * the audit record. */
void order_log(struct call *c, const char *order, const char *on, const char *was, const char *now);

/* ---- tracing (request_trace.c) ---------------------------------------------------------- */

/* Sets c->span.  Only an `admitted` request continues the trace in its traceparent header. */
void request_trace_start(struct call *c, bool admitted);
void request_trace_end(const struct http_answer *answer);

/* ---- requests --------------------------------------------------------------------------- */

/* The body as a JSON object; NULL: it was replied to.  The document lives as long as the
 * request's arena is used: the caller frees it. */
struct json_doc *call_json(struct call *c);

/* The value of Idempotency-Key, without its quotes; empty: none.  False: replied to. */
bool call_key(struct call *c, struct slice *out);

/* The request id in the path; false: it is none, so there is no such pin. */
bool call_ulid(struct call *c, struct ulid *out);

/* What verbs are called with: the owner, and the route as the scope of keys. */
struct pins_call call_pins(struct call *c);

/* The value of the `bits` parameter of /v1/buckets; 0 if it is not allowed. */
unsigned v1_bucket_bits(struct slice text);

/* ---- the handlers ----------------------------------------------------------------------- */

route_handler create_pin, replace_pin, patch_pin, delete_pin, retry_pin; /* in both shapes */
route_handler psa_list, psa_get;
route_handler v1_list_pins, v1_get_pin;
route_handler v1_pin_content, v1_pin_stat, v1_pin_entries, v1_pin_missing, v1_pin_contains,
	v1_create_download_link, v1_download;
route_handler v1_bulk_create, v1_bulk_update, v1_bulk_delete, v1_bulk_deny;
route_handler v1_list_peers, v1_add_peer, v1_get_peer, v1_patch_peer, v1_remove_peer, v1_drain_peer,
	v1_pause_peer, v1_resume_peer, v1_forget_peer, v1_gc_peer, v1_rebalance, v1_drift,
	v1_foreign, v1_buckets;
route_handler v1_check_peer, v1_verify_peer, v1_verify_pin, v1_peer_dependents, v1_risks,
	v1_list_held_back, v1_release_held_back, v1_resume;
route_handler v1_list_owners, v1_get_owner, v1_patch_owner, v1_usage;
route_handler v1_list_keys, v1_create_key, v1_revoke_key, v1_rotate_key;
route_handler v1_list_deny, v1_add_deny, v1_remove_deny;
route_handler v1_list_throttles, v1_add_throttle, v1_remove_throttle;
route_handler v1_migration_pins, v1_migration_peers, v1_migration_accounts, v1_migration_finish,
	v1_migration_export;
route_handler v1_auth_methods, v1_auth_challenge, v1_auth_login, v1_whoami, v1_auth_check;
route_handler v1_list_sessions, v1_create_session, v1_revoke_session, v1_revoke_tokens;
route_handler v1_create_link, v1_redeem_link;
route_handler v1_enrol_totp, v1_confirm_totp, v1_remove_totp;
route_handler v1_list_members, v1_patch_member, v1_remove_member, v1_get_policy, v1_put_policy;
route_handler v1_get_gateway, v1_put_gateway;
route_handler v1_list_audit, v1_verify_audit, v1_erase_audit;
route_handler v1_add, v1_add_settings, v1_create_upload_link, v1_upload_by_link;
route_handler v1_list_follows, v1_add_follow, v1_get_follow, v1_check_follow, v1_remove_follow;
route_handler v1_publish_site, v1_roll_back_site, v1_export_site_key, v1_import_site_key;
route_handler v1_slo, v1_attention, v1_dismiss_attention, v1_summary, v1_system, v1_count_overdue,
	v1_bulk_parse;
route_handler v1_events, v1_unbind_peer;
route_handler v1_store_backup, v1_stream_backup, v1_store_check;
route_handler v1_get_offsite, v1_sync_offsite, v1_remove_offsite;
route_handler v1_list_removed, v1_restore_removed, v1_remove_kept;
route_handler v1_open_store;
route_handler v1_mark_restored, v1_confirm_clock, v1_list_open_invoices, v1_resume_billing;
route_handler v1_status, v1_openapi, get_health, get_ready, get_metrics;
