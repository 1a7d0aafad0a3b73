/*
 * counting.h -- what a server counts: the events of its parts, and, when /metrics is asked
 * for, what is only worth knowing then.
 */
#pragma once

#include <stdatomic.h>

#include "base/clock.h"
#include "base/metrics.h"
#include "bus/bus.h"
#include "net/http_server.h"
#include "net/readiness.h"
#include "planning/held_back.h"
#include "planning/unplaced.h"
#include "remote/hub/hub.h"
#include "role/reconciler/bucket_events.h"
#include "role/reconciler/reconciler.h"
#include "role/worker/worker.h"
#include "server/failure_tally.h"
#include "server/runtime/role_thread.h"
#include "service/keys.h"
#include "slo/slo_tracker.h"

struct counting { /* all of it outlives the requests for /metrics */
	struct metrics *metrics;
	struct clock *clock;
	struct store *store;
	struct keys *keys;
	struct bus *bus;
	struct worker *worker; /* may be NULL */
	struct hub *hub;
	const struct readiness *readiness;
	struct shard_source shards;
	int64_t peer_up_us;
	int64_t started_at;            /* mono */
	pthread_mutex_t lock;          /* of the next */
	struct buf unserved;           /* ids of peers that no worker serves, each with a NUL */
	struct buf names;              /* the id and the name of each named peer, likewise */
	struct failure_tally failures; /* of remote nodes; also under the lock */
	atomic_uint servers;           /* active ones; 0 outside a cluster */
	struct reconciler *reconciler;
	struct held_back *held_back;
	struct unplaced *unplaced;
	struct bucket_events *bucket_events;
	struct slo_tracker *slo;
	struct role_thread *slo_thread;     /* samples the metrics for `slo` */
	_Atomic(struct http_server *) http; /* NULL: not yet */
	struct role_thread *asking;         /* the store */
	struct wakeup answered;             /* by it */
	atomic_bool asked;                  /* and not answered yet */
	int64_t pins_due;                   /* mono; they are not read again before then */
};

/* From now on /metrics shows what only it asks for.  `counting` outlives the metrics. */
bool counting_start(struct counting *counting, struct err *err) MUST_CHECK;
/* Nobody asks for /metrics any more.  Before the store closes; also if it was not started. */
void counting_stop(struct counting *counting);

/* Something happened to a CID. */
void count_event(struct counting *counting, enum metric_event event, struct slice cid);

/* Callbacks; `counting` is what they are registered with. */
void count_finished(void *counting, enum outcome_source source, bool desired,
		    int64_t after_us);                              /* replan_events */
void count_settled(void *counting, bool desired, int64_t after_us); /* likewise */
void count_published(void *counting, const struct bus_msg *msg);    /* of the bus */

/* Updates the cluster_pin_* gauges.  Thread-safe. */
void count_copies(struct counting *counting);

/* A round of the worker failed. */
void count_worker_failed(struct counting *counting, const struct err *why);

/* Copies that the guard holds back now. */
uint64_t count_held_back(struct counting *counting);
