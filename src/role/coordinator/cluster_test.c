#include "role/coordinator/cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "service/store_test.h"

static const struct health_policy health = { .suspect_us = US_PER_MIN,
					     .down_us = US_PER_H,
					     .grace_us = US_PER_H };

/* One copy in the zone "eu", which nobody but this peer has, is asked for; the planner has not
 * looked yet, and the copy that is there was given up before. */
static bool decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		   struct cid_change *out, struct err *err UNUSED)
{
	struct fact *facts = arena_new_array(mem, struct fact, 2);
	struct copy *copy = arena_new_of(mem, struct copy);

	facts[0] = (struct fact){ .cid = view->cid,
				  .owner = SLICE_LIT("me"),
				  .request_id = { .bytes = { 1 } },
				  .created_at = now_us,
				  .cid_base = 'b' };
	facts[1] = facts[0];
	facts[1].kind = FACT_REVISION;
	facts[1].rev = view->next;
	facts[1].zones = (struct slice_list){ arena_new_of(mem, struct slice), 1 };
	facts[1].zones.at[0] = SLICE_LIT("eu");
	facts[1].rf_min = facts[1].rf_max = 1;
	*copy = (struct copy){ .peer_no = *(const uint32_t *)ctx, .gen = view->next };
	*out = (struct cid_change){ .facts = facts, .n_facts = 2, .desired = copy, .n_desired = 1 };
	return true;
}

static void the_last_look_goes_by_the_zones_of_now(void **state UNUSED)
{
	struct slice cid = SLICE_LIT("\x01\x55\x00\x01o");
	struct peer_row peer = { .report_version = 1, .last_seen = TEST_START_US };
	CLEANUP(test_store_close) struct test_store s;
	struct store_options options = { .instance = 2 };
	CLEANUP(store_close) struct store *other = NULL;
	CLEANUP(peer_watch_free) struct peer_watch *watch = NULL;
	CLEANUP(cluster_free) struct cluster *cluster = NULL;
	void *ctx = &peer.peer_no;
	struct err err;
	struct unpin_check check = { .cid = cid };

	test_store_open(&s, NULL);
	watch = peer_watch_new(&health, &s.clock);
	cluster = cluster_new(s.store, &s.clock, watch, 1);
	options.clock = &s.clock;
	options.rand = &s.ids;
	assert_true(
		store_open(store_mem_attach(s.data, &s.clock, 0, NULL), &options, &other, &err));
	assert_true(store_peer_no(s.store, SLICE_LIT("12D3KooWpeer"), &peer.peer_no, &err));
	assert_true(store_peer_report(s.store, &peer, &err));
	assert_int_equal(store_zones(s.store, s.mem).n, 0); /* and so it stays for a while */

	peer.wish_version = 1;
	peer.zone = SLICE_LIT("eu");
	assert_true(store_peer_wish(other, &peer, &err));
	assert_true(store_change(other, &cid, &ctx, 1, decide, s.mem, &err));
	assert_true(cluster_check_unpins(cluster, peer.peer_no, &check, 1, s.mem, &err));
	assert_int_equal(check.verdict, UNPIN_KEEP);
}

/* In another data centre somebody asked for the CID, and it has not come here yet. */
static bool asked_for_there(void *ctx, struct cid_view *view, size_t n, struct arena *mem,
			    struct err *err)
{
	struct cid_change change = { 0 };
	struct cid_view there;

	if (!ctx)
		return err_set(err, ERR_UNAVAILABLE, "out of reach");
	assert_int_equal(n, 1);
	there = *view;
	there.next = 1000;
	assert_true(decide(ctx, &there, TEST_START_US, mem, &change, err));
	there.facts = change.facts;
	there.n_facts = change.n_facts;
	*view = store_join_views(view, &there, mem);
	return true;
}

static bool order_removal(void *ctx, const struct cid_view *view, int64_t now_us UNUSED,
			  struct arena *mem, struct cid_change *out, struct err *err UNUSED)
{
	struct copy *copy = arena_new_of(mem, struct copy);

	*copy = (struct copy){ .peer_no = *(const uint32_t *)ctx, .gen = view->next };
	*out = (struct cid_change){ .desired = copy, .n_desired = 1 };
	return true;
}

static void what_is_wanted_elsewhere_is_kept(void **state UNUSED)
{
	struct slice cid = SLICE_LIT("\x01\x55\x00\x01o");
	struct peer_row peer = { .report_version = 1, .last_seen = TEST_START_US };
	void *ctx = &peer.peer_no;
	CLEANUP(test_store_close) struct test_store s;
	CLEANUP(peer_watch_free) struct peer_watch *watch = NULL;
	CLEANUP(cluster_free) struct cluster *cluster = NULL;
	struct err err;
	struct unpin_check check = { .cid = cid };

	test_store_open(&s, NULL);
	watch = peer_watch_new(&health, &s.clock);
	cluster = cluster_new(s.store, &s.clock, watch, 1);
	assert_true(store_peer_no(s.store, SLICE_LIT("12D3KooWpeer"), &peer.peer_no, &err));
	assert_true(store_peer_report(s.store, &peer, &err));
	peer.wish_version = 1;
	peer.zone = SLICE_LIT("eu");
	assert_true(store_peer_wish(s.store, &peer, &err));
	assert_true(cluster_check_unpins(cluster, peer.peer_no, &check, 1, s.mem, &err));
	assert_int_equal(check.verdict, UNPIN_KEEP); /* nothing has ordered its removal */
	assert_true(store_change(s.store, &cid, &ctx, 1, order_removal, s.mem, &err));
	assert_true(cluster_check_unpins(cluster, peer.peer_no, &check, 1, s.mem, &err));
	assert_int_equal(check.verdict, UNPIN_REMOVE);
	cluster_look_elsewhere(cluster, asked_for_there, &peer.peer_no);
	assert_true(cluster_check_unpins(cluster, peer.peer_no, &check, 1, s.mem, &err));
	assert_int_equal(check.verdict, UNPIN_KEEP);
	cluster_look_elsewhere(cluster, asked_for_there, NULL);
	assert_false(cluster_check_unpins(cluster, peer.peer_no, &check, 1, s.mem, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_last_look_goes_by_the_zones_of_now),
		cmocka_unit_test(what_is_wanted_elsewhere_is_kept),
	};

	return cmocka_run_group_tests_name("role/cluster", tests, NULL, NULL);
}
