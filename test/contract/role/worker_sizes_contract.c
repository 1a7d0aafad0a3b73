/* Background measurement of sizes, and the worker on older versions of Kubo. */
#include "contract/role/worker_roles.h"

/* A DAG, unlike the single raw blocks of roles_cid(). */
#define DAG "bafybeiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"

static void pin_dag(struct roles *r, const char *owner, bool direct)
{
	struct cid *cid = arena_new_of(r->mem, struct cid);
	struct pins_result result;
	struct err err;
	uint64_t mark;

	assert_true(cid_parse(SLICE_LIT(DAG), cid, NULL, &err));
	assert_true(pins_create(
		r->pins, &(struct pins_call){ .owner = slice_str(owner) },
		&(struct pin_ask){ .cid = cid_slice(cid), .cid_base = 'b', .direct = direct }, 1,
		r->mem, &result, &mark, &err));
	assert_int_equal(result.outcome, PINS_DONE);
}

static struct owner_usage usage_of(struct roles *r, const char *owner)
{
	struct owner_usage usage;
	struct err err;

	assert_true(store_usage(r->store, slice_str(owner), &usage, &err));
	return usage;
}

/* An adopted pin that is reported as pinned while dag/stat still runs. */
static void adopt_dag(struct roles *r)
{
	fake_kubo_put_pin(r->fake, 0, DAG, KUBO_RECURSIVE, "theirs");
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	pin_dag(r, "ada", false);
	for (int i = 0; i < 300 && usage_of(r, "ada").pins[STATUS_PINNED] == 0; i++)
		roles_run(r, 100 * US_PER_MS);
	assert_int_equal(usage_of(r, "ada").pins[STATUS_PINNED], 1);
}

static struct roles *start_measuring(void)
{
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .compare_us = US_PER_MIN });

	fake_kubo_content(r->fake, DAG, 5000, 5);
	adopt_dag(r);
	return r;
}

static void a_check_of_the_blocks_does_not_undo_a_measurement(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_measuring();
	struct cid cid;
	struct err err;

	assert_true(cid_parse(SLICE_LIT(DAG), &cid, NULL, &err));
	fake_kubo_knobs(r->fake, 0)->latency_us = 0;
	assert_true(worker_order_verify(r->worker, PEER,
					&(struct verify_order){ .cid = cid_slice(&cid) }));
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_DAG_EXPORT], 1);
	assert_int_equal(usage_of(r, "ada").bytes, 5000);
}

static void a_scrub_finds_a_dag_behind_a_direct_copy(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .scrub_us = US_PER_MIN });
	uint64_t reports;

	pin_dag(r, "ada", true);
	roles_run(r, 10 * US_PER_S);
	reports = r->reports;
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(r->reports, reports);
	fake_kubo_put_pin(r->fake, 0, DAG, KUBO_RECURSIVE,
			  arena_printf(r->mem, "%s", fake_kubo_pin(r->fake, 0, DAG)->name));
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(fake_kubo_pin(r->fake, 0, DAG)->type, KUBO_DIRECT);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
}

/* The node's previous worker completes an outdated recursive order, and its clock is behind. */
static void a_late_report_reveals_a_dag_behind_a_direct_copy(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct bus_msg late = { .topic = BUS_PIN_STATUS,
				.peer_no = 1,
				.copy = { .stamp = 2, .state = COPY_PINNED, .state_gen = 1 } };
	uint64_t reports;
	struct cid cid;
	struct err err;

	pin_dag(r, "ada", true);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_put_pin(r->fake, 0, DAG, KUBO_RECURSIVE,
			  arena_printf(r->mem, "%s", fake_kubo_pin(r->fake, 0, DAG)->name));
	assert_true(cid_parse(SLICE_LIT(DAG), &cid, NULL, &err));
	late.cid = cid_slice(&cid);
	late.sender_id = roles_peer_id(r, 1);
	assert_true(bus_publish(r->bus, &late, 1, &err));
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_pin(r->fake, 0, DAG)->type, KUBO_DIRECT);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 1);
	reports = r->reports;
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(r->reports, reports);
}

static void an_estimate_is_not_charged_until_it_is_measured(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_measuring();

	assert_int_equal(usage_of(r, "ada").bytes, 0);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(usage_of(r, "ada").bytes, 5000);
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->calls[KUBO_DAG_STAT], 1);
}

static void a_measurement_resumes_after_a_restart(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_measuring();

	fake_kubo_knobs(r->fake, 0)->latency_us = 0;
	roles_restart_worker(r);
	assert_int_equal(usage_of(r, "ada").bytes, 0);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(usage_of(r, "ada").bytes, 5000);
}

static void the_size_of_a_direct_copy_is_not_taken_for_that_of_the_dag(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 1, .compare_us = US_PER_MIN });

	fake_kubo_content(r->fake, DAG, 1000, 1); /* the fake gives one size for block and DAG */
	pin_dag(r, "bob", true);
	roles_run(r, 10 * US_PER_S);
	assert_int_equal(usage_of(r, "bob").bytes, 1000);
	fake_kubo_content(r->fake, DAG, 5000, 5);
	adopt_dag(r);
	fake_kubo_knobs(r->fake, 0)->latency_us = 0;
	roles_restart_worker(r);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(usage_of(r, "ada").bytes, 5000);
}

static void a_direct_pin_is_not_charged_for_the_dag_of_another_owner(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_measuring();

	pin_dag(r, "bob", true);
	roles_run(r, US_PER_MIN);
	assert_int_equal(usage_of(r, "bob").pins[STATUS_PINNED], 1);
	assert_int_equal(usage_of(r, "bob").bytes, 0);
	assert_int_equal(usage_of(r, "ada").bytes, 5000);
}

/* Failed attempts of a fetch that stalls while the node's pins are being listed. */
static unsigned attempts_during_a_listing(const char *agent)
{
	CLEANUP(roles_free) struct roles *r = roles_new(&(struct roles_options){ .nodes = 1 });
	struct fake_kubo_knobs *knobs = fake_kubo_knobs(r->fake, 0);

	knobs->agent = agent;
	roles_run(r, 10 * US_PER_S);
	fake_kubo_fetch(r->fake, 0, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_pin(r, "ada", 1, NULL);
	roles_run(r, 5 * US_PER_S);
	knobs->hang = true;
	r->worker->nodes[0]->heartbeat_at = r->now + US_PER_S; /* only the listing is to hang */
	assert_true(worker_order_verify(r->worker, PEER, &(struct verify_order){ 0 }));
	roles_run(r, 100 * US_PER_MS);
	knobs->hang = false;
	roles_run(r, r->worker_policy.stall_us + 5 * US_PER_S);
	assert_true(inventory_is_listing(r->worker->nodes[0]->inventory));
	return roles_copy(r, 1, PEER).attempts;
}

static void a_stall_behind_a_listing_is_no_failure_on_older_kubo(void **state UNUSED)
{
	assert_int_equal(attempts_during_a_listing("kubo/0.40.1/"), 0);
	assert_int_equal(attempts_during_a_listing("kubo/0.41.0/"), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_check_of_the_blocks_does_not_undo_a_measurement),
		cmocka_unit_test(a_scrub_finds_a_dag_behind_a_direct_copy),
		cmocka_unit_test(a_late_report_reveals_a_dag_behind_a_direct_copy),
		cmocka_unit_test(an_estimate_is_not_charged_until_it_is_measured),
		cmocka_unit_test(a_measurement_resumes_after_a_restart),
		cmocka_unit_test(the_size_of_a_direct_copy_is_not_taken_for_that_of_the_dag),
		cmocka_unit_test(a_direct_pin_is_not_charged_for_the_dag_of_another_owner),
		cmocka_unit_test(a_stall_behind_a_listing_is_no_failure_on_older_kubo),
	};

	return cmocka_run_group_tests_name("/contract/role/worker_sizes_con", tests, NULL, NULL);
}
