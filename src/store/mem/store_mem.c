#include "store/mem/store_mem.h"

#include <assert.h>

#include "base/alloc.h"
#include "store/kv/kv.h"
#include "store/mem/records.h"

struct store_mem {
	pthread_mutex_t mutex;    /* of all below */
	struct records records;   /* versioned in loose mode */
	struct change_queue late; /* loose: what was told to land later */
	uint64_t marks;
	struct store_counters counters;

	struct store_mem_loose knobs; /* loose */
	struct kv_locks locks;
};

struct handle {
	struct kv kv;
	struct store_mem *mem;
	struct clock *clock;
	int64_t skew_us;
	void *instance;
	bool late; /* what is written now is put off */
};

static struct handle *handle_of(struct store_backend *b)
{
	return CONTAINER_OF(b, struct handle, kv.backend);
}

static uint64_t now_of(const struct handle *h)
{
	return (uint64_t)(clock_wall_us(h->clock) + h->skew_us);
}

static bool land(struct store_mem *mem, const struct kv_change *c, struct err *err)
{
	mem->counters.bytes_written += c->key.len + c->value.len;
	return records_land(&mem->records, c, err);
}

static bool apply(struct kv *kv, const struct kv_change *changes, size_t n, struct err *err)
{
	struct handle *h = handle_of(&kv->backend);
	struct store_mem *mem = h->mem;
	bool ok = true;

	pthread_mutex_lock(&mem->mutex);
	for (size_t i = 0; ok && i < n; i++) {
		struct kv_change c = changes[i];

		if (!mem->records.versioned)
			c.version = 0;
		else if (c.kind == KV_DROP)
			c.version = now_of(h);
		if (h->late)
			change_queue_add(&mem->late, &c);
		else
			ok = land(mem, &c, err);
	}
	mem->counters.writes++;
	mem->marks++;
	pthread_mutex_unlock(&mem->mutex);
	return ok;
}

/* ---- reading --------------------------------------------------------------------------- */

#define CHUNK 64 /* records that are copied under the mutex at a time; most reads want fewer */

struct chunk {
	struct buf bytes;
	struct slice keys[CHUNK], values[CHUNK]; /* pointers are set when all bytes are there */
	size_t n;
};

static void copy_chunk(struct store_mem *mem, enum table table, struct slice from, struct slice end,
		       struct chunk *out)
{
	const uint8_t *p;

	out->n = 0;
	out->bytes.len = 0;
	pthread_mutex_lock(&mem->mutex);
	for (const struct record *r = records_from(&mem->records, table, from, end);
	     r && out->n < CHUNK; r = records_next(r, end)) {
		out->keys[out->n] = r->key;
		out->values[out->n++] = r->value;
		buf_add_slice(&out->bytes, r->key);
		buf_add_slice(&out->bytes, r->value);
	}
	pthread_mutex_unlock(&mem->mutex);
	p = out->bytes.ptr;
	for (size_t i = 0; i < out->n; i++) {
		out->keys[i].ptr = p;
		out->values[i].ptr = p + out->keys[i].len;
		p += out->keys[i].len + out->values[i].len;
	}
}

static bool scan(struct kv *kv, enum table table, struct slice from, struct slice end,
		 kv_record_fn *each, void *ctx, struct err *err)
{
	struct store_mem *mem = handle_of(&kv->backend)->mem;
	struct buf start = { 0 };
	struct chunk chunk; /* not to be cleared each time */
	bool more = true;

	(void)err;
	chunk.bytes = (struct buf){ 0 };
	for (;;) {
		copy_chunk(mem, table, from, end, &chunk);
		for (size_t i = 0; more && i < chunk.n; i++)
			more = each(ctx, chunk.keys[i], chunk.values[i]);
		if (chunk.n < CHUNK || !more)
			break;
		start.len = 0;
		buf_add_slice(&start, chunk.keys[CHUNK - 1]);
		buf_add_byte(&start, 0);
		from = buf_slice(&start);
	}
	buf_free(&start);
	buf_free(&chunk.bytes);
	return true;
}

static bool get(struct kv *kv, enum table table, struct slice key, kv_record_fn *each, void *ctx,
		struct err *err)
{
	struct store_mem *mem = handle_of(&kv->backend)->mem;
	struct buf value = { 0 };
	const struct record *r;
	bool found;

	(void)err;
	pthread_mutex_lock(&mem->mutex);
	r = records_find(&mem->records, table, key);
	found = r != NULL;
	if (found)
		buf_add_slice(&value, r->value);
	pthread_mutex_unlock(&mem->mutex);
	if (found)
		each(ctx, key, buf_slice(&value));
	buf_free(&value);
	return true;
}

static const struct kv_engine engine = { .apply = apply, .scan = scan, .get = get };

/* ---- what both modes share --------------------------------------------------------------- */

static void close_handle(struct store_backend *b)
{
	xfree(handle_of(b));
}

static uint64_t mark(struct store_backend *b)
{
	struct store_mem *mem = handle_of(b)->mem;
	uint64_t marks;

	pthread_mutex_lock(&mem->mutex);
	marks = mem->marks;
	pthread_mutex_unlock(&mem->mutex);
	return marks;
}

static void when_durable(struct store_backend *b, uint64_t mark_, store_durable_fn *fn, void *ctx)
{
	(void)b;
	(void)mark_;
	fn(ctx, NULL);
}

static bool verify(struct store_backend *b, bool (*go_on)(void *ctx), void *ctx, struct err *err)
{
	(void)go_on;
	(void)ctx;
	(void)b;
	(void)err;
	return true;
}

static bool backup(struct store_backend *b, const char *dir, struct err *err)
{
	(void)b;
	return err_set(err, ERR_INVALID, "%s: an in-memory store cannot be backed up", dir);
}

static void counters(struct store_backend *b, struct store_counters *out)
{
	struct store_mem *mem = handle_of(b)->mem;

	pthread_mutex_lock(&mem->mutex);
	*out = mem->counters;
	pthread_mutex_unlock(&mem->mutex);
}

static const struct store_ops serial_ops = {
	.name = "mem",
	.lock = kv_lock,
	.unlock = kv_unlock,
	.memos = kv_memos,
	.close = close_handle,
	.write = kv_write,
	.read = kv_read,
	.swap = kv_swap,
	.drop = kv_drop,
	.mark = mark,
	.when_durable = when_durable,
	.verify = verify,
	.backup = backup,
	.counters = counters,
};

/* ---- loose mode ----------------------------------------------------------------------------- */

static enum store_mem_fate ask(struct handle *h, enum store_mem_call call,
			       const struct store_write *write)
{
	const struct store_mem_loose *knobs = &h->mem->knobs;

	return knobs->fate ? knobs->fate(knobs->ctx, h->instance, call, write) : FATE_LAND;
}

static void after(struct handle *h)
{
	const struct store_mem_loose *knobs = &h->mem->knobs;

	if (knobs->after)
		knobs->after(knobs->ctx, h->instance);
}

static bool takes_effect(enum store_mem_fate fate)
{
	return fate == FATE_LAND || fate == FATE_LAND_UNKNOWN || fate == FATE_LATE;
}

/* What the caller is told; true if it was told the truth that all is well. */
static bool report(enum store_mem_fate fate, struct err *err)
{
	switch (fate) {
	case FATE_LAND:
		return true;
	case FATE_LAND_UNKNOWN:
	case FATE_LATE:
	case FATE_LOST:
		return err_set(err, ERR_TIMEOUT, "the in-memory test store simulated a timeout");
	case FATE_FAIL:
		return err_set(err, ERR_UNAVAILABLE,
			       "the in-memory test store simulated too few available replicas");
	case FATE_KILLED:
		return err_set(err, ERR_CANCELED,
			       "the in-memory store refused the call, because a test simulated a "
			       "crash of this process");
	}
	assert(!"a fate");
	return false;
}

/* The same handle, whose writes may be put off. */
static struct handle fated(const struct handle *h, enum store_mem_fate fate)
{
	struct handle copy = *h;

	copy.late = fate == FATE_LATE;
	return copy;
}

static bool loose_write_one(struct handle *h, const struct store_write *w, struct err *err)
{
	enum store_mem_fate fate = ask(h, STORE_MEM_WRITE, w);
	struct handle as = fated(h, fate);
	struct store_write dated = *w;
	bool ok = true;

	if (dated.version == 0)
		dated.version = now_of(h);
	if (takes_effect(fate))
		ok = kv_write(&as.kv.backend, &dated, 1, err);
	after(h);
	return ok && report(fate, err);
}

static bool loose_read(struct store_backend *b, const struct store_query *query, store_row_fn *each,
		       void *ctx, struct err *err)
{
	struct handle *h = handle_of(b);
	enum store_mem_fate fate =
		ask(h, STORE_MEM_READ, &(struct store_write){ .table = query->table });
	bool ok = report(fate, err) && kv_read(b, query, each, ctx, err);

	after(h);
	return ok;
}

/* What has begun goes on though another one failed; the first failure is told. */
static bool loose_together(struct store_backend *b, const struct store_write *writes,
			   size_t n_writes, const struct store_reading *readings, size_t n_readings,
			   struct err *err)
{
	const struct store_mem_loose *knobs = &handle_of(b)->mem->knobs;
	size_t left = n_writes + n_readings, *order = xcalloc(left + 1, sizeof(*order));
	struct err why;
	bool ok = true;

	for (size_t i = 0; i < left; i++)
		order[i] = i;
	while (left > 0) {
		size_t pick = knobs->pick ? knobs->pick(knobs->ctx, left) : 0, i = order[pick];
		const struct store_reading *r = i < n_writes ? NULL : &readings[i - n_writes];
		bool went;

		memmove(&order[pick], &order[pick + 1], (--left - pick) * sizeof(*order));
		went = r ? loose_read(b, r->query, r->each, r->ctx, &why)
			 : loose_write_one(handle_of(b), &writes[i], &why);
		if (!went && ok)
			*err = why;
		ok &= went;
	}
	xfree(order);
	return ok;
}

static bool loose_write(struct store_backend *b, const struct store_write *writes, size_t n,
			struct err *err)
{
	return loose_together(b, writes, n, NULL, 0, err);
}

static bool loose_swap(struct store_backend *b, enum table table, const void *expected,
		       const void *row, bool *done, struct err *err)
{
	struct handle *h = handle_of(b);
	enum store_mem_fate fate = ask(h, STORE_MEM_SWAP, &(struct store_write){ .table = table });
	bool ok = true, did = false;

	assert(fate != FATE_LATE);
	if (takes_effect(fate))
		ok = kv_swap(b, table, expected, row, &did, err);
	after(h);
	if (!ok || !report(fate, err))
		return false;
	*done = did;
	return true;
}

static bool loose_drop(struct store_backend *b, enum table table, const void *first,
		       const void *end, unsigned n, struct err *err)
{
	struct handle *h = handle_of(b);
	enum store_mem_fate fate = ask(h, STORE_MEM_DROP, &(struct store_write){ .table = table });
	struct handle as = fated(h, fate);
	bool ok = true;

	if (takes_effect(fate))
		ok = kv_drop(&as.kv.backend, table, first, end, n, err);
	after(h);
	return ok && report(fate, err);
}

static const struct store_ops loose_ops = {
	.name = "mem-loose",
	.close = close_handle,
	.write = loose_write,
	.read = loose_read,
	.together = loose_together,
	.swap = loose_swap,
	.drop = loose_drop,
	.mark = mark,
	.when_durable = when_durable,
	.verify = verify,
	.backup = backup,
	.counters = counters,
};

size_t store_mem_late(struct store_mem *mem)
{
	size_t n;

	pthread_mutex_lock(&mem->mutex);
	n = mem->late.n;
	pthread_mutex_unlock(&mem->mutex);
	return n;
}

void store_mem_land_late(struct store_mem *mem, size_t i)
{
	struct kv_change c;
	struct err err;

	pthread_mutex_lock(&mem->mutex);
	c = change_queue_take(&mem->late, i);
	if (!land(mem, &c, &err))
		assert(!"what we encoded ourselves can be decoded");
	pthread_mutex_unlock(&mem->mutex);
	change_free(&c);
}

/* ---- the data ----------------------------------------------------------------------------------
 */

static struct store_mem *new_store(bool is_loose)
{
	struct store_mem *mem = xcalloc(1, sizeof(*mem));

	pthread_mutex_init(&mem->mutex, NULL);
	kv_locks_init(&mem->locks);
	records_init(&mem->records, is_loose);
	return mem;
}

struct store_mem *store_mem_new(void)
{
	return new_store(false);
}

struct store_mem *store_mem_snapshot(struct store_mem *mem)
{
	struct store_mem *copy = new_store(mem->records.versioned);

	pthread_mutex_lock(&mem->mutex);
	copy->knobs = mem->knobs;
	records_copy(&copy->records, &mem->records);
	pthread_mutex_unlock(&mem->mutex);
	return copy;
}

struct store_mem *store_mem_new_loose(const struct store_mem_loose *knobs)
{
	struct store_mem *mem = new_store(true);

	if (knobs)
		mem->knobs = *knobs;
	return mem;
}

void store_mem_free(struct store_mem *mem)
{
	if (!mem)
		return;
	records_free(&mem->records);
	change_queue_free(&mem->late);
	kv_locks_destroy(&mem->locks);
	pthread_mutex_destroy(&mem->mutex);
	xfree(mem);
}

struct store_backend *store_mem_attach(struct store_mem *mem, struct clock *clock, int64_t skew_us,
				       void *instance)
{
	struct handle *h = xcalloc(1, sizeof(*h));

	assert(clock || !mem->records.versioned);
	h->kv.backend.ops = mem->records.versioned ? &loose_ops : &serial_ops;
	h->kv.engine = &engine;
	h->kv.locks = &mem->locks;
	h->mem = mem;
	h->clock = clock;
	h->skew_us = skew_us;
	h->instance = instance;
	return &h->kv.backend;
}
