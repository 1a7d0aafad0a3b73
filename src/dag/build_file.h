/* build_file.h -- builds the balanced DAG of a file as it arrives.  It keeps one chunk, and one block for each level.  Pure. */
#pragma once

#include "dag/build.h"

#define BUILD_LEVELS_MAX 64

struct file_builder {
	struct builder *builder;

	/* Private, and zeroed at first. */
	struct buf chunk;
	struct built newest_leaf;
	struct file_level {
		struct build_node node;
		struct buf sizes; /* encoded */
		uint64_t bytes;
		uint32_t n_links;
	} levels[BUILD_LEVELS_MAX]; /* from the leaves up */
	unsigned n_levels;
};

/* Takes the next bytes. */
void file_builder_write(struct file_builder *f, struct slice bytes);

/* Instead of that, takes the next chunk as the result of build_leaf(), so that several threads can hash. */
void file_builder_add_leaf(struct file_builder *f, const struct built *leaf, uint64_t bytes);

/* Ends the file.  The builder is then ready for the next one. */
struct built file_builder_finish(struct file_builder *f);

/* Releases what it holds. */
void file_builder_free(struct file_builder *f);
