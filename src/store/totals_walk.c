/* totals_walk.c -- recounts every owner in turn, after a sweep and in a store check. */
#include "base/alloc.h"
#include "store/recount.h"

struct totals_walk {
	struct store *store;
	bool repair;
	struct recount at; /* the owner that it has come to; before the first without a name */
	bool at_end;
	uint64_t shards;
	struct recounts waiting; /* whose first count has not settled the matter */
};

static void rewind_walk(struct totals_walk *walk)
{
	walk->at = (struct recount){ .phase = RECOUNT_DONE };
	walk->at_end = false;
}

struct totals_walk *totals_walk_new(struct store *store, bool repair)
{
	struct totals_walk *walk = xcalloc(1, sizeof(*walk));

	walk->store = store;
	walk->repair = repair;
	walk->shards = SHARDS_ALL;
	rewind_walk(walk);
	return walk;
}

void totals_walk_free(struct totals_walk *walk)
{
	if (walk)
		recounts_clear(&walk->waiting);
	xfree(walk);
}

void totals_walk_select(struct totals_walk *walk, uint64_t shards)
{
	recounts_clear(&walk->waiting);
	rewind_walk(walk);
	walk->shards = shards;
}

static bool is_selected(const struct totals_walk *walk, struct slice owner)
{
	return slot_is_in(claim_slot(walk->store, owner), walk->shards);
}

/* Goes to the first selected owner of the next page; if it has none, to its last, as one that is done. */
static bool next_owner(struct totals_walk *walk, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const size_t page = walk->shards == SHARDS_ALL ? 1 : SHARDS;
	struct owner_row *next;
	size_t n = 0, i = 0;
	bool ok = store_owners(walk->store, recount_owner(&walk->at), page, mem, &next, &n, err);

	while (ok && i + 1 < n && !is_selected(walk, next[i].owner))
		i++;
	if (ok && n > 0)
		ok = recount_begin(walk->store, next[i].owner,
				   is_selected(walk, next[i].owner) ? RECOUNT_FIRST : RECOUNT_DONE,
				   walk->repair, &walk->at, err);
	/* No second try gets past other failures. */
	walk->at_end = ok ? n == 0 : err->code != ERR_UNAVAILABLE && err->code != ERR_TIMEOUT;
	return ok;
}

static bool step_first_count(struct totals_walk *walk, size_t limit, struct totals_step *out,
			     struct err *err)
{
	size_t none;

	if (walk->at.phase == RECOUNT_DONE && !next_owner(walk, err))
		return false;
	if (walk->at_end || walk->at.phase == RECOUNT_DONE)
		return true;
	if (!recount_step(&walk->at, limit, &none, err))
		return false;
	out->unchecked = walk->at.gave_up;
	if (walk->at.phase == RECOUNT_FIRST || walk->at.phase == RECOUNT_DONE)
		return true;
	recounts_add(&walk->waiting, &walk->at);
	walk->at.phase = RECOUNT_DONE;
	return true;
}

bool totals_walk_step(struct totals_walk *walk, size_t limit, struct totals_step *out,
		      struct err *err)
{
	const int64_t now = clock_mono_us(walk->store->options.clock);
	const int64_t due = recounts_due(&walk->waiting);
	bool ok = true;

	*out = (struct totals_step){ 0 };
	if (store_serial(walk->store))
		return true;
	if (now >= due)
		ok = recounts_step(&walk->waiting, limit, out, err);
	else if (walk->at_end || walk->waiting.n == RECOUNTS_MAX)
		out->wait_us = due - now;
	else
		ok = step_first_count(walk, limit, out, err);
	out->more = !walk->at_end || walk->waiting.n > 0;
	if (!out->more)
		rewind_walk(walk);
	return ok || err_wrap(err, "cannot recount owner totals");
}
