/* What a server brings to a node: the grants of a delivery, and the claim of an upload. */
#include "contract/role/large_content.h"

static struct cid cid_of(struct roles *r, unsigned n)
{
	struct cid cid;

	assert_true(cid_decode(roles_cid(r, n), &cid, &(struct err){ 0 }));
	return cid;
}

static uint64_t tell(struct roles *r, unsigned n, struct delivery_news news)
{
	struct grant_question question = { .peer_no = PEER, .news = news };

	question.news.cid = cid_of(r, n);
	worker_ask_grant(r->worker, &question);
	work(r, 10 * US_PER_MS);
	assert_true(question.is_answered);
	worker_withdraw(r->worker, &question);
	return question.granted;
}

/* Imports blocks as far as they are granted, as the relay does. */
static void deliver(struct roles *r, unsigned n)
{
	uint64_t left = tell(r, n, (struct delivery_news){ .asks = true });
	struct delivery_news news = { .dag_bytes = stored_bytes(r, n), .asks = true };

	for (bool goes_on = left > 0; goes_on;) {
		news.next_bytes = fake_kubo_next_block(r->fake, 0, roles_text(r, n));
		news.is_whole = news.next_bytes == 0;
		if (news.is_whole || news.next_bytes > left) {
			news.asks = !news.is_whole;
			left = tell(r, n, news);
			news.new_bytes = 0;
		}
		goes_on = left > 0 && fake_kubo_import(r->fake, 0, roles_text(r, n));
		left -= news.next_bytes;
		news.dag_bytes += news.next_bytes;
		news.new_bytes += news.next_bytes;
	}
	roles_run(r, 2 * US_PER_S);
}

static struct ulid pin_unprovided(struct roles *r, unsigned n, uint64_t mb)
{
	struct ulid id;

	provide(r, n, mb);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, n));
	id = roles_pin(r, "ada", n, NULL);
	roles_run(r, US_PER_S);
	return id;
}

static void a_delivery_stops_at_the_quota_until_that_is_raised(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct ulid id;

	set_quota(r, 1);
	id = pin_unprovided(r, 1, 30);
	deliver(r, 1);
	assert_in_range(stored_bytes(r, 1), 4 * MB, 6 * MB);
	assert_int_equal(partial_of(r, 1).limit, FETCH_LIMIT_QUOTA);
	set_quota(r, 40);
	deliver(r, 1);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

/* The server reads the order from the store, so it may know of a wider one than the worker has received. */
static void a_quota_stops_the_delivery_of_a_dag_to_a_direct_pin(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	set_quota(r, 1);
	provide(r, 1, 30);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 1));
	roles_pin(r, "ada", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, US_PER_S);
	deliver(r, 1);
	assert_in_range(stored_bytes(r, 1), 1, 6 * MB);
}

static void many_pins_over_a_quota_take_about_a_tenth_of_the_node(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	set_quota(r, 1);
	for (unsigned n = 1; n <= 6; n++) {
		pin_unprovided(r, n, 7);
		deliver(r, n);
	}
	assert_in_range(fake_kubo_bytes(r->fake, 0, NULL), 10 * MB, 16 * MB);
}

static void a_delivery_stops_at_the_room_and_none_starts_beyond_it(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);

	pin_unprovided(r, 1, 90);
	deliver(r, 1);
	assert_in_range(stored_bytes(r, 1), 39 * MB, 42 * MB);
	assert_int_equal(partial_of(r, 1).limit, FETCH_LIMIT_ROOM);
	assert_int_equal(tell(r, 1, (struct delivery_news){ .asks = true }), 0);
}

static bool takes_upload(struct roles *r, struct worker_loan *loan, uint64_t mb)
{
	assert_true(worker_lend(r->worker, PEER, loan));
	if (worker_charge_upload(loan, mb * MB))
		return true;
	worker_return(loan);
	return false;
}

static void uploads_share_the_room_and_return_it(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct worker_loan first, second;

	assert_true(takes_upload(r, &first, 60));
	assert_false(takes_upload(r, &second, 60));
	assert_true(worker_note_sent(&first, 50 * MB));
	assert_false(takes_upload(r, &second, 60));
	worker_return(&first);
	roles_run(r, US_PER_MIN); /* the node has had those blocks already */
	assert_true(takes_upload(r, &second, 99));
	worker_return(&second);
}

static void a_fetch_leaves_an_upload_its_room(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct worker_loan loan;
	struct ulid id;

	assert_true(takes_upload(r, &loan, 60));
	id = pin_large(r, 1, 70);
	roles_run(r, 2 * US_PER_MIN);
	assert_in_range(stored_bytes(r, 1), 38 * MB, 46 * MB);
	worker_return(&loan);
	roles_run(r, 2 * US_PER_MIN);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void an_upload_of_unknown_size_stops_when_the_node_is_overdrawn(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);
	struct worker_loan loan;

	provide(r, 1, 90);
	assert_true(worker_lend(r->worker, PEER, &loan) && worker_charge_upload(&loan, 1));
	while (worker_note_sent(&loan, MB / 10) && stored_bytes(r, 1) < 90 * MB) {
		assert_true(fake_kubo_import(r->fake, 0, roles_text(r, 1)));
		work(r, 10 * US_PER_MS);
	}
	assert_in_range(stored_bytes(r, 1), 44 * MB, 46 * MB);
	worker_return(&loan);
}

static void a_grant_is_charged_until_its_loan_ends(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	struct worker_loan relay, upload;
	struct grant_question question = { .peer_no = PEER,
					   .loan = &relay,
					   .news = { .cid = cid_of(r, 1), .asks = true } };

	pin_unprovided(r, 1, 30);
	assert_true(worker_lend(r->worker, PEER, &relay));
	worker_ask_grant(r->worker, &question);
	work(r, 10 * US_PER_MS);
	worker_withdraw(r->worker, &question);
	assert_true(question.granted > 2 * MB);
	assert_false(takes_upload(r, &upload, 99));
	worker_return(&relay);
	assert_true(takes_upload(r, &upload, 99));
	worker_return(&upload);
}

static void a_damaged_root_of_a_direct_pin_does_not_lift_the_room(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);
	struct ulid id;

	provide(r, 1, 100);
	roles_pin(r, "eve", 1, &(struct pin_ask){ .direct = true });
	roles_run(r, US_PER_MIN);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 1));
	id = roles_pin(r, "ada", 1, NULL);
	roles_run(r, US_PER_MIN);
	fake_kubo_damage(r->fake, 0, roles_text(r, 1), FAKE_MISSING);
	roles_retry(r, "ada", id);
	roles_run(r, US_PER_MIN);
	deliver(r, 1);
	assert_in_range(stored_bytes(r, 1), MB, 45 * MB);
}

static void a_delivery_stops_near_the_room_while_a_measurement_hangs(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 40);

	pin_unprovided(r, 1, 90);
	fake_kubo_knobs(r->fake, 0)->broken = kubo_kind_name(KUBO_REPO_STAT);
	fake_kubo_knobs(r->fake, 0)->broken_hangs = true;
	deliver(r, 1);
	assert_in_range(stored_bytes(r, 1), 39 * MB, 42 * MB);
}

static void no_quota_limits_the_return_of_lost_content(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	const struct ulid id = pin_large(r, 1, 30);

	roles_run(r, US_PER_MIN);
	set_quota(r, 1);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 1));
	fake_kubo_lose_repo(r->fake, 0);
	roles_run(r, US_PER_H);
	assert_int_not_equal(status(r, id), STATUS_PINNED);
	deliver(r, 1);
	assert_int_equal(status(r, id), STATUS_PINNED);
}

static void nothing_is_granted_that_is_unwanted_or_already_there(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	assert_int_equal(tell(r, 1, (struct delivery_news){ .asks = true }), 0);
	pin_unprovided(r, 1, 3);
	fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
	tell(r, 1, (struct delivery_news){ .is_whole = true });
	assert_int_equal(tell(r, 1, (struct delivery_news){ .asks = true }), 0);
}

static void a_pause_is_no_attempt_while_it_lasts(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_unprovided(r, 1, 3);
	tell(r, 1, (struct delivery_news){ .pause_us = 10 * US_PER_MIN });
	roles_run(r, 11 * US_PER_MIN);
	assert_int_equal(roles_copy(r, 1, PEER).attempts, 0);
	roles_run(r, 20 * US_PER_MIN);
	assert_int_not_equal(roles_copy(r, 1, PEER).attempts, 0);
}

static void short_pauses_excuse_the_pins_of_that_owner_that_wait_behind_them(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);

	pin_unprovided(r, 1, 3);
	pin_unprovided(r, 2, 3);
	provide(r, 3, 3);
	fake_kubo_withdraw(r->fake, 0, roles_text(r, 3));
	roles_pin(r, "bob", 3, NULL);
	for (int i = 0; i < 100; i++) {
		tell(r, 1, (struct delivery_news){ .pause_us = 5 * US_PER_S });
		roles_run(r, 5 * US_PER_S);
	}
	assert_int_equal(roles_copy(r, 2, PEER).attempts, 0);
	assert_int_not_equal(roles_copy(r, 3, PEER).attempts, 0);
	tell(r, 1, (struct delivery_news){ .pause_us = US_PER_DAY });
	roles_run(r, 10 * US_PER_MIN);
	assert_int_not_equal(roles_copy(r, 2, PEER).attempts, 0);
}

static void
an_upload_pins_only_after_the_fetch_is_cancelled_and_is_not_added_again(void **state UNUSED)
{
	CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
	const struct ulid id = pin_unprovided(r, 1, 3);
	const struct cid cid = cid_of(r, 1);
	struct worker_loan first, second;

	assert_true(worker_lend(r->worker, PEER, &first) && worker_lend(r->worker, PEER, &second));
	assert_false(worker_claim_root(&first, &cid));
	roles_run(r, 5 * US_PER_S);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->adds, 0);
	assert_true(worker_claim_root(&first, &cid));
	assert_false(worker_claim_root(&second, &cid));
	fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE, r->worker->pin_name);
	worker_return(&first);
	assert_true(worker_claim_root(&second, &cid));
	worker_return(&second);
	roles_run(r, US_PER_S);
	assert_int_equal(status(r, id), STATUS_PINNED);
	assert_int_equal(fake_kubo_seen(r->fake, 0)->readds, 0);
}

/* The worker's probe has found no pin, and its answer arrives only after an upload has pinned. */
static void a_pin_that_a_probe_has_missed_is_not_added_again(void **state UNUSED)
{
	for (int64_t late_us = 0; late_us < 5 * US_PER_S; late_us += 250 * US_PER_MS) {
		CLEANUP(roles_free) struct roles *r = start_with_room(1, 100);
		const struct cid cid = cid_of(r, 1);
		struct worker_loan loan;
		struct ulid id;

		fake_kubo_knobs(r->fake, 0)->latency_us = US_PER_S;
		id = pin_unprovided(r, 1, 3);
		roles_run(r, late_us);
		assert_true(worker_lend(r->worker, PEER, &loan));
		while (!worker_claim_root(&loan, &cid))
			work(r, 10 * US_PER_MS);
		fake_kubo_put_pin(r->fake, 0, roles_text(r, 1), KUBO_RECURSIVE,
				  r->worker->pin_name);
		worker_return(&loan);
		roles_run(r, 20 * US_PER_S);
		assert_int_equal(status(r, id), STATUS_PINNED);
		assert_int_equal(fake_kubo_seen(r->fake, 0)->readds, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_delivery_stops_at_the_quota_until_that_is_raised),
		cmocka_unit_test(a_quota_stops_the_delivery_of_a_dag_to_a_direct_pin),
		cmocka_unit_test(many_pins_over_a_quota_take_about_a_tenth_of_the_node),
		cmocka_unit_test(a_delivery_stops_at_the_room_and_none_starts_beyond_it),
		cmocka_unit_test(uploads_share_the_room_and_return_it),
		cmocka_unit_test(a_fetch_leaves_an_upload_its_room),
		cmocka_unit_test(an_upload_of_unknown_size_stops_when_the_node_is_overdrawn),
		cmocka_unit_test(a_grant_is_charged_until_its_loan_ends),
		cmocka_unit_test(a_damaged_root_of_a_direct_pin_does_not_lift_the_room),
		cmocka_unit_test(a_delivery_stops_near_the_room_while_a_measurement_hangs),
		cmocka_unit_test(no_quota_limits_the_return_of_lost_content),
		cmocka_unit_test(nothing_is_granted_that_is_unwanted_or_already_there),
		cmocka_unit_test(a_pause_is_no_attempt_while_it_lasts),
		cmocka_unit_test(short_pauses_excuse_the_pins_of_that_owner_that_wait_behind_them),
		cmocka_unit_test(
			an_upload_pins_only_after_the_fetch_is_cancelled_and_is_not_added_again),
		cmocka_unit_test(a_pin_that_a_probe_has_missed_is_not_added_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
