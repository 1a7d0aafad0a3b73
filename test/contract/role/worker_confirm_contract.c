/* Rule R11: a copy of a wanted CID is removed only after the other copies were confirmed. */
#include "contract/role/worker_roles.h"
#include "service/drains.h"

static const struct pin_ask one_copy = { .given = ASK_REPLICAS, .rf_min = 1, .rf_max = 1 };
static const struct pin_ask two_copies = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };

static unsigned holders(struct roles *r)
{
	unsigned n = 0;

	for (unsigned node = 0; node < r->options.nodes; node++)
		n += fake_kubo_pin(r->fake, node, roles_text(r, 1)) != NULL;
	return n;
}

struct shrink {
	unsigned stays; /* the node whose copy remains desired */
	uint32_t peer_no;
};

/* Pins CID 1 on both nodes and asks for one copy.  Returns before the unpin grace ends. */
static struct shrink shrink(struct roles *r, bool direct)
{
	const struct pin_ask two = {
		.given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2, .direct = direct
	};
	struct ulid id = roles_pin(r, "ada", 1, &two);
	unsigned stays;

	roles_run(r, 5 * US_PER_S);
	roles_revise(r, "ada", id, &one_copy);
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(holders(r), 2);
	stays = roles_copy(r, 1, r->worker->nodes[0]->peer_no).desired ? 0 : 1;
	return (struct shrink){ stays, r->worker->nodes[stays]->peer_no };
}

static void a_confirmation_changes_no_stored_state(void **state UNUSED)
{
	for (int direct = 0; direct <= 1; direct++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
		struct shrink s = shrink(r, direct);
		struct copy before = roles_copy(r, 1, s.peer_no), after;
		uint64_t probes = fake_kubo_seen(r->fake, s.stays)->calls[KUBO_PIN_LS];

		roles_run(r, 5 * US_PER_S);
		after = roles_copy(r, 1, s.peer_no);
		assert_int_equal(holders(r), 1);
		assert_int_equal(fake_kubo_seen(r->fake, s.stays)->calls[KUBO_PIN_LS] - probes,
				 direct ? 2 : 1);
		assert_int_equal(after.gen, before.gen);
		assert_int_equal(after.stamp, before.stamp);
	}
}

static void a_missing_copy_is_repaired_before_the_removal(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);

	fake_kubo_lose_repo(r->fake, s.stays);
	fake_kubo_fetch(r->fake, s.stays, roles_text(r, 1), 20 * US_PER_S);
	for (int i = 0; i < 3000; i++) {
		roles_run(r, 100 * US_PER_MS);
		assert_true(holders(r) >= 1);
	}
	assert_int_equal(holders(r), 1);
}

static void the_survivor_is_desired_again_when_the_repair_hangs(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);
	const uint32_t peer_no = r->worker->nodes[1 - s.stays]->peer_no;
	struct copy survivor;

	fake_kubo_lose_repo(r->fake, s.stays);
	fake_kubo_fetch(r->fake, s.stays, roles_text(r, 1), 600 * US_PER_MIN);
	roles_run(r, 5 * US_PER_MIN);
	survivor = roles_copy(r, 1, peer_no);
	assert_true(survivor.desired);
	assert_int_equal(copy_state(&survivor), COPY_PINNED);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(roles_copy(r, 1, peer_no).gen, survivor.gen); /* the decision stands */
}

static void a_survivor_on_a_paused_node_is_kept_but_not_selected(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);
	const uint32_t peer_no = r->worker->nodes[1 - s.stays]->peer_no;
	struct owner_usage usage;
	struct err err;

	roles_wish(r, peer_no, PEER_PAUSED);
	fake_kubo_lose_repo(r->fake, s.stays);
	fake_kubo_fetch(r->fake, s.stays, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_run(r, 30 * US_PER_MIN);
	assert_false(roles_copy(r, 1, peer_no).desired);
	assert_non_null(fake_kubo_pin(r->fake, 1 - s.stays, roles_text(r, 1)));
	assert_true(store_usage(r->store, SLICE_LIT("ada"), &usage, &err));
	assert_int_equal(usage.pins[STATUS_PINNED], 1);
}

static uint64_t pinned_with_a_direct_survivor(bool dags)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 2, .dags = dags });
	struct shrink s = shrink(r, false);
	const uint32_t peer_no = r->worker->nodes[1 - s.stays]->peer_no;
	struct owner_usage usage;
	struct err err;

	roles_wish(r, peer_no, PEER_PAUSED);
	fake_kubo_lose_pin(r->fake, 1 - s.stays, roles_text(r, 1));
	fake_kubo_put_pin(r->fake, 1 - s.stays, roles_text(r, 1), KUBO_DIRECT, ROLES_PIN_NAME);
	fake_kubo_lose_repo(r->fake, s.stays);
	fake_kubo_fetch(r->fake, s.stays, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_run(r, 30 * US_PER_MIN);
	assert_non_null(fake_kubo_pin(r->fake, 1 - s.stays, roles_text(r, 1)));
	assert_true(store_usage(r->store, SLICE_LIT("ada"), &usage, &err));
	return usage.pins[STATUS_PINNED];
}

static void a_survivor_with_only_its_root_block_does_not_count(void **state UNUSED)
{
	assert_int_equal(pinned_with_a_direct_survivor(true), 0);
}

static void a_direct_pin_of_a_raw_block_is_a_whole_survivor(void **state UNUSED)
{
	assert_int_equal(pinned_with_a_direct_survivor(false), 1);
}

static void a_dag_is_charged_while_its_direct_replacement_lacks_copies(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 2, .dags = true });
	const struct pin_ask too_many = {
		.given = ASK_REPLICAS, .rf_min = 3, .rf_max = 3, .direct = true
	};
	struct ulid id = roles_pin(r, "ada", 1, &two_copies);
	uint64_t bytes;

	roles_run(r, 5 * US_PER_S);
	bytes = charged_bytes(r, "ada");
	assert_true(bytes > 0);
	id = roles_replace(r, "ada", id, 1, &too_many);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(fake_kubo_pin(r->fake, 0, roles_text(r, 1))->type, KUBO_RECURSIVE);
	assert_int_equal(charged_bytes(r, "ada"), bytes);
	roles_unpin(r, "ada", id);
	roles_run(r, 30 * US_PER_MIN);
	assert_int_equal(holders(r), 0);
	assert_int_equal(charged_bytes(r, "ada"), 0);
}

/* A fetch can end after its copy was given up, and then leaves no size. */
static void a_survivor_without_a_size_is_measured(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 2, .dags = true });
	struct shrink s = shrink(r, false);
	struct node *node = r->worker->nodes[1 - s.stays];
	struct err err = { 0 };
	struct copy survivor;

	roles_wish(r, node->peer_no, PEER_PAUSED);
	fake_kubo_lose_repo(r->fake, s.stays);
	fake_kubo_fetch(r->fake, s.stays, roles_text(r, 1), FAKE_KUBO_NEVER);
	roles_run(r, 5 * US_PER_MIN);
	survivor = roles_copy(r, 1, node->peer_no);
	survivor.size = 0;
	survivor.stamp++;
	assert_true(node_report_copy(node, roles_cid(r, 1), &survivor, &err));
	roles_run(r, 100 * US_PER_MS);
	assert_int_equal(roles_copy(r, 1, node->peer_no).size, 0);
	roles_run(r, 30 * US_PER_MIN);
	survivor = roles_copy(r, 1, node->peer_no);
	assert_true(copy_is_survivor(&survivor));
	assert_true(copy_measured_size(&survivor) > 0);
}

static void discard(void *ctx, const struct bus_msg *msg)
{
	*(struct bus_confirm *)ctx = msg->confirm;
}

/* Stops the witness's worker from reading queries, and returns the one that it was sent. */
static struct bus_confirm intercept_query(struct roles *r, struct shrink s)
{
	struct bus_confirm query = { 0 };
	struct err err = { 0 };
	size_t n = 0;

	r->worker->nodes[s.stays]->n_queries = CALLS_MAX;
	work(r, 3 * US_PER_S);
	assert_true(bus_take(r->bus, BUS_PIN_CONFIRM, s.peer_no, 1, discard, &query, &n, &err));
	assert_int_equal(n, 1);
	return query;
}

static void send_reply(struct roles *r, struct shrink s, struct bus_confirm query)
{
	const struct bus_msg msg = {
		.topic = BUS_PIN_CONFIRM,
		.cid = roles_cid(r, 1),
		.peer_no = query.sender,
		.sender_id = roles_peer_id(r, s.peer_no),
		.confirm = { .token = query.token, .sender = s.peer_no, .kind = CONFIRM_PRESENT },
	};
	struct err err = { 0 };

	assert_true(bus_publish(r->bus, &msg, 1, &err));
}

static void no_reply_means_no_unpin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);

	intercept_query(r, s);
	work(r, US_PER_MIN);
	assert_int_equal(holders(r), 2);
	r->worker->nodes[s.stays]->n_queries = 0;
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(holders(r), 1);
}

static void only_the_matching_token_counts(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);
	struct bus_confirm query = intercept_query(r, s), other = query;

	other.token++;
	send_reply(r, s, other);
	work(r, US_PER_S);
	assert_int_equal(holders(r), 2);
	send_reply(r, s, query);
	work(r, US_PER_S);
	assert_int_equal(holders(r), 1);
}

static void a_confirmation_expires_after_a_minute(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);

	send_reply(r, s, intercept_query(r, s));
	r->now += 61 * US_PER_S;   /* the process was paused */
	r->ahead -= 61 * US_PER_S; /* and the wall clock does not show it */
	work(r, US_PER_S);
	assert_int_equal(holders(r), 2);
}

static void a_copy_that_no_request_allows_is_kept_as_the_last_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 1 });
	struct slice zone = SLICE_LIT("elsewhere");
	struct ulid id = roles_pin(r, "ada", 1, NULL);

	roles_run(r, 5 * US_PER_S);
	roles_unpin(r, "ada", id);
	roles_run(r, 100 * US_PER_MS);
	roles_pin(r, "bob", 1, &(struct pin_ask){ .given = ASK_ZONES, .zones = { &zone, 1 } });
	roles_run(r, 5 * US_PER_MIN);
	assert_int_equal(holders(r), 1);
}

/* ---- the copy that remains is read whole ---- */

static uint64_t exports(struct roles *r, unsigned node)
{
	return fake_kubo_seen(r->fake, node)->calls[KUBO_DAG_EXPORT];
}

static void a_rotten_copy_does_not_remain_alone(void **state UNUSED)
{
	for (enum fake_damage damage = FAKE_MISSING; damage <= FAKE_CORRUPT; damage++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
		struct shrink s = shrink(r, false);

		fake_kubo_withdraw(r->fake, s.stays, roles_text(r, 1));
		fake_kubo_damage(r->fake, s.stays, roles_text(r, 1), damage);
		roles_run(r, US_PER_H);
		assert_non_null(fake_kubo_pin(r->fake, 1 - s.stays, roles_text(r, 1)));
	}
}

static void a_read_of_the_last_hour_counts(void **state UNUSED)
{
	for (int64_t minutes = 55; minutes <= 65; minutes += 10) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
		const struct ulid id = roles_pin(r, "ada", 1, &two_copies);

		roles_run(r, 5 * US_PER_S);
		for (uint32_t peer_no = 1; peer_no <= 2; peer_no++)
			assert_true(worker_order_verify(r->worker, peer_no,
							&(struct verify_order){ .deep = true }));
		roles_run(r, minutes * US_PER_MIN);
		roles_revise(r, "ada", id, &one_copy);
		roles_run(r, 5 * US_PER_S);
		assert_int_equal(holders(r), 1);
		assert_int_equal(exports(r, 0) + exports(r, 1), minutes < 60 ? 2 : 3);
	}
}

static void two_remaining_copies_are_not_read_unless_one_is_silent(void **state UNUSED)
{
	for (unsigned silent = 0; silent <= 1; silent++) {
		CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 3 });
		struct pin_ask ask = { .given = ASK_REPLICAS, .rf_min = 1, .rf_max = 3 };
		const struct ulid id = roles_pin(r, "ada", 1, &ask);
		unsigned stays = 0;

		roles_run(r, 5 * US_PER_S);
		ask.rf_max = 2;
		roles_revise(r, "ada", id, &ask);
		roles_run(r, 100 * US_PER_MS);
		while (!roles_copy(r, 1, r->worker->nodes[stays]->peer_no).desired)
			stays++;
		r->worker->nodes[stays]->n_queries = silent * CALLS_MAX;
		work(r, 20 * US_PER_S);
		assert_int_equal(holders(r), 2);
		assert_int_equal(exports(r, 0) + exports(r, 1) + exports(r, 2), silent);
	}
}

static void long_reads_delay_neither_another_owner_nor_an_unpin(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start(&(struct roles_options){ .nodes = 2, .scrub_rate = 1 });
	struct ulid unwanted;

	roles_wish(r, 2, PEER_PAUSED);
	roles_run(r, 5 * US_PER_S);
	for (unsigned i = 2; i < 2 + 2 * CALLS_MAX; i++)
		roles_pin(r, "ada", i, NULL);
	roles_pin(r, "bob", 1, NULL);
	unwanted = roles_pin(r, "ada", 0, NULL);
	roles_run(r, 10 * US_PER_S);
	fake_kubo_knobs(r->fake, 1)->export_us = 5 * US_PER_MIN;
	roles_wish(r, 2, PEER_ACTIVE);
	roles_wish(r, 1, PEER_DRAINING);
	roles_run(r, US_PER_MIN);
	assert_int_equal(exports(r, 1), 1);
	roles_unpin(r, "ada", unwanted);
	roles_run(r, 40 * US_PER_S);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 0)));
	roles_run(r, 10 * US_PER_MIN);
	assert_null(fake_kubo_pin(r->fake, 0, roles_text(r, 1)));
	fake_kubo_knobs(r->fake, 1)->export_us = 0;
	roles_restart_worker(r);
	roles_run(r, US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 0);
}

static void both_copies_stay_while_the_remaining_one_cannot_be_checked(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 2 });
	struct shrink s = shrink(r, false);
	struct copy remaining;

	fake_kubo_damage(r->fake, s.stays, roles_text(r, 1), FAKE_UNDECODABLE);
	roles_run(r, 25 * US_PER_MIN);
	remaining = roles_copy(r, 1, s.peer_no);
	assert_int_equal(holders(r), 2);
	assert_int_equal(copy_check(&remaining), CHECK_SKIPPED);
	assert_int_equal(exports(r, s.stays), 3);
	fake_kubo_damage(r->fake, s.stays, roles_text(r, 1), FAKE_WHOLE);
	roles_run(r, 15 * US_PER_MIN);
	remaining = roles_copy(r, 1, s.peer_no);
	assert_int_equal(holders(r), 1);
	assert_int_equal(copy_check(&remaining), CHECK_INTACT);
}

static enum unpin_verdict verdict_on_first_node(struct roles *r)
{
	struct unpin_check check = { .cid = roles_cid(r, 1) };
	struct err err;

	assert_true(cluster_check_unpins(r->cluster, PEER, &check, 1, r->mem, &err));
	return check.verdict;
}

static void a_drain_that_allows_fewer_copies_sees_a_node_without_one(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start(&(struct roles_options){ .nodes = 3 });
	const struct documents docs = { .store = r->store, .clock = &r->clock };
	struct err err;

	roles_wish(r, 3, PEER_PAUSED);
	roles_run(r, US_PER_MIN);
	roles_pin(r, "ada", 1, &two_copies);
	roles_run(r, 5 * US_PER_S);
	assert_true(drains_allow_fewer(&docs, PEER, true, &err));
	roles_wish(r, PEER, PEER_DRAINING);
	for (int i = 0; i < 1000 && roles_copy(r, 1, PEER).desired; i++)
		roles_run(r, 100 * US_PER_MS);
	assert_int_equal(verdict_on_first_node(r), UNPIN_CONFIRM);
	roles_wish(r, 3, PEER_ACTIVE);
	assert_int_equal(verdict_on_first_node(r), UNPIN_KEEP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_drain_that_allows_fewer_copies_sees_a_node_without_one),
		cmocka_unit_test(a_confirmation_changes_no_stored_state),
		cmocka_unit_test(a_missing_copy_is_repaired_before_the_removal),
		cmocka_unit_test(the_survivor_is_desired_again_when_the_repair_hangs),
		cmocka_unit_test(a_survivor_on_a_paused_node_is_kept_but_not_selected),
		cmocka_unit_test(a_survivor_with_only_its_root_block_does_not_count),
		cmocka_unit_test(a_survivor_without_a_size_is_measured),
		cmocka_unit_test(a_direct_pin_of_a_raw_block_is_a_whole_survivor),
		cmocka_unit_test(a_dag_is_charged_while_its_direct_replacement_lacks_copies),
		cmocka_unit_test(no_reply_means_no_unpin),
		cmocka_unit_test(only_the_matching_token_counts),
		cmocka_unit_test(a_confirmation_expires_after_a_minute),
		cmocka_unit_test(a_copy_that_no_request_allows_is_kept_as_the_last_one),
		cmocka_unit_test(a_rotten_copy_does_not_remain_alone),
		cmocka_unit_test(a_read_of_the_last_hour_counts),
		cmocka_unit_test(two_remaining_copies_are_not_read_unless_one_is_silent),
		cmocka_unit_test(long_reads_delay_neither_another_owner_nor_an_unpin),
		cmocka_unit_test(both_copies_stay_while_the_remaining_one_cannot_be_checked),
	};
	return cmocka_run_group_tests_name("role/worker_confirm", tests, NULL, NULL);
}
