/* A shortlist gives the plan that all peers give. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rand.h"
#include "reconcile/shortlist.h"
#include "reconcile/weights.h"

#define NOW_US     (20000 * US_PER_DAY)
#define COPIES_MAX 6

struct world {
	struct rand_seeded rand;
	struct arena *mem;
	unsigned rarely; /* one in so many choices is unusual */
	struct reconcile_view view;
	struct reconcile_policy policy;
};

static unsigned below(struct world *w, size_t n)
{
	return (unsigned)rand_below(&w->rand.base, n);
}

static bool unusual(struct world *w)
{
	return below(w, w->rarely) == 0;
}

static struct slice name(struct world *w, unsigned n)
{
	return slice_str(arena_printf(w->mem, "%u", n));
}

static struct slice_list one_name(struct world *w, unsigned n)
{
	struct slice *at = arena_new_of(w->mem, struct slice);

	*at = name(w, n);
	return (struct slice_list){ at, 1 };
}

static void make_peers(struct world *w, size_t n)
{
	struct place_peer *peers = arena_new_array(w->mem, struct place_peer, n);
	const unsigned zones = 1 + below(w, 4);

	for (unsigned i = 0; i < n; i++) {
		const uint64_t capacity = 1000 << below(w, 5);

		peers[i] = (struct place_peer){
			.peer_no = 2 * i + 1,
			.peer_id = name(w, i),
			.zone = name(w, i == 7 && unusual(w) ? 9 : below(w, zones)),
			.health = unusual(w) ? below(w, HEALTH_DEAD + 1) : HEALTH_UP,
			.wish = unusual(w) ? below(w, PLACE_FORGOTTEN + 1) : PLACE_ACTIVE,
			.capacity_bytes = capacity,
			.free_bytes = unusual(w) ? below(w, 200) : capacity,
			.backlog = unusual(w) ? below(w, 200) : 0,
			.reserved.coming = unusual(w) ? below(w, 20) : 0,
			.allow_fewer = unusual(w),
		};
	}
	weights_set(peers, n, w->mem);
	w->view.peers = peers;
	w->view.n_peers = n;
}

static void make_requests(struct world *w)
{
	const size_t n = 1 + below(w, 2);
	struct wanted_request *wanted = arena_new_array(w->mem, struct wanted_request, n);

	for (size_t i = 0; i < n; i++) {
		struct fact *facts = arena_new_array(w->mem, struct fact, 3);
		struct request *r = arena_new_of(w->mem, struct request);

		facts[0].mode = PIN_RECURSIVE;
		facts[1].rf_min = 1;
		facts[1].rf_max = unusual(w) ? REPLICAS_EVERYWHERE : 1 + (int32_t)below(w, 4);
		if (unusual(w))
			facts[0].allocations = one_name(w, below(w, w->view.n_peers));
		if (unusual(w))
			facts[1].zones = one_name(w, below(w, 3));
		*r = (struct request){ .life = REQUEST_LIVE,
				       .create = facts,
				       .revision = facts + 1 };
		wanted[i] = (struct wanted_request){ r, !unusual(w) };
		r->end = wanted[i].wanted ? NULL : facts + 2;
	}
	w->view.requests = wanted;
	w->view.n_requests = n;
}

static void make_copies(struct world *w)
{
	struct copy *copies = arena_new_array(w->mem, struct copy, COPIES_MAX);
	uint32_t peer_no = 0;

	w->view.n_copies = below(w, COPIES_MAX + 1);
	for (size_t i = 0; i < w->view.n_copies; i++) {
		peer_no += 1 + below(w, w->view.n_peers / 3);
		peer_no += peer_no % 2 == 0 && !unusual(w); /* even numbers are not listed */
		copies[i] =
			(struct copy){ .peer_no = peer_no,
				       .gen = 5,
				       .state_gen = unusual(w) ? 4 : 5,
				       .desired = !unusual(w),
				       .mode = PIN_RECURSIVE,
				       .reason = unusual(w) ? REASON_REBALANCED : REASON_REQUESTED,
				       .state = unusual(w) ? below(w, 5) : COPY_PINNED,
				       .size = 100 };
		if (copies[i].state == COPY_ERROR)
			copies[i].failure = FAILURE_NO_SPACE;
	}
	w->view.copies = copies;
}

static void expect_same_peers(const uint32_t *a, size_t n_a, const uint32_t *b, size_t n_b)
{
	assert_int_equal(n_a, n_b);
	assert_memory_equal(a, b, n_a * sizeof(*a));
}

static void expect_same(const struct reconcile_plan *a, const struct reconcile_plan *b)
{
	assert_int_equal(a->n_desired, b->n_desired);
	for (size_t i = 0; i < a->n_desired; i++) {
		assert_int_equal(a->desired[i].peer_no, b->desired[i].peer_no);
		assert_int_equal(a->desired[i].desired, b->desired[i].desired);
		assert_int_equal(a->desired[i].reason, b->desired[i].reason);
	}
	expect_same_peers(a->publish, a->n_publish, b->publish, b->n_publish);
	expect_same_peers(a->forget, a->n_forget, b->forget, b->n_forget);
	expect_same_peers(a->given_up, a->n_given_up, b->given_up, b->n_given_up);
	assert_int_equal(a->missing, b->missing);
	assert_int_equal(a->n_held, b->n_held);
	assert_int_equal(a->next_at, b->next_at);
}

static struct world new_world(uint64_t seed, struct arena *mem)
{
	struct world w = {
		.mem = mem,
		.view = { .now_us = NOW_US, .seed = seed, .next_gen = 9, .usual_size = 100 },
		.policy = { .republish_us = US_PER_MIN,
			    .forget_us = US_PER_H,
			    .recheck_us = US_PER_H },
	};

	arena_reset(mem);
	rand_init_seeded(&w.rand, seed);
	return w;
}

static void every_plan_is_the_same(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (uint64_t seed = 1; seed <= 10000; seed++) {
		struct world w = new_world(seed, mem);
		struct reconcile_plan all, few;

		w.rarely = 3 << below(&w, 4);
		w.policy.rebalance = unusual(&w);
		make_peers(&w, 9 + below(&w, 200));
		make_requests(&w);
		make_copies(&w);
		all = reconcile_step(&w.view, &w.policy, mem);
		few = shortlist_step(&w.view,
				     shortlist_count_zones(w.view.peers, w.view.n_peers, mem),
				     &w.policy, mem);
		expect_same(&all, &few);
	}
}

/* A walk over all peers allocates for each of them. */
static void ordinary_plans_do_not_walk_all_peers(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (uint64_t seed = 1; seed <= 50; seed++) {
		CLEANUP(arena_free) struct arena *planning = arena_new();
		struct world w = new_world(seed, mem);

		w.rarely = UINT32_MAX;
		make_peers(&w, 10000);
		make_requests(&w);
		make_copies(&w);
		shortlist_step(&w.view, shortlist_count_zones(w.view.peers, w.view.n_peers, mem),
			       &w.policy, planning);
		assert_in_range(arena_size(planning), 1, 200000);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_plan_is_the_same),
		cmocka_unit_test(ordinary_plans_do_not_walk_all_peers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
