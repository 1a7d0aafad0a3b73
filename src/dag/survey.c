#include "dag/survey.h"

#include <assert.h>

#include "dag/block_links.h"
#include "dag/unixfs.h"

static void add(struct survey *s, const struct cid *cid, struct slice name, bool is_leaf)
{
	struct survey_block *block;

	if (map_get(&s->blocks, cid_slice(cid)))
		return;
	if (s->blocks.n == s->max_blocks) {
		s->is_cut = true;
		return;
	}
	block = map_ensure(&s->blocks, cid_slice(cid), sizeof(*block));
	*block = (struct survey_block){ .cid = *cid,
					.is_leaf = is_leaf || !block_may_have_links(cid),
					.parent = s->current };
	if (name.len > 0)
		buf_add(&block->name, name.ptr,
			name.len < SURVEY_NAME_MAX ? name.len : SURVEY_NAME_MAX);
}

struct survey survey_start(const struct cid *root, size_t max_blocks)
{
	struct survey s = { .max_blocks = max_blocks };

	assert(max_blocks > 0);
	add(&s, root, SLICE_LIT(""), false);
	return s;
}

const struct survey_block *survey_next(struct survey *s)
{
	const struct survey_block *next = s->current ? map_next(s->current) : map_first(&s->blocks);

	if (next)
		s->current = next;
	return next;
}

static void add_unnamed(void *survey, const struct cid *link)
{
	add(survey, link, SLICE_LIT(""), false);
}

static void add_unixfs_links(struct survey *s, struct unixfs_node node)
{
	struct dag_link link;
	uint64_t size;
	uint32_t slot;

	while (!s->is_cut && dag_pb_next_link(&node.links, &link)) {
		if (node.kind == UNIXFS_FILE && unixfs_next_size(&node.sizes, &size))
			add(s, &link.cid, SLICE_LIT(""),
			    unixfs_claims_leaf(&link.cid, size, link.dag_size));
		else if (node.slot_bits == 0 || unixfs_take_slot(&node, &link.name, &slot))
			add(s, &link.cid, link.name, false);
		else
			add_unnamed(s, &link.cid);
	}
}

void survey_give(struct survey *s, struct slice bytes)
{
	struct unixfs_node node;
	struct err ignored;

	assert(s->current);
	if (s->is_cut)
		return;
	if (unixfs_decode(&s->current->cid, bytes, &node, &ignored)) {
		add_unixfs_links(s, node);
	} else if (!block_links(&s->current->cid, bytes, add_unnamed, s)) {
		s->is_unsure = true;
	}
}

void survey_write_path(const struct survey_block *block, struct buf *out)
{
	uint8_t path[SURVEY_PATH_MAX];
	size_t start = sizeof(path);

	for (; block && block->name.len < start; block = block->parent) {
		if (block->name.len == 0)
			continue;
		start -= block->name.len;
		memcpy(path + start, block->name.ptr, block->name.len);
		path[--start] = '/';
	}
	if (block)
		buf_add_str(out, "...");
	if (start == sizeof(path))
		path[--start] = '/';
	buf_add(out, path + start, sizeof(path) - start);
}

void survey_free(struct survey *s)
{
	for (struct survey_block *block = map_first(&s->blocks); block; block = map_next(block))
		buf_free(&block->name);
	map_free(&s->blocks);
	s->current = NULL;
}
