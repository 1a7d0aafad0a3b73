#include "server/scylla/cluster_store.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/log.h"
#include "server/runtime/role_thread.h"
#include "server/runtime/server_file.h"
#include "server/runtime/stop_signal.h"
#include "server/scylla/cluster_cql.h"
#include "server/scylla/cluster_sites.h"
#include "server/scylla/database_watch.h"
#include "server/scylla/peer_lease.h"
#include "service/instance.h"
#include "store/metered.h"
#include "store/scylla/advice.h"
#include "store/scylla/loading.h"
#include "store/scylla/quorum_probe.h"
#include "store/scylla/store_scylla.h"

#define SERVER  LEADER_LEASE
#define LOOK_US US_PER_S          /* whether something is to be renewed */
#define WAIT_US (200 * US_PER_MS) /* between two tries to be the server */

struct cluster_store {
	const struct config *config;
	struct cluster_use use;
	struct clock *clock;
	struct store *store;
	const struct cql *session;           /* the store's */
	const struct store_backend *backend; /* likewise */
	struct cluster_sites *sites;
	struct instance instance;
	/* boot_us() when the lease of the number, and of the server, was last prolonged; 0: this
	 * process has none */
	_Atomic int64_t renewed_at, served_at;
	uint64_t epoch;            /* of the server's lease */
	pthread_mutex_t renewing;  /* held while they are prolonged */
	_Atomic unsigned failures; /* of that */
	struct role_thread *thread, *probe_thread;
	struct quorum_probe *probe;
	struct database_watch *database_watch; /* NULL unless it serves */
	int64_t probe_at;                      /* mono */
	atomic_bool stopping;                  /* see cluster_store_stopping() */
	struct lease_watch watch;              /* of the server before this one */
	const char *holder; /* who has the place of the server: see name_holder() */
	struct arena *mem;  /* of that */
};

/* Goes on while the machine sleeps, and is never set. */
static int64_t boot_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * US_PER_S + now.tv_nsec / 1000;
}

/* ---- leases -------------------------------------------------------------------------------- */

/* Who has the data directory locked for himself goes by its name: if he is killed the next one that
 * gets it is known for the same, and need not wait. */
static void name_holder(struct cluster_store *c, struct rand *rand)
{
	c->mem = arena_new();
	if (c->use.shared)
		c->holder = "cluster";
	else if (!c->use.serve || !server_file_holder(c->config->data, c->mem, &c->holder))
		c->holder = arena_printf(c->mem, "%016" PRIx64, rand_u64(rand));
}

static bool lease_server(struct cluster_store *c, int64_t for_us, bool *held, struct err *err)
{
	int64_t now = boot_us();
	uint64_t epoch;

	if (!store_lease(c->store, SERVER, slice_str(c->holder), for_us, &c->watch, held, &epoch,
			 err))
		return false;
	if (c->served_at > 0 && epoch != c->epoch)
		*held = false; /* another had it meanwhile, and has given it back */
	if (*held) {
		c->served_at = now;
		c->epoch = epoch;
	}
	return true;
}

/* Who waits for days is not put off by a store that cannot be reached for a while. */
static bool become_server(struct cluster_store *c, struct err *err)
{
	bool held = false, waits = false;

	for (;;) {
		int64_t seen = c->watch.until;
		bool ok = lease_server(c, c->config->store.scylla.lease_us, &held, err);

		if (ok && held)
			return true;
		if (!ok && !(waits && (err->code == ERR_UNAVAILABLE || err->code == ERR_TIMEOUT)))
			return false;
		if (!ok)
			log_err(LOG_WARN, err, "cannot acquire the leader lease");
		if (seen != 0 && c->watch.until != seen && !peer_lease_absent(c->store, err))
			return false;
		if (stop_signal_pending())
			return err_set(err, ERR_CANCELED,
				       "this server was stopped while it waited for the active "
				       "server to exit");
		if (!waits)
			log_info("another server is active on this keyspace; this one stays idle "
				 "until that one stops%s",
				 c->use.shared ? " until `pinfold up` has stopped" : "");
		waits = true;
		usleep(WAIT_US);
	}
}

/* Each whatever became of the other: they lie on different nodes. */
static bool prolong(struct cluster_store *c, bool *held, struct err *err)
{
	int64_t lease_us = c->config->store.scylla.lease_us, now = boot_us();
	bool server = true, number = true, ok = true;

	if (c->use.serve && now - c->served_at >= lease_us / 3)
		ok = lease_server(c, lease_us, &server, err);
	if (now - c->renewed_at >= INSTANCE_RENEW_US) {
		if (instance_renew(c->store, &c->instance, &number, err))
			c->renewed_at = now;
		else
			ok = false;
	}
	*held = server && number;
	return ok;
}

static void give_back(struct cluster_store *c)
{
	struct err err;
	bool held;

	/* After one failure nothing else is tried: who ends it would wait as long again. */
	if (c->served_at > 0 && !c->use.shared && !lease_server(c, 0, &held, &err))
		log_err(LOG_WARN, &err,
			"cannot release the leases; a standby must wait for the leader lease to "
			"expire, and the instance number is free in an hour");
	else if (c->renewed_at > 0 && !instance_give_back(c->store, &c->instance, &err))
		log_err(LOG_WARN, &err,
			"cannot release the instance number; it is free in an hour");
}

/* Prolongs what is due, or ends; `renewing` is held. */
static bool renew(struct cluster_store *c, struct err *err)
{
	bool held = true, ok = prolong(c, &held, err);

	if (!held) {
		log_error("leader lease lost to another process, after a pause or a clock change; "
			  "exiting");
		give_back(c); /* it may have been free, and is ours again */
		_exit(EXIT_FAILURE);
	}
	c->failures += !ok;
	return ok;
}

static bool step(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct cluster_store *c = ctx;
	int64_t look_us = c->config->store.scylla.lease_us / 6;
	bool ok;

	*due_us = clock_mono_us(c->clock) + (look_us < LOOK_US ? look_us : LOOK_US);
	pthread_mutex_lock(&c->renewing);
	ok = renew(c, err);
	pthread_mutex_unlock(&c->renewing);
	return ok;
}

/* Another process may have the place of this one, or its number: machines' clocks differ by less
 * than half of that lease. */
static bool ran_out(const struct cluster_store *c)
{
	int64_t now = boot_us();

	return (c->served_at > 0 && now - c->served_at >= c->config->store.scylla.lease_us) ||
	       (c->renewed_at > 0 && now - c->renewed_at >= INSTANCE_LEASE_US / 2);
}

/* Who finds that a lease has run out prolongs it first.  Of those who wait meanwhile not each tries
 * for himself: one failure may be of what was begun before, two are enough. */
static bool may_write(void *ctx, struct err *err)
{
	struct cluster_store *c = ctx;
	unsigned failures = c->failures;
	bool ok;

	if (!ran_out(c))
		return true;
	pthread_mutex_lock(&c->renewing);
	if (ran_out(c) && c->failures - failures < 2 && !renew(c, err))
		log_err(LOG_WARN, err, "cannot renew all leases");
	ok = !ran_out(c);
	pthread_mutex_unlock(&c->renewing);
	return ok ||
	       err_set(err, ERR_UNAVAILABLE,
		       "the leader lease has expired; writes are blocked until it is renewed");
}

/* ---- readiness ----------------------------------------------------------------------------- */

/* Each role would wait for a timeout in turn, and nothing that was acknowledged is only here. */
static void exit_without_database(void)
{
	log_warn("stopped without releasing its leases, because " READINESS_NO_DATABASE);
	_exit(EXIT_SUCCESS);
}

void cluster_store_stopping(struct cluster_store *c)
{
	c->stopping = true;
	if (c->use.readiness->no_database)
		exit_without_database();
}

/* It looks more often than it probes, so that the end of an outage shows at once. */
static bool step_probe(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	struct cluster_store *c = ctx;
	const int64_t now = clock_mono_us(c->clock);
	bool lost;

	if (now >= c->probe_at) {
		c->probe_at = now + QUORUM_PROBE_TICK_US;
		quorum_probe_tick(c->probe);
	}
	lost = quorum_probe_is_lost(c->probe);
	if (lost && c->stopping)
		exit_without_database();
	*due_us = lost ? now + QUORUM_PROBE_TICK_US / 10 : c->probe_at;
	if (atomic_exchange(&c->use.readiness->no_database, lost) == lost)
		return true;
	if (lost)
		log_error(READINESS_NO_DATABASE "; refusing requests until it answers");
	else
		log_info("the database answers again");
	return true;
}

static bool start_probe(struct cluster_store *c, struct err *err)
{
	const struct role_thread_options thread = { "probe", c, step_probe, .clock = c->clock,
						    .is_urgent = true };

	return !c->use.readiness ||
	       (quorum_probe_new(store_scylla_session(c->backend), c->config->store.scylla.keyspace,
				 &c->probe, err) &&
		role_thread_start(&thread, &c->probe_thread, err));
}

/* ---- opening ------------------------------------------------------------------------------- */

static void collect(void *ctx, struct metrics *metrics)
{
	cluster_cql_metrics(((const struct cluster_store *)ctx)->session, metrics);
}

/* Leases of numbers go by the clock, and so does when pins end.  ScyllaDB takes what is written with
 * any time-stamp that does not stand in the statement, so nobody else would notice. */
bool cluster_clock_is_right(const struct store_backend *backend, struct clock *clock,
			    struct err *err)
{
	int64_t theirs, ahead;

	if (!store_scylla_clock(backend, &theirs, err))
		return false;
	ahead = clock_wall_us(clock) - theirs;
	return llabs(ahead) < INSTANCE_LEASE_US / 4 ||
	       err_set(err, ERR_INVALID,
		       "this machine's clock is %lld s %s the database's clock; synchronise both "
		       "with NTP",
		       llabs(ahead) / US_PER_S, ahead > 0 ? "ahead of" : "behind");
}

#define LEASE_TIMEOUT_MIN_US (2 * US_PER_S)

/* A renewal that goes to a frozen node leaves time for another one. */
static uint32_t lease_timeout_ms(const struct cluster_store *c)
{
	const struct config_scylla *s = &c->config->store.scylla;
	int64_t us = (c->use.shared ? c->config->cluster.lease_us : s->lease_us) / 5;

	us = us > LEASE_TIMEOUT_MIN_US ? us : LEASE_TIMEOUT_MIN_US;
	return (uint32_t)((us < s->timeout_us ? us : s->timeout_us) / US_PER_MS);
}

static bool open_store(struct cluster_store *c, struct rand *rand, struct err *err)
{
	const struct config_scylla *s = &c->config->store.scylla;
	const struct store_scylla_options options = {
		.cql = cluster_cql(c->config),
		.serial = cluster_serial(c->config),
		.keyspace = s->keyspace,
		.replication = s->replication,
		.stripe_pins = (uint64_t)s->stripe_pins,
		.lease_timeout_ms = lease_timeout_ms(c),
		.create = c->use.create,
		.accepts_lost_writes = s->accept_lost_writes,
		.while_loading = c->use.restored,
		.stop = stop_signal_pending,
		.clock = c->clock,
		.may_write = may_write,
		.may_write_ctx = c,
	};
	struct store_backend *backend;

	if (!store_scylla_open(&options, &backend, err))
		return false;
	if (!cluster_clock_is_right(backend, c->clock, err)) {
		backend->ops->close(backend);
		return false;
	}
	if (c->use.create || c->use.serve)
		advice_log(store_scylla_session(backend), s->keyspace);
	c->session = store_scylla_session(backend);
	c->backend = backend;
	c->sites = cluster_sites_new(c->config, backend, c->clock, rand);
	if (c->use.metrics) {
		backend = store_metered(backend, c->use.metrics);
		metrics_collect(c->use.metrics, collect, c);
	}
	return store_open(backend,
			  &(struct store_options){ .clock = c->clock,
						   .rand = rand,
						   .expiring_us = c->use.expiring_us,
						   .looks = c->use.restored,
						   .write_us = s->timeout_us },
			  &c->store, err);
}

static bool start(struct cluster_store *c, struct rand *rand, struct err *err)
{
	const struct role_thread_options thread = {
		.name = "leases", .role = c, .step = step, .clock = c->clock, .is_urgent = true
	};

	name_holder(c, rand);
	/* The number last: its lease is not prolonged while one waits. */
	if (!open_store(c, rand, err) || (c->use.serve && !become_server(c, err)) ||
	    !instance_take(c->store, rand, &c->instance, err))
		return false;
	c->renewed_at = boot_us();
	store_set_instance(c->store, c->instance.no);
	if (!store_scylla_check_version(c->backend, err))
		return false;
	if (!role_thread_start(&thread, &c->thread, err) || !start_probe(c, err))
		return false;
	return !c->use.serve || database_watch_start(c->backend, &c->config->store.scylla, c->clock,
						     &c->database_watch, err);
}

bool cluster_store_open(const struct config *config, const struct cluster_use *use,
			struct clock *clock, struct rand *rand, struct cluster_store **out,
			struct err *err)
{
	struct cluster_store *c = xcalloc(1, sizeof(*c));

	c->config = config;
	c->use = *use;
	c->clock = clock;
	pthread_mutex_init(&c->renewing, NULL);
	if (start(c, rand, err)) {
		*out = c;
		return true;
	}
	cluster_store_close(c);
	return false;
}

void cluster_store_close(struct cluster_store *c)
{
	if (!c)
		return;
	database_watch_free(c->database_watch);
	role_thread_stop(c->thread);
	cluster_sites_free(c->sites);
	if (c->store)
		give_back(c);
	role_thread_stop(c->probe_thread); /* last, because it ends the waits above */
	quorum_probe_free(c->probe);
	store_close(c->store);
	pthread_mutex_destroy(&c->renewing);
	arena_free(c->mem);
	xfree(c);
}

bool cluster_store_look(void *cluster_store, struct cid_view *views, size_t n, struct arena *mem,
			struct err *err)
{
	return cluster_sites_look(((struct cluster_store *)cluster_store)->sites, views, n, mem,
				  err);
}

void cluster_store_report(struct cluster_store *c, struct findings *found)
{
	database_watch_report(c->database_watch, found);
}

void cluster_store_describe(struct cluster_store *c, struct system_view *view, struct arena *mem)
{
	database_describe(store_scylla_session(c->backend), view, mem);
}

bool cluster_store_unlock(struct cluster_store *c, struct err *err)
{
	return loading_set(store_scylla_session(c->backend), c->config->store.scylla.keyspace,
			   false, err);
}

bool cluster_store_time(struct cluster_store *c, int64_t *wall_us, struct err *err)
{
	return store_scylla_clock(c->backend, wall_us, err);
}

void cluster_store_last_member(struct cluster_store *c)
{
	pthread_mutex_lock(&c->renewing);
	c->use.shared = false;
	pthread_mutex_unlock(&c->renewing);
}

struct store *cluster_store_of(const struct cluster_store *c)
{
	return c->store;
}

unsigned cluster_store_instance(const struct cluster_store *c)
{
	return c->instance.no;
}
