/*
 * fetch_tree.h -- saves a file or a directory from one CAR of format=walk, and checks each block.
 *
 * After a cut it asks for the rest, from the block that it wants next.  Where an earlier run has left
 * files, it asks only for the single blocks that it needs to check them.
 */
#pragma once

#include "cli/pin_content.h"
#include "model/cid.h"

enum fetch_result {
	FETCH_SAVED, /* perhaps without the entries that `left_out` counts */
	FETCH_FAILED,
};

/* Saves `root`, which is at `path`, as `dest`.  *code is the exit code, after it has printed any error. */
enum fetch_result fetch_tree(struct saving *s, const char *path, const struct cid *root,
			     const char *dest, enum exit_code *code);
