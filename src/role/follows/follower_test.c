#include "role/follows/follower.h"

#include "service/follows/rig_test.h"

struct fixture {
	struct rig *rig;
	struct follower *servers[2];
	char order[16]; /* the first letter of each name that was resolved */
	bool slow;      /* the other threads of the first server step during the first lookup */
};

static void run(struct fixture *f, struct follower *server)
{
	for (int64_t due_us = 0; due_us <= clock_mono_us(&f->rig->s.clock);)
		MUST(follower_step(server, &due_us, &err));
}

static bool resolve(void *ctx, const struct ipns_name *name, struct arena *mem UNUSED,
		    struct resolution *out, struct err *err UNUSED)
{
	struct fixture *f = ctx;

	f->order[strlen(f->order)] = name->text[0];
	if (f->slow) {
		f->slow = false;
		run(f, f->servers[0]);
		f->order[strlen(f->order)] = '|';
	}
	*out = (struct resolution){ .error = "no record" };
	return true;
}

static int set_up(void **state)
{
	struct fixture *f = *state = xcalloc(1, sizeof(*f));
	struct follower_options options = { .poll_us = US_PER_H, .per_owner = 1 };
	void *rig;

	rig_set_up(&rig);
	f->rig = rig;
	options.visitor = f->rig->by;
	options.visitor.resolve = resolve;
	options.visitor.ctx = f;
	for (size_t i = 0; i < ARRAY_LEN(f->servers); i++)
		f->servers[i] = follower_new(&options);
	rig_follow(f->rig, "alice", "a1.example", 1);
	rig_follow(f->rig, "alice", "a2.example", 1);
	rig_follow(f->rig, "alice", "a3.example", 1);
	rig_follow(f->rig, "bob", "b1.example", 1);
	rig_follow(f->rig, "bob", "b2.example", 1);
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(f->servers); i++)
		follower_free(f->servers[i]);
	rig_tear_down((void *[]){ f->rig });
	xfree(f);
	return 0;
}

static void owners_take_turns(void **state)
{
	struct fixture *f = *state;

	run(f, f->servers[0]);
	assert_string_equal(f->order, "ababa");
}

static void a_slow_name_delays_only_its_owner(void **state)
{
	struct fixture *f = *state;

	f->slow = true;
	run(f, f->servers[0]);
	assert_string_equal(f->order, "abb|aa");
}

static void servers_share_the_work_and_repeat_none(void **state)
{
	struct fixture *f = *state;

	for (int i = 0; i < 20; i++)
		MUST(follower_step(f->servers[i % 2], &(int64_t){ 0 }, &err));
	assert_int_equal(strlen(f->order), 5);
}

static void it_wakes_for_the_next_check_and_for_a_new_follow(void **state)
{
	struct fixture *f = *state;

	run(f, f->servers[0]);
	rig_follow(f->rig, "carol", "c.example", 1);
	f->rig->s.now += US_PER_S;
	run(f, f->servers[0]);
	assert_string_equal(f->order, "ababa");
	follower_knock(f->servers[0]);
	run(f, f->servers[0]);
	assert_string_equal(f->order, "ababac");
	f->rig->s.now += US_PER_MIN;
	run(f, f->servers[0]);
	assert_int_equal(strlen(f->order), 12);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(owners_take_turns),
		TEST(a_slow_name_delays_only_its_owner),
		TEST(servers_share_the_work_and_repeat_none),
		TEST(it_wakes_for_the_next_check_and_for_a_new_follow),
	};

	return cmocka_run_group_tests_name("role/follows/follower", tests, NULL, NULL);
}
