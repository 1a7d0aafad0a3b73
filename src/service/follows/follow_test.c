#include "service/follows/follow.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

#define NOW INT64_C(1800000000000000)

static struct cid cid_of(char content)
{
	return (struct cid){ 5, { 1, CODEC_RAW, 0, 1, (uint8_t)content } };
}

static struct follow_target target_of(char content, int64_t sequence)
{
	return (struct follow_target){ cid_of(content), { { { { true, "k" }, sequence } }, 1 } };
}

/* A letter for each version, oldest first: P is pinned, f is being fetched, x has failed, and L was
 * pinned and has lost its copies.  `contents` may be NULL if they all differ. */
static struct follow *follow_of(const char *states, const char *contents, int64_t keep)
{
	struct follow *f = test_calloc(1, sizeof(*f));

	f->keep = keep;
	for (size_t i = 0; states[i]; i++)
		f->versions[f->n_versions++] = (struct follow_version){
			.pin = { { (uint8_t)(i + 1) } },
			.cid = cid_of((char)(contents ? contents[i] : 'a' + (int)i)),
			.found_at = NOW,
			.was_pinned = states[i] == 'P' || states[i] == 'L',
			.state = states[i] == 'P'   ? VERSION_PINNED
				 : states[i] == 'f' ? VERSION_FETCHING
						    : VERSION_FAILED,
		};
	return f;
}

static void a_version_goes_only_for_a_newer_one(void **state UNUSED)
{
	static const struct {
		const char *states, *contents;
		int64_t keep;
		const char *surplus;
	} rows[] = {
		{ "P", NULL, 1, "." },       { "Pf", NULL, 1, ".." },
		{ "Px", NULL, 1, ".." },     { "PP", NULL, 1, "-." },
		{ "PPf", NULL, 2, "..." },   { "PPP", NULL, 2, "-.." },
		{ "PPPP", NULL, 1, "---." }, { "PL", NULL, 1, ".." },
		{ "PLP", NULL, 2, "..." },   { "LP", NULL, 1, "-." },
		{ "Lf", NULL, 1, ".." },     { "PfP", NULL, 2, ".-." },
		{ "Pff", NULL, 1, "..." },   { "Pffff", NULL, 1, "..--." },
		{ "Pxff", NULL, 1, ".-.." }, { "fPff", NULL, 1, "-..." },
		{ "PPP", "aba", 3, "-.." },  { "PPPP", "cbaa", 3, "..-." },
		{ "PPf", "aba", 2, "..." },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct follow *f = follow_of(rows[i].states, rows[i].contents, rows[i].keep);
		char found[8] = "";

		for (size_t k = 0; k < f->n_versions; k++)
			found[k] = follow_is_surplus(f, k) ? '-' : '.';
		test_free(f);
		if (strcmp(found, rows[i].surplus) != 0)
			fail_msg("%s gives %s, not %s", rows[i].states, found, rows[i].surplus);
	}
}

static void pruning_leaves_the_newest_and_enough_pinned_versions(void **state UNUSED)
{
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 1);
	for (int round = 0; round < 2000; round++) {
		const size_t n = 1 + rand_u64(&seeded.base) % 9;
		int64_t pinned = 0, left = 0, never_pinned = 0;
		char states[10] = "";
		struct follow *f;

		for (size_t i = 0; i < n; i++)
			states[i] = "PfxL"[rand_u64(&seeded.base) % 4];
		f = follow_of(states, NULL, 1 + (int64_t)(rand_u64(&seeded.base) % 3));
		for (size_t i = 0; i < n; i++) {
			pinned += states[i] == 'P';
			left += states[i] == 'P' && !follow_is_surplus(f, i);
			never_pinned += !f->versions[i].was_pinned && !follow_is_surplus(f, i);
		}
		assert_false(follow_is_surplus(f, n - 1));
		assert_int_equal(left, pinned < f->keep ? pinned : f->keep);
		assert_in_range(never_pinned, 0, 2);
		test_free(f);
	}
}

static void only_a_new_target_from_a_current_record_is_wanted(void **state UNUSED)
{
	static const struct {
		int64_t sequence;
		char content;
		bool accepted, wanted;
	} rows[] = {
		{ 5, 'b', true, false },  { 6, 'b', true, false }, { 4, 'b', true, false },
		{ 4, 'a', false, false }, { 6, 'a', true, true },  { 6, 'c', true, true },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct follow_target target = target_of(rows[i].content, rows[i].sequence);
		struct follow *f = follow_of("PP", NULL, 2);

		f->records = target_of('b', 5).records;
		assert_int_equal(follow_see_target(f, &target), rows[i].accepted);
		assert_int_equal(cid_eq(&f->wanted, &target.cid), rows[i].wanted);
		assert_int_equal(f->records.at[0].sequence, rows[i].sequence > 5 ? 6 : 5);
		test_free(f);
	}
}

static void a_target_gets_one_version(void **state UNUSED)
{
	const struct follow_target target = target_of('a', 1);
	const struct ulid pin = { { 1 } }, other = { { 2 } };
	struct follow *f = follow_of("", NULL, 1);

	assert_true(follow_see_target(f, &target));
	assert_false(follow_add_version(f, f->serial - 1, other, NOW));
	assert_true(follow_add_version(f, f->serial, pin, NOW));
	assert_true(follow_add_version(f, f->serial, pin, NOW));
	assert_false(follow_add_version(f, f->serial, other, NOW));
	assert_int_equal(f->n_versions, 1);
	test_free(f);
}

static void checks_back_off_and_survive_a_clock_that_was_ahead(void **state UNUSED)
{
	static const struct {
		int64_t checked_s, failures, due_s; /* from now */
	} rows[] = {
		{ -100, 0, 500 }, { -700, 0, 0 },     { 0, 1, 15 },   { 0, 3, 60 },
		{ 0, 9, 600 },    { 0, 100000, 600 }, { 30, 0, 630 }, { 86400, 0, 0 },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct follow_schedule s = { .checked_at = NOW + rows[i].checked_s * US_PER_S,
						   .failures = rows[i].failures };

		assert_int_equal(follow_check_at(FOLLOW_EVERY_US, &s, NOW),
				 NOW + rows[i].due_s * US_PER_S);
	}
	assert_false(follow_is_due(&(struct follow_schedule){ NOW + 1, NOW }, NOW));
	assert_true(follow_is_due(
		&(struct follow_schedule){ NOW + US_PER_DAY + 1, NOW + US_PER_DAY }, NOW));
}

static void a_listing_outranks_another_only_if_it_is_newer(void **state UNUSED)
{
	static const struct {
		int64_t sequence, seen_at, rank;
		char content;
		bool fresh;
	} rows[] = {
		{ 5, 10, 10, 'a', true },  { 6, 10, 101, 'b', false }, { 6, 200, 200, 'b', false },
		{ 4, 200, 99, 'b', true }, { 4, 10, 10, 'b', true },   { 5, 10, 10, 'b', false },
		{ 5, 10, 101, 'b', true },
	};
	const struct follow_listing top = { .rank = 100,
					    .cid = cid_of('a'),
					    .records = target_of('a', 5).records };

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct follow_target target = target_of(rows[i].content, rows[i].sequence);
		const struct follow_listing own = { .rank = rows[i].seen_at,
						    .cid = target.cid,
						    .records = target.records };

		assert_int_equal(follow_rank(&own, &top, rows[i].fresh), rows[i].rank);
	}
}

static void the_status_names_what_keeps_a_follow_behind(void **state UNUSED)
{
	static const struct {
		const char *states;
		enum follow_problem problem;
		bool visits_held, removals_held;
		const char *status;
	} rows[] = {
		{ "", FOLLOW_OK, false, false, "resolving" },
		{ "Pf", FOLLOW_OK, false, true, "pinning" },
		{ "Px", FOLLOW_OK, false, false, "failed" },
		{ "P", FOLLOW_OK, false, true, "pinned" },
		{ "PP", FOLLOW_OK, false, true, "held" },
		{ "P", FOLLOW_REFUSED, true, true, "held" },
		{ "P", FOLLOW_REFUSED, false, false, "refused" },
		{ "Pf", FOLLOW_UNRESOLVED, false, false, "unresolved" },
		{ "P", FOLLOW_OLDER_RECORD, false, false, "older_record" },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct follow *f = follow_of(rows[i].states, NULL, 1);

		assert_string_equal(follow_status_name(follow_status_of(f, rows[i].problem,
									rows[i].visits_held,
									rows[i].removals_held)),
				    rows[i].status);
		test_free(f);
	}
}

static void only_versions_that_the_new_one_displaces_are_left_out_of_the_quota(void **state UNUSED)
{
	static const struct {
		const char *states;
		int64_t keep;
		uint64_t pins, bytes; /* version i has 2^i bytes */
	} rows[] = {
		{ .states = "", .keep = 1 },
		{ .states = "P", .keep = 1, .pins = 1, .bytes = 1 },
		{ .states = "P", .keep = 2 },
		{ .states = "PP", .keep = 2, .pins = 1, .bytes = 1 },
		{ .states = "Px", .keep = 1, .pins = 2, .bytes = 3 },
		{ .states = "PPP", .keep = 1, .pins = 1, .bytes = 4 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct follow *f = follow_of(rows[i].states, NULL, rows[i].keep);
		struct owner_credit leaving;

		f->wanted = cid_of('z');
		for (size_t k = 0; k < f->n_versions; k++)
			f->versions[k].size = UINT64_C(1) << k;
		leaving = follow_leaving(f, &(struct ulid){ 0 }, mem);
		assert_int_equal(leaving.pins, rows[i].pins);
		assert_int_equal(leaving.bytes, rows[i].bytes);
		test_free(f);
	}
}

static void an_oversized_version_displaces_none_and_is_not_wanted_again(void **state UNUSED)
{
	const struct owner_pin large = { .status = STATUS_PINNED, .size = 11 };
	struct follow *f = follow_of("Pf", NULL, 1), *seen = follow_of("Pf", NULL, 1);
	const struct follow_target target = target_of('b', 1);

	f->max_size = seen->max_size = 10;
	follow_see_pin(seen, &seen->versions[0], &large);
	follow_see_pin(seen, &seen->versions[1], &large);
	follow_see_states(f, seen);
	assert_false(follow_is_surplus(f, 0));
	assert_true(follow_is_surplus(f, 1));

	f->n_versions = 1;
	assert_false(follow_needs_size(f, &target.cid));
	assert_true(follow_see_target(f, &target));
	assert_int_equal(f->wanted.len, 0);
	f->max_size = 11;
	assert_true(follow_see_target(f, &target));
	assert_true(cid_eq(&f->wanted, &target.cid));
	test_free(f);
	test_free(seen);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_version_goes_only_for_a_newer_one),
		cmocka_unit_test(pruning_leaves_the_newest_and_enough_pinned_versions),
		cmocka_unit_test(only_a_new_target_from_a_current_record_is_wanted),
		cmocka_unit_test(a_target_gets_one_version),
		cmocka_unit_test(
			only_versions_that_the_new_one_displaces_are_left_out_of_the_quota),
		cmocka_unit_test(an_oversized_version_displaces_none_and_is_not_wanted_again),
		cmocka_unit_test(checks_back_off_and_survive_a_clock_that_was_ahead),
		cmocka_unit_test(a_listing_outranks_another_only_if_it_is_newer),
		cmocka_unit_test(the_status_names_what_keeps_a_follow_behind),
	};

	return cmocka_run_group_tests_name("service/follows/follow", tests, NULL, NULL);
}
