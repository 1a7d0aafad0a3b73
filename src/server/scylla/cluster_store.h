/*
 * cluster_store.h -- the store in ScyllaDB or Apache Cassandra that the configuration names.
 *
 * Any number of processes may have it open, so each leases a number (service/instance.h) and prolongs
 * the lease on a thread of its own; one that has lost it ends at once, for it must write nothing
 * any more, and what was acknowledged is durable.
 *
 * One of them at a time is the server: hints go from role to role within a process, and a worker
 * would hear of what another server decided only when it looks into the store again.  A second
 * server waits until the first one has ended, or was silent for store.scylla.lease by the clock of
 * who waits, and takes its place.  One that was killed gets it back at once, if it is started on
 * the same machine with the same data directory.
 *
 * The servers of `pinfold cluster` hold that lease together, as the holder "cluster".  So they and
 * `pinfold up` exclude each other.
 *
 * One that was stopped for longer than its lease (SIGSTOP, a machine that slept) may wake beside
 * the next one.  So the lease is looked at before each write leaves, and again before anything is
 * acknowledged: if it has run out it is prolonged first, and who cannot do that because another
 * has or had it ends.  What such a server may still do is harmless:
 *
 *	- Writes that were on their way arrive.  They are dated from before, so whatever is newer
 *	  outdoes them, and compare and set changes only what is as it was.  Who asked for them
 *	  gets no answer.
 *	- Who only reads is answered, with what the store has.
 *	- Its worker may begin or end a call to a Kubo until then.  A pin that nobody wants goes, and
 *	  one that is missing comes back, when the node is compared with the store.  It removes none
 *	  without a last look, which asks for the lease as well.
 */
#pragma once

#include "base/metrics.h"
#include "config/config.h"
#include "net/readiness.h"
#include "store/store.h"

struct cluster_store;
struct findings;
struct system_view;

struct cluster_use {
	bool serve;              /* as the server */
	bool shared;             /* with the other servers of `pinfold cluster` */
	bool create;             /* the tables, if they are not there */
	bool restored;           /* a snapshot must have been loaded, and may still be locked */
	int64_t expiring_us;     /* for store_options */
	struct metrics *metrics; /* of store and cluster, shown until it is closed; NULL: none */
	struct readiness *readiness; /* gets `no_database` until it is closed; NULL: none */
};

/* `clock` and `rand` outlive it, `config` too.  ERR_INVALID: a clock is wrong, there are no tables, or such as this
 * program does not know; ERR_CANCELED: a signal to end came while it waited to be the server. */
bool cluster_store_open(const struct config *config, const struct cluster_use *use,
			struct clock *clock, struct rand *rand, struct cluster_store **out,
			struct err *err) MUST_CHECK;
/* With all that it leased given back; NULL is fine. */
void cluster_store_close(struct cluster_store *c);

/* Adds the attention items that concern the database.  It requires cluster_use.serve. */
void cluster_store_report(struct cluster_store *c, struct findings *found);

/* Sets the database and its nodes, which it asks for up to two seconds. */
void cluster_store_describe(struct cluster_store *c, struct system_view *view, struct arena *mem);

/* Lets other processes open a keyspace that `schema apply --for-restore` has locked. */
bool cluster_store_unlock(struct cluster_store *c, struct err *err) MUST_CHECK;

/* Says that the process is stopping.  From now on it exits with 0 as soon as the database counts as
 * lost, which may be in this call.  It requires cluster_use.readiness. */
void cluster_store_stopping(struct cluster_store *c);

/* False, with ERR_INVALID: this machine's clock is too far from that of the database for a store. */
bool cluster_clock_is_right(const struct store_backend *backend, struct clock *clock,
			    struct err *err) MUST_CHECK;

/* The time on the clock of a database node. */
bool cluster_store_time(struct cluster_store *c, int64_t *wall_us, struct err *err) MUST_CHECK;

/* Says that no other server shares the leader lease, so that closing releases it. */
void cluster_store_last_member(struct cluster_store *c);

/* The store itself, until it is closed. */
struct store *cluster_store_of(const struct cluster_store *c);
/* A cluster_look: what the other data centres know. */
bool cluster_store_look(void *cluster_store, struct cid_view *views, size_t n, struct arena *mem,
			struct err *err) MUST_CHECK;
/* The number of this process. */
unsigned cluster_store_instance(const struct cluster_store *c);
