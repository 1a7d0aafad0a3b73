/*
 * roster.h -- which servers are active on a store, and which shards each of them owns.
 *
 * A server holds the lease "NN/member" of its number and renews it three times per lease period.
 * Every server reads all these leases ten times per period, in one statement and after its own renewal.
 * One that has not changed for a whole
 * period of the reader's monotonic clock is released by the reader, so that all servers come to the
 * same view.  A server that finds its lease gone joins again.
 *
 * The members, in the order of their numbers, own contiguous ranges of the 64 shards.  Ownership
 * only divides work: while views differ, a shard may have two owners or none (rule R4).
 */
#pragma once

#include "store/store.h"

#define MEMBERS_MAX        SHARDS
#define MEMBER_NONE        MEMBERS_MAX
#define MEMBER_ADDRESS_MAX 255

struct roster_options {
	struct store *store;
	struct clock *clock;
	struct rand *rand;
	const char *address; /* the URL at which the other members reach this one */
	int64_t lease_us;
};

struct roster_view {
	uint64_t version; /* grows with every change */
	uint64_t present; /* a bit for each member number */
	unsigned self;    /* MEMBER_NONE: this server has not joined */
	char addresses[MEMBERS_MAX][MEMBER_ADDRESS_MAX + 1];
};

struct server_loss {      /* a server has left without handing over its shards */
	unsigned servers; /* that were active before; 0: there is no loss */
	char address[MEMBER_ADDRESS_MAX + 1];
};

/* The address in a member's lease.  Pure. */
struct slice roster_address_of(const struct lease *lease);

/* The shards of a member among those present; 0 if it is not present.  Pure. */
uint64_t roster_shards(uint64_t present, unsigned member);

/* The owner of a shard; MEMBER_NONE if nobody is present.  Pure. */
unsigned roster_owner(uint64_t present, unsigned shard);

struct roster;

/* `options` is copied, but not what it points to. */
struct roster *roster_new(const struct roster_options *options);
void roster_free(struct roster *m); /* NULL is fine */
DEFINE_CLEANUP(struct roster, roster_free)

/* Joins or renews when that is due, and updates the view.  For one thread. */
bool roster_step(struct roster *m, int64_t *due_us, struct err *err) MUST_CHECK;

/* Releases the lease, so that the others take over at once.  For that thread, or after it. */
bool roster_leave(struct roster *m, struct err *err) MUST_CHECK;

/* The current view.  Any thread. */
void roster_view(struct roster *m, struct roster_view *out);

/* Raises *loss to the losses since the last call.  A later roster_view() lacks those servers.  Any thread. */
void roster_take_loss(struct roster *m, struct server_loss *loss);

/* The shards of this server, as a source for roles.  Any thread. */
struct shard_source roster_shard_source(struct roster *m);
