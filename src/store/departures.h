/*
 * departures.h -- finds the servers that left a cluster without handing over their shards.  Pure.
 *
 * A server that stops releases a lease that it has just renewed.  The lease of a dead one first stays
 * unchanged, and another server of any release then deletes it.  So each server can tell the two apart
 * from its own reads.
 */
#pragma once

#include "store/roster.h"

struct departure_watch { /* of one member number */
	uint64_t holder; /* a hash */
	uint64_t epoch;
	int64_t until;
	int64_t changed_at; /* mono */
	/* The members at its last renewal.  A successor that joins while the dead lease lasts is not among them. */
	uint64_t company;
	char address[MEMBER_ADDRESS_MAX + 1];
};

struct departures { /* zero at first */
	struct departure_watch watches[MEMBERS_MAX];
	uint64_t present;   /* at the last read */
	uint64_t unchanged; /* since the first read */
	int64_t read_at;    /* mono */
	bool has_read;
	bool was_interrupted; /* the caller sets it when the store fails, because no server can renew then */
};

/* Takes one read of the leases, of which the absent ones are NULL.  Raises *loss if a server was lost. */
void departures_observe(struct departures *d, const struct lease *const leases[MEMBERS_MAX],
			int64_t now_us, int64_t lease_us, struct server_loss *loss);
