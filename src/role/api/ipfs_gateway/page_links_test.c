#include "role/api/ipfs_gateway/page_links.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/cleanup.h"
#include "base/rand.h"

static void links_are_rewritten_wherever_the_pieces_end(void **state UNUSED)
{
	static const char *const parts[][2] = {
		{ "<a href=\"//node/ipfs/root/a\">", "<a href=\"//site/a\">" },
		{ "<a href=\"//node/ipfs/other\">", "<a href=\"/ipfs/other\">" },
		{ "href=\"href=\"//node\"", "href=\"href=\"\"" },
		{ "a file called //node", "a file called //node" },
		{ "href=\"//nod!", "href=\"//nod!" },
	};

	for (uint64_t seed = 1; seed <= 300; seed++) {
		CLEANUP(buf_free)
		struct buf page = { 0 }, wanted = { 0 }, got = { 0 }, piece = { 0 };
		struct page_links links = { 0 };
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		page_links_add(&links, "//node/ipfs/root", "//site");
		page_links_add(&links, "//node", "");
		for (unsigned i = 0; i < 20; i++) {
			const size_t part = rand_u64(&rand.base) % ARRAY_LEN(parts);

			buf_add_str(&page, parts[part][0]);
			buf_add_str(&wanted, parts[part][1]);
		}
		while (page.len > 0) {
			const size_t most = rand_u64(&rand.base) % 60;

			piece.len = 0;
			buf_add(&piece, page.ptr, most < page.len ? most : page.len);
			buf_drop(&page, piece.len);
			page_links_rewrite(&links, &piece, page.len == 0);
			buf_add_slice(&got, buf_slice(&piece));
		}
		page_links_close(&links);
		assert_true(slice_eq(buf_slice(&got), buf_slice(&wanted)));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(links_are_rewritten_wherever_the_pieces_end),
	};

	return cmocka_run_group_tests_name("role/api/ipfs_gateway/page_links", tests, NULL, NULL);
}
