/* What happens to a new pin on a cluster while its rows by peer are deferred. */
#include "contract/role/reconciler_roles.h"
#include "planning/deferring.h"
#include "service/deny.h"

#define SOON_US (DEFER_ASSIGNED_US + 10 * US_PER_S) /* well before the wake row is due */

static struct roles *start(struct roles_options options)
{
	struct roles *r;

	options.remembers = true;
	r = roles_new(&options);
	roles_run(r, 10 * US_PER_S);
	return r;
}

static enum pin_status status(struct roles *r, struct ulid id)
{
	bool found;

	return roles_status(r, "ada", id, &found);
}

static void plan(struct roles *r)
{
	struct err err;
	int64_t due;

	assert_true(planner_step(r->planner, &due, &err));
}

static size_t open_copies(struct roles *r, uint32_t peer_no)
{
	struct peer_open *rows;
	struct err err;
	size_t n;

	assert_true(store_open_copies(r->store, peer_no, (struct slice){ 0 }, 1000, r->mem, &rows,
				      &n, &err));
	return n;
}

/* Returns the peer of the pin's copy, which is assigned but has no rows yet. */
static uint32_t assign(struct roles *r, struct ulid *id)
{
	uint32_t peer_no;

	*id = roles_pin(r, "ada", 0, NULL);
	plan(r);
	peer_no = roles_copy(r, 0, 1).desired ? 1 : 2;
	assert_true(roles_copy(r, 0, peer_no).desired);
	assert_int_equal(open_copies(r, peer_no), 0);
	return peer_no;
}

static void drop(void *ctx UNUSED, const struct bus_msg *msg UNUSED)
{
}

static void a_restarted_worker_is_told_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });
	struct err err;
	struct ulid id;
	size_t n;

	assert_true(bus_take(r->bus, BUS_PIN_ASSIGN, assign(r, &id), 9, drop, NULL, &n, &err));
	assert_int_equal(n, 1);
	roles_restart_worker(r);
	roles_run(r, SOON_US);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void a_copy_on_a_node_that_dies_is_replaced(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });
	struct ulid id;
	uint32_t peer_no = assign(r, &id);

	fake_kubo_restart(r->fake, peer_no - 1, US_PER_DAY);
	roles_run(r, 90 * US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_non_null(fake_kubo_pin(r->fake, 2 - peer_no, roles_text(r, 0)));
}

/* The shard's owner may walk over the node's copies before this row is written.  Deleting the row has
 * the same effect. */
static void a_drain_that_missed_the_copy_is_completed(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });
	const struct peer_pin *row;
	struct store_write write = { .table = TABLE_PINS_BY_PEER, .kind = WRITE_DELETE };
	struct err err;
	struct ulid id;
	uint32_t peer_no = assign(r, &id);

	roles_run(r, US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_true(store_peer_pin(r->store, peer_no, roles_cid(r, 0), r->mem, &row, &err));
	write.row = row;
	assert_true(r->failing.base.ops->write(&r->failing.base, &write, 1, &err));
	roles_wish(r, peer_no, PEER_DRAINING);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(fake_kubo_n_pins(r->fake, peer_no - 1), 0);
	assert_int_equal(fake_kubo_n_pins(r->fake, 2 - peer_no), 1);
}

/* `peer drain --wait` and `peer rm` count the node's rows. */
static void a_draining_node_has_no_deferred_copy(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });
	struct err err;
	struct ulid id;
	size_t n;

	assert_true(bus_take(r->bus, BUS_PIN_ASSIGN, assign(r, &id), 9, drop, NULL, &n, &err));
	roles_wish(r, 1, PEER_DRAINING);
	roles_run(r, DEFER_ASSIGNED_US / 2); /* the reconciler checks every five seconds */
	store_deferred_copies(r->store, r->mem, &n);
	assert_int_equal(n, 0);
}

static void a_denied_cid_is_not_fetched(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });
	uint8_t digest[DENY_DIGEST_LEN];
	struct err err;
	struct ulid id;
	struct cid cid;
	bool added;

	fake_kubo_fetch(r->fake, 0, roles_text(r, 0), 20 * US_PER_S);
	assign(r, &id);
	assert_true(cid_decode(roles_cid(r, 0), &cid, &err));
	deny_digest(&cid, digest);
	assert_true(deny_add(r->store, &(struct deny){ .digest = SLICE_OF(digest, sizeof(digest)) },
			     r->mem, &added, &err));
	roles_run(r, SOON_US);
	assert_int_equal(status(r, id), STATUS_FAILED);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 0);
}

static void pin_many(struct roles *r)
{
	for (unsigned i = 0; i < 50; i++) {
		roles_pin(r, "ada", i, NULL);
		plan(r);
	}
	roles_run(r, SOON_US);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0), 50);
	assert_int_equal(open_copies(r, 1), 0);
}

static void a_full_journal_loses_nothing(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });

	r->worker_policy.journal_max = 4;
	pin_many(r);
}

static void a_full_bus_loses_nothing(void **state UNUSED)
{
	CLEANUP(roles_free)
	struct roles *r = start((struct roles_options){ .nodes = 1, .bus_queue = 8 });

	pin_many(r);
}

static void deferred_copies_keep_their_reserved_space(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 1 });
	struct peers peers;
	struct err err;
	struct ulid id;

	assign(r, &id);
	r->now += 6 * US_PER_S;
	assert_true(peers_load(r->store, r->watch, r->mem, &peers, &err));
	peers.at[0].capacity_bytes = 1; /* only such peers are counted */
	assert_true(reservations_count(r->reservations, &peers, &err));
	assert_true(reservations_tell(r->reservations, &peers, &err));
	assert_int_equal(peers.at[0].reserved.coming, 1);
}

/* Writes a copy, or with PEER_FLOOR the floor, of a CID that has no records. */
static void leave_row(struct roles *r, struct copy copy)
{
	const struct copy_row row = { store_bucket(r->store, roles_cid(r, 0)), roles_cid(r, 0),
				      copy };
	const struct store_write writes[] = {
		{ TABLE_PLACEMENTS_BY_CID, WRITE_PUT, GROUP_DESIRED, copy.gen, &row },
		{ TABLE_PLACEMENTS_BY_CID, WRITE_PUT, GROUP_OBSERVED, copy.stamp, &row },
	};
	struct err err;

	assert_true(r->failing.base.ops->write(&r->failing.base, writes, copy.stamp ? 2 : 1, &err));
}

static void expect_one_copy(struct roles *r)
{
	struct ulid id = roles_pin(r, "ada", 0, NULL);
	struct slice cid = roles_cid(r, 0);
	struct err err;
	size_t wrong;

	roles_run(r, SOON_US);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_int_equal(fake_kubo_n_pins(r->fake, 0) + fake_kubo_n_pins(r->fake, 1), 1);
	assert_int_equal(roles_copy(r, 0, 1).desired + roles_copy(r, 0, 2).desired, 1);
	assert_true(store_repair(r->store, &cid, 1, true, &wrong, &err));
	assert_int_equal(wrong, 0);
}

static void a_new_request_may_meet_a_stray_copy(void **state UNUSED)
{
	for (uint32_t peer_no = 1; peer_no <= 2; peer_no++)
		for (int64_t age = -US_PER_H; age <= US_PER_H; age += 2 * US_PER_H) {
			CLEANUP(roles_free)
			struct roles *r = start((struct roles_options){ .nodes = 2 });
			const uint64_t gen = (uint64_t)(r->now - age);

			leave_row(r, (struct copy){ .peer_no = peer_no,
						    .gen = gen,
						    .mode = PIN_RECURSIVE,
						    .assigned_at = r->now,
						    .stamp = gen + 1,
						    .state_gen = gen,
						    .state = COPY_UNPINNED });
			expect_one_copy(r);
		}
}

static void a_new_request_may_meet_a_floor_that_is_ahead(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });

	leave_row(r, (struct copy){ .peer_no = PEER_FLOOR, .gen = (uint64_t)(r->now + US_PER_H) });
	expect_one_copy(r);
}

/* A sweep or `store check --repair` writes the deferred rows, and the memo does not know them.  Two
 * reports in one change raise the floor, which hides the floor of the repair. */
static bool repair_beside_a_memo(unsigned failing_call)
{
	CLEANUP(roles_free) struct roles *r = start((struct roles_options){ .nodes = 2 });
	const struct pin_ask two = { .given = ASK_REPLICAS, .rf_min = 2, .rf_max = 2 };
	const struct ulid id = roles_pin(r, "ada", 0, &two);
	const struct slice cid = roles_cid(r, 0);
	struct err err;
	size_t wrong;
	bool done;

	plan(r);
	assert_int_equal(open_copies(r, 1) + open_copies(r, 2), 0);
	r->failing.fail_at = r->failing.calls + failing_call;
	done = store_repair(r->store, &cid, 1, false, &wrong, &err);
	r->failing.fail_at = 0;
	if (done)
		assert_int_equal(open_copies(r, 1) + open_copies(r, 2), 2);
	roles_run(r, 3 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_int_equal(open_copies(r, 1) + open_copies(r, 2), 0);
	return done;
}

static void rows_that_a_repair_wrote_meanwhile_are_deleted(void **state UNUSED)
{
	unsigned failing_call = 1;

	while (!repair_beside_a_memo(failing_call))
		failing_call++;
	assert_true(failing_call > 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restarted_worker_is_told_again),
		cmocka_unit_test(a_copy_on_a_node_that_dies_is_replaced),
		cmocka_unit_test(a_drain_that_missed_the_copy_is_completed),
		cmocka_unit_test(a_draining_node_has_no_deferred_copy),
		cmocka_unit_test(a_denied_cid_is_not_fetched),
		cmocka_unit_test(a_full_journal_loses_nothing),
		cmocka_unit_test(a_full_bus_loses_nothing),
		cmocka_unit_test(deferred_copies_keep_their_reserved_space),
		cmocka_unit_test(a_new_request_may_meet_a_stray_copy),
		cmocka_unit_test(a_new_request_may_meet_a_floor_that_is_ahead),
		cmocka_unit_test(rows_that_a_repair_wrote_meanwhile_are_deleted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
