#include "role/webhooks/pin_notices.h"

#include <inttypes.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/cid.h"

#define WAITING_MAX 200000

struct batch {
	struct arena *mem;
	struct owner_pin *at;
	size_t n, cap, done;
};

struct pin_notices {
	struct documents docs;
	struct batch taken;   /* of the flushing thread */
	pthread_mutex_t lock; /* guards what follows */
	struct batch waiting;
	size_t dropped;
	bool busy;
};

struct pin_notices *pin_notices_new(const struct documents *docs)
{
	struct pin_notices *p = xcalloc(1, sizeof(*p));

	p->docs = *docs;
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
		p->dropped++;
	was_busy = p->busy;
	p->busy = true;
	pthread_mutex_unlock(&p->lock);
	return !was_busy;
}

bool pin_notice_publish(const struct documents *docs, json_t *endpoints, const char *type,
			const struct owner_pin *pin, int64_t at_us, struct err *err)
{
	char id[ULID_TEXT_MAX], text[CID_TEXT_MAX], cause[60];
	CLEANUP(json_decref) json_t *message = NULL;
	CLEANUP(json_decref) json_t *data = NULL;
	struct cid cid;

	if (!cid_decode(pin->cid, &cid, err))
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
	snprintf(cause, sizeof(cause), "%s %" PRId64, id, at_us);
	message = webhook_message(docs, type, cause, data);
	return webhook_publish(docs, endpoints, pin->owner, message, err);
}

static bool publish(const struct documents *docs, json_t *endpoints, const struct owner_pin *pin,
		    bool *queued, struct err *err)
{
	const char *type = pin->status == STATUS_PINNED ? "pin.pinned" : "pin.failed";

	if (!endpoints_want(endpoints, pin->owner, type))
		return true;
	*queued = true;
	return pin_notice_publish(docs, endpoints, type, pin, pin->changed_at, err);
}

bool pin_notices_flush(struct pin_notices *p, bool *busy, bool *queued, struct err *err)
{
	CLEANUP(json_decref) json_t *endpoints = NULL;
	struct batch *b = &p->taken;
	size_t dropped;

	pthread_mutex_lock(&p->lock);
	if (b->n == 0) { /* otherwise the last flush failed */
		*b = p->waiting;
		p->waiting = (struct batch){ 0 };
	}
	*busy = p->busy = b->n > 0;
	dropped = p->dropped;
	p->dropped = 0;
	pthread_mutex_unlock(&p->lock);
	if (dropped > 0)
		log_warn("%zu pin events were not sent to webhooks, because more than %d were "
			 "waiting",
			 dropped, WAITING_MAX);
	if (b->n > 0 && !endpoints_list(&p->docs, &endpoints, err))
		return false;
	for (; b->done < b->n && json_object_size(endpoints) > 0; b->done++)
		if (!publish(&p->docs, endpoints, &b->at[b->done], queued, err))
			return false;
	arena_free(b->mem);
	*b = (struct batch){ 0 };
	return !*queued || store_sync(p->docs.store, store_mark(p->docs.store), err);
}
