#include "role/worker/room_ledger.h"

#include <assert.h>

#include "base/locked.h"

#define BALANCE_BYTES (UINT64_C(4) << 20)

void room_ledger_init(struct room_ledger *l)
{
	*l = (struct room_ledger){ .lock = PTHREAD_MUTEX_INITIALIZER, .left = UINT64_MAX };
}

void room_ledger_deinit(struct room_ledger *l)
{
	pthread_mutex_destroy(&l->lock);
}

static uint64_t minus(uint64_t a, uint64_t b)
{
	return a > b ? a - b : 0;
}

static uint64_t total(const struct room_ledger *l)
{
	return l->charged[ROOM_FETCH] + l->charged[ROOM_DELIVERY] + l->charged[ROOM_UPLOAD];
}

uint64_t room_ledger_charged(const struct room_ledger *l, enum room_user user)
{
	LOCKED((pthread_mutex_t *)&l->lock);

	return l->charged[user];
}

uint64_t room_ledger_total(const struct room_ledger *l)
{
	LOCKED((pthread_mutex_t *)&l->lock);

	return total(l);
}

uint64_t room_ledger_balance(struct room_ledger *l, uint64_t left, bool is_overdrawn)
{
	LOCKED(&l->lock);
	const uint64_t written = l->written;

	l->left = minus(left, written);
	l->is_overdrawn = is_overdrawn;
	l->written = 0;
	return written;
}

static void replace(struct room_ledger *l, struct room_charge *charge, struct room_charge to)
{
	assert(l->charged[charge->user] >= charge->bytes);
	l->charged[charge->user] -= charge->bytes;
	l->charged[to.user] += to.bytes;
	*charge = to;
}

void room_charge_set(struct room_ledger *l, struct room_charge *charge, struct room_charge to)
{
	LOCKED(&l->lock);

	replace(l, charge, to);
}

bool room_charge_upload(struct room_ledger *l, struct room_charge *charge, uint64_t bytes)
{
	LOCKED(&l->lock);

	if (bytes > minus(l->left, l->written + total(l)))
		return false;
	replace(l, charge, (struct room_charge){ ROOM_UPLOAD, bytes });
	return true;
}

enum room_spent room_charge_spend(struct room_ledger *l, struct room_charge *charge, uint64_t bytes)
{
	LOCKED(&l->lock);

	if (charge->user != ROOM_UPLOAD)
		return SPENT_WITHIN;
	replace(l, charge, (struct room_charge){ ROOM_UPLOAD, minus(charge->bytes, bytes) });
	l->written += bytes;
	if (l->is_overdrawn)
		return SPENT_TOO_MUCH;
	return l->written >= BALANCE_BYTES ? SPENT_MUCH : SPENT_WITHIN;
}
