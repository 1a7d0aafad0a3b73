#include "fuzz_target.h"

#include "bus/events.h"

static int64_t standing(struct clock *clock UNUSED)
{
	return US_PER_H;
}

/* All inputs read one ring, which is too large to make for each. */
static struct events *ring_with(const struct pin_event *added)
{
	static struct clock clock = { standing, standing };
	static struct events *events;
	struct rand_seeded rand;

	if (events)
		return events;
	rand_init_seeded(&rand, 1);
	events = events_new(&clock, &rand.base);
	events_add(events, added);
	return events;
}

/* Whatever id is accepted, reading from there ends after the one event. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct pin_event added = { .owner = SLICE_LIT("a"), .cid = SLICE_LIT("c") };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct events *events = ring_with(&added);
	struct event_cursor cursor;
	struct pin_event event;
	unsigned found = 0;

	if (!events_seek(events, SLICE_OF(data, size), &cursor))
		return 0;
	while (events_next(events, &cursor, added.owner, mem, &event) == EVENT_FOUND)
		found++;
	assert(found <= 1);
	return 0;
}
