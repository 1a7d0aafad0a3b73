#include "lib/failing_store.h"

#include "base/attr.h"

static struct failing_store *of(struct store_backend *b)
{
	return CONTAINER_OF(b, struct failing_store, base);
}

enum verdict { GOES, FAILS_BEFORE, FAILS_AFTER };

static enum verdict judge(struct failing_store *f)
{
	if (++f->calls != f->fail_at)
		return GOES;
	return f->after ? FAILS_AFTER : FAILS_BEFORE;
}

static bool before(const struct failing_store *f, struct err *err)
{
	return err_set(err, f->code ? f->code : ERR_UNAVAILABLE, "made to fail");
}

static bool after(struct err *err)
{
	return err_set(err, ERR_TIMEOUT, "made to fail after all");
}

static bool write_once(struct failing_store *f, const struct store_write *w, size_t n,
		       struct err *err)
{
	enum verdict verdict = judge(f);

	if (f->no_room)
		return err_set(err, ERR_NO_SPACE, "the disk is made to be full");
	if (verdict == FAILS_BEFORE)
		return before(f, err);
	return f->inner->ops->write(f->inner, w, n, err) && (verdict == GOES || after(err));
}

static bool write_some(struct failing_store *f, const struct store_write *w, size_t n,
		       struct err *err)
{
	if (f->ops.lock && !f->ops.shared)
		return write_once(f, w, n, err);
	for (size_t i = 0; i < n; i++)
		if (!write_once(f, &w[i], 1, err))
			return false;
	return true;
}

static bool failing_write(struct store_backend *b, const struct store_write *w, size_t n,
			  struct err *err)
{
	of(b)->steps++;
	return write_some(of(b), w, n, err);
}

struct guarded_read {
	const struct failing_store *f;
	enum table table;
	store_row_fn *each;
	void *ctx;
	struct passed_over *passed;
	size_t left; /* rows to give; of the back end's limit those that are passed over are none */
	bool met;
};

static bool is_bad(const struct failing_store *f, enum table table, const void *row)
{
	const struct fact *fact = &((const struct fact_row *)row)->fact;

	if (table == TABLE_PLACEMENTS_BY_CID)
		return slice_eq(((const struct copy_row *)row)->cid, f->bad_copy);
	if (table == TABLE_PINS_BY_PEER)
		return slice_eq(((const struct peer_pin *)row)->cid, f->bad_pin);
	if (table == TABLE_DENY_LIST)
		return slice_eq(((const struct deny *)row)->digest, f->bad_deny);
	if (table == TABLE_WAKE)
		return slice_eq(((const struct wake *)row)->cid, f->bad_due);
	if (table == TABLE_PEER_OPEN)
		return slice_eq(((const struct peer_open *)row)->cid, f->bad_due);
	if (table == TABLE_PIN_TTL_QUEUE)
		return slice_eq(((const struct ttl_row *)row)->cid, f->bad_due);
	return slice_eq(fact->cid, f->bad_cid) && (f->bad_rev == 0 || fact->rev == f->bad_rev);
}

static bool unreadable(struct err *err)
{
	return err_set(err, ERR_CORRUPT, "made unreadable");
}

static bool unless_bad(void *ctx, const void *row)
{
	struct guarded_read *r = ctx;

	if (!is_bad(r->f, r->table, row))
		return r->each(r->ctx, row) && --r->left > 0;
	if (r->passed) {
		if (r->passed->n++ == 0)
			unreadable(&r->passed->why);
		return true;
	}
	r->met = true;
	return false;
}

struct block_read { /* up to a damaged block */
	const struct failing_store *f;
	store_row_fn *each;
	void *ctx;
	size_t left;
	bool met, ended;
};

static bool unless_in_block(void *ctx, const void *row)
{
	struct block_read *r = ctx;

	r->met = ((const struct fact_row *)row)->bucket >= r->f->bad_bucket;
	r->ended = !r->met && (!r->each(r->ctx, row) || --r->left == 0);
	return !r->met && !r->ended;
}

/* A read that begins in the block fails, and so does one that comes to it. */
static bool read_to_block(const struct failing_store *f, const struct store_query *q,
			  store_row_fn *each, void *ctx, struct err *err)
{
	const struct fact_row *after = q->after, *until = q->until;
	struct block_read r = {
		.f = f, .each = each, .ctx = ctx, .left = q->limit ? q->limit : SIZE_MAX
	};
	struct store_query all = *q;

	all.limit = 0;
	if (after && after->bucket + (q->n_after == 1) >= f->bad_bucket + f->bad_buckets)
		return f->inner->ops->read(f->inner, q, each, ctx, err);
	if (after && after->bucket + (q->n_after == 1) >= f->bad_bucket)
		return unreadable(err);
	if (!f->inner->ops->read(f->inner, &all, unless_in_block, &r, err))
		return false;
	return r.ended || (!r.met && until && until->bucket < f->bad_bucket) || unreadable(err);
}

static bool may_be_bad(const struct failing_store *f, enum table table)
{
	return (table == TABLE_PINS_BY_CID && f->bad_cid.len > 0) ||
	       (table == TABLE_PLACEMENTS_BY_CID && f->bad_copy.len > 0) ||
	       (table == TABLE_PINS_BY_PEER && f->bad_pin.len > 0) ||
	       (table == TABLE_DENY_LIST && f->bad_deny.len > 0) ||
	       ((table == TABLE_WAKE || table == TABLE_PEER_OPEN || table == TABLE_PIN_TTL_QUEUE) &&
		f->bad_due.len > 0);
}

/* False if the read pauses before it has crossed them all.  Its state is the number crossed so far. */
static bool cross_dead_pages(struct failing_store *f, struct read_pause *pause)
{
	unsigned crossed = 0, pages;

	if (f->dead_pages == 0)
		return true;
	if (pause && pause->state.len == sizeof(crossed))
		memcpy(&crossed, pause->state.ptr, sizeof(crossed));
	pages = f->dead_pages > crossed ? f->dead_pages - crossed : 0;
	if (pause) {
		pause->is_paused = pages > pause->short_pages;
		pause->state = (struct slice){ 0 };
	}
	if (pause && pause->is_paused) {
		pages = pause->short_pages + 1;
		crossed += pages;
		pause->state = arena_copy(pause->mem, SLICE_OF(&crossed, sizeof(crossed)));
	}
	f->most_crossed = pages > f->most_crossed ? pages : f->most_crossed;
	return !pause || !pause->is_paused;
}

static bool read_guarded(struct failing_store *f, const struct store_query *q, store_row_fn *each,
			 void *ctx, struct err *err)
{
	if (judge(f) != GOES)
		return before(f, err);
	if (f->before_read)
		f->before_read(f->ctx, q->table);
	if (q->table == TABLE_PEER_OPEN && !q->after && !cross_dead_pages(f, q->pause))
		return true;
	if (q->table == TABLE_WAKE && f->wakes_time_out)
		return err_set(err, ERR_TIMEOUT, "made to time out");
	if (q->table == TABLE_WAKE && !q->after && (q->shards & (q->shards - 1) || !q->shards))
		f->wakes_from_first++;
	if (f->bad_buckets > 0 && q->table == TABLE_PINS_BY_CID && !q->equal)
		return read_to_block(f, q, each, ctx, err);
	if (may_be_bad(f, q->table)) {
		struct guarded_read r = { .f = f,
					  .table = q->table,
					  .each = each,
					  .ctx = ctx,
					  .passed = f->block ? NULL : q->passed,
					  .left = q->limit ? q->limit : SIZE_MAX };
		struct store_query all = *q;

		all.limit = 0;

		if (!f->inner->ops->read(f->inner, &all, unless_bad, &r, err))
			return false;
		return !r.met || unreadable(err);
	}
	return f->inner->ops->read(f->inner, q, each, ctx, err);
}

static bool read_one(struct failing_store *f, const struct store_query *q, store_row_fn *each,
		     void *ctx, struct err *err)
{
	bool ok = read_guarded(f, q, each, ctx, err);

	f->logged += !ok && err->code == ERR_CORRUPT && !q->probes;
	return ok;
}

static bool failing_read(struct store_backend *b, const struct store_query *q, store_row_fn *each,
			 void *ctx, struct err *err)
{
	of(b)->steps++;
	return read_one(of(b), q, each, ctx, err);
}

static bool failing_together(struct store_backend *b, const struct store_write *w, size_t n_writes,
			     const struct store_reading *r, size_t n_readings, struct err *err)
{
	struct failing_store *f = of(b);

	f->steps++;
	if (n_writes > 0 && !write_some(f, w, n_writes, err))
		return false;
	for (size_t i = 0; i < n_readings; i++)
		if (!read_one(f, r[i].query, r[i].each, r[i].ctx, err))
			return false;
	return true;
}

static bool failing_swap(struct store_backend *b, enum table table, const void *expected,
			 const void *row, bool *done, struct err *err)
{
	struct failing_store *f = of(b);
	enum verdict verdict = judge(f);

	f->steps++;
	if (verdict == FAILS_BEFORE)
		return before(f, err);
	if (f->calls == f->lose_at) {
		*done = false;
		return true;
	}
	return f->inner->ops->swap(f->inner, table, expected, row, done, err) &&
	       (verdict == GOES || after(err));
}

static bool failing_drop(struct store_backend *b, enum table table, const void *first,
			 const void *end, unsigned n, struct err *err)
{
	struct failing_store *f = of(b);
	enum verdict verdict = judge(f);

	f->steps++;
	if (verdict == FAILS_BEFORE)
		return before(f, err);
	return f->inner->ops->drop(f->inner, table, first, end, n, err) &&
	       (verdict == GOES || after(err));
}

static void failing_lock(struct store_backend *b, const uint32_t *buckets, size_t n)
{
	of(b)->inner->ops->lock(of(b)->inner, buckets, n);
}

static void failing_unlock(struct store_backend *b, const uint32_t *buckets, size_t n)
{
	of(b)->inner->ops->unlock(of(b)->inner, buckets, n);
}

static void failing_close(struct store_backend *b UNUSED)
{
}

static uint64_t failing_mark(struct store_backend *b)
{
	return of(b)->inner->ops->mark(of(b)->inner);
}

static void failing_when_durable(struct store_backend *b, uint64_t mark, store_durable_fn *fn,
				 void *ctx)
{
	struct failing_store *f = of(b);
	struct err err;

	if (f->before_sync)
		f->before_sync(f->ctx);
	if (++f->syncs != f->fail_sync_at && !f->no_sync) {
		if (mark > f->durable)
			f->durable = mark;
		f->inner->ops->when_durable(f->inner, mark, fn, ctx);
		return;
	}
	err_set(&err, ERR_NO_SPACE, "made to fail to sync");
	fn(ctx, &err);
}

static bool failing_verify(struct store_backend *b, bool (*go_on)(void *ctx), void *ctx,
			   struct err *err)
{
	if (of(b)->damaged)
		return unreadable(err);
	return of(b)->inner->ops->verify(of(b)->inner, go_on, ctx, err);
}

static bool failing_backup(struct store_backend *b, const char *dir, struct err *err)
{
	return of(b)->inner->ops->backup(of(b)->inner, dir, err);
}

static void failing_counters(struct store_backend *b, struct store_counters *out)
{
	of(b)->inner->ops->counters(of(b)->inner, out);
	if (of(b)->damaged)
		out->read_only = out->damaged = true;
}

static void failing_shard_queues(struct store_backend *b, const uint8_t key[SIPHASH_KEY_LEN])
{
	struct store_backend *inner = of(b)->inner;

	if (inner->ops->shard_queues)
		inner->ops->shard_queues(inner, key);
}

static struct memos *failing_memos(struct store_backend *b)
{
	return of(b)->inner->ops->memos(of(b)->inner);
}

void failing_store_use_cursors(struct failing_store *f)
{
	f->ops.shard_queues = failing_shard_queues;
}

void failing_store_init(struct failing_store *f, struct store_backend *inner)
{
	bool locks = inner->ops->lock != NULL;

	*f = (struct failing_store){
		.ops = {
			.name = "failing",
			.lock = locks ? failing_lock : NULL,
			.unlock = locks ? failing_unlock : NULL,
			.shared = inner->ops->shared,
			.memos = inner->ops->memos ? failing_memos : NULL,
			.close = failing_close,
			.shard_queues = inner->ops->shard_queues ? failing_shard_queues : NULL,
			.write = failing_write,
			.read = failing_read,
			.order = inner->ops->order,
			.together = failing_together,
			.swap = failing_swap,
			.drop = failing_drop,
			.mark = failing_mark,
			.when_durable = failing_when_durable,
			.verify = failing_verify,
			.backup = failing_backup,
			.counters = failing_counters,
		},
		.inner = inner,
	};
	f->base.ops = &f->ops;
}
