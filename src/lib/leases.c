#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "lib/handle.h"
#include "server/runtime/role_thread.h"
#include "server/scylla/peer_lease.h"
#include "store/scylla/store_scylla.h"

#define WAIT_US (200 * US_PER_MS)
#define JUMP_US (2 * US_PER_S) /* less than the overlap with which a peer reads changes */

static int64_t clock_offset(struct pinfold_state *s)
{
	return clock_wall_us(&s->clock) - clock_mono_us(&s->clock);
}

/* Changes are dated and read by the wall clock, so a wrong time would hide them (R13). */
static bool clock_is_steady(struct pinfold_state *s, struct err *err)
{
	const int64_t jump = clock_offset(s) - s->clock_offset;

	return llabs(jump) < JUMP_US ||
	       err_set(err, ERR_UNAVAILABLE,
		       "this machine's clock has jumped by %+lld s and the database's has not; set "
		       "it back, or restart this process if the new time is right",
		       (long long)(jump / US_PER_S));
}

/* Accepts a jump that has brought the clock closer to the database's. */
static bool confirm_clock(struct pinfold_state *s, struct err *err)
{
	int64_t theirs, offset;

	if (clock_is_steady(s, err))
		return true;
	if (!store_scylla_clock(s->backend, &theirs, err))
		return false;
	theirs -= clock_mono_us(&s->clock);
	offset = clock_offset(s);
	if (llabs(offset - theirs) < llabs(s->clock_offset - theirs))
		s->clock_offset = offset;
	return clock_is_steady(s, err);
}

static bool lease(struct pinfold_state *s, struct lease_watch *watch, bool *held, struct err *err)
{
	int64_t now = clock_wall_us(&s->clock);
	uint64_t epoch;

	if (!store_lease(s->store, LEADER_LEASE, PEERS_HOLDER, s->config.store.scylla.lease_us,
			 watch, held, &epoch, err))
		return false;
	if (s->leased_at > 0 && epoch != s->epoch)
		*held = false;
	if (*held) {
		s->epoch = epoch;
		s->leased_at = now;
	}
	return true;
}

static bool renew(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err)
{
	struct pinfold_state *s = ctx;
	int64_t now = clock_wall_us(&s->clock);
	struct lease_watch watch = { 0 };
	bool held = true, ok;

	*due_us = clock_mono_us(&s->clock) + s->config.store.scylla.lease_us / 4;
	if (s->lost)
		return true;
	ok = confirm_clock(s, err) && lease(s, &watch, &held, err);
	if (ok && held && now - s->numbered_at >= INSTANCE_RENEW_US) {
		ok = instance_renew(s->store, &s->instance, &held, err);
		if (ok)
			s->numbered_at = now;
	}
	s->lost = !held;
	return ok;
}

/* The lease of a dead server expires.  One that is renewed meanwhile belongs to a live server. */
static bool acquire(struct pinfold_state *s, struct pinfold_call *call)
{
	struct lease_watch watch = { 0 };
	bool held;

	while (call_continues(call)) {
		int64_t seen = watch.until;

		if (!lease(s, &watch, &held, &call->err))
			return false;
		if (held)
			return true;
		if (seen != 0 && watch.until != seen)
			return err_set(&call->err, ERR_UNAVAILABLE,
				       "keyspace %s is in use by a Pinfold server; stop it first",
				       s->config.store.scylla.keyspace);
		usleep(WAIT_US);
	}
	return false;
}

bool leases_take(struct pinfold_state *s, struct pinfold_call *call)
{
	const struct role_thread_options thread = {
		.name = "leases", .role = s, .step = renew, .clock = &s->clock
	};

	s->clock_offset = clock_offset(s);
	if (!acquire(s, call) || !instance_take(s->store, &s->rand, &s->instance, &call->err))
		return false;
	s->numbered_at = clock_wall_us(&s->clock);
	store_set_instance(s->store, s->instance.no);
	return store_scylla_check_version(s->backend, &call->err) &&
	       role_thread_start(&thread, &s->renewer, &call->err);
}

void leases_release(struct pinfold_state *s)
{
	struct err err;

	role_thread_stop(s->renewer);
	if (s->numbered_at > 0 && !instance_give_back(s->store, &s->instance, &err))
		log_err(LOG_WARN, &err, "cannot release the instance number");
}

bool leases_allow_read(const struct pinfold_state *s, struct pinfold_call *call)
{
	return call_continues(call) &&
	       (!s->lost || err_set(&call->err, ERR_UNAVAILABLE,
				    "a Pinfold server or other peers have taken over this "
				    "keyspace; stop this ipfs-cluster-scylla peer"));
}

bool leases_allow_write(void *state, struct err *err)
{
	struct pinfold_state *s = state;
	int64_t now = clock_wall_us(&s->clock);

	if (s->lost)
		return err_set(err, ERR_UNAVAILABLE,
			       "another process took over the keyspace, so this one can no longer "
			       "write; restart it");
	if (s->numbered_at == 0)
		return true;
	if (!clock_is_steady(s, err))
		return false;
	return (now - s->leased_at < s->config.store.scylla.lease_us &&
		now - s->numbered_at < INSTANCE_LEASE_US / 2) ||
	       err_set(err, ERR_UNAVAILABLE,
		       "writes are blocked until this process can renew its lock on the keyspace "
		       "in the database");
}

enum pinfold_lease pinfold_lease_state(struct pinfold_state *s)
{
	struct err ignored;

	if (leases_allow_write(s, &ignored))
		return PINFOLD_LEASE_HELD;
	if (s->lost)
		return PINFOLD_LEASE_LOST;
	return clock_is_steady(s, &ignored) ? PINFOLD_LEASE_EXPIRED : PINFOLD_LEASE_CLOCK_JUMP;
}
