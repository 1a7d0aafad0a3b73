#include "dag/build.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "dag/build_check_test.h"
#include "dag/build_file.h"
#include "dag/build_tree.h"

static const struct build_options defaults = {
	.chunk_bytes = 1 << 18, .file_links = 174, .shard_bytes = 1 << 18, .fanout = 256
};

static void expect_cid(struct built built, const char *expected)
{
	const struct cid cid = built_cid(&built);
	char text[CID_TEXT_MAX];

	cid_text(&cid, 0, text);
	assert_string_equal(text, expected);
}

static void well_known_cids(void **state UNUSED)
{
	struct builder b = { .options = defaults };
	CLEANUP(tree_builder_free) struct tree_builder *tree = tree_builder_new(&b);
	struct built root;

	expect_cid(build_leaf(&b, SLICE_LIT("")), "QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH");
	expect_cid(build_leaf(&b, SLICE_LIT("hello world\n")),
		   "QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o");
	assert_true(
		tree_builder_finish(tree, SLICE_LIT(""), NULL, NULL, &root, &(struct err){ 0 }));
	expect_cid(root, "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn");
	buf_free(&b.scratch);
}

static struct built write_in_pieces(struct builder *b, struct slice data, struct rand *rand)
{
	struct file_builder file = { .builder = b };
	struct built built;

	for (size_t at = 0, n; at < data.len; at += n) {
		n = 1 + rand_below(rand, data.len - at);
		file_builder_write(&file, SLICE_OF(data.ptr + at, n));
	}
	built = file_builder_finish(&file);
	file_builder_free(&file);
	return built;
}

static void read_back_a_tree(struct rand *rand)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf read = { 0 };
	struct kept_blocks kept = { .mem = mem };
	struct builder b = { .options = { .cid_version = (uint32_t)rand_below(rand, 2),
					  .raw_leaves = rand_below(rand, 2),
					  .chunk_bytes = 1 + (uint32_t)rand_below(rand, 20),
					  .file_links = 2 + (uint32_t)rand_below(rand, 3),
					  .shard_bytes = 1 + (uint32_t)rand_below(rand, 500),
					  .fanout = 8U << rand_below(rand, 8) },
			     .block = keep_block,
			     .ctx = &kept };
	CLEANUP(tree_builder_free) struct tree_builder *tree = tree_builder_new(&b);
	struct slice paths[30];
	uint8_t data[3 * 30];
	struct built built;
	struct err err;

	rand_fill(rand, data, sizeof(data));
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		paths[i] = slice_str(arena_printf(mem, "d%d/%zu", (int)rand_below(rand, 3), i));
		built = write_in_pieces(&b, SLICE_OF(data, 3 * i), rand);
		assert_true(tree_builder_add(tree, paths[i], &built, &err));
	}
	assert_true(tree_builder_finish(tree, SLICE_LIT(""), NULL, NULL, &built, &err));
	assert_int_equal(kept_read(&kept, built_cid(&built), &read), built.dag_size);
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		read.len = 0;
		kept_read(&kept, kept_lookup(&kept, built_cid(&built), paths[i]), &read);
		assert_true(slice_eq(buf_slice(&read), SLICE_OF(data, 3 * i)));
	}
	map_free(&kept.by_cid);
	buf_free(&b.scratch);
}

static void the_reader_finds_what_was_built(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 30; i++)
		read_back_a_tree(&rand.base);
}

static void a_tree_has_limits(void **state UNUSED)
{
	struct builder b = { .options = defaults };
	CLEANUP(tree_builder_free) struct tree_builder *tree = tree_builder_new(&b);
	CLEANUP(buf_free) struct buf path = { 0 };
	struct err err;

	for (unsigned i = 0; i < BUILD_TREE_DEPTH_MAX; i++)
		buf_printf(&path, "%0200u/", i);
	buf_add_str(&path, "x");
	assert_false(tree_builder_add(tree, buf_slice(&path), NULL, &err));
	assert_non_null(strstr(err.text, "more than 2048 parts"));
	assert_false(tree_builder_add(tree, SLICE_OF(path.ptr, path.len - 2), NULL, &err));
	assert_non_null(strstr(err.text, "too many files"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(well_known_cids),
		cmocka_unit_test(the_reader_finds_what_was_built),
		cmocka_unit_test(a_tree_has_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
