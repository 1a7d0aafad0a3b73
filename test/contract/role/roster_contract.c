/* A server's lease while the store fails. */
#include "contract/role/reconciler_roles.h"
#include "store/roster.h"

#define LEASE_US (10 * US_PER_S)

static struct roster *server(struct roles *r, const char *address)
{
	return roster_new(&(struct roster_options){ .store = r->store,
						    .clock = &r->clock,
						    .rand = &r->rand.base,
						    .address = address,
						    .lease_us = LEASE_US });
}

/* Returns the number of members that it sees afterwards. */
static int step(struct roster *roster)
{
	struct roster_view view;
	struct err err;
	int64_t due;

	if (!roster_step(roster, &due, &err))
		fail_msg("%s", err.text);
	roster_view(roster, &view);
	return __builtin_popcountll(view.present);
}

static void renew_with_a_timeout(bool applied)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	CLEANUP(roster_free) struct roster *a = server(r, "http://a");
	CLEANUP(roster_free) struct roster *b = server(r, "http://b");

	assert_int_equal(step(a), 1);
	assert_int_equal(step(b), 2);
	r->now += LEASE_US / 2;
	r->failing.code = ERR_TIMEOUT;
	r->failing.after = applied;
	r->failing.fail_at = r->failing.calls + 1;
	assert_int_equal(step(a), 2);
	r->now += LEASE_US / 2;
	assert_int_equal(step(b), 2);
}

static void a_renewal_that_times_out_is_repeated_at_once(void **state UNUSED)
{
	renew_with_a_timeout(false);
	renew_with_a_timeout(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_renewal_that_times_out_is_repeated_at_once),
	};

	return cmocka_run_group_tests_name("role/roster", tests, NULL, NULL);
}
