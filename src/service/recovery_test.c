#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "service/recovery.h"
#include "service/restored.h"
#include "store/mem/store_mem.h"

#define T0   INT64_C(1800000000000000)
#define WEEK (7 * US_PER_DAY)

struct fixture {
	struct clock clock;
	int64_t now;
	struct rand_seeded rand;
	struct store_mem *data;
	struct documents docs;
	struct arena *mem;
	struct holds holds;
	struct err err;
};

static int64_t test_time(struct clock *clock)
{
	return CONTAINER_OF(clock, struct fixture, clock)->now;
}

static int start(void **state)
{
	struct fixture *f = *state = xmalloc(sizeof(*f));

	*f = (struct fixture){ { test_time, test_time },
			       T0,
			       .data = store_mem_new(),
			       .docs.clock = &f->clock,
			       .mem = arena_new() };
	rand_init_seeded(&f->rand, 1);
	return !store_open(store_mem_attach(f->data, &f->clock, 0, NULL),
			   &(struct store_options){ .clock = &f->clock, .rand = &f->rand.base },
			   &f->docs.store, &f->err);
}

static int stop(void **state)
{
	struct fixture *f = *state;

	store_close(f->docs.store);
	store_mem_free(f->data);
	arena_free(f->mem);
	xfree(f);
	return 0;
}

static const struct holds *step(struct fixture *f)
{
	assert_true(recovery_step(&f->docs, WEEK, f->mem, &f->holds, &f->err));
	return &f->holds;
}

static enum hold hold(struct fixture *f, enum held_work work)
{
	enum hold reason;

	assert_true(recovery_hold(&f->docs, work, &reason, &f->err));
	return reason;
}

static void each_restore_starts_an_epoch_whatever_the_clock_says(void **state)
{
	struct fixture *f = *state;

	assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
	assert_int_equal(step(f)->epoch, T0);
	f->now -= US_PER_DAY;
	assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
	assert_int_equal(step(f)->epoch, T0 + 1);
	assert_true(recovery_mark_restored(&f->docs, T0 + 50, &f->err));
	assert_int_equal(step(f)->epoch, T0 + 51);
}

static void another_directory_starts_restore_mode_once(void **state)
{
	struct fixture *f = *state;

	assert_true(recovery_see_directory(&f->docs, 7, &f->err));
	assert_true(recovery_see_directory(&f->docs, 7, &f->err));
	assert_int_equal(hold(f, WORK_UNPIN), NOT_HELD);
	assert_true(recovery_see_directory(&f->docs, 8, &f->err));
	assert_int_equal(hold(f, WORK_UNPIN), HELD_BY_RESTORE);
	f->now += US_PER_S;
	assert_true(recovery_see_directory(&f->docs, 9, &f->err));
	assert_int_equal(step(f)->epoch, T0);
}

static void the_mark_of_an_earlier_release_pauses_billing_beyond_the_release(void **state)
{
	struct fixture *f = *state;

	assert_true(restored_mark(f->docs.store, T0, &f->err));
	assert_int_equal(hold(f, WORK_BILLING), HELD_BY_RESTORE);
	assert_true(recovery_prepare_end(&f->docs, true, &f->err));
	assert_true(restored_clear(f->docs.store, &f->err));
	assert_int_equal(hold(f, WORK_UNPIN), NOT_HELD);
	assert_int_equal(hold(f, WORK_BILLING), HELD_BY_RESTORE);
}

static void a_check_counts_only_for_its_epoch(void **state)
{
	struct fixture *f = *state;

	assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
	assert_true(recovery_note_check(&f->docs, T0 - 1, 1, &f->err));
	assert_true(recovery_note_check(&f->docs, T0, 2, &f->err));
	assert_false(holds_node_is_checked(step(f), 1));
	assert_true(holds_node_is_checked(step(f), 2));
}

static void only_the_order_that_ends_restore_mode_decides_on_the_entries(void **state)
{
	struct fixture *f = *state;

	for (int release = 0; release < 2; release++) {
		assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
		assert_true(
			recovery_prepare_end(&f->docs, !release, &f->err)); /* it failed later */
		assert_true(recovery_prepare_end(&f->docs, release, &f->err));
		assert_true(restored_clear(f->docs.store, &f->err));
		assert_true(recovery_prepare_end(&f->docs, !release, &f->err));
		assert_int_equal(holds_release_entries(step(f)), release);
	}
}

static void billing_is_paused_only_if_a_price_exists(void **state)
{
	const struct doc_name price = { DOCUMENT_PRICE, SLICE_LIT("all"), SLICE_LIT("default") };
	CLEANUP(json_decref) json_t *body = json_object();
	struct fixture *f = *state;

	assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
	assert_false(step(f)->billing_paused);
	assert_true(documents_put(&f->docs, price, body, 0, &f->err));
	assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
	assert_true(step(f)->billing_paused);
}

static bool exists(struct fixture *f, struct doc_name name)
{
	CLEANUP(json_decref) json_t *body = NULL;

	assert_true(documents_get(&f->docs, name, &body, &f->err));
	return body != NULL;
}

static void restored_sessions_are_deleted_once(void **state)
{
	const struct doc_name session = { DOCUMENT_SESSION, SLICE_LIT("ada"), SLICE_LIT("1") };
	const struct doc_name policy = { DOCUMENT_POLICY, SLICE_LIT("ada"), SLICE_LIT("policy") };
	CLEANUP(json_decref) json_t *body = json_object();
	struct fixture *f = *state;

	assert_true(documents_put(&f->docs, session, body, 0, &f->err));
	assert_true(documents_put(&f->docs, policy, body, 0, &f->err));
	step(f);
	assert_true(exists(f, session));
	assert_true(recovery_mark_restored(&f->docs, 0, &f->err));
	step(f);
	assert_true(!exists(f, session) && exists(f, policy));
	assert_true(documents_put(&f->docs, session, body, 0, &f->err));
	step(f);
	assert_true(exists(f, session));
}

static void a_store_of_an_earlier_release_last_saw_the_time_of_its_last_report(void **state)
{
	struct fixture *f = *state;

	assert_true(store_peer_report(
		f->docs.store, &(struct peer_row){ .peer_no = 1, .report_version = T0 }, &f->err));
	f->now += 2 * WEEK;
	step(f);
	assert_int_equal(hold(f, WORK_EXPIRY), HELD_BY_CLOCK);
	assert_true(recovery_compare_clock(&f->docs, f->now, "a test", &f->err));
	assert_int_equal(hold(f, WORK_EXPIRY), NOT_HELD);
	assert_int_equal(hold(f, WORK_BILLING), HELD_BY_CLOCK);
	assert_true(recovery_confirm_time(&f->docs, &f->err));
	assert_int_equal(hold(f, WORK_BILLING), NOT_HELD);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(each_restore_starts_an_epoch_whatever_the_clock_says),
		TEST(another_directory_starts_restore_mode_once),
		TEST(the_mark_of_an_earlier_release_pauses_billing_beyond_the_release),
		TEST(a_check_counts_only_for_its_epoch),
		TEST(only_the_order_that_ends_restore_mode_decides_on_the_entries),
		TEST(billing_is_paused_only_if_a_price_exists),
		TEST(restored_sessions_are_deleted_once),
		TEST(a_store_of_an_earlier_release_last_saw_the_time_of_its_last_report),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
