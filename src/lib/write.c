#include <assert.h>

#include "base/alloc.h"
#include "base/log.h"
#include "lib/handle.h"

#define BATCH_BYTES ((size_t)2 << 20)

struct change {
	struct slice cid, pin; /* pin.ptr NULL: a removal */
};

struct pinfold_batch {
	struct pinfold_state *state;
	struct arena *mem;
	struct change *changes;
	size_t n, cap, bytes;
	unsigned flags;
};

struct writing {
	struct pinfold_call *call;
	struct pinfold_state *state;
	uint64_t id; /* of the write; see announcement() */
	bool announced;
};

int64_t pinfold_change_delay_us(const struct pinfold_state *s)
{
	return 2 * s->config.store.scylla.timeout_us;
}

/* Concurrent callers use the same shard, so that their records share a request. */
static uint8_t current_shard(struct pinfold_state *s)
{
	return (uint8_t)((s->instance.no + clock_mono_us(&s->clock) / US_PER_S) % CHANGES_SHARDS);
}

/* The first half of the record's id is that of the write, so that a peer that has acted on one
 * record of a write can skip the other. */
static struct event_row announcement(const struct writing *w, struct slice cid, bool removal,
				     int64_t at_us)
{
	struct pinfold_state *s = w->state;
	struct event_row row = {
		.stream = CHANGES_STREAM,
		.shard = current_shard(s),
		.at = at_us,
		.subject = s->owner,
		.amount = removal ? -1 : 1,
		.body = cid,
	};

	rand_fill(&s->rand, &row.id, sizeof(row.id));
	memcpy(row.id.bytes, &w->id, sizeof(w->id));
	return row;
}

/* The first announcement is dated after the write must be over, so that it covers a crash (R10). */
static struct event_row announce_before(void *ctx, struct slice cid, bool removal)
{
	struct writing *w = ctx;
	struct pinfold_state *s = w->state;

	w->announced = true;
	return announcement(w, cid, removal, clock_wall_us(&s->clock) + pinfold_change_delay_us(s));
}

/* The second makes the change known at once. */
static void announce_after(const struct writing *w, const struct change *changes, size_t n)
{
	struct pinfold_state *s = w->state;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row *rows = arena_new_array(mem, struct event_row, n);
	int64_t now = clock_wall_us(&s->clock);
	struct err err;

	for (size_t i = 0; i < n; i++)
		rows[i] = announcement(w, changes[i].cid, !changes[i].pin.ptr, now);
	if (!store_append(s->store, rows, n, &err))
		log_err(LOG_WARN, &err, "other peers will learn of a change late");
}

/* A caller that gave up during the read may already have written something newer. */
static bool proceed(void *ctx, struct err *err)
{
	struct pinfold_call *call = ((struct writing *)ctx)->call;

	assert(err == &call->err);
	return call_continues(call);
}

static bool apply(struct pinfold_call *call, struct pinfold_state *s, const struct change *changes,
		  size_t n, unsigned flags)
{
	struct writing writing = { .call = call, .state = s, .id = rand_u64(&s->rand) };
	const struct state_batch_options options = {
		.size = n,
		.announce = flags & PINFOLD_QUIET ? NULL : announce_before,
		.proceed = proceed,
		.unpinnable = (flags & PINFOLD_UNPINNABLE) != 0,
		.unplanned = true,
		.ctx = &writing,
	};
	CLEANUP(state_batch_free)
	struct state_batch *batch = state_batch_new(s->store, s->owner, &options);
	struct err *err = &call->err;
	struct cid decoded;
	bool ok = call_continues(call);

	for (size_t i = 0; ok && i < n; i++)
		ok = cid_decode(changes[i].cid, &decoded, err);
	for (const struct change *c = changes; ok && c < changes + n; c++)
		ok = c->pin.ptr ? state_batch_add(batch, c->cid, c->pin, err)
				: state_batch_rm(batch, c->cid, err);
	ok = ok && state_batch_commit(batch, err);
	if (!ok) /* the write may still arrive, so peers must not skip its first record */
		writing.id = rand_u64(&s->rand);
	if (writing.announced)
		announce_after(&writing, changes, n);
	return ok;
}

enum pinfold_result pinfold_check_pin(struct pinfold_call *call, const void *cid, size_t cid_len,
				      const void *pin, size_t pin_len, unsigned flags)
{
	return call_result(call, state_check_pin(SLICE_OF(cid, cid_len), SLICE_OF(pin, pin_len),
						 (flags & PINFOLD_UNPINNABLE) != 0, &call->err));
}

enum pinfold_result pinfold_add(struct pinfold_call *call, struct pinfold_state *s, const void *cid,
				size_t cid_len, const void *pin, size_t pin_len)
{
	const struct change change = { { cid, cid_len }, { pin, pin_len } };

	return call_result(
		call, pin ? apply(call, s, &change, 1, 0)
			  : err_set(&call->err, ERR_INVALID,
				    "the pin that was passed to libpinfold is zero bytes long"));
}

enum pinfold_result pinfold_remove(struct pinfold_call *call, struct pinfold_state *s,
				   const void *cid, size_t cid_len)
{
	return call_result(call, apply(call, s, &(struct change){ .cid = { cid, cid_len } }, 1, 0));
}

struct pinfold_batch *pinfold_batch_new(struct pinfold_state *s)
{
	struct pinfold_batch *b = xcalloc(1, sizeof(*b));

	b->state = s;
	b->mem = arena_new();
	b->cap = (size_t)s->config.store.scylla.batch_size;
	b->changes = xcalloc(b->cap, sizeof(*b->changes));
	return b;
}

void pinfold_batch_set_flags(struct pinfold_batch *b, unsigned flags)
{
	b->flags = flags;
}

enum pinfold_result pinfold_batch_put(struct pinfold_call *call, struct pinfold_batch *b,
				      const void *cid, size_t cid_len, const void *pin,
				      size_t pin_len)
{
	struct change change = { .cid = { cid, cid_len } };
	struct cid decoded;

	if (!call_continues(call) || !cid_decode(change.cid, &decoded, &call->err))
		return call_result(call, false);
	if (pin && pin_len == 0)
		return call_result(
			call, err_set(&call->err, ERR_INVALID,
				      "the pin that was passed to libpinfold is zero bytes long"));
	change.cid = arena_copy(b->mem, change.cid);
	if (pin)
		change.pin = arena_copy(b->mem, (struct slice){ pin, pin_len });
	b->changes[b->n++] = change;
	b->bytes += pin_len;
	return b->n < b->cap && b->bytes < BATCH_BYTES ? PINFOLD_OK : pinfold_batch_commit(call, b);
}

enum pinfold_result pinfold_batch_commit(struct pinfold_call *call, struct pinfold_batch *b)
{
	bool ok = b->n == 0 || apply(call, b->state, b->changes, b->n, b->flags);

	b->n = b->bytes = 0;
	arena_reset(b->mem);
	return call_result(call, ok);
}

void pinfold_batch_free(struct pinfold_batch *b)
{
	if (!b)
		return;
	arena_free(b->mem);
	xfree(b->changes);
	xfree(b);
}

struct source {
	struct pinfold_call *call;
	pinfold_read_fn *fn;
	void *ctx;
};

static bool pull(void *ctx, uint8_t *out, size_t cap, size_t *n, struct err *err UNUSED)
{
	struct source *source = ctx;
	ptrdiff_t got = source->fn(source->ctx, out, cap);

	*n = got < 0 ? 0 : (size_t)got;
	return call_accepts(source->call, got < 0);
}

enum pinfold_result pinfold_unmarshal(struct pinfold_call *call, struct pinfold_state *s,
				      pinfold_read_fn *fn, void *ctx)
{
	CLEANUP(state_batch_free)
	struct state_batch *batch = state_batch_new(
		s->store, s->owner, &(struct state_batch_options){ .unplanned = true });
	struct source source = { call, fn, ctx };

	return call_result(call, state_unmarshal(batch, pull, &source, &call->err));
}
