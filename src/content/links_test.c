#include "content/links.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/rand.h"
#include "dag/dag_pb.h"
#include "dag/protobuf_wire.h"

#define ROOM 20000 /* bytes, for about thirty blocks */

DEFINE_CLEANUP(struct links, links_free)

static struct cid cid_of(uint32_t n)
{
	struct cid cid = { .len = 36, .bytes = { 1, CODEC_DAG_PB, 0x12, 32 } };

	memcpy(cid.bytes + 4, &n, sizeof(n));
	return cid;
}

static struct link_route route_of(uint32_t root, uint32_t block, struct arena *mem)
{
	const struct cid first = cid_of(root), last = cid_of(block);

	return link_route_extend(link_route_extend((struct link_route){ 0 }, &first, mem), &last,
				 mem);
}

/* Serves a block that links to `child`, twice. */
static void serve(struct links *links, const char *owner, uint32_t root, uint32_t parent,
		  uint32_t child)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf link = { 0 }, block = { 0 };
	const struct cid cid = cid_of(child);

	wire_add_bytes(&link, DAG_PB_LINK_HASH, cid_slice(&cid));
	wire_add_bytes(&block, DAG_PB_LINK, buf_slice(&link));
	wire_add_bytes(&block, DAG_PB_LINK, buf_slice(&link));
	links_add(links, slice_str(owner), route_of(root, parent, mem), buf_slice(&block));
}

/* 0 if it is not known. */
static uint32_t root_of(struct links *links, struct cid child)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct link_route route;
	uint32_t root = 0;

	if (links_find(links, LINK_ROUTED, &child, 0, mem, &route))
		memcpy(&root, route.at[0].bytes + 4, sizeof(root));
	return root;
}

static void a_child_is_found_in_either_version_but_one_codec(void **state UNUSED)
{
	CLEANUP(links_free) struct links *links = links_new(ROOM, 1);
	struct cid child = cid_of(3), v0;

	serve(links, "a", 1, 2, 3);
	assert_true(cid_other_version(&child, &v0));
	assert_int_equal(root_of(links, child), 1);
	assert_int_equal(root_of(links, v0), 1);
	child.bytes[1] = CODEC_RAW;
	assert_int_equal(root_of(links, child), 0);
}

static void a_detached_route_uncovers_an_older_one(void **state UNUSED)
{
	CLEANUP(links_free) struct links *links = links_new(ROOM, 1);
	CLEANUP(arena_free) struct arena *mem = arena_new();

	serve(links, "a", 1, 2, 3);
	serve(links, "b", 4, 2, 3);
	serve(links, "b", 4, 2, 3);
	assert_int_equal(root_of(links, cid_of(3)), 4);
	links_detach(links, route_of(4, 2, mem));
	assert_int_equal(root_of(links, cid_of(3)), 1);
	links_detach(links, route_of(1, 2, mem));
	assert_int_equal(root_of(links, cid_of(3)), 0);
}

static void a_flood_evicts_only_the_unused_blocks_of_its_owner(void **state UNUSED)
{
	CLEANUP(links_free) struct links *links = links_new(ROOM, 1);

	serve(links, "quiet", 1, 1, 2);
	serve(links, "busy", 3, 3, 4);
	for (uint32_t n = 100; n < 1100; n++) {
		serve(links, "busy", 3, n, n + 1000);
		assert_int_equal(root_of(links, cid_of(4)), 3);
	}
	assert_int_equal(root_of(links, cid_of(2)), 1);
	assert_int_equal(root_of(links, cid_of(1100)), 0);
	assert_int_equal(root_of(links, cid_of(2099)), 3);
}

static void a_long_route_keeps_its_root_and_its_end(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct cid root = cid_of(1), last = cid_of(100);
	struct link_route route = { 0 };

	for (uint32_t n = 1; n <= 100; n++) {
		const struct cid next = cid_of(n);

		route = link_route_extend(route, &next, mem);
	}
	assert_int_equal(route.n, LINK_ROUTE_MAX);
	assert_true(cid_eq(&route.at[0], &root) && cid_eq(&route.at[route.n - 1], &last));
}

/* A block always has the same child, and below a root only blocks of the root's parity are served. */
static void random_use_never_invents_a_route(void **state UNUSED)
{
	static const char *const owners[] = { "a", "b", "c" };

	for (uint64_t seed = 1; seed <= 20; seed++) {
		CLEANUP(links_free) struct links *links = links_new(ROOM, seed);
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		for (unsigned step = 0; step < 500; step++) {
			const uint32_t root = 1 + (uint32_t)(rand_u64(&rand.base) % 6);
			const uint32_t block = root % 2 + 2 * (uint32_t)(rand_u64(&rand.base) % 20);
			const uint32_t found = root_of(links, cid_of(block + 100));

			assert_true(found == 0 || found % 2 == block % 2);
			if (rand_u64(&rand.base) % 4 == 0) {
				links_detach(links, route_of(root, block, mem));
				assert_int_not_equal(root_of(links, cid_of(block + 100)), root);
			} else {
				serve(links, owners[root % 3], root, block, block + 100);
				assert_int_equal(root_of(links, cid_of(block + 100)), root);
			}
		}
	}
}

static void a_detached_block_is_kept_once(void **state UNUSED)
{
	CLEANUP(links_free) struct links *links = links_new(ROOM, 1);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct cid block = cid_of(2), child = cid_of(3);
	struct link_route route;

	for (uint32_t root = 10; root < 13; root++) {
		serve(links, "a", root, 2, 3);
		links_detach(links, route_of(root, 2, mem));
	}
	assert_true(links_find(links, LINK_DETACHED, &child, 0, mem, &route));
	assert_true(route.n == 1 && cid_eq(route.at, &block));
	assert_false(links_find(links, LINK_DETACHED, &child, 1, mem, &route));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_child_is_found_in_either_version_but_one_codec),
		cmocka_unit_test(a_detached_route_uncovers_an_older_one),
		cmocka_unit_test(a_flood_evicts_only_the_unused_blocks_of_its_owner),
		cmocka_unit_test(a_long_route_keeps_its_root_and_its_end),
		cmocka_unit_test(random_use_never_invents_a_route),
		cmocka_unit_test(a_detached_block_is_kept_once),
	};

	return cmocka_run_group_tests_name("content/links", tests, NULL, NULL);
}
