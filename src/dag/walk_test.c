#include "dag/walk.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/map.h"
#include "base/rand.h"
#include "dag/block_hash.h"
#include "dag/protobuf_wire.h"
#include "dag/survey.h"

enum { DIRECTORY = 1, FILE_NODE = 2, SHARD = 5 };

static struct map blocks; /* struct slice by CID */
static struct arena *mem;

struct child {
	const char *name;
	struct cid cid;
	uint64_t size;
};

static struct cid put(uint8_t codec, struct slice block)
{
	struct cid cid = { .len = 4 + SHA256_DIGEST_LENGTH, .bytes = { 1, codec, 0x12, 32 } };

	SHA256(block.ptr, block.len, cid.bytes + 4);
	*(struct slice *)map_ensure(&blocks, cid_slice(&cid), sizeof(block)) =
		arena_copy(mem, block);
	return cid;
}

static struct child leaf(const char *name, const char *text)
{
	return (struct child){ .name = name,
			       .cid = put(CODEC_RAW, slice_str(text)),
			       .size = strlen(text) };
}

static struct child node(const char *name, uint64_t type, const struct child *children, size_t n)
{
	CLEANUP(buf_free) struct buf message = { 0 };
	CLEANUP(buf_free) struct buf block = { 0 };
	uint64_t size = 0;

	wire_add_number(&message, 1, type);
	for (size_t i = 0; i < n; i++) {
		CLEANUP(buf_free) struct buf link = { 0 };

		wire_add_bytes(&link, DAG_PB_LINK_HASH, cid_slice(&children[i].cid));
		wire_add_bytes(&link, DAG_PB_LINK_NAME, slice_str(children[i].name));
		wire_add_bytes(&block, DAG_PB_LINK, buf_slice(&link));
		if (type == FILE_NODE)
			wire_add_number(&message, 4, children[i].size);
		size += children[i].size;
	}
	if (type == SHARD) {
		wire_add_number(&message, 5, 0x22);
		wire_add_number(&message, 6, 16);
	}
	wire_add_bytes(&block, DAG_PB_DATA, buf_slice(&message));
	return (struct child){ .name = name,
			       .cid = put(CODEC_DAG_PB, buf_slice(&block)),
			       .size = size };
}

#define NODE(name, type, ...)                             \
	node(name, type, (struct child[]){ __VA_ARGS__ }, \
	     ARRAY_LEN(((struct child[]){ __VA_ARGS__ })))

/* The steps as text, or with `positions` those of the wanted blocks, each with a space after it. */
static const char *trace(struct walk_options options, bool positions)
{
	CLEANUP(walk_free) struct walk *w = walk_new(&options);
	CLEANUP(buf_free) struct buf steps = { 0 };
	CLEANUP(buf_free) struct buf wanted = { 0 };

	for (const struct walk_step *s = walk_step(w); s->kind != WALK_END;) {
		if (s->kind == WALK_WANT) {
			if (!s->before_start) {
				walk_write_position(w, &wanted);
				buf_add_byte(&wanted, ' ');
			}
			walk_give(w, *(struct slice *)map_get(&blocks, cid_slice(&s->cid)));
			continue;
		}
		if (s->kind == WALK_DATA)
			buf_add_slice(&steps, s->data);
		else if (s->kind == WALK_LEAVE)
			buf_add_byte(&steps, ')');
		else if (s->kind == WALK_ENTER)
			buf_printf(&steps, "%.*s(", SLICE_FMT(s->name));
		else
			buf_printf(&steps, "[%.*s: %s]", SLICE_FMT(s->path), s->why);
		walk_next(w);
	}
	return (const char *)arena_copy(mem, buf_slice(positions ? &wanted : &steps)).ptr;
}

static const char *steps_of(struct child root)
{
	return trace((struct walk_options){ .root = root.cid }, false);
}

static void unsafe_and_repeated_names_are_refused(void **state UNUSED)
{
	assert_string_equal(
		steps_of(NODE("", DIRECTORY, leaf("b", "1"), leaf("..", "2"), leaf("a/b", "3"),
			      leaf("b", "4"), NODE("a", DIRECTORY, leaf("b", "5")))),
		"(b(1)[/..: that is not the name of a file][/a/b: that is not the name of a file]"
		"[/b: the directory has this name twice]a(b(5)))");
}

static void a_file_must_have_its_declared_size(void **state UNUSED)
{
	struct child lying = leaf("", "three");

	lying.size = 3;
	assert_string_equal(
		steps_of(NODE("", DIRECTORY,
			      NODE("f", FILE_NODE, leaf("", "ab"), lying, leaf("", "cd")),
			      leaf("g", "e"))),
		"(f(ab[/f: one of its parts does not have its declared size])g(e))");
}

static void depth_and_empty_parts_cost_bounded_work(void **state UNUSED)
{
	struct child deep = leaf("d", "x"), bomb = leaf("", "");

	for (int i = 0; i <= WALK_DIRECTORIES_MAX; i++) {
		deep = NODE("d", DIRECTORY, deep);
		bomb = NODE("", FILE_NODE, bomb, bomb);
	}
	assert_non_null(strstr(steps_of(deep), "/d/d: it is nested too deeply]"));
	assert_string_equal(steps_of(bomb), "()");
}

static struct child in_slot(unsigned slot, const char *name)
{
	return leaf(arena_printf(mem, "%X%s", slot, name), name);
}

/* The hash is from the test vectors of MurmurHash3. */
static void a_shard_holds_each_name_in_one_place(void **state UNUSED)
{
	const struct child inner = NODE("C", SHARD, in_slot(0xb, "hello"));
	struct unixfs_node shard;
	unsigned bits = 4;
	struct err err;
	struct cid found;

	assert_int_equal(unixfs_name_hash(SLICE_LIT("hello")), 0xcbd8a7b341bd9b02);
	assert_int_equal(unixfs_name_hash(SLICE_LIT("The quick brown fox jumps over the lazy dog")),
			 0xe34bbc7bbc071b6c);
	assert_string_equal(steps_of(NODE("", SHARD, in_slot(1, "hello"), inner)),
			    "([/hello: it is in the wrong shard of its directory]hello(hello))");
	assert_string_equal(steps_of(NODE("", SHARD, inner, in_slot(0xc, "hello"))),
			    "(hello(hello)[: one of its shards is malformed])");
	assert_string_equal(steps_of(NODE("", SHARD, node("1", SHARD, NULL, 0))),
			    "([: one of its shards is malformed])");
	assert_true(unixfs_decode(&inner.cid,
				  *(struct slice *)map_get(&blocks, cid_slice(&inner.cid)), &shard,
				  &err));
	assert_int_equal(unixfs_find(&shard, SLICE_LIT("hello"), &bits, &found), UNIXFS_FOUND);
	assert_true(block_matches(&found, SLICE_LIT("hello")));
}

static struct child random_file(struct rand *rand, unsigned depth, struct buf *content)
{
	struct child parts[4];
	const size_t n = depth > 0 ? rand_u64(rand) % (ARRAY_LEN(parts) + 1) : 0;
	const char *text = arena_printf(mem, "%.*s", (int)(rand_u64(rand) % 4),
					&"abcdefg"[rand_u64(rand) % 4]);

	if (n == 0) {
		buf_add_str(content, text);
		return leaf("", text);
	}
	for (size_t i = 0; i < n; i++)
		parts[i] = random_file(rand, depth - 1, content);
	return node("", FILE_NODE, parts, n);
}

static void any_range_is_that_part_of_the_file(void **state UNUSED)
{
	for (uint64_t seed = 0; seed < 300; seed++) {
		CLEANUP(buf_free) struct buf content = { 0 };
		struct walk_options options = { 0 };
		struct rand_seeded seeded;

		rand_init_seeded(&seeded, seed);
		options.root = random_file(&seeded.base, 4, &content).cid;
		if (content.len == 0)
			continue;
		options.offset = rand_u64(&seeded.base) % content.len;
		options.length = 1 + rand_u64(&seeded.base) % (content.len - options.offset);
		assert_string_equal(trace(options, false),
				    arena_printf(mem, "(%.*s)", (int)options.length,
						 content.ptr + options.offset));
	}
}

static void a_walk_from_any_position_is_the_rest_of_the_whole_one(void **state UNUSED)
{
	for (uint64_t seed = 0; seed < 30; seed++) {
		CLEANUP(buf_free) struct buf content = { 0 };
		struct child files[3], root;
		struct walk_position start;
		struct rand_seeded seeded;
		struct err err;

		rand_init_seeded(&seeded, seed);
		for (size_t i = 0; i < ARRAY_LEN(files); i++) {
			files[i] = random_file(&seeded.base, 3, &content);
			files[i].name = &"xyz"[i];
		}
		root = NODE("", DIRECTORY, files[0], leaf("..", ""), NODE("d", DIRECTORY, files[1]),
			    NODE("s", SHARD, NODE("C", SHARD, in_slot(0xb, "hello"))), files[2]);
		for (struct slice rest =
			     slice_str(trace((struct walk_options){ .root = root.cid }, true));
		     rest.len > 0;) {
			const char *expected = (const char *)rest.ptr;

			assert_true(walk_parse_position(slice_cut(&rest, ' '), &start, &err));
			assert_string_equal(
				trace((struct walk_options){ .root = root.cid, .start = &start },
				      true),
				expected);
		}
	}
}

static void a_wanted_block_is_ordered_against_a_position(void **state UNUSED)
{
	static const struct {
		const char *position;
		enum walk_order order;
	} rows[] = {
		{ "", WALK_PAST }, { "0", WALK_PAST },    { "0.5", WALK_PAST },
		{ "1", WALK_AT },  { "1.0", WALK_ABOVE }, { "2", WALK_BEFORE },
	};
	const struct child root = NODE("", DIRECTORY, leaf("a", "1"), leaf("b", "2"));
	CLEANUP(walk_free) struct walk *w = walk_new(&(struct walk_options){ .root = root.cid });
	struct walk_position position;
	struct err err;

	walk_give(w, *(struct slice *)map_get(&blocks, cid_slice(&root.cid)));
	for (unsigned wanted = 0; walk_step(w)->kind != WALK_WANT || wanted++ == 0;)
		walk_next(w);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_true(walk_parse_position(slice_str(rows[i].position), &position, &err));
		assert_int_equal(walk_compare(w, &position), rows[i].order);
	}
}

static void malformed_positions_are_refused(void **state UNUSED)
{
	static const char *const bad[] = { ".", "1.", ".1", "1..2", "-1", "x", "4294967296" };
	struct walk_position position;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		assert_false(walk_parse_position(slice_str(bad[i]), &position, &err));
}

/* The CIDs are those that `ipfs add` and `ipfs block put` give for "hello\n". */
static void blocks_are_checked_with_their_own_function(void **state UNUSED)
{
	static const char *const cids[] = {
		"QmZULkCELmmk5XNfCgTnCyFgAVxBRBXyDHGGMVoLFLiXEN",
		"bafkreicysg23kiwv34eg2d7qweipxwosdo2py4ldv42nbauguluen5v6am",
		"bafkrcfhvoljzn6xjebtcq4kpwlhab5zostzcldy",
		"bafkrgqhhyivzstcz3hhswshfjgy6ertgmnqeleynhwt4dlfsthi4hn7zgh4uvlsb5xncykzapi3ocd4lz"
		"ogukir6ksdy6wzrnz6ohnv4aglcs",
		"bafkrohcqsoy6uh7nipzupnf7r6hgcm2ooukrmudohefq7jtxldjq",
		"bafkrmiftctrije7k5hnlk6we6ddnrb553o7lqehjadmbqok2zzky5fsrnu",
		"bafkrkmcftmuej7vg4outpkbzpqgwtqdntrwjipqvlwsfjrry6vbeffxjst6qgopkenbwp7ybisj3kgw3t"
		"uxa",
		"bafkriqfmozv2mizqdyfnmpcizmx4i2orafc7mxe7d4up45q4pdbyn3jjlip5ugyf4kadkttca5l5rkb6a"
		"wsf6zsdrxltij4gnda4e6wg6jyva",
		"bafkvmihmwzn3td45sbnxarmjq3bz7s5no4k6l4x4yoy7a53h27ed4jbyzq",
		"bafk4bzacid3azzec4xgbekpttvytcmlrvdm7jsr2q7ignp2lebpp7njidevhl4kpgjy6fqnjbyo6kpzhl"
		"ngupe7o6l26ghvjbuwofhjojaodmq27",
		"bafk6bzacea4wtm4smzkamwlgw34ntjsxrgypo3kw4hrkwz65st5ko4evsgd4u",
		"bafkqabtimvwgy3yk",
		"bafkrefcysg23kiwv34eg2d7qweipxwosdo2py4i",
	};
	struct err err;
	struct cid cid;

	for (size_t i = 0; i < ARRAY_LEN(cids); i++) {
		assert_true(cid_parse(slice_str(cids[i]), &cid, NULL, &err));
		assert_true(unixfs_is_leaf(&cid, SLICE_LIT("hello\n")));
		assert_false(unixfs_is_leaf(&cid, SLICE_LIT("hello!")));
	}
}

static int set_up(void **state UNUSED)
{
	mem = arena_new();
	return 0;
}

static int tear_down(void **state UNUSED)
{
	map_free(&blocks);
	arena_free(mem);
	return 0;
}

static void assert_surveyed(struct child root, size_t max_blocks, const char *expected)
{
	struct survey s = survey_start(&root.cid, max_blocks);
	CLEANUP(buf_free) struct buf paths = { 0 };

	for (const struct survey_block *b = survey_next(&s); b; b = survey_next(&s)) {
		survey_write_path(b, &paths);
		buf_add_byte(&paths, ' ');
		if (!b->is_leaf)
			survey_give(&s, *(struct slice *)map_get(&blocks, cid_slice(&b->cid)));
	}
	buf_add_str(&paths, s.is_cut ? "cut" : "end");
	assert_true(slice_ends_with(buf_slice(&paths), expected));
	survey_free(&s);
}

static void a_survey_names_each_block_once(void **state UNUSED)
{
	const struct child file = NODE("f", FILE_NODE, leaf("", "1"), leaf("", "1"), leaf("", "2"));
	const struct child sharded = NODE("d", SHARD, NODE("3", SHARD, leaf("Ax", "3")));
	const struct child root = NODE("", DIRECTORY, sharded, file, leaf("z", "4"));
	struct child bomb = leaf("last", "5");

	assert_surveyed(root, 8, "/ /d /f /z /d /f /f /d/x end");
	assert_surveyed(root, 3, "/ /d /f cut");
	for (int i = 0; i < 100; i++)
		bomb = NODE(arena_printf(mem, "%0300d", 0), DIRECTORY, bomb, bomb);
	assert_surveyed(bomb, 101, "0/last end");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_survey_names_each_block_once),
		cmocka_unit_test(unsafe_and_repeated_names_are_refused),
		cmocka_unit_test(a_file_must_have_its_declared_size),
		cmocka_unit_test(depth_and_empty_parts_cost_bounded_work),
		cmocka_unit_test(a_shard_holds_each_name_in_one_place),
		cmocka_unit_test(any_range_is_that_part_of_the_file),
		cmocka_unit_test(a_walk_from_any_position_is_the_rest_of_the_whole_one),
		cmocka_unit_test(a_wanted_block_is_ordered_against_a_position),
		cmocka_unit_test(malformed_positions_are_refused),
		cmocka_unit_test(blocks_are_checked_with_their_own_function),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
