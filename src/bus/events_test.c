#include "bus/events.h"

#include "service/store_test.h"

static void add(struct events *events, const char *owner, const char *cid)
{
	events_add(events, &(struct pin_event){ slice_str(owner), slice_str(cid) });
}

/* The CIDs of the owner's remaining events, and "!" if some were missed. */
static const char *read_all(struct test_store *t, struct events *events,
			    struct event_cursor *cursor)
{
	const char *text = "";
	struct pin_event event;
	enum event_read got;

	while ((got = events_next(events, cursor, SLICE_LIT("ada"), t->mem, &event)) == EVENT_FOUND)
		text = arena_printf(t->mem, "%s%.*s", text, SLICE_FMT(event.cid));
	return got == EVENT_MISSED ? "!" : text;
}

static void another_server_replays_a_little_more(void **state)
{
	struct test_store *t = *state;
	CLEANUP(events_free) struct events *here = events_new(&t->clock, &t->rand.base);
	CLEANUP(events_free) struct events *there = events_new(&t->clock, &t->rand.base);
	struct event_cursor cursor;
	char id[EVENT_ID_MAX];

	for (const char *cid = "abcd"; *cid; cid++) {
		t->now += EVENTS_OVERLAP_US + 1;
		for (int i = 0; i < 2; i++) {
			add(i ? here : there, "ada", (char[]){ *cid, 0 });
			add(i ? here : there, "bob", "x");
		}
		if (*cid == 'b')
			events_id(here, events_end(here), id);
	}
	assert_true(events_seek(here, slice_str(id), &cursor));
	assert_string_equal(read_all(t, here, &cursor), "cd");
	assert_true(events_seek(there, slice_str(id), &cursor));
	assert_string_equal(read_all(t, there, &cursor), "bcd");
}

static void recent_events_are_the_last_of_one_owner(void **state)
{
	struct test_store *t = *state;
	CLEANUP(events_free) struct events *events = events_new(&t->clock, &t->rand.base);
	struct event_cursor cursor = events_recent(events, SLICE_LIT("ada"), 2);

	assert_string_equal(read_all(t, events, &cursor), "");
	for (const char *cid = "abc"; *cid; cid++) {
		add(events, "ada", (char[]){ *cid, 0 });
		add(events, "bob", "x");
	}
	cursor = events_recent(events, SLICE_LIT("ada"), 2);
	assert_string_equal(read_all(t, events, &cursor), "bc");
	cursor = events_recent(events, SLICE_LIT("ada"), 20);
	assert_string_equal(read_all(t, events, &cursor), "abc");
}

static void an_overflow_or_a_gap_is_reported_once(void **state)
{
	struct test_store *t = *state;
	CLEANUP(events_free) struct events *events = events_new(&t->clock, &t->rand.base);
	struct event_cursor cursor = events_end(events), unused;
	char id[EVENT_ID_MAX];

	events_id(events, cursor, id);
	for (int i = 0; i <= EVENTS_KEPT; i++)
		add(events, "bob", "x");
	assert_false(events_seek(events, slice_str(id), &unused));
	assert_string_equal(read_all(t, events, &cursor), "!");
	add(events, "ada", "a");
	assert_string_equal(read_all(t, events, &cursor), "a");
	events_gap(events);
	assert_string_equal(read_all(t, events, &cursor), "!");
	assert_string_equal(read_all(t, events, &cursor), "");
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, test_store_set_up, test_store_tear_down)
	const struct CMUnitTest tests[] = {
		CASE(another_server_replays_a_little_more),
		CASE(recent_events_are_the_last_of_one_owner),
		CASE(an_overflow_or_a_gap_is_reported_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
