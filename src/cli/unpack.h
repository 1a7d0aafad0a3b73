/*
 * unpack.h -- writes the steps of a walk (dag/walk.h) to disk.
 *
 * All goes into DEST.TAG.part, where TAG ends the root's CID, and that gets the name DEST in the end.  What
 * an earlier run has left there is kept if it matches its CID, so nothing records how far that run came.
 *
 * Everything is created relative to an open directory, under a name of one segment.  No link is followed,
 * so nothing in a DAG can lead outside the destination.
 */
#pragma once

#include "base/arena.h"
#include "dag/walk.h"

struct unpack {
	const char *dest, *part; /* paths */
	uint64_t files, bytes;   /* that are whole */

	/* Private. */
	const char *dest_name, *part_name;
	struct unpack_level {
		int fd;
		bool resumed;               /* it may have entries of an earlier run */
	} levels[WALK_DIRECTORIES_MAX + 1]; /* the destination's parent, and the open directories */
	size_t depth;
	int lock_fd, file_fd;
	uint64_t old_size; /* of the open file */
	bool dropping;     /* the open entry is left out */
	bool started;      /* something was created or found at `part` */
	struct buf scratch;
};

/* Fails if `dest` exists.  It must be closed also then. */
bool unpack_open(struct unpack *u, const char *dest, const struct cid *root, struct arena *mem,
		 struct err *err) MUST_CHECK;

/* In place of a walk, opens `part` as one file, which the caller closes. */
bool unpack_open_as_file(struct unpack *u, int *fd, struct err *err) MUST_CHECK;

/* Releases what it holds, and removes an empty `part`.  True if a later run can continue. */
bool unpack_close(struct unpack *u);

enum unpack_state {
	UNPACK_MISSING, /* nothing of it is on disk */
	UNPACK_UNSURE,  /* its block tells what is right of that which is there */
	UNPACK_WHOLE,   /* it is there, and counts as written */
};

/* Compares the disk with the block that a step wants. */
enum unpack_state unpack_compare(struct unpack *u, const struct walk_step *want);

/* Applies WALK_ENTER, WALK_DATA or WALK_LEAVE.  ERR_INVALID means that this file system cannot hold the
 * entry under its name; the walk may then abandon it and go on. */
bool unpack_apply(struct unpack *u, const struct walk_step *step, struct err *err) MUST_CHECK;

/* Removes what is there of an entry that is left out: the one that `step` wants or refuses, or else the
 * open one, which the walk must then abandon.  A directory keeps the whole entries of this run. */
bool unpack_drop(struct unpack *u, const struct walk_step *step, struct err *err) MUST_CHECK;

/* Gives the result its name, after the walk has ended. */
bool unpack_finish(struct unpack *u, struct err *err) MUST_CHECK;

/* Writes all bytes at the file's position.  It sets errno. */
bool write_fully(int fd, struct slice bytes);
