#include "bus/events.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"

struct entry {
	int64_t at; /* wall; when this process learned of it */
	struct pin_event event;
	uint8_t bytes[];
};

struct events {
	struct clock *clock;
	uint64_t process;
	pthread_mutex_t lock;
	uint64_t first, end;   /* of the sequence numbers that can be read */
	int64_t complete_from; /* wall; no event after this time is missing */
	LIST_HEAD(, event_waiter) waiters;
	struct entry *ring[EVENTS_KEPT];
};

struct events *events_new(struct clock *clock, struct rand *rand)
{
	struct events *e = xcalloc(1, sizeof(*e));

	e->clock = clock;
	e->process = rand_u64(rand);
	e->complete_from = clock_wall_us(clock);
	pthread_mutex_init(&e->lock, NULL);
	LIST_INIT(&e->waiters);
	return e;
}

void events_free(struct events *events)
{
	if (!events)
		return;
	for (size_t i = 0; i < EVENTS_KEPT; i++)
		xfree(events->ring[i]);
	pthread_mutex_destroy(&events->lock);
	xfree(events);
}

/* `owner` NULL: all. */
static void wake_waiters(struct events *e, const struct slice *owner)
{
	for (struct event_waiter *w = LIST_FIRST(&e->waiters), *next; w; w = next) {
		next = LIST_NEXT(w, link);
		if (owner && !slice_eq(*owner, w->owner))
			continue;
		LIST_REMOVE(w, link);
		w->waiting = false;
		w->wake(w->ctx);
	}
}

void events_add(struct events *events, const struct pin_event *event)
{
	struct entry *entry = xmalloc(sizeof(*entry) + event->owner.len + event->cid.len), *old;

	entry->event = *event;
	entry->event.owner.ptr = memcpy(entry->bytes, event->owner.ptr, event->owner.len);
	entry->event.cid.ptr =
		memcpy(entry->bytes + event->owner.len, event->cid.ptr, event->cid.len);
	pthread_mutex_lock(&events->lock);
	entry->at = clock_wall_us(events->clock);
	old = events->ring[events->end % EVENTS_KEPT];
	events->ring[events->end++ % EVENTS_KEPT] = entry;
	if (old && events->end - events->first > EVENTS_KEPT) {
		events->first++;
		events->complete_from = old->at;
	}
	/* Readers of quiet owners have to keep up with the ring too. */
	wake_waiters(events, events->end % (EVENTS_KEPT / 4) ? &event->owner : NULL);
	pthread_mutex_unlock(&events->lock);
	xfree(old);
}

void events_gap(struct events *events)
{
	pthread_mutex_lock(&events->lock);
	events->first = ++events->end;
	events->complete_from = clock_wall_us(events->clock);
	wake_waiters(events, NULL);
	pthread_mutex_unlock(&events->lock);
}

struct event_cursor events_end(struct events *events)
{
	struct event_cursor end;

	pthread_mutex_lock(&events->lock);
	end = (struct event_cursor){ events->end, clock_wall_us(events->clock) };
	pthread_mutex_unlock(&events->lock);
	return end;
}

struct event_cursor events_recent(struct events *events, struct slice owner, size_t n)
{
	struct event_cursor cursor = events_end(events);

	pthread_mutex_lock(&events->lock);
	for (uint64_t i = cursor.next; n > 0 && i > events->first; i--) {
		const struct entry *entry = events->ring[(i - 1) % EVENTS_KEPT];

		if (slice_eq(entry->event.owner, owner)) {
			cursor = (struct event_cursor){ i - 1, entry->at };
			n--;
		}
	}
	pthread_mutex_unlock(&events->lock);
	return cursor;
}

void events_id(const struct events *events, struct event_cursor cursor, char out[EVENT_ID_MAX])
{
	snprintf(out, EVENT_ID_MAX, "%" PRIx64 "-%" PRIx64 "-%" PRIx64, events->process,
		 cursor.next, (uint64_t)cursor.at);
}

static bool parse_id(struct slice id, uint64_t numbers[3])
{
	if (slice_count(id, '-') != 2)
		return false;
	for (size_t i = 0; i < 3; i++) {
		struct slice part = slice_cut(&id, '-');
		char text[17] = "";

		if (part.len == 0 || part.len >= sizeof(text))
			return false;
		memcpy(text, part.ptr, part.len);
		if (strspn(text, "0123456789abcdef") != part.len)
			return false;
		numbers[i] = strtoull(text, NULL, 16);
	}
	return numbers[2] <= INT64_MAX;
}

bool events_seek(struct events *events, struct slice id, struct event_cursor *out)
{
	uint64_t numbers[3];
	bool found;

	if (!parse_id(id, numbers))
		return false;
	*out = (struct event_cursor){ numbers[1], (int64_t)numbers[2] };
	pthread_mutex_lock(&events->lock);
	if (numbers[0] == events->process) {
		found = out->next >= events->first && out->next <= events->end;
	} else {
		out->at -= EVENTS_OVERLAP_US;
		found = out->at > events->complete_from;
		out->next = events->end;
		while (found && out->next > events->first &&
		       events->ring[(out->next - 1) % EVENTS_KEPT]->at >= out->at)
			out->next--;
	}
	pthread_mutex_unlock(&events->lock);
	return found;
}

enum event_read events_next(struct events *events, struct event_cursor *cursor, struct slice owner,
			    struct arena *mem, struct pin_event *out)
{
	enum event_read result = EVENT_NONE;

	pthread_mutex_lock(&events->lock);
	if (cursor->next < events->first)
		result = EVENT_MISSED;
	while (result == EVENT_NONE && cursor->next < events->end) {
		const struct entry *entry = events->ring[cursor->next++ % EVENTS_KEPT];

		if (!slice_eq(entry->event.owner, owner))
			continue;
		*out = entry->event;
		out->owner = owner;
		out->cid = arena_copy(mem, out->cid);
		cursor->at = entry->at;
		result = EVENT_FOUND;
	}
	if (result != EVENT_FOUND)
		*cursor = (struct event_cursor){ events->end, clock_wall_us(events->clock) };
	pthread_mutex_unlock(&events->lock);
	return result;
}

void events_wait(struct events *events, struct event_cursor cursor, struct event_waiter *waiter)
{
	pthread_mutex_lock(&events->lock);
	waiter->waiting = cursor.next == events->end;
	if (waiter->waiting)
		LIST_INSERT_HEAD(&events->waiters, waiter, link);
	else
		waiter->wake(waiter->ctx);
	pthread_mutex_unlock(&events->lock);
}

bool events_cancel(struct events *events, struct event_waiter *waiter)
{
	bool was_waiting;

	pthread_mutex_lock(&events->lock);
	was_waiting = waiter->waiting;
	if (was_waiting)
		LIST_REMOVE(waiter, link);
	waiter->waiting = false;
	pthread_mutex_unlock(&events->lock);
	return was_waiting;
}
