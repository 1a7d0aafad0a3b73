#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "model/lost_found.h"
#include "model/root_block.h"
#include "reconcile/unexplained.h"

#define T(minutes) ((uint64_t)(1000000 + (minutes)) * US_PER_MIN)

enum verdict { EXPLAINED, LEFT_ALONE, ENTRY };

struct story {
	const char *name;
	struct copy copy;
	const char *owner; /* of the only request; NULL: there is none */
	uint64_t ended;    /* 0: it is wanted */
	uint64_t restored_at;
	const char *allocation; /* of that request; the copy's node is "here" */
	enum verdict verdict;
};

#define FOUND_AS(how, at)    .state = COPY_PINNED, .state_gen = (at), .stamp = (at), .found = (how)
#define FOUND_AT(at)         FOUND_AS(FOUND_RECURSIVE, at)
#define ANSWERED(how, order) .state = (how), .state_gen = (order), .stamp = T(20)

static const struct story stories[] = {
	{ .name = "no record", .copy = { FOUND_AT(T(9)) }, .verdict = ENTRY },
	{ .name = "an order without a request",
	  .copy = { .gen = T(1), .desired = true, ANSWERED(COPY_PINNED, T(1)) },
	  .verdict = ENTRY },
	{ .name = "a surplus copy", .copy = { FOUND_AT(T(9)) }, .owner = "ada" },
	{ .name = "a further copy of an entry",
	  .copy = { FOUND_AT(T(9)) },
	  .owner = LOST_FOUND,
	  .verdict = ENTRY },
	{ .name = "found before the end",
	  .copy = { FOUND_AT(T(9)) },
	  .owner = "ada",
	  .ended = T(10) },
	{ .name = "uploaded and removed at once",
	  .copy = { FOUND_AS(FOUND_UPLOADED, T(9) + 5 * US_PER_S) },
	  .owner = "ada",
	  .ended = T(9) },
	{ .name = "uploaded and removed at once on a server whose clock is a minute behind",
	  .copy = { FOUND_AS(FOUND_UPLOADED, T(9) + 5 * US_PER_S) },
	  .owner = "ada",
	  .ended = T(9) - US_PER_MIN },
	{ .name = "uploaded and removed at once, and found by a worker that has restarted",
	  .copy = { FOUND_AT(T(9) + 5 * US_PER_S) },
	  .owner = "ada",
	  .ended = T(9),
	  .allocation = "here" },
	{ .name = "found on another node than that of the upload",
	  .copy = { FOUND_AT(T(9) + 5 * US_PER_S) },
	  .owner = "ada",
	  .ended = T(9),
	  .allocation = "elsewhere",
	  .verdict = ENTRY },
	{ .name = "found on the node of an upload that ended long ago",
	  .copy = { FOUND_AT(T(9)) },
	  .owner = "ada",
	  .ended = T(1),
	  .allocation = "here",
	  .verdict = ENTRY },
	{ .name = "found on the node of an upload after its removal was carried out",
	  .copy = { .gen = T(9) + 1, FOUND_AT(T(9) + 9) },
	  .owner = "ada",
	  .ended = T(9),
	  .allocation = "here",
	  .verdict = ENTRY },
	{ .name = "an upload that was cut long after an end",
	  .copy = { FOUND_AS(FOUND_UPLOADED, T(9)) },
	  .owner = "ada",
	  .ended = T(1),
	  .verdict = ENTRY },
	{ .name = "found just after an end",
	  .copy = { FOUND_AT(T(9) + 1) },
	  .owner = "ada",
	  .ended = T(9),
	  .verdict = ENTRY },
	{ .name = "found just after its removal was carried out",
	  .copy = { .gen = T(9) + 1, FOUND_AT(T(9) + 9) },
	  .owner = "ada",
	  .ended = T(9),
	  .verdict = ENTRY },
	{ .name = "an end from before a restore",
	  .copy = { FOUND_AT(T(9) - 1) },
	  .owner = "ada",
	  .ended = T(9),
	  .restored_at = T(9) + 1,
	  .verdict = ENTRY },
	{ .name = "a late report", .copy = { ANSWERED(COPY_PINNED, T(1)) }, .verdict = LEFT_ALONE },
	{ .name = "a fetch for a lost order",
	  .copy = { ANSWERED(COPY_PINNING, T(1)) },
	  .restored_at = T(5),
	  .verdict = LEFT_ALONE },
	{ .name = "an order to remove it", .copy = { .gen = T(1), ANSWERED(COPY_PINNED, T(1)) } },
	{ .name = "an order from before a restore, unanswered",
	  .copy = { .gen = T(1), ANSWERED(COPY_PINNED, T(0)) },
	  .restored_at = T(5),
	  .verdict = LEFT_ALONE },
	{ .name = "an order from before a restore, refused",
	  .copy = { .gen = T(1), ANSWERED(COPY_PINNED, T(1)) },
	  .restored_at = T(5),
	  .verdict = ENTRY },
	{ .name = "an order from before a restore, carried out",
	  .copy = { .gen = T(1), ANSWERED(COPY_UNPINNED, T(1)) },
	  .restored_at = T(5) },
	{ .name = "an order from after a restore",
	  .copy = { .gen = T(6), ANSWERED(COPY_PINNED, T(6)) },
	  .restored_at = T(5) },
};

static enum verdict verdict_of(const struct story *s)
{
	const struct place_peer peers[] = { { .peer_id = SLICE_LIT("here") },
					    { .peer_no = 1, .peer_id = SLICE_LIT("elsewhere") } };
	struct slice allocation = slice_str(s->allocation ? s->allocation : "");
	const struct fact create = { .owner = slice_str(s->owner ? s->owner : ""),
				     .allocations = { .at = &allocation,
						      .n = s->allocation != NULL } };
	const struct fact end = { .kind = FACT_END, .rev = s->ended };
	const struct request request = { .life = s->ended ? REQUEST_ENDED : REQUEST_LIVE,
					 .create = &create,
					 .end = s->ended ? &end : NULL,
					 .last_rev = s->ended };
	const struct wanted_request wanted = { .request = &request, .wanted = !s->ended };
	const struct cid_records records = { .requests = &wanted,
					     .n_requests = s->owner != NULL,
					     .peers = peers,
					     .n_peers = ARRAY_LEN(peers),
					     .restored_at = s->restored_at };

	if (copy_needs_entry(&s->copy, &records))
		return ENTRY;
	return copy_is_unexplained(&s->copy, &records) ? LEFT_ALONE : EXPLAINED;
}

static void an_order_from_before_a_restore_stands_once_an_entry_keeps_the_cid(void **state UNUSED)
{
	const struct fact create = { .owner = SLICE_LIT(LOST_FOUND) };
	const struct request entry = { .life = REQUEST_LIVE, .create = &create };
	const struct wanted_request wanted = { .request = &entry, .wanted = true };
	const struct copy ordered = { .gen = T(1), ANSWERED(COPY_PINNED, T(1)) };
	const struct copy found = { FOUND_AT(T(9)) };
	struct cid_records records = { .requests = &wanted, .restored_at = T(5) };

	assert_true(copy_lacks_order(&ordered, &records));
	records.n_requests = 1;
	assert_false(copy_lacks_order(&ordered, &records));
	assert_true(copy_lacks_order(&found, &records));
}

static void only_a_record_explains_a_copy(void **state UNUSED)
{
	for (const struct story *s = stories; s < stories + ARRAY_LEN(stories); s++)
		if (verdict_of(s) != s->verdict)
			fail_msg("%s: %d, not %d", s->name, verdict_of(s), s->verdict);
}

static void an_anchor_is_no_content(void **state UNUSED)
{
	const struct cid root = { .len = 34, .bytes = { 0x12, 0x20 } };
	const struct copy found = { FOUND_AT(T(9)) };
	struct cid anchor, parent;

	assert_true(root_block_anchor(&root, 7, &anchor) && root_block_parent(&root, &parent));
	assert_false(
		copy_is_unexplained(&found, &(struct cid_records){ .cid = cid_slice(&anchor) }));
	assert_true(
		copy_is_unexplained(&found, &(struct cid_records){ .cid = cid_slice(&parent) }));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_record_explains_a_copy),
		cmocka_unit_test(an_order_from_before_a_restore_stands_once_an_entry_keeps_the_cid),
		cmocka_unit_test(an_anchor_is_no_content),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
