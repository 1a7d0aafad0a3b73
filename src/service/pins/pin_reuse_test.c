#include "service/pins/pin_reuse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "bus/local/bus_local.h"
#include "service/store_test.h"

#define ASKS_MAX 8

struct fixture {
	struct test_store s;
	struct bus *bus;
	struct pins *pins;
	struct map transient;
	struct pins_result results[ASKS_MAX];
	struct pin_reuse reuses[ASKS_MAX];
};

static int setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	test_store_open(&f->s, NULL);
	f->bus = bus_local_new(&(struct bus_local_options){ .queue_max = 100 });
	f->pins = pins_new(&(struct pins_options){
		.store = f->s.store, .bus = f->bus, .clock = &f->s.clock, .instance = 1 });
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	map_free(&f->transient);
	pins_free(f->pins);
	bus_close(f->bus);
	test_store_close(&f->s);
	xfree(f);
	return 0;
}

static struct pin_ask named(const char *name)
{
	static const uint8_t cid[36] = { 0x01, 0x55, 0x12, 0x20, 7 };

	return (struct pin_ask){ .cid = SLICE_OF(cid, sizeof(cid)),
				 .given = SETTING_NAME,
				 .name = slice_str(name) };
}

static struct pin_ask with_priority(struct pin_ask ask, int32_t priority)
{
	ask.given |= SETTING_PRIORITY;
	ask.priority = priority;
	return ask;
}

static struct pin_ask with_ttl(struct pin_ask ask, int64_t ttl_us)
{
	ask.given |= SETTING_EXPIRY;
	ask.ttl_us = ttl_us;
	return ask;
}

/* Returns a letter for each ask: created, found, extended or refused. */
static const char *run_as(struct fixture *f, const char *owner, const struct pin_ask *asks,
			  size_t n)
{
	const struct pins_call call = { .owner = slice_str(owner), .route = SLICE_LIT("list") };
	char *letters = arena_alloc(f->s.mem, n + 1);
	struct err err = { 0 };
	uint64_t mark;

	if (!pins_create_or_reuse(f->pins, &call, asks, n, &f->transient, f->s.mem, f->results,
				  f->reuses, &mark, &err))
		fail_msg("%s", err.text);
	for (size_t i = 0; i < n; i++) {
		const struct pin_reuse reuse = f->reuses[i];

		letters[i] = "cfe"[reuse.existed + reuse.extended];
		if (f->results[i].outcome != PINS_DONE)
			letters[i] = 'r';
	}
	letters[n] = '\0';
	return letters;
}

#define RUN(f, ...)                                                 \
	run_as(f, "alice", (const struct pin_ask[]){ __VA_ARGS__ }, \
	       ARRAY_LEN(((const struct pin_ask[]){ __VA_ARGS__ })))

static void an_equal_ask_gets_the_existing_pin_unchanged(void **state)
{
	struct fixture *f = *state;
	const struct owner_pin *first;

	assert_string_equal(RUN(f, with_priority(named("a"), 5)), "c");
	first = f->results[0].pin;
	assert_string_equal(RUN(f, with_priority(named("a"), 5), named("a")), "ff");
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(ulid_cmp(&f->results[i].pin->request_id, &first->request_id), 0);
		assert_int_equal(f->results[i].pin->rev, first->rev);
	}
}

static void another_name_mode_setting_or_owner_makes_a_new_pin(void **state)
{
	struct pin_ask direct = named("a"), plain = named("a");
	struct fixture *f = *state;

	direct.direct = true;
	assert_string_equal(RUN(f, plain), "c");
	assert_string_equal(RUN(f, named(""), named("b"), direct, with_priority(plain, 1)), "cccc");
	assert_string_equal(run_as(f, "bob", &plain, 1), "c");
}

static void an_ask_reuses_the_pin_of_an_earlier_one(void **state)
{
	const struct pin_ask low = with_priority(named("a"), 1), high = with_priority(low, 2);
	struct fixture *f = *state;

	assert_string_equal(RUN(f, low, high, low, with_priority(low, 101), high, named("a")),
			    "ccfrff");
}

static void a_pin_is_extended_and_never_shortened(void **state)
{
	const struct pin_ask day = with_ttl(named("a"), US_PER_DAY);
	struct fixture *f = *state;
	int64_t expires_at;

	assert_string_equal(RUN(f, day), "c");
	expires_at = f->results[0].pin->expires_at;
	assert_string_equal(RUN(f, with_ttl(day, US_PER_MIN)), "f");
	assert_int_equal(f->results[0].pin->expires_at, expires_at);
	assert_string_equal(RUN(f, with_ttl(day, 3 * US_PER_DAY), with_ttl(day, 2 * US_PER_DAY)),
			    "ef");
	assert_int_equal(f->results[1].pin->expires_at, expires_at + 2 * US_PER_DAY);
	assert_string_equal(RUN(f, named("a"), day), "ef");
	assert_int_equal(f->results[1].pin->expires_at, 0);
}

static void a_removed_pin_is_created_again(void **state)
{
	const struct pins_call call = { .owner = SLICE_LIT("alice"), .route = SLICE_LIT("rm") };
	struct fixture *f = *state;
	struct pin_target target = { .if_rev = 0 };
	struct err err;
	uint64_t mark;

	assert_string_equal(RUN(f, named("a")), "c");
	target.id = f->results[0].request_id;
	assert_true(pins_remove(f->pins, &call, &target, 1, f->s.mem, f->results, &mark, &err));
	assert_string_equal(RUN(f, named("a")), "c");
}

static void a_transient_pin_is_not_reused(void **state)
{
	struct fixture *f = *state;

	assert_string_equal(RUN(f, named("a")), "c");
	(void)map_ensure(&f->transient, MAP_KEY(f->results[0].request_id), 1);
	assert_string_equal(RUN(f, named("a"), named("a")), "cf");
}

static void a_private_ask_never_reuses_a_public_pin(void **state)
{
	struct pin_ask on = named("a"), off = named("a");
	struct fixture *f = *state;

	on.given |= SETTING_GATEWAY;
	on.meta = pin_meta_with_gateway(on.meta, &SLICE_LIT("on"), f->s.mem);
	off.given |= SETTING_GATEWAY;
	off.meta = pin_meta_with_gateway(off.meta, &SLICE_LIT("off"), f->s.mem);
	assert_string_equal(RUN(f, named("a"), on, off, off), "cfcf");
	assert_true(pin_meta_opts_out(f->results[3].pin->meta));
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(an_equal_ask_gets_the_existing_pin_unchanged),
		TEST(another_name_mode_setting_or_owner_makes_a_new_pin),
		TEST(an_ask_reuses_the_pin_of_an_earlier_one),
		TEST(a_pin_is_extended_and_never_shortened),
		TEST(a_removed_pin_is_created_again),
		TEST(a_transient_pin_is_not_reused),
		TEST(a_private_ask_never_reuses_a_public_pin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
