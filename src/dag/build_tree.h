/*
 * build_tree.h -- collects the entries of a directory tree, and builds its directories in the end.  Pure.
 *
 * Entries may come in any order, so all names stay in memory.
 */
#pragma once

#include "base/cleanup.h"
#include "dag/build.h"

#define BUILD_TREE_BYTES_MAX ((size_t)512 << 20) /* about 2 million entries */
#define BUILD_TREE_DEPTH_MAX 2048

struct tree_builder;

/* `builder` outlives it. */
struct tree_builder *tree_builder_new(struct builder *builder);
void tree_builder_free(struct tree_builder *t); /* NULL is fine */
DEFINE_CLEANUP(struct tree_builder, tree_builder_free)

/* Adds a file or link, or a directory if `file` is NULL, and the directories above it.  `path` is like "a/b", without an empty
 * segment.  ERR_INVALID if the path is taken, unless both are directories, and above the limits. */
bool tree_builder_add(struct tree_builder *t, struct slice path, const struct built *file,
		      struct err *err) MUST_CHECK;

/* Takes a finished file or directory. */
typedef void built_entry_fn(void *ctx, struct slice path, const struct built *built);

/* Calls `each`, which may be NULL, for every directory after those in it.  Its paths start with `root_name`. */
bool tree_builder_finish(struct tree_builder *t, struct slice root_name, built_entry_fn *each,
			 void *ctx, struct built *out, struct err *err) MUST_CHECK;
