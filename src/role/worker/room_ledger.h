/*
 * room_ledger.h -- the room of one node that is promised to work that has started (rule R20).  Thread-safe.
 *
 * A measurement shows only the bytes that have arrived.  Fetches, deliveries and uploads are therefore charged what they are
 * known to bring before they start, and each returns its charge when it ends.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

enum room_user { ROOM_FETCH, ROOM_DELIVERY, ROOM_UPLOAD, ROOM_USERS };

struct room_charge { /* zero: none */
	enum room_user user;
	uint64_t bytes;
};

struct room_ledger {
	pthread_mutex_t lock;
	uint64_t charged[ROOM_USERS];
	uint64_t written; /* by uploads, since the last balance */
	uint64_t left;    /* at that balance, before any charge */
	bool is_overdrawn;
};

/* A new ledger has no limit until its first balance. */
void room_ledger_init(struct room_ledger *ledger);
void room_ledger_deinit(struct room_ledger *ledger);

/* The bytes that are charged to one kind of user, and to all. */
uint64_t room_ledger_charged(const struct room_ledger *ledger, enum room_user user);
uint64_t room_ledger_total(const struct room_ledger *ledger);

/* Takes the node's room as the worker knows it; UINT64_MAX: it has no limit.  Returns the bytes that uploads have written
 * since the last call, which `left` does not count yet. */
uint64_t room_ledger_balance(struct room_ledger *ledger, uint64_t left, bool is_overdrawn);

/* Replaces a charge.  No bytes return it. */
void room_charge_set(struct room_ledger *ledger, struct room_charge *charge, struct room_charge to);

/* Charges an upload, unless that exceeds what is left. */
bool room_charge_upload(struct room_ledger *ledger, struct room_charge *charge, uint64_t bytes);

enum room_spent {
	SPENT_WITHIN,
	SPENT_MUCH,     /* the worker should take a balance */
	SPENT_TOO_MUCH, /* the node is overdrawn, so the upload must stop */
};

/* An upload has sent so many bytes, which may exceed its charge.  Has no effect for other users. */
enum room_spent room_charge_spend(struct room_ledger *ledger, struct room_charge *charge,
				  uint64_t bytes);
