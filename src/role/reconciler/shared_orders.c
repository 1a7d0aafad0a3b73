#include "role/reconciler/shared_orders.h"

#include <endian.h>

#include "service/restored.h"

#define ATTEMPTS 8

enum { GIVEN, SWEEP, REBALANCE, FORCE, NUMBERS };

struct orders {
	uint64_t at[NUMBERS], imports;
	const void *row; /* as it was read */
};

static const struct job_cursor orders_key = { .job = SLICE_LIT("orders") };

static bool read_orders(struct store *store, struct orders *out, struct arena *mem, struct err *err)
{
	const struct job_cursor *row;

	*out = (struct orders){ 0 };
	if (!store_row(store, TABLE_JOB_CURSOR, &orders_key, mem, &out->row, err))
		return false;
	row = out->row;
	out->imports = row ? row->epoch : 0;
	if (row && row->position.len == sizeof(out->at))
		memcpy(out->at, row->position.ptr, sizeof(out->at));
	for (size_t i = 0; i < NUMBERS; i++)
		out->at[i] = be64toh(out->at[i]);
	return true;
}

static bool swap_orders(struct store *store, const struct orders *orders, bool *done,
			struct err *err)
{
	struct job_cursor row = orders_key;
	uint64_t stored[NUMBERS];

	for (size_t i = 0; i < NUMBERS; i++)
		stored[i] = htobe64(orders->at[i]);
	row.position = SLICE_OF(stored, sizeof(stored));
	row.epoch = orders->imports;
	return store_swap_row(store, TABLE_JOB_CURSOR, orders->row, &row, done, err);
}

static bool contended(struct err *err)
{
	return err_set(err, ERR_UNAVAILABLE,
		       "another request to recheck all pins was made at the same time; retry");
}

bool shared_orders_give(struct store *store, bool rebalance, bool force, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool done = false;

	/* First, because another server may begin the sweep at once. */
	if (force && !restored_clear(store, err))
		return false;
	for (int i = 0; i < ATTEMPTS && !done; i++) {
		struct orders orders;

		if (!read_orders(store, &orders, mem, err))
			return false;
		orders.at[GIVEN]++;
		orders.at[SWEEP] = SHARDS_ALL;
		orders.at[REBALANCE] |= rebalance ? SHARDS_ALL : 0;
		orders.at[FORCE] |= force ? SHARDS_ALL : 0;
		if (!swap_orders(store, &orders, &done, err))
			return false;
	}
	if (!done)
		return contended(err);
	return store_sync(store, store_mark(store), err);
}

bool shared_orders_note_import(struct store *store, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool done = false;

	for (int i = 0; i < ATTEMPTS && !done; i++) {
		struct orders orders;

		if (!read_orders(store, &orders, mem, err))
			return false;
		orders.imports++;
		if (!swap_orders(store, &orders, &done, err))
			return false;
	}
	return done || contended(err);
}

bool shared_orders_poll(struct shared_orders *o, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct orders orders;

	if (!read_orders(o->store, &orders, mem, err))
		return false;
	o->imports = orders.imports;
	o->waiting = (orders.at[SWEEP] & o->shards) && !(o->covers && o->begun == orders.at[GIVEN]);
	return true;
}

bool shared_orders_begin(struct shared_orders *o, struct sweep_kind *kind, bool *ordered,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct orders orders;

	if (!read_orders(o->store, &orders, mem, err))
		return false;
	*ordered = orders.at[SWEEP] & o->shards;
	*kind = (struct sweep_kind){ .rebalance = orders.at[REBALANCE] & o->shards,
				     .force = orders.at[FORCE] & o->shards };
	o->begun = orders.at[GIVEN];
	o->covers = *ordered;
	o->waiting = false;
	return true;
}

bool shared_orders_end(struct shared_orders *o, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool done = !o->covers;

	for (int i = 0; i < ATTEMPTS && !done; i++) {
		struct orders orders;

		if (!read_orders(o->store, &orders, mem, err))
			return false;
		done = orders.at[GIVEN] != o->begun; /* a newer order needs another sweep */
		for (size_t set = SWEEP; set < NUMBERS; set++)
			orders.at[set] &= ~o->shards;
		if (!done && !swap_orders(o->store, &orders, &done, err))
			return false;
	}
	if (!done)
		return contended(err);
	o->covers = false;
	return shared_orders_keep(o, (struct slice){ 0 }, err);
}

/* ---- positions ---- */

static bool read_cursor(struct store *store, unsigned shard, struct job_cursor *key,
			const void **out, struct arena *mem, struct err *err)
{
	*key = (struct job_cursor){ .job = slice_str(arena_printf(mem, "%02u/sweep", shard)) };
	return store_row(store, TABLE_JOB_CURSOR, key, mem, out, err);
}

/* If another owner of the shard writes concurrently, either position will do. */
static bool put_cursor(struct shared_orders *o, unsigned shard, struct slice at, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct job_cursor row;
	const void *old;
	bool done;

	o->cursors |= UINT64_C(1) << shard;
	if (!read_cursor(o->store, shard, &row, &old, mem, err))
		return false;
	row.position = at;
	if ((old || at.len) &&
	    !store_swap_row(o->store, TABLE_JOB_CURSOR, old, at.len ? &row : NULL, &done, err))
		return false;
	if (at.len == 0)
		o->cursors &= ~(UINT64_C(1) << shard);
	return true;
}

bool shared_orders_keep(struct shared_orders *o, struct slice at, struct err *err)
{
	unsigned current = at.len > 0 ? bucket_shard(sweep_position_bucket(at)) : SHARDS;

	if (at.len > 0 && !put_cursor(o, current, at, err))
		return false;
	for (unsigned shard = 0; shard < SHARDS; shard++)
		if (shard != current && (o->cursors >> shard & 1) &&
		    !put_cursor(o, shard, (struct slice){ 0 }, err))
			return false;
	return true;
}

bool shared_orders_resume(struct shared_orders *o, uint64_t shards, const struct slice **at,
			  struct arena *mem, struct err *err)
{
	*o = (struct shared_orders){ .store = o->store, .shards = shards };
	*at = NULL;
	for (unsigned shard = 0; shard < SHARDS; shard++) {
		const void *row = NULL;
		struct job_cursor key;

		if ((shards >> shard & 1) && !read_cursor(o->store, shard, &key, &row, mem, err))
			return false;
		if (row && !*at)
			*at = &((const struct job_cursor *)row)->position;
		o->cursors |= (uint64_t)(row != NULL) << shard;
	}
	return shared_orders_poll(o, err);
}
