/* planning.c -- the time to plan one CID with 200 and with 10,000 peers, with and without a shortlist. */
#include <stdio.h>
#include <time.h>

#include "base/clock.h"
#include "reconcile/shortlist.h"

#define REPLICAS 3
#define CIDS     2000

static double cpu_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
	return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static struct place_peer *make_peers(size_t n, struct arena *mem)
{
	struct place_peer *peers = arena_new_array(mem, struct place_peer, n);

	for (size_t i = 0; i < n; i++)
		peers[i] = (struct place_peer){ .peer_no = (uint32_t)i + 1,
						.zone = slice_str(arena_printf(mem, "z%zu", i % 3)),
						.free_bytes = 1ULL << 40,
						.capacity_bytes = 1ULL << 41 };
	return peers;
}

static double measure(struct reconcile_view view, bool shortlisted)
{
	static const struct reconcile_policy policy = { 0, US_PER_MIN, US_PER_DAY, US_PER_MIN };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const size_t n_zones = shortlist_count_zones(view.peers, view.n_peers, mem);
	const double began = cpu_us();

	for (view.seed = 0; view.seed < CIDS; view.seed++) {
		arena_reset(mem);
		if (shortlisted)
			shortlist_step(&view, n_zones, &policy, mem);
		else
			reconcile_step(&view, &policy, mem);
	}
	return (cpu_us() - began) / CIDS;
}

static void report(const char *what, struct reconcile_view view)
{
	const double all = measure(view, false), few = measure(view, true);

	printf("{\"bench\": \"planning\", \"metric\": \"%s CID, %zu peers\", \"value\": %.1f, "
	       "\"unit\": \"us\", \"without_shortlist\": %.1f}\n",
	       what, view.n_peers, few, all);
}

int main(void)
{
	static const size_t counts[] = { 200, 10000 };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct fact create = { .mode = PIN_RECURSIVE };
	const struct fact revision = { .rf_min = REPLICAS, .rf_max = REPLICAS };
	const struct request request = { .life = REQUEST_LIVE,
					 .create = &create,
					 .revision = &revision };
	const struct wanted_request wanted = { &request, true };
	struct copy copies[REPLICAS];

	for (uint32_t i = 0; i < REPLICAS; i++)
		copies[i] = (struct copy){ .peer_no = 50 * i + 1,
					   .gen = 1,
					   .desired = true,
					   .mode = PIN_RECURSIVE,
					   .state_gen = 1,
					   .state = COPY_PINNED };
	for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
		struct reconcile_view view = { .requests = &wanted,
					       .n_requests = 1,
					       .copies = copies,
					       .peers = make_peers(counts[i], mem),
					       .n_peers = counts[i],
					       .next_gen = 2 };

		report("new", view);
		view.n_copies = REPLICAS;
		report("settled", view);
	}
	return 0;
}
