#include "role/reconciler/recount.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/rand.h"

#define PAGE    8
#define WRITERS 4

struct report {
	bool waiting;
	size_t cid;
	struct copy_counts change;
	struct copy_tally result;
};

/* A store whose writers report their changes late, and in any order. */
struct world {
	struct rand_seeded rand;
	struct copy_tally *cids;
	size_t n, at;
	uint64_t version;
	struct report reports[WRITERS];
	struct recount recount;
};

static size_t below(struct world *w, size_t n)
{
	return rand_below(&w->rand.base, n);
}

/* Three CIDs share a bucket, and within it the scan does not go in the order of the hash. */
static struct recount_key key_of(const struct world *w, size_t cid)
{
	return (struct recount_key){ (uint32_t)(cid / 3 * ((1U << BUCKET_BITS) / w->n)),
				     ~(uint32_t)cid };
}

static void deliver(struct world *w, struct report *report)
{
	if (report->waiting)
		recount_note(&w->recount, key_of(w, report->cid), &report->change, &report->result);
	report->waiting = false;
}

static void let_writers_run(struct world *w)
{
	struct report *report = &w->reports[below(w, WRITERS)];
	size_t cid = below(w, 2) ? below(w, w->n) : (w->at + w->n - PAGE + below(w, 24)) % w->n;
	int64_t desired = (int64_t)below(w, 4);

	deliver(w, report);
	*report = (struct report){
		.waiting = true,
		.cid = cid,
		.change = { .desired = desired - w->cids[cid].counts.desired },
		.result = { { .desired = desired }, ++w->version },
	};
	w->cids[cid] = report->result;
}

/* The read sees a snapshot from before it meets the first CID, and one read in five fails. */
static void read_page(struct world *w)
{
	size_t n = w->n - w->at < PAGE ? w->n - w->at : PAGE;
	size_t met = below(w, 5) > 0 ? n : below(w, n);
	struct copy_tally seen[PAGE] = { 0 };

	recount_read_begin(&w->recount);
	let_writers_run(w);
	for (size_t i = 0; i < n; i++)
		seen[i] = w->cids[w->at + i];
	for (size_t i = 0; i < met; i++) {
		let_writers_run(w);
		if (seen[i].version > 0 || i == n - 1) /* a page ends at a CID that exists */
			recount_meet(&w->recount, key_of(w, w->at + i), &seen[i]);
	}
	if (met == n)
		w->at += n;
	recount_read_end(&w->recount, w->at == w->n);
}

static void assert_exact(struct world *w)
{
	struct prefix_counts by_prefix = { 0 };
	int64_t desired = 0;

	for (size_t i = 0; i < WRITERS; i++)
		deliver(w, &w->reports[i]);
	for (size_t i = 0; i < w->n; i++) {
		desired += w->cids[i].counts.desired;
		prefix_counts_note(&by_prefix, key_of(w, i).bucket, &w->cids[i].counts);
	}
	assert_int_equal(w->recount.sum.desired, desired);
	assert_memory_equal(&w->recount.by_prefix, &by_prefix, sizeof(by_prefix));
}

static void count(uint64_t seed, size_t n)
{
	struct world w = { .cids = xcalloc(n, sizeof(*w.cids)), .n = n };

	rand_init_seeded(&w.rand, seed);
	for (size_t i = 0; i < n; i++)
		if (below(&w, 4) > 0)
			w.cids[i] = (struct copy_tally){ { .desired = 2 }, ++w.version };
	while (w.at < n) {
		read_page(&w);
		let_writers_run(&w);
		assert_true(w.recount.n <= (size_t)2 * RECOUNT_RECENT);
	}
	assert_exact(&w);
	for (size_t i = 0; i < 100; i++)
		let_writers_run(&w);
	assert_exact(&w);
	recount_reset(&w.recount);
	xfree(w.cids);
}

static void changes_that_overlap_reads_are_counted_once(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 2000; seed++)
		count(seed, PAGE + seed % 40);
}

static void a_large_store_is_counted_exactly_in_bounded_memory(void **state UNUSED)
{
	count(1, (size_t)5 * RECOUNT_RECENT);
}

/* Reports of two nodes can be stored out of order, and then the second raises no version. */
static void a_late_pass_that_changed_nothing_does_not_undo_a_change(void **state UNUSED)
{
	const struct recount_key key = { .bucket = 1 };
	const struct copy_tally before = { .counts = { .actual = 1 }, .version = 7 };
	const struct copy_tally after = { .counts = { .actual = 2 }, .version = 7 };
	struct recount recount = { 0 };

	recount_meet(&recount, key, &before);
	recount_note(&recount, key, &(struct copy_counts){ .actual = 1 }, &after);
	recount_note(&recount, key, &(struct copy_counts){ 0 }, &before);
	assert_int_equal(recount.sum.actual, 2);
	recount_reset(&recount);
}

static void the_later_of_two_tallies_with_one_version_counts(void **state UNUSED)
{
	const struct recount_key key = { .bucket = 1 };
	struct copy copies[] = {
		{ .peer_no = 1, .gen = 5, .state_gen = 5, .stamp = 9, .state = COPY_UNPINNED },
		{ .peer_no = 2, .gen = 5, .state_gen = 1, .stamp = 2, .state = COPY_PINNED }
	};
	const struct copy_tally before = copy_tally_of(copies, 2, (struct removed_peers){ 0 });
	struct recount recount = { 0 };
	struct copy_tally after;

	copies[1] = (struct copy){
		.peer_no = 2, .gen = 5, .state_gen = 5, .stamp = 8, .state = COPY_UNPINNED
	};
	after = copy_tally_of(copies, 2, (struct removed_peers){ 0 });
	assert_int_equal(before.counts.surplus, 1);

	/* The change is stored while the scan's read is on its way. */
	recount_read_begin(&recount);
	recount_note(&recount, key, &(struct copy_counts){ .surplus = -1 }, &after);
	recount_meet(&recount, key, &before);
	assert_int_equal(recount.sum.surplus, 0);
	recount_reset(&recount);

	/* Its write has timed out, so only a pass without a change reports it. */
	recount_meet(&recount, key, &before);
	recount_note(&recount, key, &(struct copy_counts){ 0 }, &after);
	assert_int_equal(recount.sum.surplus, 0);
	recount_reset(&recount);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(changes_that_overlap_reads_are_counted_once),
		cmocka_unit_test(a_large_store_is_counted_exactly_in_bounded_memory),
		cmocka_unit_test(a_late_pass_that_changed_nothing_does_not_undo_a_change),
		cmocka_unit_test(the_later_of_two_tallies_with_one_version_counts),
	};
	return cmocka_run_group_tests_name("role/recount", tests, NULL, NULL);
}
