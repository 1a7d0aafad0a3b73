/*
 * holders.h -- pins of our own for content that somebody else has pinned.
 *
 * Kubo keeps one pin of a CID, and its maker can remove it at any time.  An adopted recursive copy therefore gets a holder: a
 * recursive pin of root_block_holder(), named "pinfold/<store id> holder".  If the adopted pin goes, the blocks stay, and the
 * copy is repaired from them.  A holder stays until its copy is removed or becomes direct.  machine_hold.c pins and unpins it.
 *
 * A node that no operator has named is somebody's personal one, where `ipfs add` and `ipfs pin rm` may replace and remove our
 * pin at any time.  There each recursive copy gets a holder.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "role/worker/store_ids.h"

struct node;
struct peer_pin;

struct holders {
	struct store_ids
		stores; /* whose holders the node may have; until the first check, only ours */
	struct store_ids listed; /* the same, since the running inventory check began */
	unsigned first_bucket;   /* where the next check starts to add missing holders */
	unsigned bucket;         /* of the last row that the running one has looked at */
	int64_t budget;
};

/* The node has a holder of that store, or may have one. */
void holders_note(struct holders *holders, struct slice store_id);

/* An inventory check begins, has listed `n_pins`, and has completed. */
void holders_begin_check(struct holders *holders);
void holders_begin_rows(struct holders *holders, size_t n_pins);
void holders_end_check(struct holders *holders);

/* The check has met a pinned copy that needs a holder and has none.  Gives it a task, as far as its budget goes. */
bool holders_add_missing(struct node *node, const struct peer_pin *row, struct arena *mem,
			 struct err *err) MUST_CHECK;
