#include "role/webhooks/pin_notices.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/map.h"
#include "model/cid.h"
#include "role/webhooks/missed_notices.h"
#include "store/damage_index.h"

#define WAITING_MAX 200000

struct batch {
	struct arena *mem;
	struct owner_pin *at;
	size_t n, cap, done, dropped;
	int64_t taken_at; /* wall */
};

struct pin_notices {
	struct documents docs;
	const char *id;
	int64_t marked_at;    /* wall: what the mark says is queued */
	bool stale_mark;      /* events were queued since then */
	struct batch taken;   /* of the flushing thread */
	pthread_mutex_t lock; /* guards what follows */
	struct batch waiting;
	bool busy;
};

struct pin_notices *pin_notices_new(const struct documents *docs, const char *id)
{
	struct pin_notices *p = xcalloc(1, sizeof(*p));

	p->docs = *docs;
	p->id = id;
	pthread_mutex_init(&p->lock, NULL);
	return p;
}

void pin_notices_free(struct pin_notices *p)
{
	if (!p)
		return;
	arena_free(p->taken.mem);
	arena_free(p->waiting.mem);
	pthread_mutex_destroy(&p->lock);
	xfree(p);
}

static void batch_add(struct batch *b, const struct owner_pin *pin)
{
	if (!b->mem)
		b->mem = arena_new();
	b->at = arena_grow(b->mem, b->at, b->n, &b->cap, sizeof(*b->at));
	b->at[b->n++] = (struct owner_pin){ .owner = arena_copy(b->mem, pin->owner),
					    .request_id = pin->request_id,
					    .cid = arena_copy(b->mem, pin->cid),
					    .cid_base = pin->cid_base,
					    .status = pin->status,
					    .name = arena_copy(b->mem, pin->name),
					    .expires_at = pin->expires_at,
					    .changed_at = pin->changed_at };
}

bool pin_notices_add(struct pin_notices *p, const struct owner_pin *pin)
{
	bool was_busy;

	if (pin->status != STATUS_PINNED && pin->status != STATUS_FAILED)
		return false;
	pthread_mutex_lock(&p->lock);
	if (p->waiting.n < WAITING_MAX)
		batch_add(&p->waiting, pin);
	else
		p->waiting.dropped++;
	was_busy = p->busy;
	p->busy = true;
	pthread_mutex_unlock(&p->lock);
	return !was_busy;
}

/* A waiting event has too little of its pin to tell, so the row is read again. */
static bool has_failed_by_loss(struct store *store, const struct owner_pin *pin, bool *out,
			       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_pin *row = NULL;

	*out = false;
	if (pin->status == STATUS_FAILED &&
	    !store_find(store, pin->owner, pin->request_id, mem, &row, err))
		return false;
	return !row || store_pin_is_lost(store, row, out, err);
}

bool pin_notice_publish(const struct documents *docs, const struct endpoints *endpoints,
			const char *type, const struct owner_pin *pin, int64_t at_us,
			struct err *err)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX], cause[60];
	CLEANUP(json_decref) json_t *data = NULL;
	struct cid cid;
	bool lost;

	if (!cid_decode(pin->cid, &cid, err) || !has_failed_by_loss(docs->store, pin, &lost, err))
		return false;
	ulid_text(&pin->request_id, id);
	cid_text(&cid, (char)pin->cid_base, text);
	data = json_pack("{ssss%ssss}", "id", id, "owner", pin->owner.ptr, pin->owner.len, "cid",
			 text, "status", pin_status_name((enum pin_status)pin->status));
	if (pin->name.len > 0)
		json_object_set_new(data, "name",
				    json_stringn((const char *)pin->name.ptr, pin->name.len));
	if (pin->expires_at)
		json_object_set_new(data, "expires", doc_time(pin->expires_at));
	if (lost)
		json_object_set_new(data, "lost", json_true());
	snprintf(cause, sizeof(cause), "%s %" PRId64, id, at_us);
	return webhook_publish(
		docs, endpoints,
		&(struct webhook_event){
			.owner = pin->owner, .type = type, .cause = cause, .data = data },
		err);
}

bool pin_status_publish(const struct documents *docs, const struct endpoints *endpoints,
			const struct owner_pin *pin, bool *queued, struct err *err)
{
	const char *type = pin->status == STATUS_PINNED ? "pin.pinned" : "pin.failed";

	if ((pin->status != STATUS_PINNED && pin->status != STATUS_FAILED) ||
	    !endpoints_want(endpoints, pin->owner, type))
		return true;
	*queued = true;
	return pin_notice_publish(docs, endpoints, type, pin, pin->changed_at, err);
}

/* A mark that nobody renews makes missed_notices_step() find the dropped events. */
static bool mark_overflow(struct pin_notices *p, struct err *err)
{
	char id[80];

	log_warn("more than %d pin events were waiting, so %zu will reach webhooks late",
		 WAITING_MAX, p->taken.dropped);
	snprintf(id, sizeof(id), "%s %" PRId64, p->id, p->marked_at);
	return notice_mark_put(&p->docs, id, p->marked_at, err);
}

/* An idle embedded store is not written to. */
static bool renew_mark(struct pin_notices *p, int64_t queued_us, struct err *err)
{
	if (p->marked_at && (llabs(queued_us - p->marked_at) < NOTICE_MARK_BEAT_US ||
			     (!p->stale_mark && store_is_atomic(p->docs.store))))
		return true;
	if (!notice_mark_put(&p->docs, p->id, queued_us, err))
		return false;
	p->marked_at = queued_us;
	p->stale_mark = false;
	return true;
}

struct recipient {
	struct endpoints endpoints;
	bool known, queued;
};

/* `recipients` gets a struct recipient for each owner, so that its endpoints are read once. */
static bool publish_batch(struct pin_notices *p, struct map *recipients, struct err *err)
{
	struct batch *b = &p->taken;

	for (; b->done < b->n; b->done++) {
		const struct owner_pin *pin = &b->at[b->done];
		struct recipient *r = map_ensure(recipients, pin->owner, sizeof(*r));

		if (!r->known && !endpoints_for(&p->docs, pin->owner, b->mem, &r->endpoints, err))
			return false;
		r->known = true;
		if (!pin_status_publish(&p->docs, &r->endpoints, pin, &r->queued, err))
			return false;
	}
	return true;
}

bool pin_notices_flush(struct pin_notices *p, bool *busy, queued_fn *queued, void *ctx,
		       struct err *err)
{
	struct map recipients = { 0 };
	bool any = false, ok;
	struct batch *b = &p->taken;
	int64_t taken_at;

	pthread_mutex_lock(&p->lock);
	if (b->n == 0) { /* otherwise the last flush failed */
		*b = p->waiting;
		b->taken_at = clock_wall_us(p->docs.clock);
		p->waiting = (struct batch){ 0 };
	}
	*busy = p->busy = b->n > 0;
	pthread_mutex_unlock(&p->lock);
	if (b->dropped > 0 && !mark_overflow(p, err))
		return false;
	ok = publish_batch(p, &recipients, err);
	for (struct recipient *r = map_first(&recipients); r; r = map_next(r)) {
		any |= r->queued;
		if (r->queued)
			queued(ctx, map_key(r));
	}
	map_free(&recipients);
	if (!ok)
		return false;
	p->stale_mark |= b->n > 0;
	taken_at = b->taken_at;
	arena_free(b->mem);
	*b = (struct batch){ 0 };
	return (!any || store_sync(p->docs.store, store_mark(p->docs.store), err)) &&
	       renew_mark(p, taken_at, err);
}
