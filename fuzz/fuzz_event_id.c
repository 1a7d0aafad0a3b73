#include "fuzz_target.h"

#include "bus/events.h"

static int64_t standing(struct clock *clock UNUSED)
{
	return US_PER_H;
}

/* Whatever id is accepted, reading from there ends after the one event. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct pin_event added = { .owner = SLICE_LIT("a"), .cid = SLICE_LIT("c") };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(events_free) struct events *events = NULL;
	struct clock clock = { standing, standing };
	struct event_cursor cursor;
	struct rand_seeded rand;
	struct pin_event event;
	unsigned found = 0;

	rand_init_seeded(&rand, 1);
	events = events_new(&clock, &rand.base);
	events_add(events, &added);
	if (!events_seek(events, SLICE_OF(data, size), &cursor))
		return 0;
	while (events_next(events, &cursor, added.owner, mem, &event) == EVENT_FOUND)
		found++;
	assert(found <= 1);
	return 0;
}
