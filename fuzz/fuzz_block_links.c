/* The links of a block, in each codec that has them. */
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "dag/survey.h"
#include "fuzz_target.h"

static void check_link(void *ctx UNUSED, const struct cid *link)
{
	struct slice inlined;
	struct err err;
	struct cid again;

	assert(cid_decode(cid_slice(link), &again, &err));
	assert(!block_is_inline(link, &inlined));
}

/* The block stands for each of its children too. */
static void survey(const struct cid *root, struct slice bytes)
{
	struct survey s = survey_start(root, 32);

	for (const struct survey_block *b = survey_next(&s); b; b = survey_next(&s)) {
		struct buf path = { 0 };

		survey_write_path(b, &path);
		assert(path.len > 0 && path.len <= SURVEY_PATH_MAX + strlen("..."));
		buf_free(&path);
		survey_give(&s, bytes);
	}
	survey_free(&s);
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
	for (size_t i = 0; i < ARRAY_LEN(codecs); i++)
		survey(&codecs[i], SLICE_OF(data, size));
	return 0;
}
