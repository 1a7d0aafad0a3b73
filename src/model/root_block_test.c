#include "model/root_block.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"

static void the_anchor_is_a_valid_inline_cid_that_ends_in_the_link(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 41);
	for (uint8_t digest = 1; digest < 127; digest++) {
		struct cid root = { (uint8_t)(4 + digest), { 1, CODEC_DAG_CBOR, 0, digest } }, raw,
			   anchor, again;
		struct err err;

		rand_fill(&rand.base, root.bytes + 4, digest);
		raw = root_block_raw(&root);
		assert_int_equal(cid_codec(&raw), CODEC_RAW);
		assert_true(slice_eq(cid_multihash(&raw), cid_multihash(&root)));
		assert_int_equal(root_block_anchor(&root, digest, &anchor), digest < 109);
		if (digest >= 109)
			continue;
		assert_true(cid_decode(cid_slice(&anchor), &again, &err));
		assert_memory_equal(anchor.bytes + anchor.len - raw.len, raw.bytes, raw.len);
		assert_int_equal(anchor.bytes[16], raw.len + 1 < 24 ? 0x41 + raw.len : 0x58);
	}
}

static void a_holder_names_its_store_and_its_target(void **state UNUSED)
{
	const struct slice store = SLICE_LIT("0123456789abcdef0123456789");
	struct rand_seeded rand;

	rand_init_seeded(&rand, 42);
	for (uint8_t digest = 0; digest < 127; digest++) {
		struct cid root = { (uint8_t)(4 + digest), { 1, CODEC_DAG_CBOR, 0, digest } },
			   holder, held;

		rand_fill(&rand.base, root.bytes + 4, digest);
		assert_false(root_block_held(store, &root, &held));
		assert_int_equal(root_block_holder(store, &root, &holder), digest < 90);
		if (digest >= 90)
			continue;
		assert_true(root_block_held(store, &holder, &held) && cid_eq(&held, &root));
		assert_false(
			root_block_held(SLICE_LIT("1123456789abcdef0123456789"), &holder, &held));
		assert_false(root_block_is_anchor(cid_slice(&holder)));
	}
}

static void a_cid_of_version_0_has_a_raw_twin(void **state UNUSED)
{
	char text[CID_TEXT_MAX];
	struct cid root, raw;
	struct err err;

	assert_true(cid_parse(SLICE_LIT("QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"), &root,
			      NULL, &err));
	raw = root_block_raw(&root);
	cid_text(&raw, 0, text);
	assert_string_equal(text, "bafkreiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_anchor_is_a_valid_inline_cid_that_ends_in_the_link),
		cmocka_unit_test(a_holder_names_its_store_and_its_target),
		cmocka_unit_test(a_cid_of_version_0_has_a_raw_twin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
