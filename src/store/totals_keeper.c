#include "store/totals_keeper.h"

#include "base/alloc.h"
#include "store/recount.h"

#define PAGE_PINS   2048
#define PAGE_MARKS  1024
#define RUNNING_MAX 256 /* so that each is stepped in time to renew its claim */
#define STEPS_MAX   16  /* of recounts in one step of the keeper */

struct totals_keeper {
	struct store *store;
	struct recounts running;
	int64_t poll_at, rest_until; /* mono */
	bool saw_claims;             /* in the last poll */
	struct lease_watch watches[CLAIM_SLOTS];
};

struct totals_keeper *totals_keeper_new(struct store *store)
{
	struct totals_keeper *keeper = xcalloc(1, sizeof(*keeper));

	keeper->store = store;
	return keeper;
}

void totals_keeper_free(struct totals_keeper *keeper)
{
	if (keeper)
		recounts_clear(&keeper->running);
	xfree(keeper);
}

static bool has_room_for(const struct totals_keeper *keeper, uint32_t slot)
{
	for (size_t i = 0; i < keeper->running.n; i++)
		if (claim_slot(keeper->store, recount_owner(keeper->running.at[i])) == slot)
			return false;
	return keeper->running.n < RUNNING_MAX;
}

static bool is_stale(struct totals_keeper *keeper, const struct recount_claim *claim)
{
	return lease_watch_expired(&keeper->watches[claim->slot % CLAIM_SLOTS], claim->beat,
				   (int64_t)claim->from, CLAIM_STALE_US,
				   keeper->store->options.clock);
}

static bool adopt_stale(struct totals_keeper *keeper, struct recount_claims claims, uint64_t shards,
			struct err *err)
{
	for (const struct recount_claim *claim = claims.at; claim < claims.at + claims.n; claim++) {
		struct recount r;

		if (!is_stale(keeper, claim) || !slot_is_in(claim->slot, shards))
			continue;
		if (!has_room_for(keeper, claim->slot))
			continue;
		if (!recount_adopt(keeper->store, claim, &r, err))
			return false;
		recounts_add(&keeper->running, &r);
	}
	return true;
}

static bool start_marked(struct totals_keeper *keeper, struct recount_claims claims,
			 uint64_t shards, struct arena *mem, struct err *err)
{
	struct slice_list owners = { .n = PAGE_MARKS };
	struct slice after = { 0 };

	while (owners.n == PAGE_MARKS && keeper->running.n < RUNNING_MAX) {
		if (!recount_marked(keeper->store, after, PAGE_MARKS, mem, &owners, err))
			return false;
		for (size_t i = 0; i < owners.n; i++) {
			const uint32_t slot = claim_slot(keeper->store, owners.at[i]);
			struct recount r;

			after = owners.at[i];
			if (!slot_is_in(slot, shards) || claims_find(claims, slot))
				continue;
			if (!has_room_for(keeper, slot))
				continue;
			if (!recount_begin(keeper->store, after, RECOUNT_CLAIM, true, &r, err))
				return false;
			recounts_add(&keeper->running, &r);
		}
	}
	return true;
}

static bool poll_marks(struct totals_keeper *keeper, uint64_t shards, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct recount_claims claims;

	if (!claims_read(keeper->store, mem, &claims, err))
		return false;
	keeper->saw_claims = claims.n > 0;
	return adopt_stale(keeper, claims, shards, err) &&
	       start_marked(keeper, claims, shards, mem, err);
}

/* Recounts take at most half of the thread's time. */
static bool step_recounts(struct totals_keeper *keeper, size_t *corrected, struct err *err)
{
	struct clock *clock = keeper->store->options.clock;
	const int64_t began = clock_mono_us(clock);
	bool ok = true;

	if (began < keeper->rest_until)
		return true;
	for (unsigned i = 0; ok && i < STEPS_MAX; i++) {
		struct totals_step step = { 0 };

		if (recounts_due(&keeper->running) > began)
			break;
		ok = recounts_step(&keeper->running, PAGE_PINS, &step, err);
		*corrected += step.wrong;
	}
	keeper->rest_until = 2 * clock_mono_us(clock) - began;
	return ok;
}

bool totals_keeper_step(struct totals_keeper *keeper, uint64_t shards, size_t *corrected,
			int64_t *due_us, struct err *err)
{
	const int64_t now = clock_mono_us(keeper->store->options.clock);
	bool ok = true;

	*corrected = 0;
	*due_us = INT64_MAX;
	if (store_serial(keeper->store))
		return true;
	if (now >= keeper->poll_at) {
		keeper->poll_at = now + TOTALS_POLL_US;
		ok = poll_marks(keeper, shards, err);
	}
	ok = ok && step_recounts(keeper, corrected, err);
	*due_us = recounts_due(&keeper->running);
	if (*due_us < keeper->rest_until)
		*due_us = keeper->rest_until;
	if (*due_us > keeper->poll_at)
		*due_us = keeper->poll_at;
	return ok || err_wrap(err, "cannot recount owner totals");
}

bool totals_keeper_is_busy(const struct totals_keeper *keeper)
{
	return keeper->running.n > 0 || keeper->saw_claims;
}
