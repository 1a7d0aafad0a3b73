/*
 * handle.h -- the private structures of libpinfold.
 */
#pragma once

#include <stdatomic.h>

#include "base/metrics.h"
#include "config/config.h"
#include "lib/pinfold.h"
#include "service/instance.h"
#include "store/event_log.h"
#include "store/state.h"

#define CHANGES_STREAM SLICE_LIT("ipfs-cluster")
#define CHANGES_SHARDS 4 /* every peer polls each of them */

struct pinfold_call {
	atomic_bool canceled;
	struct err err;
};

struct pinfold_state {
	struct arena *mem;
	struct config config;
	struct slice owner;
	struct clock clock;
	struct rand rand;
	struct metrics *metrics;
	struct store *store;
	const struct store_backend *backend; /* of `store` */
	const struct cql *session;
	struct instance instance;
	uint64_t epoch;                         /* of the leader lease */
	_Atomic int64_t leased_at, numbered_at; /* wall clock of the last renewals; 0: none */
	_Atomic int64_t clock_offset;           /* the trusted wall clock minus the monotonic one */
	atomic_bool lost;                       /* another process took over a lease */
	struct role_thread *renewer;
};

/* Returns false, with ERR_CANCELED in call->err, if the call was cancelled. */
bool call_continues(struct pinfold_call *call);
/* The same after a callback that returned `status`. */
bool call_accepts(struct pinfold_call *call, int status);
/* Translates `ok` and call->err into the public result. */
enum pinfold_result call_result(const struct pinfold_call *call, bool ok);

/* Takes the leader lease, which all library users share, and an instance number. */
bool leases_take(struct pinfold_state *state, struct pinfold_call *call) MUST_CHECK;
/* Stops renewing and returns the instance number.  The shared lease is left to expire. */
void leases_release(struct pinfold_state *state);
/* As call_continues(), and fails once a lease is lost, so that a peer stops driving its Kubo. */
bool leases_allow_read(const struct pinfold_state *state, struct pinfold_call *call) MUST_CHECK;
/* The store's may_write hook: fails while a lease is expired or lost, or the clock has jumped. */
bool leases_allow_write(void *state, struct err *err) MUST_CHECK;
