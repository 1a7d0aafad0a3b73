#include "dag/block_links.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/cleanup.h"
#include "base/rand.h"

/* Raw blocks with a truncated SHA-256 of one byte, which is 'a' or 'b'. */
#define A                  \
	"\x01\x55\x12\x01" \
	"a"
#define B                  \
	"\x01\x55\x12\x01" \
	"b"
#define A_JSON      "{\"/\":\"f0155120161\"}"
#define TAGGED(cid) "\xd8\x2a\x46\x00" cid

static void add_last_byte(void *found, const struct cid *link)
{
	buf_add_byte(found, link->bytes[link->len - 1]);
}

static bool links_of(uint64_t codec, struct slice block, struct buf *found)
{
	const struct cid json = { .len = 5, .bytes = { 1, 0xa9, 0x02 } };
	const struct cid other = { .len = 4, .bytes = { 1, (uint8_t)codec } };

	return block_links(codec == CODEC_DAG_JSON ? &json : &other, block, add_last_byte, found);
}

static void finds_what_the_codec_calls_a_link(void **state UNUSED)
{
	const struct {
		uint64_t codec;
		struct slice block;
		const char *found; /* NULL: malformed */
	} rows[] = {
		{ CODEC_RAW, SLICE_LIT(TAGGED(A)), "" },
		{ CODEC_DAG_PB, SLICE_LIT("\x12\x07\x0a\x05" A "\x12\x07\x0a\x05" B), "ab" },
		{ CODEC_DAG_PB, SLICE_LIT("\x12\x07\x0a"), NULL },
		{ CODEC_DAG_CBOR, SLICE_LIT("\xa1\x61k\x83" TAGGED(A) "\xf6" TAGGED(B)), "ab" },
		{ CODEC_DAG_CBOR, SLICE_LIT("\x49" TAGGED(A)), "" }, /* in a byte string */
		{ CODEC_DAG_CBOR, SLICE_LIT("\xd8\x2a\x4e\x00\x01\x71\x00\x09" TAGGED(B)), "b" },
		{ CODEC_DAG_CBOR, SLICE_LIT("\xf6" TAGGED(A)), NULL }, /* after the value */
		{ CODEC_DAG_CBOR, SLICE_LIT("\x9f" TAGGED(A) "\xff"), NULL },
		{ CODEC_DAG_CBOR, SLICE_LIT("\xbb\x80\0\0\0\0\0\0\0"), NULL },
		{ CODEC_DAG_JSON, SLICE_LIT("{\"k\":[1e3," A_JSON "]}"), "a" },
		{ CODEC_DAG_JSON, SLICE_LIT("{\"/\":\"f0155120161\",\"k\":1}"), "" },
		{ CODEC_DAG_JSON, SLICE_LIT("{\"/\":{\"bytes\":\"YQ\"}}"), "" },
		{ CODEC_DAG_JSON, SLICE_LIT("{\"/\":1,\"/\":\"f0155120161\"}"), NULL },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		CLEANUP(buf_free) struct buf found = { 0 };
		const bool valid = links_of(rows[i].codec, rows[i].block, &found);

		if (valid != (rows[i].found != NULL))
			fail_msg("row %zu is judged wrongly", i);
		if (rows[i].found && !slice_eq_str(buf_slice(&found), rows[i].found))
			fail_msg("row %zu has other links", i);
	}
}

static void add_random_value(struct rand *rand, unsigned depth, struct buf *block,
			     struct buf *links)
{
	const unsigned kind = (unsigned)(rand_u64(rand) % (depth > 0 ? 5 : 3));
	const uint8_t n = (uint8_t)(rand_u64(rand) % 4);

	if (kind == 0) {
		buf_add_slice(block, SLICE_LIT(TAGGED("\x01\x55\x12\x01")));
		buf_add_byte(block, n);
		buf_add_byte(links, n);
	} else if (kind == 1) {
		buf_add_slice(block, SLICE_LIT("\x58\x09" TAGGED(A)));
	} else if (kind == 2) {
		buf_add_slice(block, SLICE_LIT("\xfb\xd8\x2a\0\0\0\0\0\0"));
	} else {
		buf_add_byte(block, (kind == 3 ? 0x80 : 0xa0) | n);
		for (unsigned i = 0; i < n; i++) {
			buf_add_str(block, kind == 3 ? "" : "\x61k");
			add_random_value(rand, depth - 1, block, links);
		}
	}
}

static void random_cbor_gives_its_links_and_no_prefix_is_valid(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 500; seed++) {
		CLEANUP(buf_free) struct buf block = { 0 }, links = { 0 }, found = { 0 };
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		add_random_value(&rand.base, 4, &block, &links);
		assert_true(links_of(CODEC_DAG_CBOR, buf_slice(&block), &found));
		assert_true(slice_eq(buf_slice(&found), buf_slice(&links)));
		while (block.len-- > 0)
			assert_false(links_of(CODEC_DAG_CBOR, buf_slice(&block), &found));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(finds_what_the_codec_calls_a_link),
		cmocka_unit_test(random_cbor_gives_its_links_and_no_prefix_is_valid),
	};

	return cmocka_run_group_tests_name("dag/block_links", tests, NULL, NULL);
}
