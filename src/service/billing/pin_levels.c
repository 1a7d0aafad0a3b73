#include "service/billing/pin_levels.h"

#include "base/alloc.h"

#define SLOTS_MIN 64
#define SKEW_US   US_PER_MIN /* by which a pin's id may be ahead of its first event */

struct slot {
	struct ulid pin;
	uint64_t version, bytes;
	uint16_t copies;
	bool used;
};

struct generation { /* open addressing, at most half full */
	struct slot *slots;
	size_t n_slots, n;
	int64_t from_us; /* it has every pin with an event since then */
};

struct pin_levels {
	struct generation current, previous;
	size_t capacity;
};

static struct generation generation_new(size_t n_slots, int64_t from_us)
{
	return (struct generation){ xcalloc(n_slots, sizeof(struct slot)), n_slots, 0, from_us };
}

struct pin_levels *pin_levels_new(int64_t from_us, size_t capacity)
{
	struct pin_levels *l = xcalloc(1, sizeof(*l));

	*l = (struct pin_levels){ generation_new(SLOTS_MIN, from_us), generation_new(1, from_us),
				  capacity };
	return l;
}

void pin_levels_free(struct pin_levels *l)
{
	if (!l)
		return;
	xfree(l->current.slots);
	xfree(l->previous.slots);
	xfree(l);
}

/* The pin's slot, or the free one that it would get. */
static struct slot *find(const struct generation *g, const struct ulid *pin)
{
	size_t i = slice_hash(SLICE_OF(pin->bytes, sizeof(pin->bytes))) & (g->n_slots - 1);

	while (g->slots[i].used && ulid_cmp(&g->slots[i].pin, pin) != 0)
		i = (i + 1) & (g->n_slots - 1);
	return &g->slots[i];
}

static void make_room(struct pin_levels *l, int64_t at_us)
{
	struct generation full = l->current;

	if (full.n >= l->capacity) {
		xfree(l->previous.slots);
		l->previous = full;
		l->current = generation_new(SLOTS_MIN, at_us);
	} else if (2 * full.n >= full.n_slots) {
		l->current = generation_new(2 * full.n_slots, full.from_us);
		l->current.n = full.n;
		for (size_t i = 0; i < full.n_slots; i++)
			if (full.slots[i].used)
				*find(&l->current, &full.slots[i].pin) = full.slots[i];
		xfree(full.slots);
	}
}

/* Two events have one version if a pass has read a pin's removal only in part.  The removal wins. */
static bool is_superseded(const struct slot *last, uint64_t version, const struct usage_event *e)
{
	if (version != last->version)
		return version < last->version;
	return last->used && last->copies == 0 && e->may_repeat;
}

void pin_levels_apply(struct pin_levels *l, const struct event_row *row, struct usage_event *e)
{
	const int64_t covered_us = l->previous.from_us;
	const uint64_t version = usage_event_version(row);
	struct slot *slot = find(&l->current, &e->pin);
	const struct slot *last = slot->used ? slot : find(&l->previous, &e->pin);

	if (last->used || covered_us == 0 || ulid_us(&e->pin) > covered_us + SKEW_US)
		e->before = (struct usage_level){ last->bytes, last->copies };
	else if (usage_event_restates(e)) /* the event that it restates may still follow */
		return;
	if (is_superseded(last, version, e)) {
		e->after = e->before;
		return;
	}
	l->current.n += !slot->used;
	*slot = (struct slot){ e->pin, version, e->after.bytes, e->after.copies, true };
	make_room(l, row->at);
}
