/*
 * sharing.h -- makes sure before a collection that no other node uses the node's block store (rule R23).
 *
 *	list the other nodes -> write a new block -> ask them for it -> on a hit, the same with a second block
 *
 * A silent node, an unreachable store and a node that cannot write hold no collection up, because a full disk needs one.
 * What `node check` has found (nodes/sharers.h) comes with the list, and counts also while that other node is silent.
 */
#pragma once

#include "bus/bus.h"
#include "kubo/kubo.h"
#include "role/coordinator/cluster.h"

enum sharing_phase { SHARING_DONE, SHARING_LISTING, SHARING_WRITING, SHARING_ASKING };

struct sharing {
	enum sharing_phase phase;
	uint32_t sharer; /* the result: a node with the same block store; 0: none is known */
	uint32_t peers[SHARERS_ASKED_MAX]; /* that are still to answer */
	size_t n_peers;
	uint32_t suspects[SHARERS_MAX]; /* that have the block */
	size_t n_suspects;
	unsigned n_blocks; /* that were written */
	uint64_t nonce;    /* of the last block, and the token of its queries */
	uint64_t op;
	int64_t give_up_at; /* mono */
};

struct node;

/* Starts the search.  Its result is ready when the phase is SHARING_DONE again. */
void sharing_begin(struct node *node);

/* Takes the reply to a report that has asked for the other peers. */
void sharing_take_peers(struct node *node, const struct peer_reply *reply);

/* Its write has ended. */
bool sharing_written(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;

/* Takes a reply of another worker, if it is for this search. */
void sharing_take_reply(struct node *node, const struct bus_msg *msg);

/* Goes on, and lowers *due_us. */
bool sharing_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;
