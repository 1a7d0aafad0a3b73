#include "service/redundancy.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "service/pin_risk.h"

static const struct fact creation = { .kind = FACT_CREATE, .mode = PIN_RECURSIVE };

/* One letter for the copy on each node: P pinned, d damaged, f failing, q queued, - none. */
static struct cid_view view_of(const char *letters, struct copy *copies)
{
	size_t n = 0;

	for (uint32_t i = 0; letters[i]; i++) {
		const char c = letters[i];

		if (c != '-')
			copies[n++] = (struct copy){
				.peer_no = i + 1,
				.desired = true,
				.mode = PIN_RECURSIVE,
				.gen = 1,
				.state_gen = c != 'q',
				.state = c == 'P' ? COPY_PINNED : COPY_ERROR,
				.failure = c == 'f' || c == 'd' ? FAILURE_OTHER : FAILURE_NONE,
				.check = c == 'd' ? CHECK_DAMAGED : CHECK_NONE,
				.finding = slice_str(c == 'd' ? "block b is missing" : "")
			};
	}
	return (struct cid_view){ .copies = copies, .n_copies = n };
}

static void a_drain_is_told_why_it_waits(void **state UNUSED)
{
	static const struct peer_row rows[] = {
		{ .peer_no = 1, .wish = PEER_DRAINING, .last_seen = 9 },
		{ .peer_no = 2, .last_seen = 9 },
		{ .peer_no = 3, .last_seen = 9 }
	};
	static const struct {
		const char *copies;
		int32_t replicas;
		enum dependence why;
		bool is_last;
	} cases[] = {
		{ "PP-", 1, DEPENDS_NOT, false },     { "Pq-", 1, DEPENDS_WAITING, true },
		{ "Pf-", 1, DEPENDS_FAILING, true },  { "Pd-", 1, DEPENDS_FAILING, true },
		{ "PPq", 2, DEPENDS_WAITING, false }, { "PPP", 9, DEPENDS_TOO_FEW_NODES, false },
		{ "q--", 1, DEPENDS_WAITING, false }, { "d--", 1, DEPENDS_WAITING, true },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct fact revision = { .rf_min = cases[i].replicas,
					       .rf_max = cases[i].replicas };
		const struct request r = { .life = REQUEST_LIVE,
					   .create = &creation,
					   .revision = &revision };
		struct copy copies[3];
		const struct cid_view view = view_of(cases[i].copies, copies);
		const struct dependent d =
			dependent_of(&r, &view, 1, (struct node_list){ rows, 3 });

		assert_int_equal(d.why, cases[i].why);
		assert_int_equal(d.is_last, cases[i].is_last);
	}
}

static void a_single_copy_counts_only_if_another_node_could_take_one(void **state UNUSED)
{
	static const struct {
		const char *copies;
		struct peer_row other;
		int32_t rf_max;
		bool want;
	} cases[] = {
		{ "P-", { .peer_no = 2, .last_seen = 9 }, 1, true },
		{ "PP", { .peer_no = 2, .last_seen = 9 }, 1, false },
		{ "P-", { .peer_no = 2, .last_seen = 9 }, 2, false },
		{ "P-", { .peer_no = 2, .last_seen = 1 }, 1, false },
		{ "P-", { .peer_no = 2, .last_seen = 9, .wish = PEER_PAUSED }, 1, false },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct peer_row rows[] = { { .peer_no = 1, .last_seen = 9 }, cases[i].other };
		const struct fact revision = { .rf_min = 1, .rf_max = cases[i].rf_max };
		const struct request r = { .life = REQUEST_LIVE,
					   .create = &creation,
					   .revision = &revision };
		struct copy copies[2];
		const struct cid_view view = view_of(cases[i].copies, copies);

		assert_int_equal(has_single_copy(&r, &view, (struct node_list){ rows, 2, { 5 } }),
				 cases[i].want);
	}
}

static void a_pin_reports_its_worst_risk(void **state UNUSED)
{
	static const struct peer_row rows[] = { { .peer_no = 1, .last_seen = 9 },
						{ .peer_no = 2, .last_seen = 9 },
						{ .peer_no = 3, .last_seen = 1 } }; /* down */
	static const struct {
		const char *copies;
		enum pin_risk risk;
	} cases[] = {
		{ "---", RISK_NONE },        { "qf-", RISK_NONE },
		{ "P-P", RISK_NONE },        { "--P", RISK_UNAVAILABLE },
		{ "q-P", RISK_UNAVAILABLE }, { "d-P", RISK_UNAVAILABLE },
		{ "dP-", RISK_DAMAGED },     { "d--", RISK_LOST },
		{ "df-", RISK_LOST },
	};
	const struct node_list nodes = { rows, ARRAY_LEN(rows), { 5 } };
	const struct fact revision = { .rf_min = 1, .rf_max = 1 };
	const struct request request = { .create = &creation, .revision = &revision };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct copy copies[3];
		const struct cid_view view = view_of(cases[i].copies, copies);

		assert_int_equal(pin_risk_of(&request, &view, (struct peer_zones){ 0 }, nodes),
				 cases[i].risk);
	}
}

static void an_unordered_copy_is_whole_in_the_mode_that_was_found(void **state UNUSED)
{
	const struct fact root_only = { .kind = FACT_CREATE, .mode = PIN_DIRECT };
	const struct request recursive = { .create = &creation }, direct = { .create = &root_only };
	struct copy stray = { .peer_no = 1,
			      .state = COPY_PINNED,
			      .state_gen = 5,
			      .stamp = 5,
			      .found = FOUND_RECURSIVE };

	assert_false(request_use(&recursive, &stray).is_charged);
	stray.size = 7;
	assert_true(request_use(&recursive, &stray).is_charged);
	stray.found = FOUND_DIRECT;
	assert_false(request_use(&recursive, &stray).is_charged);
	assert_true(request_use(&direct, &stray).is_charged);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_unordered_copy_is_whole_in_the_mode_that_was_found),
		cmocka_unit_test(a_drain_is_told_why_it_waits),
		cmocka_unit_test(a_pin_reports_its_worst_risk),
		cmocka_unit_test(a_single_copy_counts_only_if_another_node_could_take_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
