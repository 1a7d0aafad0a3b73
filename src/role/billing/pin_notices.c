#include "role/billing/pin_notices.h"

#include <inttypes.h>
#include <pthread.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/cid.h"

#define WAITING_MAX 200000

struct notice {
	struct slice owner, cid, name;
	struct ulid id;
	int64_t changed_at, expires_at;
	uint8_t status, cid_base;
};

struct batch {
	struct arena *mem;
	struct notice *at;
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
	b->at[b->n++] = (struct notice){ arena_copy(b->mem, pin->owner),
					 arena_copy(b->mem, pin->cid),
					 arena_copy(b->mem, pin->name),
					 pin->request_id,
					 pin->changed_at,
					 pin->expires_at,
					 pin->status,
					 pin->cid_base };
}

bool pin_notices_add(struct pin_notices *p, const struct owner_pin *pin)
{
	bool was_busy;

	if (pin->status != STATUS_PINNED && pin->status != STATUS_FAILED &&
	    pin->status != STATUS_EXPIRING)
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

static bool is_wanted(json_t *endpoints, struct slice owner, const char *type)
{
	for (void *it = json_object_iter(endpoints); it; it = json_object_iter_next(endpoints, it))
		if (endpoint_wants(json_object_iter_value(it), owner, type))
			return true;
	return false;
}

static bool publish(const struct documents *docs, json_t *endpoints, const struct notice *n,
		    bool *queued, struct err *err)
{
	const char *status = pin_status_name((enum pin_status)n->status);
	char type[20], id[ULID_TEXT_MAX], text[CID_TEXT_MAX], cause[60];
	CLEANUP(json_decref) json_t *message = NULL;
	CLEANUP(json_decref) json_t *data = NULL;
	struct cid cid;

	snprintf(type, sizeof(type), "pin.%s", status);
	if (!is_wanted(endpoints, n->owner, type) || !cid_decode(n->cid, &cid, err))
		return true;
	ulid_text(&n->id, id);
	cid_text(&cid, (char)n->cid_base, text);
	data = json_pack("{ssssssss}", "id", id, "owner", n->owner.ptr, "cid", text, "status",
			 status);
	doc_set_text(data, "name", (const char *)n->name.ptr);
	if (n->expires_at)
		json_object_set_new(data, "expires", doc_time(n->expires_at));
	snprintf(cause, sizeof(cause), "%s %" PRId64, id, n->changed_at);
	message = webhook_message(docs, type, cause, data);
	*queued = true;
	return webhook_publish(docs, endpoints, n->owner, message, err);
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
