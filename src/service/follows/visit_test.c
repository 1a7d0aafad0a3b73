#include "service/access/revocations.h"
#include "service/deny.h"
#include "service/follows/rig_test.h"
#include "service/recovery.h"
#include "service/restored.h"

static struct follow_ref ref_of(const char *owner)
{
	return (struct follow_ref){ slice_str(owner), SLICE_LIT(NAME) };
}

static void visit_now(struct rig *r, const char *owner)
{
	MUST(follow_visit(&r->by, ref_of(owner), &(int64_t){ 0 }, &err));
}

static void check(struct rig *r, const char *owner)
{
	r->s.now += FOLLOW_EVERY_US;
	visit_now(r, owner);
}

/* The owner sees the target, and then that it is pinned. */
static void catch_up(struct rig *r, const char *owner)
{
	check(r, owner);
	fetch(r, (char)r->answer.target.cid.bytes[4]);
	check(r, owner);
}

static void unpin_newest(struct rig *r, const char *owner)
{
	const struct pins_call call = { slice_str(owner), SLICE_LIT("remove") };
	const struct pin_target target = { page_of(r, owner).rows[0].request_id };
	struct pins_result result;

	MUST(pins_remove(r->by.pins, &call, &target, 1, r->s.mem, &result, &(uint64_t){ 0 }, &err));
}

static void unfollow(struct rig *r, const char *owner)
{
	struct follow *last;

	MUST(follows_remove(&r->by.docs, ref_of(owner), r->s.mem, &(bool){ false }, &last, &err));
}

static int served(struct rig *r)
{
	struct current_version current = { 0 };

	MUST(follows_current_pin(&r->by.docs, SLICE_LIT("A.Example"), NULL, NULL, r->s.mem,
				 &current, &err));
	return current.pin ? current.pin->cid.ptr[4] : 0;
}

static struct follow_schedule schedule_of(struct rig *r, const char *owner)
{
	struct follow_schedule s = { 0 };

	MUST(schedule_get(&r->by.docs, ref_of(owner), r->s.mem, &s, &err));
	return s;
}

static struct rig *with_version_a(void **state, int64_t keep)
{
	struct rig *r = *state;

	rig_follow(r, "alice", NAME, keep);
	rig_publish(r, 'a', 1);
	catch_up(r, "alice");
	return r;
}

static void the_old_version_goes_after_the_new_one_is_pinned(void **state)
{
	struct rig *r = with_version_a(state, 1);

	rig_publish(r, 'b', 2);
	check(r, "alice");
	check(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "ba");
	assert_int_equal(served(r), 'a');
	fetch(r, 'b');
	r->s.now += US_PER_MIN;
	r->lookups = 0;
	visit_now(r, "alice");
	assert_int_equal(r->lookups, 0);
	assert_string_equal(pins_of(r, "alice"), "b");
	assert_int_equal(served(r), 'b');
}

static void a_problem_removes_nothing_and_is_shown(void **state)
{
	struct rig *r = with_version_a(state, 1);
	const struct cid denied = rig_cid('d');
	uint8_t digest[DENY_DIGEST_LEN];

	r->answer = (struct resolution){ .error = "no record", .detail = "cut \xc3" };
	check(r, "alice");
	assert_int_equal(schedule_of(r, "alice").problem, FOLLOW_UNRESOLVED);
	assert_string_equal(schedule_of(r, "alice").detail, "cut ");

	deny_digest(&denied, digest);
	MUST(deny_add(r->s.store, &(struct deny){ SLICE_OF(digest, sizeof(digest)) }, r->s.mem,
		      &(bool){ false }, &err));
	rig_publish(r, 'd', 5);
	check(r, "alice");
	assert_non_null(strstr(schedule_of(r, "alice").error, "deny list"));

	rig_publish(r, 'c', 4);
	check(r, "alice");
	assert_int_equal(schedule_of(r, "alice").problem, FOLLOW_OLDER_RECORD);
	assert_string_equal(pins_of(r, "alice"), "a");
	assert_int_equal(served(r), 'a');

	rig_publish(r, 'e', 6);
	catch_up(r, "alice");
	assert_int_equal(schedule_of(r, "alice").problem, FOLLOW_OK);
	assert_string_equal(pins_of(r, "alice"), "e");
}

static void a_revoked_author_neither_adds_nor_removes(void **state)
{
	struct rig *r = with_version_a(state, 1);

	rig_publish(r, 'b', 2);
	check(r, "alice");
	MUST(revocations_add(r->by.access, SLICE_LIT("oidc:x:y"), &(int64_t){ r->s.now }, &err));
	fetch(r, 'b');
	rig_publish(r, 'c', 3);
	check(r, "alice");
	assert_non_null(strstr(schedule_of(r, "alice").error, "revoked"));
	assert_string_equal(pins_of(r, "alice"), "ba");
	assert_int_equal(rig_follow(r, "alice", NAME, 1), FOLLOW_CHANGED);
	catch_up(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "c");
}

static void nothing_is_removed_after_a_restore(void **state)
{
	struct rig *r = with_version_a(state, 1);

	MUST(restored_mark(r->s.store, r->s.now, &err));
	rig_publish(r, 'b', 2);
	catch_up(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "ba");
	assert_int_equal(served(r), 'b');
	MUST(restored_clear(r->s.store, &err));
	check(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "b");
}

static void nothing_happens_while_the_clock_is_in_doubt(void **state)
{
	struct rig *r = with_version_a(state, 1);

	MUST(recovery_step(&r->by.docs, US_PER_DAY, r->s.mem, &(struct holds){ 0 }, &err));
	rig_publish(r, 'b', 2);
	r->s.now += 365 * US_PER_DAY;
	check(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "a");
	r->s.now -= 365 * US_PER_DAY;
	catch_up(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "b");
}

/* The name has moved on when the next server takes over, so only the stored target can lead it to
 * the pin that the dead one made. */
static void a_crash_at_any_call_neither_loses_nor_doubles_a_pin(void **state UNUSED)
{
	bool died = true;

	for (unsigned calls = 1; died; calls++) {
		void *own;
		struct rig *r;
		struct err ignored;

		rig_set_up(&own);
		r = with_version_a(&own, 1);
		rig_publish(r, 'b', 2);
		r->dies_in = calls;
		for (int i = 0; i < 2; i++) {
			const unsigned left = r->dies_in;

			r->dies_in = 0;
			if (i == 1 && !r->dead)
				fetch(r, 'b');
			r->dies_in = left;
			r->s.now += FOLLOW_EVERY_US;
			assert_true(
				follow_visit(&r->by, ref_of("alice"), &(int64_t){ 0 }, &ignored) ||
				r->dead);
		}
		died = r->dead;
		r->dead = false;
		r->dies_in = 0;
		assert_true(served(r) == 'a' || served(r) == 'b');
		rig_publish(r, 'c', 3);
		catch_up(r, "alice");
		if (strcmp(pins_of(r, "alice"), "c") != 0 || served(r) != 'c')
			fail_msg("a crash at call %u leaves %s", calls, pins_of(r, "alice"));
		rig_tear_down(&own);
	}
}

static void second_server_visits(struct rig *r, const struct ipns_name *name UNUSED)
{
	const unsigned lookups = r->lookups;

	r->during_lookup = NULL;
	visit_now(r, "alice");
	assert_int_equal(r->lookups, lookups); /* the lease keeps it off */
	rig_publish(r, 'c', 3);
	catch_up(r, "alice");
}

static void a_server_that_outlives_its_lease_undoes_nothing(void **state)
{
	struct rig *r = with_version_a(state, 1);

	rig_publish(r, 'b', 2);
	r->during_lookup = second_server_visits;
	check(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "c");
	assert_int_equal(schedule_of(r, "alice").problem, FOLLOW_OK);
	assert_int_equal(served(r), 'c');
}

static void owner_unfollows(struct rig *r, const struct ipns_name *name UNUSED)
{
	unfollow(r, "alice");
}

static bool count_follow_documents(const struct documents *docs UNUSED, enum document_kind kind,
				   const struct document *row UNUSED, void *n,
				   struct err *err UNUSED)
{
	*(unsigned *)n += kind == DOCUMENT_FOLLOW || kind == DOCUMENT_FOLLOW_SCHEDULE ||
			  kind == DOCUMENT_FOLLOWED_NAME;
	return true;
}

static void a_removed_follow_leaves_only_its_pins(void **state)
{
	struct rig *r = with_version_a(state, 1);
	unsigned n = 0;

	rig_publish(r, 'b', 2);
	r->during_lookup = owner_unfollows;
	check(r, "alice");
	assert_int_equal(served(r), 0);
	check(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "a");
	MUST(documents_each(&r->by.docs, count_follow_documents, &n, &err));
	assert_int_equal(n, 0);
}

static void a_deleted_version_is_pinned_again(void **state)
{
	struct rig *r = with_version_a(state, 2);

	rig_publish(r, 'b', 2);
	catch_up(r, "alice");
	unpin_newest(r, "alice");
	assert_int_equal(served(r), 'a');
	catch_up(r, "alice");
	assert_string_equal(pins_of(r, "alice"), "ba");
}

static void follows_are_limited_by_owner(void **state)
{
	struct rig *r = *state;

	assert_int_equal(rig_follow(r, "alice", "a.example", 1), FOLLOW_CREATED);
	assert_int_equal(rig_follow(r, "alice", "b.example", 1), FOLLOW_CREATED);
	assert_int_equal(rig_follow(r, "alice", "c.example", 1), FOLLOW_CREATED);
	assert_int_equal(rig_follow(r, "alice", "d.example", 1), FOLLOW_TOO_MANY);
	assert_int_equal(rig_follow(r, "alice", "C.example", 2), FOLLOW_CHANGED);
	assert_int_equal(rig_follow(r, "bob", "d.example", 1), FOLLOW_CREATED);
}

static bool not_of_bob(void *ctx UNUSED, const struct owner_pin *pin, bool *allowed,
		       struct err *err UNUSED)
{
	*allowed = !slice_eq_str(pin->owner, "bob");
	return true;
}

static void no_owner_makes_a_name_older_than_another_has_it(void **state)
{
	struct rig *r = with_version_a(state, 1);
	struct current_version current = { 0 };

	rig_follow(r, "bob", NAME, 5);
	catch_up(r, "bob");
	rig_publish(r, 'b', 2);
	catch_up(r, "alice");
	assert_int_equal(served(r), 'b'); /* although bob lags */

	rig_follow(r, "carol", NAME, 1);
	rig_publish(r, 'a', 1);
	catch_up(r, "carol");
	assert_int_equal(served(r), 'b'); /* although carol found an old record later */

	rig_publish(r, 'c', 3);
	catch_up(r, "bob");
	assert_int_equal(served(r), 'c');
	MUST(follows_current_pin(&r->by.docs, SLICE_LIT(NAME), not_of_bob, NULL, r->s.mem, &current,
				 &err));
	assert_true(current.pin && slice_eq_str(current.pin->owner, "alice"));
	unpin_newest(r, "bob");
	assert_int_equal(served(r), 'b'); /* not bob's remaining version */
}

/* Bob has seen the newest record, but could not pin its target. */
static void a_version_is_ranked_by_its_own_record(void **state)
{
	struct rig *r = *state;
	const struct owner_row disabled = { SLICE_LIT("bob"), .disabled = true };

	rig_follow(r, "alice", NAME, 1);
	rig_follow(r, "bob", NAME, 1);
	rig_publish(r, 'a', 1);
	check(r, "bob");
	MUST(pins_set_owner(r->by.pins, NULL, &disabled, &(bool){ false }, &err));
	rig_publish(r, 'b', 2);
	catch_up(r, "alice");
	rig_publish(r, 'c', 3);
	check(r, "bob");
	fetch(r, 'a');
	check(r, "bob");
	assert_string_equal(pins_of(r, "bob"), "a");
	assert_int_equal(served(r), 'b');
}

static void a_domain_that_returns_to_a_version_serves_it_again(void **state)
{
	struct rig *r = *state;

	rig_follow(r, "alice", NAME, 1);
	rig_follow(r, "bob", NAME, 1);
	rig_publish(r, 'a', 0);
	catch_up(r, "alice");
	rig_publish(r, 'b', 0);
	catch_up(r, "bob");
	assert_int_equal(served(r), 'b');
	rig_publish(r, 'a', 0);
	check(r, "alice");
	assert_int_equal(served(r), 'a');
}

static void a_lookup_costs_the_same_for_many_followers(void **state)
{
	struct rig *r = with_version_a(state, 1);
	unsigned alone;

	r->reads = 0;
	assert_int_equal(served(r), 'a');
	alone = r->reads;
	for (int i = 0; i < 30; i++) {
		const char *owner = arena_printf(r->s.mem, "owner%d", i);

		rig_follow(r, owner, NAME, 1);
		catch_up(r, owner);
	}
	r->reads = 0;
	assert_int_equal(served(r), 'a');
	assert_int_equal(r->reads, alone);
	for (int i = 0; i < 30; i++)
		unfollow(r, arena_printf(r->s.mem, "owner%d", i));
	assert_int_equal(served(r), 'a');
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_set_up, rig_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_old_version_goes_after_the_new_one_is_pinned),
		TEST(a_problem_removes_nothing_and_is_shown),
		TEST(a_revoked_author_neither_adds_nor_removes),
		TEST(nothing_is_removed_after_a_restore),
		TEST(nothing_happens_while_the_clock_is_in_doubt),
		cmocka_unit_test(a_crash_at_any_call_neither_loses_nor_doubles_a_pin),
		TEST(a_server_that_outlives_its_lease_undoes_nothing),
		TEST(a_removed_follow_leaves_only_its_pins),
		TEST(a_deleted_version_is_pinned_again),
		TEST(follows_are_limited_by_owner),
		TEST(no_owner_makes_a_name_older_than_another_has_it),
		TEST(a_version_is_ranked_by_its_own_record),
		TEST(a_domain_that_returns_to_a_version_serves_it_again),
		TEST(a_lookup_costs_the_same_for_many_followers),
	};

	return cmocka_run_group_tests_name("service/follows/visit", tests, NULL, NULL);
}
