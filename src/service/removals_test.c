#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/setting_samples_test.h"
#include "service/removals.h"
#include "store/event_log.h"
#include "store/mem/store_mem.h"
#include "store/schema.h"

#define T0 INT64_C(1800000000000000) /* a whole hour */

struct fixture {
	struct clock clock;
	struct rand_seeded rand;
	struct store_mem *data;
	struct store *store;
	struct arena *mem;
	struct err err;
};

static int64_t now(struct clock *clock UNUSED)
{
	return T0;
}

static int start(void **state)
{
	struct arena *mem = arena_new();
	struct fixture *f = *state = arena_new_of(mem, struct fixture);

	*f = (struct fixture){ .clock = { .wall_us = now, .mono_us = now },
			       .data = store_mem_new(),
			       .mem = mem };
	rand_init_seeded(&f->rand, 1);
	return !store_open(store_mem_attach(f->data, &f->clock, 0, NULL),
			   &(struct store_options){ .clock = &f->clock, .rand = &f->rand.base },
			   &f->store, &f->err);
}

static int stop(void **state)
{
	struct fixture *f = *state;

	store_close(f->store);
	store_mem_free(f->data);
	arena_free(f->mem);
	return 0;
}

static struct removal sample(struct fixture *f, const char *owner, unsigned n, int64_t at_us)
{
	struct removal r = { .pin = { .owner = slice_str(owner),
				      .cid = SLICE_LIT("\x01\x55\x00\x01o"),
				      .cid_base = 'b',
				      .mode = (uint8_t)(n % 2),
				      .created_at = T0 - n,
				      .size = n,
				      .settings = sample_settings(1 + n % 99, f->mem) },
			     .at_us = at_us,
			     .cause = (enum removal_cause)(n % REMOVAL_CAUSES) };

	rand_fill(&f->rand.base, r.pin.request_id.bytes + 1, sizeof(r.pin.request_id.bytes) - 1);
	return r;
}

static void add(struct fixture *f, const char *owner, unsigned n, int64_t at_us)
{
	const struct removal r = sample(f, owner, n, at_us);
	const struct event_row row = removal_encode(&r, f->mem);

	assert_true(store_append(f->store, &row, 1, &f->err));
}

/* Reads all pages, and checks their order. */
static size_t count(struct fixture *f, const struct pin_filter *filter, size_t limit)
{
	struct removal_query query = { .owner = SLICE_LIT("ada"),
				       .filter = filter,
				       .limit = limit };
	struct removal_page page = { .more = true };
	struct removal_ref after;
	int64_t last_us = 0;
	size_t n = 0;

	for (; page.more; query.after = &after) {
		assert_true(removals_list(f->store, &query, f->mem, &page, &f->err));
		assert_true(
			removal_ref_parse(slice_str(removal_ref_text(page.next, f->mem)), &after));
		for (size_t i = 0; i < page.n; i++, n++) {
			assert_true(page.at[i].at_us >= last_us);
			last_us = page.at[i].at_us;
		}
	}
	return n;
}

static void a_record_is_read_back_with_every_setting(void **state)
{
	static const uint32_t peers[] = { 3, UINT32_MAX };
	struct fixture *f = *state;

	for (unsigned n = 0; n < 20; n++) {
		struct removal r = sample(f, "ada", n, T0 + n), read;
		struct event_row row;

		r.peers = peers;
		r.n_peers = n % 3;
		r.restored_as = n % 2 ? r.pin.request_id : (struct ulid){ { 0 } };
		if (n % 4 == 0)
			r.pin.settings = (struct pin_settings){ .rf_min = -1, .rf_max = -1 };
		row = removal_encode(&r, f->mem);
		assert_true(removal_decode(&row, f->mem, &read, &f->err));
		assert_true(row_eq(TABLE_OWNER_PINS, &r.pin, &read.pin));
		assert_true(read.at_us == r.at_us && read.cause == r.cause);
		assert_int_equal(ulid_cmp(&read.restored_as, &r.restored_as), 0);
		assert_int_equal(read.n_peers, r.n_peers);
		assert_true(r.n_peers < 2 || read.peers[1] == UINT32_MAX);
	}
}

static void pages_give_each_record_once(void **state)
{
	struct fixture *f = *state;

	for (unsigned n = 0; n < 2500; n++)
		add(f, "ada", n, T0 + (int64_t)rand_below(&f->rand.base, 50) * US_PER_MIN * 7);
	add(f, "ada2", 0, T0);
	assert_int_equal(count(f, &(struct pin_filter){ 0 }, 1000), 2500);
	assert_int_equal(count(f, &(struct pin_filter){ 0 }, 499), 2500);
	assert_int_equal(count(f, &(struct pin_filter){ .name = SLICE_LIT("name-99") }, 7), 25);
}

static void old_records_and_those_beyond_the_bound_go(void **state)
{
	const struct pin_filter all = { 0 };
	const struct slice ada = SLICE_LIT("ada");
	struct fixture *f = *state;
	bool found;

	for (unsigned n = 0; n < 1000; n++)
		add(f, "ada", n, T0 + n / 200 * US_PER_H);
	assert_true(removals_trim(f->store, ada, T0 + US_PER_H, 10000, &f->err));
	assert_int_equal(count(f, &all, 1000), 800);
	assert_true(removals_trim(f->store, ada, T0, 300, &f->err));
	assert_int_equal(count(f, &all, 1000), 400);
	assert_true(removals_trim(f->store, ada, T0, 8, &f->err));
	assert_int_equal(count(f, &all, 1000), 200); /* an hour stays whole */
	for (unsigned n = 1000; n < 4200; n++)       /* an hour of several pages, and a later one */
		add(f, "ada", n, T0 + (n < 4000 ? 6 : 7) * US_PER_H);
	assert_true(removals_trim(f->store, ada, T0, 8, &f->err));
	assert_int_equal(count(f, &all, 1000), 200);
	assert_true(removals_drop(f->store, ada, &found, &f->err) && found);
	assert_true(removals_drop(f->store, ada, &found, &f->err) && !found);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, start, stop)
	const struct CMUnitTest tests[] = {
		TEST(a_record_is_read_back_with_every_setting),
		TEST(pages_give_each_record_once),
		TEST(old_records_and_those_beyond_the_bound_go),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
