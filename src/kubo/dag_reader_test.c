#include "kubo/dag_reader.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <openssl/sha.h>

#include "base/alloc.h"
#include "base/rand.h"
#include "dag/block_hash.h"
#include "model/root_block.h"

#define BLOCKS_MAX 3000
#define LINKS_MAX  4
#define BLAKE3     0x1e /* which the model computes as SHA-256 */
#define SHA2_256   0x12
#define GIT        0x78 /* in the model, DAG-CBOR behind a byte */
#define MISSING    "block was not found locally (offline)"

enum damage { SOUND, GONE, FLIPPED };

struct block {
	struct cid cid;
	struct buf bytes;
	size_t links[LINKS_MAX], n_links;
	enum damage damage;
	bool is_marked;
};

/* A model of Kubo, and of what stands in front of it. */
struct node {
	struct block blocks[BLOCKS_MAX]; /* the last is the root */
	size_t n;
	bool drops_trailers;
	bool cuts_exports;
	struct rand_seeded rand;

	struct buf reply;
	const char *error;
	unsigned n_exports, n_others;
};

static struct node *node_new(uint64_t seed)
{
	struct node *node = xcalloc(1, sizeof(*node));

	rand_init_seeded(&node->rand, seed);
	return node;
}

static void node_free(struct node *node)
{
	for (size_t i = 0; i < node->n; i++)
		buf_free(&node->blocks[i].bytes);
	buf_free(&node->reply);
	xfree(node);
}
DEFINE_CLEANUP(struct node, node_free)

static size_t draw(struct node *node, size_t below)
{
	return rand_below(&node->rand.base, below);
}

static void add(struct node *node, uint8_t codec, uint8_t hash, const size_t *links, size_t n_links)
{
	struct block *block = &node->blocks[node->n];
	struct buf *bytes = &block->bytes;

	if (codec == GIT)
		buf_add_byte(bytes, 'g');
	buf_add(bytes, (uint8_t[]){ 0x81 + n_links, 0x42, node->n >> 8, node->n & 0xff }, 4);
	for (; block->n_links < n_links; block->n_links++) {
		block->links[block->n_links] = links[block->n_links];
		buf_add(bytes, "\xd8\x2a\x58\x25", 5);
		buf_add_slice(bytes, cid_slice(&node->blocks[links[block->n_links]].cid));
	}
	block->cid = (struct cid){ .len = 36, .bytes = { 1, codec, hash, 32 } };
	SHA256(bytes->ptr, bytes->len, block->cid.bytes + 4);
	node->n++;
}

static void add_at_random(struct node *node, bool has_oddities)
{
	const size_t n_links = node->n == 0 ? 0 : draw(node, LINKS_MAX + 1);
	const bool is_git = has_oddities && draw(node, 8) == 0;
	size_t links[LINKS_MAX];

	for (size_t i = 0; i < n_links; i++)
		links[i] = node->n - 1 - draw(node, node->n < 12 ? node->n : 12);
	add(node,
	    is_git        ? GIT
	    : n_links > 0 ? CODEC_DAG_CBOR
			  : CODEC_RAW,
	    has_oddities && draw(node, 8) == 0 ? BLAKE3 : SHA2_256, links, n_links);
}

static struct block *find(struct node *node, struct slice bytes_with_digest)
{
	for (size_t i = node->n; i-- > 0;)
		if (memmem(bytes_with_digest.ptr, bytes_with_digest.len,
			   node->blocks[i].cid.bytes + 4, 32))
			return &node->blocks[i];
	fail();
	return NULL;
}

static void add_stored(struct node *node, const struct block *block, const struct cid *as)
{
	if (as)
		car_add_block(&node->reply, as, buf_slice(&block->bytes));
	else
		buf_add_slice(&node->reply, buf_slice(&block->bytes));
	node->reply.ptr[node->reply.len - 1] ^= block->damage == FLIPPED;
}

static void unmark(struct node *node)
{
	for (size_t i = 0; i < node->n; i++)
		node->blocks[i].is_marked = false;
}

static void export_locally(struct node *node, struct block *block, size_t depth)
{
	if (block->is_marked || block->damage == GONE || depth > DAG_EXPORT_DEPTH_MAX + 10)
		return;
	block->is_marked = true;
	add_stored(node, block, &block->cid);
	for (size_t i = 0; i < block->n_links; i++)
		export_locally(node, &node->blocks[block->links[i]], depth + 1);
}

static void export_checked(struct node *node, const struct cid *parent, const struct block *block)
{
	const struct cid raw = root_block_raw(&block->cid), empty = { 4, { 1, CODEC_RAW } };
	struct slice bytes;

	assert_true(block_is_inline(parent, &bytes));
	car_add_block(&node->reply, parent, bytes);
	if (block->damage != GONE)
		add_stored(node, block, &raw);
	if (block->damage == SOUND)
		car_add_block(&node->reply, &empty, SLICE_LIT(""));
	else if (!node->drops_trailers)
		node->error = block->damage == GONE ? MISSING : "hash mismatch";
}

static void answer(struct node *node, const char *command)
{
	const bool is_export = slice_starts_with(slice_str(command), "dag/export");
	struct block *block;
	struct cid cid;

	assert_true(
		cid_parse(slice_str(strstr(command, "arg=") + 4), &cid, NULL, &(struct err){ 0 }));
	block = find(node, cid_slice(&cid));
	node->reply.len = 0;
	node->error = NULL;
	if (is_export)
		car_add_header(&node->reply, &cid);
	if (is_export && !strstr(command, "local-only=true")) {
		export_checked(node, &cid, block);
	} else if (block->damage == GONE && strstr(command, "offline=true")) {
		node->error = MISSING;
	} else if (is_export) {
		unmark(node);
		export_locally(node, block, 0);
		if (node->cuts_exports)
			node->reply.len = draw(node, node->reply.len + 1);
	} else {
		add_stored(node, block, NULL);
		if (slice_starts_with(slice_str(command), "dag/get"))
			buf_drop(&node->reply, 1);
	}
	*(is_export ? &node->n_exports : &node->n_others) += 1;
}

/* The reader's next block or failure, or its end. */
static const struct dag_read *read_next(struct node *node, struct dag_reader *reader)
{
	const struct dag_read *read;

	while ((read = dag_reader_next(reader))->kind <= DAG_READ_INPUT) {
		const size_t n = node->reply.len > 0 ? 1 + draw(node, node->reply.len) : 0;

		if (read->kind == DAG_READ_CALL) {
			answer(node, read->command);
		} else if (n == 0) {
			dag_reader_end_call(reader, node->error);
		} else {
			buf_add(dag_reader_input(reader), node->reply.ptr, n);
			buf_drop(&node->reply, n);
		}
	}
	return read;
}

static void expect(struct node *node, struct dag_reader *reader, size_t at, bool *met)
{
	const struct block *block = &node->blocks[at];
	const struct dag_read *read;

	if (met && met[at])
		return;
	if (met)
		met[at] = true;
	read = read_next(node, reader);
	assert_int_equal(read->kind, block->damage == SOUND ? DAG_READ_BLOCK : DAG_READ_FAILED);
	assert_true(cid_eq(&read->block.cid, &block->cid));
	if (block->damage != SOUND) {
		assert_int_equal(read->outcome,
				 block->damage == GONE ? KUBO_NOT_LOCAL : KUBO_CORRUPT);
		dag_reader_skip(reader);
		return;
	}
	assert_true(slice_eq(read->block.data, buf_slice(&block->bytes)));
	for (size_t i = 0; i < block->n_links; i++)
		expect(node, reader, block->links[i], met);
}

static void expect_dag(struct node *node, struct dag_reader_options options)
{
	CLEANUP(dag_reader_free) struct dag_reader *reader = NULL;
	bool met[BLOCKS_MAX] = { 0 };

	options.root = node->blocks[node->n - 1].cid;
	reader = dag_reader_new(&options);
	expect(node, reader, node->n - 1, options.repeats ? NULL : met);
	assert_int_equal(read_next(node, reader)->kind, DAG_READ_END);
}

static void each_block_is_given_in_order_or_named_as_damaged(void **state UNUSED)
{
	for (uint64_t seed = 0; seed < 1500; seed++) {
		CLEANUP(node_free) struct node *node = node_new(seed);
		const bool repeats = seed % 7 == 0;
		const size_t n = 1 + draw(node, repeats ? 12 : 60);

		while (node->n < n)
			add_at_random(node, seed % 2);
		for (size_t i = draw(node, 3); i > 0; i--)
			node->blocks[draw(node, n)].damage = draw(node, 2) ? GONE : FLIPPED;
		node->drops_trailers = draw(node, 2);
		node->cuts_exports = draw(node, 3) == 0;
		expect_dag(node, (struct dag_reader_options){ .repeats = repeats,
							      .by_blocks = seed % 11 == 0,
							      .salt = seed });
		assert_true(seed % 11 != 0 || seed % 2 == 1 || node->n_exports == 0);
	}
}

static void a_sound_dag_with_a_few_repetitions_takes_one_call(void **state UNUSED)
{
	CLEANUP(node_free) struct node *node = node_new(1);

	add(node, CODEC_RAW, SHA2_256, NULL, 0);
	while (node->n < 8)
		add(node, CODEC_DAG_CBOR, SHA2_256, (size_t[]){ node->n - 1, 0, node->n - 1 }, 3);
	expect_dag(node, (struct dag_reader_options){ 0 });
	assert_int_equal(node->n_exports + node->n_others, 1);
}

static void a_chain_is_read_in_exports_of_bounded_depth(void **state UNUSED)
{
	CLEANUP(node_free) struct node *node = node_new(1);

	add(node, CODEC_RAW, SHA2_256, NULL, 0);
	while (node->n < 3000)
		add(node, CODEC_DAG_CBOR, SHA2_256, &(size_t){ node->n - 1 }, 1);
	expect_dag(node, (struct dag_reader_options){ 0 });
	assert_int_equal(node->n_exports, 3000 / DAG_EXPORT_DEPTH_MAX + 1);
	assert_int_equal(node->n_others, 0);
}

/* Kubo would walk 2^100 paths before the root's last link. */
static void an_export_is_not_awaited_while_it_repeats_a_large_subtree(void **state UNUSED)
{
	CLEANUP(node_free) struct node *node = node_new(1);

	add(node, CODEC_RAW, SHA2_256, NULL, 0);
	add(node, CODEC_RAW, SHA2_256, NULL, 0);
	while (node->n < 102)
		add(node, CODEC_DAG_CBOR, SHA2_256, (size_t[]){ node->n - 1, node->n - 1 }, 2);
	add(node, CODEC_DAG_CBOR, SHA2_256, (size_t[]){ node->n - 1, 0 }, 2);
	expect_dag(node, (struct dag_reader_options){ 0 });
	assert_int_equal(node->n_exports, 1);
	assert_int_equal(node->n_others, 1);
}

static void a_repair_fetches_the_missing_blocks(void **state UNUSED)
{
	CLEANUP(node_free) struct node *node = node_new(1);
	CLEANUP(dag_reader_free) struct dag_reader *reader = NULL;

	add(node, CODEC_RAW, SHA2_256, NULL, 0);
	add(node, CODEC_DAG_CBOR, SHA2_256, &(size_t){ 0 }, 1);
	node->blocks[0].damage = node->blocks[1].damage = GONE;
	reader = dag_reader_new(
		&(struct dag_reader_options){ .root = node->blocks[1].cid, .fetches = true });
	for (int i = 0; i < 2; i++)
		assert_int_equal(read_next(node, reader)->kind, DAG_READ_BLOCK);
	assert_int_equal(read_next(node, reader)->kind, DAG_READ_END);
}

static void a_block_that_is_cut_once_is_not_corrupt(void **state UNUSED)
{
	CLEANUP(node_free) struct node *node = node_new(1);
	CLEANUP(dag_reader_free) struct dag_reader *reader = NULL;

	add(node, CODEC_RAW, SHA2_256, NULL, 0);
	reader = dag_reader_new(&(struct dag_reader_options){ .root = node->blocks[0].cid });
	assert_int_equal(dag_reader_next(reader)->kind, DAG_READ_CALL);
	dag_reader_end_call(reader, NULL);
	assert_int_equal(read_next(node, reader)->kind, DAG_READ_BLOCK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_block_is_given_in_order_or_named_as_damaged),
		cmocka_unit_test(a_sound_dag_with_a_few_repetitions_takes_one_call),
		cmocka_unit_test(a_chain_is_read_in_exports_of_bounded_depth),
		cmocka_unit_test(an_export_is_not_awaited_while_it_repeats_a_large_subtree),
		cmocka_unit_test(a_repair_fetches_the_missing_blocks),
		cmocka_unit_test(a_block_that_is_cut_once_is_not_corrupt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
