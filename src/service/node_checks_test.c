#include "service/node_checks.h"

#include "service/store_test.h"

static struct documents docs_of(struct test_store *t)
{
	return (struct documents){ .store = t->store, .clock = &t->clock };
}

static void add_peers(struct test_store *t, unsigned n)
{
	struct err err;
	uint32_t peer;

	for (unsigned i = 1; i <= n; i++) {
		assert_true(store_peer_no(t->store, slice_str(arena_printf(t->mem, "peer%u", i)),
					  &peer, &err));
		assert_int_equal(peer, i);
	}
}

static void save(struct test_store *t, struct node_findings findings)
{
	const struct documents docs = docs_of(t);
	struct err err;

	assert_true(node_findings_save(&docs, &findings, &err));
}

/* As "1:connect 2:import ". */
static const char *faults(struct test_store *t)
{
	const struct documents docs = docs_of(t);
	struct node_findings *all;
	const char *text = "";
	struct err err;
	size_t n;

	assert_true(node_findings_list(&docs, t->mem, &all, &n, &err));
	for (size_t i = 0; i < n; i++) {
		for (enum node_check check = 0; check < NODE_CHECKS; check++) {
			if (!node_check_needs_attention(&all[i], check))
				continue;
			assert_non_null(all[i].results[check].detail);
			assert_non_null(all[i].results[check].remedy);
			text = arena_printf(t->mem, "%s%u:%s ", text, all[i].peer,
					    node_check_name(check));
		}
	}
	return text;
}

static void only_failed_checks_of_members_are_faults(void **state)
{
	struct test_store *t = *state;
	struct node_findings f = { .peer = 1, .checked_at = t->now };
	struct err err;

	add_peers(t, 1);
	f.results[NODE_CHECK_GATEWAY] = (struct node_result){ .verdict = VERDICT_NOTE };
	f.results[NODE_CHECK_VERSION] =
		(struct node_result){ .verdict = VERDICT_FAILED, .detail = "\xc3", .remedy = "r" };
	save(t, f);
	assert_string_equal(faults(t), "1:version ");
	assert_true(store_peer_wish(t->store,
				    &(struct peer_row){ .peer_no = 1,
							.peer_id = SLICE_LIT("peer1"),
							.wish_version = 9,
							.wish = PEER_FORGOTTEN },
				    &err));
	assert_string_equal(faults(t), "");
}

static void either_end_opens_and_closes_a_gap(void **state)
{
	struct test_store *t = *state;
	struct node_gap to_two = { .peer = 2, .reason = "refused" };

	add_peers(t, 3);
	save(t, (struct node_findings){ .peer = 1, .gaps = &to_two, .n_gaps = 1 });
	assert_string_equal(faults(t), "1:connect 2:connect ");
	save(t, (struct node_findings){ .peer = 3 });
	assert_string_equal(faults(t), "1:connect 2:connect ");
	save(t, (struct node_findings){ .peer = 2 });
	assert_string_equal(faults(t), "");
	save(t, (struct node_findings){ .peer = 1, .gaps = &to_two, .n_gaps = 1, .relayed = true });
	assert_string_equal(faults(t), "");
}

static void the_minority_has_the_odd_import_settings(void **state)
{
	struct test_store *t = *state;

	add_peers(t, 4);
	save(t, (struct node_findings){ .peer = 1, .checked_at = t->now, .import = "a" });
	save(t, (struct node_findings){ .peer = 2, .checked_at = t->now, .import = "b" });
	save(t, (struct node_findings){ .peer = 4, .checked_at = t->now });
	assert_string_equal(faults(t), "2:import ");
	save(t, (struct node_findings){ .peer = 3, .checked_at = t->now, .import = "b" });
	assert_string_equal(faults(t), "1:import ");
	save(t, (struct node_findings){ .peer = 1 }); /* only its connections were checked */
	assert_string_equal(faults(t), "1:import ");
	save(t, (struct node_findings){ .peer = 1, .checked_at = t->now, .import = "b" });
	assert_string_equal(faults(t), "");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, test_store_set_up, test_store_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_failed_checks_of_members_are_faults),
		TEST(either_end_opens_and_closes_a_gap),
		TEST(the_minority_has_the_odd_import_settings),
	};
	return cmocka_run_group_tests_name("service/node_checks", tests, NULL, NULL);
}
