/* routing.h -- what the files of the hub share. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "base/map.h"
#include "bus/nats/link.h"
#include "remote/hub/hub.h"
#include "remote/hub/worker_calls.h"
#include "service/bindings.h"

#define SECRET_LEN 64 /* hex digits */

struct hub {
	struct hub_options options;
	struct fleet *fleet;
	struct mesh *mesh;      /* NULL: not in a cluster */
	struct nats_link *nats; /* NULL: none */
	struct binding_cache *bindings;
	char secret[SECRET_LEN + 1];                    /* by which servers know each other */
	uint8_t shard_key[SIPHASH_KEY_LEN];             /* a closing store still publishes */
	char machine[40];                               /* machine_id() */
	struct grpc_method methods[WORKER_METHODS + 3]; /* of the service Workers */
	_Atomic uint64_t present;                       /* members */
	_Atomic uint64_t greeted; /* members that have announced their workers to this one */
	_Atomic uint64_t stopping, uploading; /* members that stop; those of them with uploads */
	atomic_bool stops, uploads;           /* the same of this one */
	atomic_bool closed;                   /* by hub_cancel_orders() */
	atomic_uint self;
	pthread_mutex_t lock; /* of what follows */
	LIST_HEAD(, open_order) open_orders;
	LIST_HEAD(, remote_link) holds; /* that are renewed */
	struct map refused;             /* the workers whose refusal was stored lately */
	int64_t forget_refused_at;      /* mono */
};

/* ---- hub.c ---- */

/* Queues a message here or sends it on.  It has been validated. */
void hub_route(struct hub *hub, const struct bus_msg *msg);

/* Sends an order to its worker.  False if no way is known. */
bool hub_route_order(struct hub *hub, PbOrder *order);

/* Sends an item to all other servers, if there are any. */
void hub_broadcast(struct hub *hub, const PbItem *item);

/* Announces this server's workers to a member, or to MESH_ALL. */
void hub_greet(struct hub *hub, unsigned member);

/* Whether this process's own worker has that peer's node, and it is up. */
bool hub_is_local_peer(struct hub *hub, uint32_t peer_no);

/* ---- orders.c ---- */

/* Gives an answer to the thread that waits for it.  False if none does. */
bool hub_take_answer(struct hub *hub, const PbAnswer *answer);

/* ---- the services ---- */

struct worker_caller { /* grpc_call.caller of the service Workers */
	const char *credential;
	uint64_t id;
	int64_t started;
	struct principal who;
};

/* Checks the credential and the rules for workers.  Without caller->credential afterwards, the call
 * was refused, answered and audited. */
bool worker_authenticate(struct grpc_call *call, struct worker_caller *caller,
			 struct err *err) MUST_CHECK;

/* Answers the call of an authenticated worker that speaks another protocol, and records that. */
bool worker_refuse_protocol(struct grpc_call *call, uint32_t protocol);

/* Audits a call that failed with ERR_DENIED. */
void worker_call_failed(struct grpc_call *call, const struct err *err);

/* Audits a refused call of the service Workers or Members.  `who` may be NULL. */
void hub_audit_refusal(struct grpc_call *call, const struct principal *who, const char *why);

/* Replies with a message that has no fields. */
bool reply_nothing(struct grpc_call *call);

/* The gRPC services Workers and Members. */
struct grpc_service hub_worker_service(struct hub *hub);
struct grpc_service hub_member_service(struct hub *hub);
