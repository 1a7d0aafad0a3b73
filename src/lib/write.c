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
};

static bool announce(struct pinfold_state *s, const struct change *changes, size_t n,
		     int64_t delay_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct event_row *rows = arena_new_array(mem, struct event_row, n);
	int64_t at = clock_wall_us(&s->clock) + delay_us;

	for (size_t i = 0; i < n; i++) {
		rows[i] = (struct event_row){
			.stream = CHANGES_STREAM,
			.shard = (uint8_t)(store_shard(s->store, changes[i].cid) % CHANGES_SHARDS),
			.at = at,
			.subject = s->owner,
			.amount = changes[i].pin.ptr ? 1 : -1,
			.body = changes[i].cid,
		};
		rand_fill(&s->rand, &rows[i].id, sizeof(rows[i].id));
	}
	return store_append(s->store, rows, n, err);
}

/* The first announcement is dated after the write must be over, so that it covers a crash (R10).
 * The second makes the change known at once. */
static bool apply(struct pinfold_call *call, struct pinfold_state *s, const struct change *changes,
		  size_t n)
{
	CLEANUP(state_batch_free)
	struct state_batch *batch =
		state_batch_new(s->store, s->owner, &(struct state_batch_options){ .size = n });
	struct err *err = &call->err, ignored;
	struct cid decoded;
	bool ok = call_continues(call);

	for (size_t i = 0; ok && i < n; i++)
		ok = cid_decode(changes[i].cid, &decoded, err);
	/* A caller that gave up during the announcement may already have written something newer. */
	if (!ok || !announce(s, changes, n, 2 * s->config.store.scylla.timeout_us, err) ||
	    !call_continues(call))
		return false;
	for (const struct change *c = changes; ok && c < changes + n; c++)
		ok = c->pin.ptr ? state_batch_add(batch, c->cid, c->pin, err)
				: state_batch_rm(batch, c->cid, err);
	ok = ok && state_batch_commit(batch, err);
	if (!announce(s, changes, n, 0, &ignored))
		log_err(LOG_WARN, &ignored, "other peers will learn of a change late");
	return ok;
}

enum pinfold_result pinfold_add(struct pinfold_call *call, struct pinfold_state *s, const void *cid,
				size_t cid_len, const void *pin, size_t pin_len)
{
	const struct change change = { { cid, cid_len }, { pin, pin_len } };

	return call_result(
		call, pin ? apply(call, s, &change, 1)
			  : err_set(&call->err, ERR_INVALID,
				    "the pin that was passed to libpinfold is zero bytes long"));
}

enum pinfold_result pinfold_remove(struct pinfold_call *call, struct pinfold_state *s,
				   const void *cid, size_t cid_len)
{
	return call_result(call, apply(call, s, &(struct change){ .cid = { cid, cid_len } }, 1));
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
	bool ok = b->n == 0 || apply(call, b->state, b->changes, b->n);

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
	struct state_batch *batch =
		state_batch_new(s->store, s->owner, &(struct state_batch_options){ 0 });
	struct source source = { call, fn, ctx };

	return call_result(call, state_unmarshal(batch, pull, &source, &call->err));
}
