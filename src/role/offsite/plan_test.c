#include "role/offsite/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rand.h"
#include "model/lost_found.h"
#include "role/offsite/census.h"
#include "role/offsite/tally.h"

#define NOW  1000
#define KEEP 100

struct scene {
	struct fact create, revision;
	struct request request;
	struct offsite_request described;
	struct offsite_pin pin;
	struct offsite_view view;
	struct arena *mem;
};

/* One recursive pin that a node has.  With files, the record has the pin too. */
static void set_up(struct scene *s, enum offsite_files files, struct arena *mem)
{
	*s = (struct scene){ .create = { .owner = SLICE_LIT("ada"), .mode = PIN_RECURSIVE },
			     .mem = mem };
	memset(&s->create.request_id, 1, sizeof(s->create.request_id));
	s->request = (struct request){ .life = REQUEST_LIVE,
				       .create = &s->create,
				       .revision = &s->revision };
	s->described =
		(struct offsite_request){ .request = &s->request, .is_open = true, .copied_at = 1 };
	s->pin = (struct offsite_pin){ .id = s->create.request_id,
				       .owner = s->create.owner,
				       .mode = PIN_RECURSIVE,
				       .state = OFFSITE_WRITTEN,
				       .indexed = index_fingerprint(
					       &(struct index_entry){ .ended_at = 0 }) };
	s->view = (struct offsite_view){ .record = { .files = files,
						     .mode = PIN_RECURSIVE,
						     .bytes = 7,
						     .pins = &s->pin,
						     .n_pins = files != FILES_NONE },
					 .requests = &s->described,
					 .n_requests = 1,
					 .now_us = NOW,
					 .keep_us = KEEP,
					 .trusts_clock = true,
					 .may_delete = true };
}

static struct offsite_plan plan_of(const struct scene *s)
{
	return offsite_plan(&s->view, s->mem);
}

static void the_files_and_the_bar_decide_about_a_write(void **state UNUSED)
{
	static const struct {
		enum offsite_files files;
		enum offsite_state bar, shown;
		bool writes;
	} cases[] = {
		{ .files = FILES_NONE, .writes = true },
		{ .files = FILES_PARTIAL, .writes = true },
		{ .files = FILES_NONE, .bar = OFFSITE_OTHER_ZONE, .shown = OFFSITE_OTHER_ZONE },
		{ .files = FILES_WHOLE, .bar = OFFSITE_LEFT_OUT, .shown = OFFSITE_WRITTEN },
		{ .files = FILES_WHOLE, .bar = OFFSITE_DENIED, .shown = OFFSITE_DENIED },
		{ .files = FILES_DAMAGED, .shown = OFFSITE_DAMAGED, .writes = true },
		{ .files = FILES_DAMAGED, .bar = OFFSITE_LEFT_OUT, .shown = OFFSITE_DAMAGED },
		{ .files = FILES_DAMAGED, .bar = OFFSITE_DENIED, .shown = OFFSITE_DENIED },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		set_up(&s, cases[i].files, mem);
		s.described.bar = cases[i].bar;
		assert_int_equal(plan_of(&s).writes, cases[i].writes);
		assert_int_equal(plan_of(&s).record.pins[0].state, cases[i].shown);
	}
}

static void a_root_block_does_not_cover_a_recursive_pin(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.view.record.mode = PIN_DIRECT;
	assert_true(plan_of(&s).writes);
	s.create.mode = PIN_DIRECT;
	assert_false(plan_of(&s).writes);
}

static void files_go_only_after_a_recorded_end_and_the_period(void **state UNUSED)
{
	static const int64_t ends[] = { 0, NOW - KEEP + 1, NOW - KEEP, NOW + KEEP };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	for (unsigned bits = 0; bits < 64; bits++) {
		bool is_wanted;

		set_up(&s, bits & 1 ? FILES_WHOLE : FILES_DAMAGED, mem);
		s.view.n_requests = bits >> 1 & 1;
		s.described.is_open = bits >> 2 & 1;
		s.view.may_delete = bits >> 3 & 1;
		s.pin.ended_at = ends[bits >> 4];
		is_wanted = s.view.n_requests > 0 && s.described.is_open;
		assert_int_equal(plan_of(&s).deletes,
				 !is_wanted && s.view.may_delete && s.pin.ended_at == NOW - KEEP);
		assert_int_equal(plan_of(&s).n_orphans,
				 s.view.n_requests == 0 && s.pin.ended_at == 0);
	}
}

static void a_clock_in_doubt_starts_no_period(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.described.is_open = false;
	assert_int_equal(plan_of(&s).entries[0].ended_at, NOW);
	s.view.trusts_clock = false;
	assert_int_equal(plan_of(&s).record.pins[0].ended_at, 0);
}

static void a_plan_that_was_carried_out_leaves_nothing_to_index_or_count(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_tally tally = { 0 };
	struct rand_seeded seeded;
	struct scene s;

	rand_init_seeded(&seeded, 1);
	set_up(&s, FILES_WHOLE, mem);
	tally_add(&tally, &s.view.record, 1);
	for (int i = 0; i < 2000; i++) {
		const uint64_t random = rand_u64(&seeded.base);
		struct offsite_plan plan;

		memset(&s.create.request_id, 1 + (int)(random & 3), sizeof(s.create.request_id));
		s.create.owner = slice_str(random & 1 ? "ada" : "bob");
		s.revision.name = slice_str(random & 4 ? "old" : "new");
		s.described.is_open = random & 8;
		s.described.bar = random & 16 ? OFFSITE_WAITING : OFFSITE_LEFT_OUT;
		s.view.now_us += KEEP / 10;
		plan = plan_of(&s);
		for (size_t e = 0; e < plan.n_entries; e++)
			offsite_record_pin(&plan.record, &plan.entries[e].id)->indexed =
				index_fingerprint(&plan.entries[e]);
		tally_add(&tally, &s.view.record, -1);
		tally_add(&tally, &plan.record, 1);
		s.view.record = plan.record;
		assert_false(plan_of(&s).changes_record);
		assert_int_equal(plan_of(&s).n_entries, 0);
	}
	tally_add(&tally, &s.view.record, -1);
	assert_int_equal(tally.owners.n, 0);
	assert_memory_equal(&tally.totals, &(struct offsite_totals){ 0 }, sizeof(tally.totals));
	map_free(&tally.owners);
}

static void a_direct_pin_neither_keeps_nor_pays_for_the_dag_of_another(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_tally tally = { 0 };
	struct offsite_pin pins[2];
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.create.mode = s.pin.mode = PIN_DIRECT;
	pins[0] = (struct offsite_pin){
		.owner = SLICE_LIT("bob"), .mode = PIN_RECURSIVE, .indexed = 1, .ended_at = NOW - 1
	};
	pins[1] = s.pin;
	s.view.record.pins = pins;
	s.view.record.n_pins = 2;
	tally_add(&tally, &s.view.record, 1);
	assert_null(map_get(&tally.owners, s.pin.owner));
	assert_non_null(map_get(&tally.owners, pins[0].owner));
	map_free(&tally.owners);
	assert_false(plan_of(&s).deletes);
	pins[0].ended_at = NOW - KEEP;
	assert_true(plan_of(&s).deletes);
	s.described.copied_at = 0;
	assert_false(plan_of(&s).deletes);
	assert_int_equal(plan_of(&s).record.n_pins, 2);
}

static void a_lost_entry_is_written_again_although_no_node_has_the_pin(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.described.copied_at = 0;
	s.view.record = offsite_with_index(s.view.record, NULL, 0, mem);
	assert_true(offsite_record_serves(&s.view.record, s.pin.owner));
	assert_int_equal(plan_of(&s).n_entries, 1);
}

static void only_entries_of_lost_found_from_the_index_are_written(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct pair former = { .key = SLICE_LIT(META_FORMER_OWNER), .value = SLICE_LIT("ada") };
	struct scene s;

	set_up(&s, FILES_NONE, mem);
	s.create.owner = SLICE_LIT(LOST_FOUND);
	assert_false(plan_of(&s).writes);
	s.revision.meta = (struct pair_list){ .at = &former, .n = 1 };
	assert_true(plan_of(&s).writes);
}

static void a_malformed_entry_of_an_unknown_pin_is_kept_and_written_again(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct ulid unknown = { 0 };
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.view.record = offsite_with_malformed(s.view.record, &unknown, 1, mem);
	assert_int_equal(plan_of(&s).n_orphans, 1);
	offsite_record_pin(&s.view.record, &unknown)->ended_at = NOW;
	assert_int_equal(plan_of(&s).n_entries, 1);
	assert_true(owner_valid(plan_of(&s).entries[0].owner));
}

static void a_census_finds_every_missing_file_and_suspects_few_others(void **state UNUSED)
{
	enum { CIDS = 100000, LOST_EVERY = 100 };
	struct census census = census_new(CIDS);
	struct rand_seeded seeded;
	size_t n_suspects = 0;

	rand_init_seeded(&seeded, 1);
	for (uint32_t cid = 0; cid < CIDS; cid++) {
		const uint32_t part = (uint32_t)rand_u64(&seeded.base),
			       entry = (uint32_t)rand_u64(&seeded.base);

		census_add_file(&census, MAP_KEY(cid), part);
		census_add_record(&census, MAP_KEY(cid), part + entry);
		if (cid % LOST_EVERY != 0)
			census_add_file(&census, MAP_KEY(cid), entry);
	}
	for (uint32_t cid = 0; cid < CIDS; cid++) {
		assert_true(cid % LOST_EVERY != 0 || census_differs(&census, MAP_KEY(cid)));
		n_suspects += census_differs(&census, MAP_KEY(cid));
	}
	assert_in_range(n_suspects, CIDS / LOST_EVERY, 2 * CIDS / LOST_EVERY);
	census_free(&census);
	census = census_new(UINT64_MAX);
	assert_int_equal(census.n_cells, CENSUS_CELLS_MAX);
	census_free(&census);
}

static void a_reader_changes_no_file_and_a_doubt_delays_only_deletions(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	for (unsigned only_reads = 0; only_reads < 2; only_reads++) {
		set_up(&s, FILES_DAMAGED, mem);
		s.view.only_reads = only_reads;
		s.view.delays_deletions = !only_reads;
		s.revision.name = SLICE_LIT("new");
		assert_int_equal(plan_of(&s).writes, !only_reads);
		assert_int_equal(plan_of(&s).n_entries, !only_reads);
		s.described.is_open = false;
		s.pin.ended_at = NOW - KEEP;
		assert_false(plan_of(&s).deletes);
		assert_int_equal(plan_of(&s).n_expired, 0);
		assert_int_equal(plan_of(&s).has_delayed_deletion, !only_reads);
	}
}

static void
content_over_the_limit_is_written_and_is_extra_only_from_its_first_write(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	for (enum offsite_files files = FILES_NONE; files <= FILES_DAMAGED; files++) {
		set_up(&s, files, mem);
		s.described.is_over_limit = true;
		assert_int_equal(plan_of(&s).writes, files != FILES_WHOLE);
		assert_int_equal(plan_of(&s).record.is_extra, files == FILES_NONE);
		s.view.record.is_extra = true;
		assert_true(plan_of(&s).record.is_extra);
		s.described.is_over_limit = false;
		assert_false(plan_of(&s).record.is_extra);
		assert_true(plan_of(&s).changes_record);
	}
}

static void only_ended_extra_content_of_one_owner_goes_early(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_pin pins[2];
	struct scene s;

	for (unsigned bits = 0; bits < 32; bits++) {
		set_up(&s, FILES_WHOLE, mem);
		s.view.is_surplus = bits & 1;
		s.view.record.is_extra = bits & 2;
		s.view.may_delete = bits & 4;
		s.described.is_open = !(bits & 8);
		s.described.is_over_limit = true;
		pins[0] = (struct offsite_pin){ .owner = slice_str(bits & 16 ? "ada" : "bob"),
						.ended_at = NOW - 1 };
		pins[1] = s.pin;
		s.view.record.pins = pins;
		s.view.record.n_pins = 2;
		assert_int_equal(plan_of(&s).deletes, bits == 31);
	}
}

static void
a_direct_pin_does_not_keep_extra_content_and_shared_content_is_no_excess(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_tally tally = { 0 };
	struct offsite_pin pins[2];
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.create.mode = s.pin.mode = PIN_DIRECT;
	s.view.is_surplus = s.view.record.is_extra = s.described.is_over_limit = true;
	pins[0] = (struct offsite_pin){
		.owner = s.pin.owner, .mode = PIN_RECURSIVE, .indexed = 1, .ended_at = NOW - 1
	};
	pins[1] = s.pin;
	s.view.record.pins = pins;
	s.view.record.n_pins = 2;
	assert_true(plan_of(&s).deletes);
	s.described.copied_at = 0;
	assert_false(plan_of(&s).deletes);
	pins[1].owner = SLICE_LIT("bob");
	tally_add(&tally, &s.view.record, 1);
	assert_int_equal(
		((struct owner_tally *)map_get(&tally.owners, s.pin.owner))->ended_extra_bytes, 0);
	tally_free(&tally);
}

static void a_pin_that_expired_by_the_date_of_a_backup_is_an_orphan(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.described.is_open = false;
	assert_int_equal(plan_of(&s).n_orphans, 0);
	s.described.is_overdue = true;
	assert_int_equal(plan_of(&s).n_orphans, 1);
}

static void an_entry_without_a_copy_is_supplied_unless_it_is_denied(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.described.copied_at = 0;
	assert_false(plan_of(&s).supplies_entries);
	s.create.owner = SLICE_LIT(LOST_FOUND);
	assert_true(plan_of(&s).supplies_entries);
	s.described.bar = OFFSITE_DENIED;
	assert_false(plan_of(&s).supplies_entries);
	s.described =
		(struct offsite_request){ .request = &s.request, .is_open = true, .copied_at = 1 };
	assert_false(plan_of(&s).supplies_entries);
}

static void a_locked_deletion_waits_a_day_and_is_not_undone(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_plan plan;
	struct scene s;

	set_up(&s, FILES_WHOLE, mem);
	s.view.n_requests = 0;
	s.pin.ended_at = NOW - KEEP;
	s.view.record = offsite_with_index(s.view.record, NULL, 0, mem);
	assert_true(plan_of(&s).deletes);
	s.view.record.locked_at = NOW;
	plan = plan_of(&s);
	assert_false(offsite_plan_has_work(&plan));
	s.view.now_us = NOW + US_PER_DAY;
	assert_true(plan_of(&s).deletes);
	s.view.record.locked_at = NOW + 365 * US_PER_DAY; /* by a clock that was ahead */
	assert_true(plan_of(&s).deletes);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_files_and_the_bar_decide_about_a_write),
		cmocka_unit_test(a_root_block_does_not_cover_a_recursive_pin),
		cmocka_unit_test(files_go_only_after_a_recorded_end_and_the_period),
		cmocka_unit_test(a_clock_in_doubt_starts_no_period),
		cmocka_unit_test(a_locked_deletion_waits_a_day_and_is_not_undone),
		cmocka_unit_test(a_plan_that_was_carried_out_leaves_nothing_to_index_or_count),
		cmocka_unit_test(a_direct_pin_neither_keeps_nor_pays_for_the_dag_of_another),
		cmocka_unit_test(a_lost_entry_is_written_again_although_no_node_has_the_pin),
		cmocka_unit_test(only_entries_of_lost_found_from_the_index_are_written),
		cmocka_unit_test(
			a_direct_pin_does_not_keep_extra_content_and_shared_content_is_no_excess),
		cmocka_unit_test(
			content_over_the_limit_is_written_and_is_extra_only_from_its_first_write),
		cmocka_unit_test(only_ended_extra_content_of_one_owner_goes_early),
		cmocka_unit_test(a_reader_changes_no_file_and_a_doubt_delays_only_deletions),
		cmocka_unit_test(a_malformed_entry_of_an_unknown_pin_is_kept_and_written_again),
		cmocka_unit_test(a_pin_that_expired_by_the_date_of_a_backup_is_an_orphan),
		cmocka_unit_test(an_entry_without_a_copy_is_supplied_unless_it_is_denied),
		cmocka_unit_test(a_census_finds_every_missing_file_and_suspects_few_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
