#include "store/roster.h"

#include <stdio.h>

#include "service/store_test.h"

#define LEASE_US (10 * US_PER_S)

static struct roster *server(struct test_store *t, const char *address)
{
	return roster_new(
		&(struct roster_options){ t->store, &t->clock, &t->rand.base, address, LEASE_US });
}

/* Returns its shards afterwards. */
static uint64_t step(struct roster *m)
{
	const struct shard_source source = roster_shard_source(m);
	struct err err;
	int64_t due;

	if (!roster_step(m, &due, &err))
		fail_msg("%s", err.text);
	return shards_owned(&source);
}

static void any_members_divide_the_shards_evenly(void **state)
{
	struct test_store *t = *state;

	for (int round = 0; round < 2000; round++) {
		uint64_t present =
			round == 0 ? SHARDS_ALL
				   : rand_u64(&t->rand.base) >> round % 64 | 1ULL << round % 61;
		unsigned n = (unsigned)__builtin_popcountll(present);
		uint64_t all = 0;

		for (unsigned member = 0; member < MEMBERS_MAX; member++) {
			uint64_t shards = roster_shards(present, member);

			assert_int_equal(shards != 0, present >> member & 1);
			assert_int_equal(shards & all, 0);
			if (shards)
				assert_in_range(__builtin_popcountll(shards), SHARDS / n,
						SHARDS / n + 1);
			all |= shards;
		}
		assert_int_equal(all, SHARDS_ALL);
		for (unsigned shard = 0; shard < SHARDS; shard++)
			assert_true(roster_shards(present, roster_owner(present, shard)) >> shard &
				    1);
	}
}

static void a_silent_member_loses_its_shards_and_can_rejoin(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *b = server(t, "http://b");

	assert_int_equal(step(a), SHARDS_ALL);
	assert_int_equal(step(b), ~(uint64_t)UINT32_MAX);
	assert_int_equal(step(a), UINT32_MAX);
	t->now += LEASE_US - 1;
	assert_int_equal(step(a), UINT32_MAX);
	t->now += 1;
	assert_int_equal(step(a), SHARDS_ALL);
	assert_int_equal(step(b), ~(uint64_t)UINT32_MAX);
}

static void a_jump_of_the_wall_clock_moves_no_shard(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *b = server(t, "http://b");

	assert_true(step(a) && step(b) && step(a));
	t->now += US_PER_DAY;
	t->set += US_PER_DAY;
	assert_int_equal(step(a), UINT32_MAX);
}

static void leaving_and_restarting_need_no_wait(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *b = server(t, "http://b");
	CLEANUP(roster_free) struct roster *restarted = server(t, "http://a");
	struct err err;

	assert_true(step(a) && step(b));
	assert_int_equal(step(restarted), UINT32_MAX);
	assert_true(roster_leave(b, &err));
	assert_int_equal(step(restarted), SHARDS_ALL);
}

#define RUN(t, seconds, ...) run(t, seconds, (struct roster *[]){ __VA_ARGS__, NULL })

/* Steps the servers once a second, and returns the highest loss that any of them reports. */
static struct server_loss run(struct test_store *t, int seconds, struct roster *const *servers)
{
	struct server_loss loss = { 0 };

	for (int i = 0; i < seconds; i++, t->now += US_PER_S) {
		for (struct roster *const *m = servers; *m; m++) {
			assert_true(step(*m));
			roster_take_loss(*m, &loss);
		}
	}
	return loss;
}

static void only_a_server_that_does_not_hand_over_is_a_loss(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *b = server(t, "http://b");
	CLEANUP(roster_free) struct roster *c = server(t, "http://c");
	CLEANUP(roster_free) struct roster *d = server(t, "http://d");
	CLEANUP(roster_free) struct roster *restarted = server(t, "http://b");
	struct server_loss loss;
	struct err err;

	assert_int_equal(RUN(t, 20, a, b, c, d).servers, 0);
	assert_true(roster_leave(d, &err));
	assert_int_equal(RUN(t, 20, a, b, c).servers, 0);
	assert_int_equal(RUN(t, 5, a, c).servers, 0);
	assert_int_equal(RUN(t, 20, a, restarted, c).servers, 0);
	loss = RUN(t, 20, a, restarted);
	assert_int_equal(loss.servers, 3);
	assert_string_equal(loss.address, "http://c");
	assert_int_equal(RUN(t, 20, a, restarted).servers, 0);
}

/* Any servers die together, and any of them get a successor at a random time, with the same or a new
 * address.  The survivors may be none. */
static void a_loss_counts_the_servers_before_it_and_no_successor(void **state)
{
	struct test_store *t = *state;

	for (int round = 0; round < 300; round++) {
		const unsigned n = 2 + (unsigned)(rand_u64(&t->rand.base) % 3);
		struct roster *first[5] = { 0 }, *running[5] = { 0 }, *successors[4] = { 0 };
		unsigned joins_at[4], n_running = 0, reported = 0;
		char addresses[8][24];
		struct err err;

		for (unsigned i = 0; i < 8; i++)
			snprintf(addresses[i], sizeof(addresses[i]), "http://%d-%u", round, i);
		for (unsigned i = 0; i < n; i++)
			first[i] = server(t, addresses[i]);
		run(t, 5 + round % 4, first);
		for (unsigned i = 0; i < n; i++) {
			const uint64_t fate = rand_u64(&t->rand.base);

			joins_at[i] = (unsigned)(fate >> 8 & 0xffff) % 6 + 1;
			if (fate % 4 == 0)
				running[n_running++] = first[i];
			else if (fate % 4 > 1 || i == 0)
				successors[i] = server(t, addresses[fate % 2 ? i : i + 4]);
		}
		for (unsigned second = 0; second < 25; second++) {
			const unsigned servers = run(t, 1, running).servers;

			reported = servers > reported ? servers : reported;
			for (unsigned i = 0; i < n; i++)
				if (successors[i] && joins_at[i] == second)
					running[n_running++] = successors[i];
		}
		assert_in_range(reported, 0, n);
		if (n_running < n)
			assert_int_equal(reported, n);
		for (unsigned i = 0; i < n_running; i++)
			assert_true(roster_leave(running[i], &err));
		for (unsigned i = 0; i < n; i++) {
			roster_free(first[i]);
			roster_free(successors[i]);
		}
	}
}

static uint64_t settled(struct roster *m)
{
	const struct shard_source source = roster_shard_source(m);

	return shards_settled(&source);
}

static void shards_from_another_member_are_settled_after_half_a_lease(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *b = server(t, "http://b");

	assert_int_equal(step(a), SHARDS_ALL);
	assert_int_equal(settled(a), SHARDS_ALL);
	assert_true(step(b) && step(a));
	assert_int_equal(settled(a), UINT32_MAX);
	assert_int_equal(settled(b), 0);
	t->now += LEASE_US / 2;
	assert_int_equal(settled(b), ~(uint64_t)UINT32_MAX);
}

/* It rejoins within one step, so its list of members never changes. */
static void an_evicted_member_is_unsettled_until_its_memos_are_gone(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *b = server(t, "http://b");

	assert_true(step(a) && step(b) && step(a));
	t->now += LEASE_US;
	assert_int_equal(step(b), SHARDS_ALL);
	assert_int_equal(settled(a), 0);
	for (int64_t passed = 0; passed < WAKE_MARGIN_US; passed += US_PER_S) {
		assert_true(step(a) && step(b));
		assert_int_equal(settled(a), 0);
		t->now += US_PER_S;
	}
	assert_int_equal(settled(a), UINT32_MAX);
}

static void a_jump_of_the_wall_clock_neither_causes_nor_hides_a_lapse(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");

	assert_true(step(a));
	t->now += US_PER_DAY;
	t->set += US_PER_DAY;
	assert_int_equal(settled(a), SHARDS_ALL);
	t->now += LEASE_US - 2 * US_PER_DAY;
	t->set -= 2 * US_PER_DAY;
	assert_int_equal(settled(a), 0);
}

static void a_restarted_member_has_no_memos_to_doubt(void **state)
{
	struct test_store *t = *state;
	CLEANUP(roster_free) struct roster *a = server(t, "http://a");
	CLEANUP(roster_free) struct roster *restarted = server(t, "http://a");

	assert_true(step(a));
	t->now += US_PER_H;
	assert_true(step(restarted));
	assert_int_equal(settled(restarted), SHARDS_ALL);
}

static enum store_mem_fate outage_fate(void *is_down, void *instance UNUSED,
				       enum store_mem_call call UNUSED,
				       const struct store_write *write UNUSED)
{
	return *(bool *)is_down ? FATE_LOST : FATE_LAND;
}

static void after_an_outage_all_members_keep_their_shards_and_settle(void **state UNUSED)
{
	struct test_store t = { 0 };
	bool is_down = false;
	struct roster *a, *b;
	struct err err;
	int64_t due;

	test_store_open(&t, &(struct store_mem_loose){ .fate = outage_fate, .ctx = &is_down });
	a = server(&t, "http://a");
	b = server(&t, "http://b");
	assert_true(step(a) && step(b) && step(a));
	is_down = true;
	t.now += 3 * LEASE_US;
	assert_false(roster_step(a, &due, &err) || roster_step(b, &due, &err));
	is_down = false;
	for (int64_t passed = 0; passed < WAKE_MARGIN_US; passed += US_PER_S) {
		assert_int_equal(step(a), UINT32_MAX);
		assert_int_equal(step(b), ~(uint64_t)UINT32_MAX);
		assert_int_equal(settled(a) | settled(b), 0);
		t.now += US_PER_S;
	}
	assert_int_equal(settled(a) | settled(b), SHARDS_ALL);
	roster_free(a);
	roster_free(b);
	test_store_close(&t);
}

struct slow_store {
	struct test_store t;
	bool is_slow;
	unsigned lost_swaps;
};

/* One read lasts until the renewal is due, and the swap after it is lost. */
static enum store_mem_fate slow_fate(void *ctx, void *instance UNUSED, enum store_mem_call call,
				     const struct store_write *write UNUSED)
{
	struct slow_store *s = ctx;

	if (s->is_slow && call == STORE_MEM_READ)
		s->t.now = TEST_START_US + LEASE_US / 3;
	if (!s->is_slow || call != STORE_MEM_SWAP)
		return FATE_LAND;
	s->is_slow = false;
	s->lost_swaps++;
	return FATE_LOST;
}

static void a_renewal_that_falls_due_during_the_read_gets_a_second_try(void **state UNUSED)
{
	struct slow_store s = { 0 };
	struct roster *a;

	test_store_open(&s.t, &(struct store_mem_loose){ .fate = slow_fate, .ctx = &s });
	a = server(&s.t, "http://a");
	assert_int_equal(step(a), SHARDS_ALL);
	s.is_slow = true;
	assert_int_equal(step(a), SHARDS_ALL);
	assert_int_equal(s.lost_swaps, 1);
	roster_free(a);
	test_store_close(&s.t);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, test_store_set_up, test_store_tear_down)
	const struct CMUnitTest tests[] = {
		CASE(any_members_divide_the_shards_evenly),
		CASE(a_silent_member_loses_its_shards_and_can_rejoin),
		CASE(a_jump_of_the_wall_clock_moves_no_shard),
		CASE(shards_from_another_member_are_settled_after_half_a_lease),
		CASE(an_evicted_member_is_unsettled_until_its_memos_are_gone),
		CASE(a_jump_of_the_wall_clock_neither_causes_nor_hides_a_lapse),
		CASE(a_restarted_member_has_no_memos_to_doubt),
		cmocka_unit_test(after_an_outage_all_members_keep_their_shards_and_settle),
		CASE(leaving_and_restarting_need_no_wait),
		CASE(only_a_server_that_does_not_hand_over_is_a_loss),
		CASE(a_loss_counts_the_servers_before_it_and_no_successor),
		cmocka_unit_test(a_renewal_that_falls_due_during_the_read_gets_a_second_try),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
