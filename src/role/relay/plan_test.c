#include "role/relay/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define COPY(peer, ...) { .peer_no = peer, .gen = 1, .state_gen = 1, __VA_ARGS__ }
#define WHOLE           .desired = true, .mode = PIN_RECURSIVE
#define ROOT            .desired = true, .mode = PIN_DIRECT
#define PINNED          .state = COPY_PINNED
#define FAILING(why)    .state = COPY_ERROR, .failure = why

static void only_a_copy_that_waits_for_blocks_is_relayed(void **state UNUSED)
{
	static const struct {
		const char *name;
		struct copy copies[2]; /* the source and the target */
		size_t n_sources;
	} cases[] = {
		{ "fetching",
		  { COPY(1, WHOLE, PINNED), COPY(2, WHOLE, .state = COPY_PINNING) },
		  1 },
		{ "stalled",
		  { COPY(1, WHOLE, PINNED), COPY(2, WHOLE, FAILING(FAILURE_STALLED)) },
		  1 },
		{ "damaged",
		  { COPY(1, WHOLE, PINNED),
		    COPY(2, WHOLE, FAILING(FAILURE_OTHER), .check = CHECK_DAMAGED) },
		  1 },
		{ "drained", { COPY(1, .mode = PIN_RECURSIVE, PINNED), COPY(2, WHOLE) }, 1 },
		{ "direct", { COPY(1, ROOT, PINNED), COPY(2, ROOT) }, 1 },
		{ "the source has only the root", { COPY(1, ROOT, PINNED), COPY(2, WHOLE) }, 0 },
		{ "denied",
		  { COPY(1, WHOLE, PINNED), COPY(2, WHOLE, FAILING(FAILURE_DENIED)) },
		  0 },
		{ "full",
		  { COPY(1, WHOLE, PINNED), COPY(2, WHOLE, FAILING(FAILURE_NO_SPACE)) },
		  0 },
		{ "fetching again after a restart of its node",
		  { COPY(1, WHOLE, PINNED),
		    COPY(2, WHOLE, .state = COPY_PINNING, .failure = FAILURE_UNREACHABLE) },
		  1 },
		{ "pinned", { COPY(1, WHOLE, PINNED), COPY(2, WHOLE, PINNED) }, 0 },
		{ "unwanted", { COPY(1, WHOLE, PINNED), COPY(2, .state = COPY_PINNING) }, 0 },
		{ "nobody has it", { COPY(1, WHOLE), COPY(2, WHOLE) }, 0 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct cid_view view = { .copies = cases[i].copies, .n_copies = 2 };

		if (relay_plan(&view, 2, mem).n_sources != cases[i].n_sources)
			fail_msg("%s", cases[i].name);
	}
}

static void only_a_failure_without_progress_lengthens_the_delay(void **state UNUSED)
{
	static const struct {
		struct delivery_result result;
		struct relay_retry next; /* after 3 attempts and 1 yield */
	} cases[] = {
		{ { .outcome = DELIVERY_LATER },
		  { .attempts = 4, .yields = 1, .delay_us = 80 * US_PER_S } },
		{ { .has_progress = true }, { .attempts = 2, .delay_us = 20 * US_PER_S } },
		{ { .pause_us = 5 }, { .attempts = 4, .yields = 1, .delay_us = 10 * US_PER_S } },
		{ { .pause_us = US_PER_MIN },
		  { .attempts = 4, .yields = 1, .delay_us = US_PER_MIN } },
		{ { .outcome = DELIVERY_PAUSED, .pause_us = US_PER_H },
		  { .attempts = 3, .yields = 1, .delay_us = US_PER_H } },
		{ { .outcome = DELIVERY_YIELDED }, { .attempts = 3, .yields = 2 } },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct relay_retry next = relay_retry_after(
			(struct relay_retry){ .attempts = 3, .yields = 1 }, cases[i].result);

		assert_memory_equal(&next, &cases[i].next, sizeof(next));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_copy_that_waits_for_blocks_is_relayed),
		cmocka_unit_test(only_a_failure_without_progress_lengthens_the_delay),
	};

	return cmocka_run_group_tests_name("role/relay/plan", tests, NULL, NULL);
}
