#include "service/audit/pin_events.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "service/deny.h"

#define WAITING_MAX 200000
#define RECORD_PINS 1000

struct event {
	struct slice owner, cid;
	struct ulid id;
	bool expired;
};

struct batch {
	struct arena *mem;
	struct event *at;
	size_t n, cap, done;
};

struct pin_events {
	struct batch taken;   /* of the writing thread */
	pthread_mutex_t lock; /* guards what follows */
	struct batch waiting;
};

struct pin_events *pin_events_new(void)
{
	struct pin_events *events = xcalloc(1, sizeof(*events));

	pthread_mutex_init(&events->lock, NULL);
	return events;
}

void pin_events_free(struct pin_events *events)
{
	if (!events)
		return;
	arena_free(events->taken.mem);
	arena_free(events->waiting.mem);
	pthread_mutex_destroy(&events->lock);
	xfree(events);
}

bool pin_events_add(struct pin_events *events, const struct owner_pin *pin, bool expired)
{
	struct batch *b = &events->waiting;
	bool has_room;

	pthread_mutex_lock(&events->lock);
	has_room = b->n < WAITING_MAX;
	if (has_room) {
		b->mem = b->mem ? b->mem : arena_new();
		b->at = arena_grow(b->mem, b->at, b->n, &b->cap, sizeof(*b->at));
		b->at[b->n++] =
			(struct event){ arena_copy(b->mem, pin->owner),
					arena_copy(b->mem, pin->cid), pin->request_id, expired };
	}
	pthread_mutex_unlock(&events->lock);
	return has_room;
}

static int compare_records(const struct event *a, const struct event *b)
{
	return a->expired != b->expired ? a->expired - b->expired : slice_cmp(a->owner, b->owner);
}

static int compare_events(const void *a, const void *b)
{
	const struct event *x = a, *y = b;
	const int order = compare_records(x, y);

	return order ? order : ulid_cmp(&x->id, &y->id);
}

/* Writes one record for `n` events of the same owner and kind. */
static bool write_record(struct audit *audit, const struct event *events, size_t n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf lines = { 0 };
	struct deny_batch list = { 0 };

	for (const struct event *e = events; e < events + n; e++) {
		char id[ULID_TEXT_MAX], text[CID_TEXT_MAX];
		const struct deny *entry = NULL;
		struct err ignored;
		struct cid cid;

		if ((e > events && ulid_cmp(&e->id, &e[-1].id) == 0) ||
		    !cid_decode(e->cid, &cid, &ignored))
			continue;
		if (!e->expired &&
		    !deny_find_in(audit_options_of(audit)->store, &list, &cid, mem, &entry, err))
			return false;
		if (!e->expired && !entry)
			continue;
		ulid_text(&e->id, id);
		cid_text(&cid, cid_version(&cid) == 0 ? CID_BASE_V0 : 'b', text);
		buf_printf(&lines, "%s%s %s", lines.len > 0 ? "\n" : "", id, text);
	}
	if (lines.len == 0)
		return true;
	if (events->expired)
		return audit_job_removed(&(struct audit_job){ audit, events->owner, "expiry",
							      "the pin has expired" },
					 buf_slice(&lines), mem, err);
	return audit_append(
		audit,
		&(struct audit_event){
			.action = ACTION_PINS_WRITE,
			.operation = SLICE_LIT("deny list"),
			.owner = events->owner,
			.target = buf_slice(&lines),
			.reason = "the pin has failed, and its content is on the deny list",
			.outcome = "denied",
		},
		err);
}

static bool write_batch(struct batch *b, struct audit *audit, struct err *err)
{
	while (b->done < b->n) {
		const struct event *first = &b->at[b->done];
		size_t n = 1;

		while (n < RECORD_PINS && b->done + n < b->n &&
		       compare_records(first, first + n) == 0)
			n++;
		if (!write_record(audit, first, n, err))
			return false;
		b->done += n;
	}
	arena_free(b->mem);
	*b = (struct batch){ 0 };
	return true;
}

bool pin_events_write(struct pin_events *events, struct audit *audit, struct err *err)
{
	struct batch *b = &events->taken;

	if (!write_batch(b, audit, err)) /* what the last call has left */
		return false;
	pthread_mutex_lock(&events->lock);
	*b = events->waiting;
	events->waiting = (struct batch){ 0 };
	pthread_mutex_unlock(&events->lock);
	if (b->n > 1)
		qsort(b->at, b->n, sizeof(*b->at), compare_events);
	return write_batch(b, audit, err);
}
