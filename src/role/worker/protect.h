/*
 * protect.h -- keeps the blocks of unfinished fetches through a garbage collection (rule R20).
 *
 * Kubo keeps the local blocks below an MFS entry, even if others are missing.  The entries exist only around a
 * collection, in /pinfold-<store id>.  That directory is removed before and after each collection, and whenever the
 * node comes up, which covers a crash.  MFS is never written during a collection, and gets no entry on a full
 * disk, where Kubo could not remove it again.
 */
#pragma once

#include "role/worker/task.h"
#include "role/worker/unfinished.h"

struct node;

struct protection {
	uint64_t op;                 /* the running call; 0: none */
	bool is_clearing;            /* that call removes the directory */
	bool is_clear;               /* the directory holds nothing from before this collection */
	int64_t clear_at;            /* mono; not before, unless a collection needs it */
	bool rm_refused, cp_refused; /* the commands are optional permissions */

	/* of one collection */
	struct unfinished *list; /* heap */
	size_t n, cap;
	size_t next;       /* the entries before it agree with their fates */
	bool is_listed;    /* the list is complete */
	struct cid sought; /* an undecodable block whose entries are looked for, or empty */
	bool is_sought_found;
	struct cid suspect; /* has failed the last run and is not read yet, or empty */
	bool is_suspect_corrupt;
	unsigned n_dropped;
	struct cid after;               /* the position in the node's open copies */
	char error[TASK_ERROR_MAX + 1]; /* not empty: why the collection cannot run now */
};

/* Whether the node can get MFS entries, as far as that is known. */
bool protect_has_mfs(const struct node *node);

/* Forgets the entries, and has their directory removed. */
void protect_reset(struct node *node);

/* Removes that directory when due.  While the node drains, it also makes the entries. */
bool protect_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;

/* Its call has ended. */
void protect_done(struct node *node, const struct kubo_done *done);

/* True when MFS has exactly the entries that are wanted. */
bool protect_is_ready(const struct node *node);

/* After a failed collection, deletes `block` if it is corrupt and no pin holds it.  Otherwise it drops the entries that may
 * have caused the failure, or looks for those that lead to the block, which may be NULL.  False: no entry can be the cause. */
bool protect_drop_undecodable(struct node *node, const char *block);

/* Drops the entries of at least so many bytes, as far as they may give way.  False: none may. */
bool protect_give_way(struct node *node, uint64_t bytes);

/* A collection has succeeded.  Reports the content that it has deleted. */
void protect_collected(struct node *node);
