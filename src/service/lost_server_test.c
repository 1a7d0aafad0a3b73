#include "service/lost_server.h"

#include "service/store_test.h"

/* Returns the stored number of servers afterwards. */
static unsigned update(struct test_store *t, unsigned before, unsigned active)
{
	const struct lost_server seen = { .loss = { .servers = before, .address = "http://a" },
					  .noticed_at = t->now };
	struct lost_server stored;
	struct err err;

	assert_true(lost_server_update(t->store, seen, active, &err));
	assert_true(lost_server_read(t->store, &stored, &err));
	if (stored.loss.servers > 0) {
		assert_string_equal(stored.loss.address, "http://a");
		assert_int_equal(stored.noticed_at, t->now);
	}
	return stored.loss.servers;
}

static void a_loss_lasts_until_as_many_servers_are_active(void **state)
{
	assert_int_equal(update(*state, 3, 3), 0);
	assert_int_equal(update(*state, 3, 2), 3);
	assert_int_equal(update(*state, 2, 1), 3);
	assert_int_equal(update(*state, 0, 2), 3);
	assert_int_equal(update(*state, 0, 3), 0);
	assert_int_equal(update(*state, 0, 1), 0);
}

static void a_dismissal_deletes_even_a_damaged_record(void **state)
{
	struct test_store *t = *state;
	const struct setting row = { .name = SLICE_LIT("cluster.lost_server"),
				     .value = SLICE_LIT("short") };
	struct lost_server stored;
	struct err err;
	bool done;

	assert_true(store_swap_row(t->store, TABLE_SETTINGS, NULL, &row, &done, &err));
	assert_false(lost_server_read(t->store, &stored, &err));
	assert_int_equal(err.code, ERR_CORRUPT);
	assert_true(lost_server_dismiss(t->store, &err));
	assert_int_equal(update(t, 2, 1), 2);
	assert_true(lost_server_dismiss(t->store, &err));
	assert_true(lost_server_dismiss(t->store, &err));
	assert_int_equal(update(t, 0, 1), 0);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, test_store_set_up, test_store_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		CASE(a_loss_lasts_until_as_many_servers_are_active),
		CASE(a_dismissal_deletes_even_a_damaged_record),
	};

	return cmocka_run_group_tests_name("service/lost_server", tests, NULL, NULL);
}
