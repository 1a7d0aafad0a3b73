#include "dag/build_file.h"

#include <assert.h>

#include "base/cleanup.h"
#include "dag/protobuf_wire.h"
#include "dag/unixfs_wire.h"

struct part {
	struct built built;
	uint64_t bytes;
};

static void clear_level(struct file_level *level)
{
	buf_free(&level->node.bytes);
	buf_free(&level->sizes);
	*level = (struct file_level){ 0 };
}

static struct part finish_level(struct builder *b, struct file_level *level)
{
	CLEANUP(buf_free) struct buf message = { 0 };
	struct part out = { .bytes = level->bytes };

	wire_add_number(&message, FIELD_TYPE, TYPE_FILE);
	wire_add_number(&message, FIELD_FILE_SIZE, level->bytes);
	buf_add_slice(&message, buf_slice(&level->sizes));
	out.built = build_node_finish(b, &level->node, buf_slice(&message));
	clear_level(level);
	return out;
}

/* A full block is finished only when another part follows, because it may be the root. */
static void add_part(struct file_builder *f, unsigned height, struct part part)
{
	struct file_level *level = &f->levels[height];

	assert(height < BUILD_LEVELS_MAX && height <= f->n_levels);
	f->n_levels += height == f->n_levels;
	if (level->n_links == f->builder->options.file_links)
		add_part(f, height + 1, finish_level(f->builder, level));
	build_node_link(&level->node, SLICE_LIT(""), SLICE_LIT(""), &part.built);
	wire_add_number(&level->sizes, FIELD_PART_SIZES, part.bytes);
	level->bytes += part.bytes;
	level->n_links++;
}

void file_builder_add_leaf(struct file_builder *f, const struct built *leaf, uint64_t bytes)
{
	assert(bytes <= f->builder->options.chunk_bytes);
	f->newest_leaf = *leaf;
	add_part(f, 0, (struct part){ .built = *leaf, .bytes = bytes });
}

static void finish_chunk(struct file_builder *f)
{
	const struct built leaf =
		build_leaf(f->builder, f->chunk.len > 0 ? buf_slice(&f->chunk) : SLICE_LIT(""));

	file_builder_add_leaf(f, &leaf, f->chunk.len);
	f->chunk.len = 0;
}

void file_builder_write(struct file_builder *f, struct slice bytes)
{
	while (bytes.len > 0) {
		const size_t room = f->builder->options.chunk_bytes - f->chunk.len;
		const size_t n = bytes.len < room ? bytes.len : room;

		buf_add(&f->chunk, bytes.ptr, n);
		bytes = SLICE_OF(bytes.ptr + n, bytes.len - n);
		if (n == room)
			finish_chunk(f);
	}
}

struct built file_builder_finish(struct file_builder *f)
{
	unsigned height = 0;

	if (f->chunk.len > 0 || f->n_levels == 0)
		finish_chunk(f);
	for (; height + 1 < f->n_levels; height++)
		add_part(f, height + 1, finish_level(f->builder, &f->levels[height]));
	f->n_levels = 0;
	if (f->levels[height].n_links > 1)
		return finish_level(f->builder, &f->levels[height]).built;
	assert(height == 0);
	clear_level(&f->levels[0]);
	return f->newest_leaf;
}

void file_builder_free(struct file_builder *f)
{
	while (f->n_levels > 0)
		clear_level(&f->levels[--f->n_levels]);
	buf_free(&f->chunk);
}
