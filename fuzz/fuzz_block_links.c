/* The links of a block, in each codec that has them. */
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "fuzz_target.h"

static void check_link(void *ctx UNUSED, const struct cid *link)
{
	struct slice inlined;
	struct err err;
	struct cid again;

	assert(cid_decode(cid_slice(link), &again, &err));
	assert(!block_is_inline(link, &inlined));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct cid codecs[] = {
		{ .len = 4, .bytes = { 1, CODEC_DAG_PB } },
		{ .len = 4, .bytes = { 1, CODEC_DAG_CBOR } },
		{ .len = 5, .bytes = { 1, 0xa9, 0x02 } }, /* DAG-JSON */
	};

	for (size_t i = 0; i < ARRAY_LEN(codecs); i++)
		if (block_links(&codecs[i], SLICE_OF(data, size), check_link, NULL))
			assert(block_may_have_links(&codecs[i]));
	return 0;
}
