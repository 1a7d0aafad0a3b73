#include "dag/frontier.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/rand.h"

#define BLOCKS 40

struct dag { /* a block links only to later ones */
	struct buf blocks[BLOCKS];
	bool is_reachable[BLOCKS];
};

/* The frontier does not check hashes, so the digest can be the block's number. */
static struct cid cid_of(size_t i)
{
	return (struct cid){ .len = 36, .bytes = { 1, CODEC_DAG_CBOR, 0x12, 32, (uint8_t)i } };
}

static struct dag random_dag(struct rand *rand)
{
	struct dag dag = { .is_reachable = { true } };

	for (size_t i = 0; i < BLOCKS; i++) {
		const size_t n_links = i + 1 < BLOCKS ? rand_u64(rand) % 5 : 0;

		buf_add_byte(&dag.blocks[i], (uint8_t)(0x80 + n_links));
		for (size_t k = 0; k < n_links; k++) {
			const size_t to = i + 1 + rand_u64(rand) % (BLOCKS - i - 1);
			const struct cid link = cid_of(to);

			buf_add_slice(&dag.blocks[i], SLICE_LIT("\xd8\x2a\x58\x25\x00"));
			buf_add_slice(&dag.blocks[i], cid_slice(&link));
			dag.is_reachable[to] |= dag.is_reachable[i];
		}
	}
	return dag;
}

static void exactly_the_reachable_blocks_are_accepted_once_in_any_order(void **state UNUSED)
{
	const struct cid root = cid_of(0);
	struct rand_seeded seeded;

	rand_init_seeded(&seeded, 1);
	for (uint64_t round = 0; round < 100; round++) {
		CLEANUP(frontier_free) struct frontier *f = frontier_new(&root, false, round);
		struct dag dag = random_dag(&seeded.base);
		unsigned accepted[BLOCKS] = { 0 };

		while (frontier_size(f) > 0) {
			const size_t i = rand_u64(&seeded.base) % BLOCKS;
			struct cid cid = cid_of(i), next;

			if (i % 7 == 0 && frontier_next(f, &next))
				frontier_skip(f, &next);
			if (frontier_wants(f, &cid))
				accepted[i] += frontier_accept(f, &cid, buf_slice(&dag.blocks[i]),
							       &(struct err){ 0 });
		}
		for (size_t i = 0; i < BLOCKS; i++) {
			assert_int_equal(accepted[i], dag.is_reachable[i]);
			buf_free(&dag.blocks[i]);
		}
	}
}

static void a_malformed_block_is_refused_unless_only_the_root_is_wanted(void **state UNUSED)
{
	const struct cid root = cid_of(0);

	for (int only_root = 0; only_root < 2; only_root++) {
		CLEANUP(frontier_free) struct frontier *f = frontier_new(&root, only_root, 0);

		assert_int_equal(frontier_accept(f, &root, SLICE_LIT("\x82"), &(struct err){ 0 }),
				 only_root);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(exactly_the_reachable_blocks_are_accepted_once_in_any_order),
		cmocka_unit_test(a_malformed_block_is_refused_unless_only_the_root_is_wanted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
