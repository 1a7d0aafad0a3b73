/* Races and crashes around remembered views and deferred rows, at every statement. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "pair.h"
#include "store/memos.h"

#define WAKE_PASS_US (3 * US_PER_MIN) /* until wake rows have been handled */

struct variant {
	void (*prepare)(struct server_pair *p, const struct variant *v);
	void (*first)(struct server *s), (*other)(struct server *s);
	void (*check)(struct server_pair *p);
	int32_t replicas;
	int64_t worker_ahead_us;
	bool reversed;
};

static void ask_for(struct server_pair *p, int32_t replicas)
{
	p->ask.given |= ASK_REPLICAS;
	p->ask.rf_min = p->ask.rf_max = replicas;
}

static size_t desired_copies(struct server_pair *p)
{
	const struct cid_view view = pair_view(p);
	size_t n = 0;

	for (size_t i = 0; i < view.n_copies; i++)
		n += view.copies[i].desired;
	return n;
}

static void expect_pinned(struct server_pair *p)
{
	const struct owner_pin *row = pair_row(p);

	pair_expect(p, row && row->status == STATUS_PINNED, "the pin is not listed as pinned");
	pair_check_rows(p);
}

static void expect_gone(struct server_pair *p)
{
	pair_expect(p, !pair_row(p), "an ended pin is listed");
	pair_expect(p, desired_copies(p) == 0, "a copy stays desired");
	pair_check_rows(p);
}

/* The first server executes k statements, the other j, and then each runs to its end. */
static void race(const struct variant *v)
{
	for (unsigned k = 0, more_k = true; more_k; k++)
		for (unsigned j = 0, more_j = true; more_j; j++) {
			CLEANUP(pair_free) struct server_pair *p = pair_new();

			ask_for(p, v->replicas);
			v->prepare(p, v);
			p->reversed = v->reversed;
			pair_begin(&p->first, v->first);
			more_k = pair_advance(&p->first, k);
			p->now_us += US_PER_MS;
			pair_begin(&p->other, v->other);
			more_j = pair_advance(&p->other, j);
			pair_finish(&p->first);
			pair_finish(&p->other);
			v->check(p);
			pair_run(p, US_PER_MIN);
			pair_check_totals(p);
			if (p->fault)
				fail_msg("%d replicas, after %u and %u statements: %s", v->replicas,
					 k, j, p->fault);
		}
}

/* ---- 1. an end or a change on another server ---- */

/* The other server's clock is past the expiry, if there is one. */
static void create(struct server_pair *p, const struct variant *v)
{
	if (v->other == pair_pass) {
		p->ask.given |= ASK_EXPIRY;
		p->ask.ttl_us = 10 * US_PER_S;
	}
	p->other.ahead_us = v->other == pair_pass || v->worker_ahead_us == 0 ? 20 * US_PER_S : 0;
	pair_create(&p->first);
}

static void assign(struct server_pair *p, const struct variant *v)
{
	struct bus_msg *reports;
	size_t n;

	create(p, v);
	pair_plan(&p->first);
	n = pair_answers(&p->first, v->worker_ahead_us + US_PER_S, &reports);
	pair_report(&p->first, reports, n);
}

static void check_ended(struct server_pair *p)
{
	pair_run(p, WAKE_PASS_US);
	expect_gone(p);
}

static void check_ended_at_once(struct server_pair *p)
{
	pair_expect(p, !pair_row(p), "an ended pin is listed");
	pair_check_rows(p);
	check_ended(p);
}

static void check_renamed_at_once(struct server_pair *p)
{
	expect_pinned(p);
	pair_expect(p, p->fault || slice_eq_str(pair_row(p)->name, "renamed"), "the name is lost");
}

static void check_renamed(struct server_pair *p)
{
	pair_run(p, 10 * US_PER_S);
	check_renamed_at_once(p);
}

static void a_change_elsewhere_wins_over_a_report(void **state UNUSED)
{
	for (int32_t replicas = 1; replicas <= 2; replicas++)
		for (int64_t ahead = 0; ahead <= 40 * US_PER_S; ahead += 40 * US_PER_S) {
			struct variant v = { assign,      pair_reconcile,
					     pair_delete, check_ended_at_once,
					     replicas,    ahead };

			race(&v);
			v.other = pair_pass;
			race(&v);
			v.other = pair_rename;
			v.check = check_renamed_at_once;
			race(&v);
		}
}

static void a_change_elsewhere_wins_over_a_plan(void **state UNUSED)
{
	race(&(struct variant){ create, pair_plan, pair_delete, check_ended, 1 });
	race(&(struct variant){ create, pair_plan, pair_pass, check_ended, 2 });
	race(&(struct variant){ create, pair_plan, pair_rename, check_renamed, 2 });
}

/* ---- 2. a later report on another server ---- */

static void pin_and_lose(struct server_pair *p, const struct variant *v UNUSED)
{
	struct bus_msg *report;

	pair_create(&p->first);
	pair_plan(&p->first);
	assert_int_equal(pair_answers(&p->first, US_PER_S, &report), 1);
	pair_report(&p->first, report, 1);
	report->copy.stamp += US_PER_S;
	report->copy.state = COPY_QUEUED;
	report->copy.size = 0;
	pair_report(&p->other, report, 1);
	p->other.unsettled = true;
}

/* The loss is reported only once the copy is stored as pinned. */
static void reconcile_after_the_pin(struct server *s)
{
	if (pair_view(s->pair).copies[0].stamp > 0)
		pair_reconcile(s);
}

static void check_pinned_again(struct server_pair *p)
{
	pair_run(p, WAKE_PASS_US);
	expect_pinned(p);
}

static void check_fetched_again(struct server_pair *p)
{
	pair_run(p, WAKE_PASS_US);
	pair_check_rows(p);
	pair_finish_open_copies(&p->first);
	check_pinned_again(p);
}

static void a_loss_at_a_second_owner_wins_over_a_held_back_row(void **state UNUSED)
{
	struct variant v = { pin_and_lose, pair_reconcile, reconcile_after_the_pin, pair_check_rows,
			     1 };

	race(&v);
	/* A report that overwrites the first unseen leaves a wake row, because of the second owner. */
	v.other = pair_reconcile;
	v.check = check_fetched_again;
	race(&v);
}

static void report_to_both(struct server_pair *p, const struct variant *v)
{
	struct bus_msg *report;

	create(p, v);
	pair_plan(&p->first);
	assert_int_equal(pair_answers(&p->first, US_PER_S, &report), 1);
	pair_report(&p->first, report, 1);
	report->copy.stamp++;
	pair_report(&p->other, report, 1);
	p->other.unsettled = true;
}

static void a_report_that_two_servers_store_counts_once(void **state UNUSED)
{
	race(&(struct variant){ .prepare = report_to_both,
				.first = pair_reconcile,
				.other = pair_reconcile,
				.check = check_pinned_again,
				.replicas = 1 });
}

/* The other server has written the deferred rows meanwhile, and the floor of two reports hides its floor. */
static void a_server_that_was_evicted_leaves_no_open_rows(void **state UNUSED)
{
	CLEANUP(pair_free) struct server_pair *p = pair_new();
	struct err err;
	size_t wrong;

	ask_for(p, 2);
	assign(p, &(struct variant){ .worker_ahead_us = 1 });
	p->now_us += 10 * US_PER_S;
	assert_true(store_repair(p->other.store, &p->ask.cid, 1, false, &wrong, &err));
	p->now_us += US_PER_S;
	p->first.unsettled = true;
	pair_reconcile(&p->first);
	pair_run(p, 2 * US_PER_MIN);
	expect_pinned(p);
	if (p->fault)
		fail_msg("%s", p->fault);
}

/* ---- 3. hints ---- */

static void keep_message(void *ctx, const struct bus_msg *msg)
{
	*(struct bus_msg *)ctx = *msg;
}

static void a_late_or_repeated_hint_leaves_no_copy(void **state UNUSED)
{
	for (int64_t late = 0; late <= 90 * US_PER_S; late += 90 * US_PER_S)
		for (unsigned repeats = 1; repeats <= 2; repeats++) {
			CLEANUP(pair_free) struct server_pair *p = pair_new();
			struct bus_msg hint;
			struct err err;
			size_t n;

			pair_create(&p->first);
			assert_true(bus_take(p->first.bus, BUS_PIN_REQUEST, 0, 1, keep_message,
					     &hint, &n, &err));
			hint.cid = p->ask.cid; /* the bus has freed the message's own bytes */
			hint.owner = PAIR_OWNER;
			p->now_us += US_PER_MS;
			pair_delete(&p->other);
			p->now_us += late;
			pair_plan(&p->other);
			for (unsigned i = 0; i < repeats; i++) {
				bus_local_deliver(p->first.bus, &hint, 1);
				pair_plan(&p->first);
			}
			pair_kill(&p->first);
			check_ended(p);
			if (p->fault)
				fail_msg("%lld us late: %s", (long long)late, p->fault);
		}
}

static void create_and_pin(struct server *s)
{
	struct bus_msg *reports;
	size_t n;

	pair_create(s);
	pair_plan(s);
	n = pair_answers(s, US_PER_S, &reports);
	pair_report(s, reports, n);
	pair_reconcile(s);
}

static void nothing(struct server_pair *p UNUSED, const struct variant *v UNUSED)
{
}

static void check_both_pinned(struct server_pair *p)
{
	pair_run(p, WAKE_PASS_US);
	expect_pinned(p);
	pair_expect(p, pair_view(p).n_facts == 4, "a request is missing");
	pair_expect(p, desired_copies(p) == 1, "the requests do not share a copy");
}

static void two_first_requests_are_both_pinned(void **state UNUSED)
{
	race(&(struct variant){ nothing, create_and_pin, create_and_pin, check_both_pinned, 1 });
}

/* ---- 4. kills ---- */

static void pin_and_rest(struct server *s)
{
	create_and_pin(s);
	s->pair->now_us += 5 * US_PER_S;
	pair_reconcile(s);
}

static void pin_and_leave_a_wake_row(struct server_pair *p, const struct variant *v UNUSED)
{
	struct err err;

	pin_and_rest(&p->first);
	p->now_us += 5 * US_PER_S;
	assert_true(store_wake(
		p->judge.store,
		&(struct wake){ .due_at = p->now_us, .cid = p->ask.cid, .cause = WAKE_PEER }, 1,
		&err));
}

/* ScyllaDB applies the batch of an end and its floor table by table. */
static void a_pass_between_a_floor_and_its_end_bills_nothing(void **state UNUSED)
{
	race(&(struct variant){ .prepare = pin_and_leave_a_wake_row,
				.first = pair_delete,
				.other = pair_plan,
				.check = check_ended_at_once,
				.replicas = 1,
				.reversed = true });
}

static void pin_to_rest(struct server_pair *p, const struct variant *v UNUSED)
{
	pin_and_rest(&p->first);
}

static void check_not_subtracted_twice(struct server_pair *p)
{
	const void **rows;
	int64_t pins = 0;
	struct err err;
	size_t n;

	assert_true(
		store_rows(p->judge.store, TABLE_OWNER_TOTALS, NULL, 100, p->mem, &rows, &n, &err));
	for (size_t i = 0; i < n; i++)
		pins += ((const struct owner_total *)rows[i])->pins;
	pair_expect(p, pins >= 0, "one pin has freed two places of the quota");
}

static void two_removals_of_a_pin_free_one_place(void **state UNUSED)
{
	race(&(struct variant){ .prepare = pin_to_rest,
				.first = pair_delete,
				.other = pair_delete,
				.check = check_not_subtracted_twice,
				.replicas = 1 });
}

static void delete_and_rest(struct server *s)
{
	struct bus_msg *reports;
	size_t n;

	pair_delete(s);
	pair_plan(s);
	n = pair_answers(s, US_PER_S, &reports);
	pair_report(s, reports, n);
	pair_reconcile(s);
	s->pair->now_us += 5 * US_PER_S;
	pair_reconcile(s);
}

/* A call that was not answered may or may not have taken effect. */
static void expect_settled(struct server_pair *p)
{
	const struct cid_view view = pair_view(p);
	const struct request request = request_fold(view.facts, view.n_facts, p->mem);

	if (request.life == REQUEST_LIVE) {
		p->id = request.create->request_id;
		expect_pinned(p);
	} else {
		expect_gone(p);
	}
	for (size_t i = 0; i < view.n_copies; i++)
		pair_expect(p, copy_settled(&view.copies[i]), "a copy is open");
}

static void a_kill_costs_one_wake_pass(void **state UNUSED)
{
	for (unsigned variant = 0; variant < 4; variant++)
		for (unsigned k = 0, more = true; more; k++) {
			CLEANUP(pair_free) struct server_pair *p = pair_new();
			const bool deletes = variant & 1;

			ask_for(p, variant & 2 ? 3 : 1);
			if (deletes)
				pin_and_rest(&p->first);
			pair_begin(&p->first, deletes ? delete_and_rest : pin_and_rest);
			more = pair_advance(&p->first, k);
			pair_kill(&p->first);
			pair_run(p, WAKE_PASS_US);
			expect_settled(p);
			pair_check_totals(p);
			if (p->fault)
				fail_msg("variant %u, after %u statements: %s", variant, k,
					 p->fault);
		}
}

static bool has_live_request(struct server_pair *p, const struct cid_view *view)
{
	struct request *requests;
	const size_t n = requests_fold(view->facts, view->n_facts, p->mem, &requests);

	for (size_t i = 0; i < n; i++)
		if (requests[i].life == REQUEST_LIVE)
			return true;
	return false;
}

/* Without its entry, the end of an earlier pin would explain a desired copy, and it would be removed. */
static void a_found_copy_is_desired_only_after_its_entry_is_stored(void **state UNUSED)
{
	for (unsigned reversed = 0; reversed < 2; reversed++)
		for (unsigned k = 0, more = true; more; k++) {
			CLEANUP(pair_free) struct server_pair *p = pair_new();
			struct bus_msg *report;
			struct cid_view view;

			pair_create(&p->first);
			pair_plan(&p->first);
			assert_int_equal(pair_answers(&p->first, 0, &report), 1);
			pair_report(&p->first, report, 1);
			pair_run(p, 10 * US_PER_S);
			pair_delete(&p->first);
			pair_run(p, 10 * US_PER_MIN);
			report->copy = (struct copy){ .peer_no = report->peer_no,
						      .state = COPY_PINNED,
						      .state_gen = (uint64_t)p->now_us,
						      .stamp = (uint64_t)p->now_us,
						      .found = FOUND_RECURSIVE };
			pair_report(&p->first, report, 1);
			p->reversed = reversed;
			pair_begin(&p->first, pair_reconcile);
			more = pair_advance(&p->first, k);
			pair_kill(&p->first);
			view = pair_view(p);
			assert_int_equal(view.n_copies, 1);
			assert_true(more || view.copies[0].desired);
			assert_true(!view.copies[0].desired || has_live_request(p, &view));
		}
}

static void a_kill_while_a_measured_size_is_stored_costs_one_wake_pass(void **state UNUSED)
{
	for (unsigned k = 0, more = true; more; k++) {
		CLEANUP(pair_free) struct server_pair *p = pair_new();
		struct bus_msg *report;

		pair_create(&p->first);
		pair_plan(&p->first);
		assert_int_equal(pair_answers(&p->first, US_PER_S, &report), 1);
		pair_report(&p->first, report, 1);
		pair_run(p, 10 * US_PER_S);
		report->copy.stamp++;
		report->copy.size *= 2;
		pair_report(&p->first, report, 1);
		pair_begin(&p->first, pair_reconcile);
		more = pair_advance(&p->first, k);
		pair_kill(&p->first);
		pair_run(p, WAKE_PASS_US);
		expect_pinned(p);
		pair_check_totals(p);
		if (p->fault)
			fail_msg("after %u statements: %s", k, p->fault);
	}
}

/* The report comes when the CID has neither a memo nor a wake row.  Its worker repeats a lost one. */
static void a_kill_after_a_long_wait_costs_one_wake_pass(void **state UNUSED)
{
	for (unsigned k = 0, more = true; more; k++) {
		CLEANUP(pair_free) struct server_pair *p = pair_new();
		struct bus_msg *report, *reminder;
		struct wake *wakes;
		struct err err;
		size_t n;

		pair_create(&p->first);
		pair_plan(&p->first);
		assert_int_equal(pair_answers(&p->first, US_PER_S, &report), 1);
		for (unsigned i = 0; i < 10; i++) {
			p->now_us += 5 * US_PER_S;
			pair_reconcile(&p->first);
			(void)pair_answers(&p->first, 0, &reminder);
		}
		assert_true(store_wakes(p->judge.store, 0, INT64_MAX, NULL, 1, p->mem, &wakes, &n,
					&err));
		assert_int_equal(n, 0);
		pair_report(&p->first, report, 1);
		pair_begin(&p->first, pair_reconcile);
		more = pair_advance(&p->first, k);
		pair_kill(&p->first);
		if (!copy_settled(pair_view(p).copies))
			pair_report(&p->other, report, 1);
		pair_run(p, 2 * US_PER_MIN);
		expect_pinned(p);
		pair_check_totals(p);
		if (p->fault)
			fail_msg("after %u statements: %s", k, p->fault);
	}
}

static void another_server_takes_over_from_a_full_memory(void **state UNUSED)
{
	CLEANUP(pair_free) struct server_pair *p = pair_new();
	const unsigned n = PAIR_MEMOS_MAX + 200;
	struct owner_usage usage;
	struct err err;

	for (unsigned i = 0; i < n; i++) {
		p->ask.cid = pair_cid(p, i);
		pair_create(&p->first);
		if (i % 100 == 0)
			pair_plan(&p->first);
	}
	pair_plan(&p->first);
	pair_kill(&p->first);
	pair_run(p, WAKE_PASS_US);
	expect_pinned(p);
	assert_null(p->fault);
	assert_true(store_usage(p->judge.store, PAIR_OWNER, &usage, &err));
	assert_int_equal(usage.pins[STATUS_PINNED], n);
}

/* ---- 5. reports in any order ---- */

static void reports_may_repeat_and_come_in_any_order(void **state UNUSED)
{
	for (unsigned order = 0; order < 3 * 3 * 3 * 3; order++) {
		CLEANUP(pair_free) struct server_pair *p = pair_new();
		struct bus_msg *reports;
		unsigned seen = 0;

		ask_for(p, 3);
		pair_create(&p->first);
		pair_plan(&p->first);
		assert_int_equal(pair_answers(&p->first, US_PER_S, &reports), 3);
		for (unsigned i = 0, rest = order; i < 4; i++, rest /= 3) {
			seen |= 1U << rest % 3;
			pair_report(&p->first, &reports[rest % 3], 1);
			pair_reconcile(&p->first);
			pair_check_totals(p);
		}
		if (seen == 7) {
			expect_pinned(p);
		} else { /* the rows wait a second for the missing reports */
			p->now_us += US_PER_S;
			pair_reconcile(&p->first);
			pair_check_rows(p);
		}
		pair_check_totals(p);
		if (p->fault)
			fail_msg("order %u: %s", order, p->fault);
	}
}

static void totals_are_exact_for_an_owner_that_never_rests(void **state UNUSED)
{
	CLEANUP(pair_free) struct server_pair *p = pair_new();

	for (unsigned i = 0; i < 60; i++) {
		struct server *s = i % 2 ? &p->first : &p->other;

		p->ask.cid = pair_cid(p, i);
		ask_for(p, 1 + (int32_t)(i % 3));
		pair_create(s);
		pair_check_totals(p);
		if (i % 7 == 0)
			pair_delete(i % 3 ? s : &p->first);
		p->deleted = false;
		if (i % 4 == 0)
			pair_run(p, 1);
		pair_check_totals(p);
	}
	assert_null(p->fault);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_change_elsewhere_wins_over_a_report),
		cmocka_unit_test(a_change_elsewhere_wins_over_a_plan),
		cmocka_unit_test(a_loss_at_a_second_owner_wins_over_a_held_back_row),
		cmocka_unit_test(a_report_that_two_servers_store_counts_once),
		cmocka_unit_test(a_pass_between_a_floor_and_its_end_bills_nothing),
		cmocka_unit_test(two_removals_of_a_pin_free_one_place),
		cmocka_unit_test(a_kill_after_a_long_wait_costs_one_wake_pass),
		cmocka_unit_test(a_server_that_was_evicted_leaves_no_open_rows),
		cmocka_unit_test(a_late_or_repeated_hint_leaves_no_copy),
		cmocka_unit_test(two_first_requests_are_both_pinned),
		cmocka_unit_test(a_kill_costs_one_wake_pass),
		cmocka_unit_test(a_found_copy_is_desired_only_after_its_entry_is_stored),
		cmocka_unit_test(a_kill_while_a_measured_size_is_stored_costs_one_wake_pass),
		cmocka_unit_test(another_server_takes_over_from_a_full_memory),
		cmocka_unit_test(reports_may_repeat_and_come_in_any_order),
		cmocka_unit_test(totals_are_exact_for_an_owner_that_never_rests),
	};

	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
