/* A listing of direct pins saves probes, and never costs a user's pin. */
#include "contract/role/worker_roles.h"

#define BACKLOG 200U

static struct roles *start_slow_node(void)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1 });

	fake_kubo_knobs(r->fake, 0)->latency_us = 10 * US_PER_MS;
	return r;
}

static void pin_backlog(struct roles *r)
{
	for (unsigned i = 1; i <= BACKLOG; i++)
		roles_pin(r, "ada", i, NULL);
}

static uint64_t calls(struct roles *r, enum kubo_kind kind)
{
	return fake_kubo_seen(r->fake, 0)->calls[kind];
}

/* Removes the pin of CID 0, which must bring back the user's own. */
static void assert_users_pin_survives(struct roles *r, const char *owner, struct ulid id)
{
	const struct kubo_pin *pin;

	roles_run(r, 20 * US_PER_S);
	assert_int_equal(fake_kubo_pin(r->fake, 0, roles_text(r, 0))->type, KUBO_RECURSIVE);
	roles_unpin(r, owner, id);
	roles_run(r, US_PER_MIN);
	pin = fake_kubo_pin(r->fake, 0, roles_text(r, 0));
	assert_non_null(pin);
	assert_string_equal(pin->name, "mine");
}

static void put_users_pin(struct roles *r, unsigned n)
{
	fake_kubo_put_pin(r->fake, 0, roles_text(r, n), KUBO_DIRECT, "mine");
}

static void a_backlog_takes_about_one_probe_for_each_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_node();

	pin_backlog(r);
	roles_run(r, 20 * US_PER_S);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), BACKLOG);
	assert_in_range(calls(r, KUBO_PIN_LS), BACKLOG, BACKLOG + BACKLOG / 4);
}

static void a_listed_pin_of_the_user_is_kept(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_node();

	put_users_pin(r, 0);
	pin_backlog(r);
	assert_users_pin_survives(r, "ada", roles_pin(r, "ada", 0, NULL));
}

/* Another owner's pin gets its turn at once, while the last listing is still valid. */
static void a_pin_made_after_the_listing_is_kept(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_node();

	pin_backlog(r);
	while (!r->worker->nodes[0]->direct_pins.complete)
		roles_run(r, US_PER_MS);
	put_users_pin(r, 0);
	assert_users_pin_survives(r, "bob", roles_pin(r, "bob", 0, NULL));
}

static void a_node_with_many_direct_pins_is_listed_once(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_node();
	const uint64_t listings = calls(r, KUBO_PIN_LIST);

	fake_kubo_knobs(r->fake, 0)->list_chunk = 100;
	for (unsigned i = 0; i < 2 * DIRECT_PINS_MAX; i++)
		put_users_pin(r, 1000 + i);
	put_users_pin(r, 0);
	pin_backlog(r);
	assert_users_pin_survives(r, "ada", roles_pin(r, "ada", 0, NULL));
	assert_int_equal(calls(r, KUBO_PIN_LIST), listings + 1);
}

static void a_broken_listing_is_no_evidence(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_slow_node();

	fake_kubo_knobs(r->fake, 0)->no_lists = true;
	put_users_pin(r, 0);
	pin_backlog(r);
	assert_users_pin_survives(r, "ada", roles_pin(r, "ada", 0, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_backlog_takes_about_one_probe_for_each_pin),
		cmocka_unit_test(a_listed_pin_of_the_user_is_kept),
		cmocka_unit_test(a_pin_made_after_the_listing_is_kept),
		cmocka_unit_test(a_node_with_many_direct_pins_is_listed_once),
		cmocka_unit_test(a_broken_listing_is_no_evidence),
	};

	return cmocka_run_group_tests_name("role/worker_probes", tests, NULL, NULL);
}
