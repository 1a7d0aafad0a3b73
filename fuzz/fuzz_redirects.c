/* What a site gives the gateway to read: its _redirects file after a line with a path, or a listing. */
#include "content/dag_path.h"
#include "fuzz_target.h"
#include "role/api/ipfs_gateway/page_links.h"
#include "role/api/ipfs_gateway/redirects.h"

static void rewrite_as_page(struct slice text)
{
	CLEANUP(buf_free) struct buf piece = { 0 };
	struct page_links links = { 0 };
	size_t written = 0, read = text.len;

	page_links_add(&links, "//localhost:8080", "");
	while (text.len > 0) {
		piece.len = 0;
		buf_add_slice(&piece, slice_cut(&text, '\n'));
		page_links_rewrite(&links, &piece, text.len == 0);
		written += piece.len;
	}
	assert(written <= read && links.held.len == 0);
	page_links_close(&links);
}

static void check_target(struct redirect found)
{
	assert(found.status == 0 || (found.to.len > 0 && found.to.len <= REDIRECT_TARGET_MAX));
	for (size_t i = 0; i < found.to.len; i++)
		assert(found.to.ptr[i] > ' ' && found.to.ptr[i] <= '~');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice file = SLICE_OF(data, size), path = slice_cut(&file, '\n');
	struct redirect found;
	struct err err;

	rewrite_as_page(file);
	if (!dag_path_clean(path, mem, &path, &err))
		return 0;
	if (redirects_match(file, path, mem, &found, &err))
		check_target(found);
	check_target(redirects_match_published(file, path, false, mem));
	return 0;
}
