/*
 * hash_trust.h -- whether a node checks each block that it reads, so that the walk of a pin/add counts as a read-back.
 *
 * Kubo shows Datastore.HashOnRead from its file, and applies it when it starts.  So the worker reads the setting with each
 * heartbeat, and stores `unhashed_at`, a time at which the daemon ran without it.  Only a daemon that has started later is trusted.
 *
 * Internal to role/worker/.
 */
#pragma once

#include "kubo/kubo.h"

#define UNHASHED_AT_UNKNOWN 1

struct hash_trust {
	bool is_set;
	int64_t asked_at;     /* mono; for `is_set` */
	uint64_t op;          /* of the heartbeat */
	bool op_follows_set;  /* the setting was on when the process was asked for */
	int64_t paused_until; /* mono; the node does not allow one of the calls */
};

/* The next `unhashed_at`, from the setting and the process that was seen after it; 0: the node is trusted.  Pure. */
int64_t hash_trust_next(int64_t unhashed_at, bool is_set, struct kubo_process process);

struct node;

/* Asks for the setting, after a heartbeat. */
bool hash_trust_ask(struct node *node, struct err *err) MUST_CHECK;

/* Keeps the reading fresh while uploads run, so that their tasks need not ask. */
bool hash_trust_step(struct node *node, struct err *err) MUST_CHECK;

/* Takes the end of a KUBO_HASH_ON_READ or KUBO_PROCESS, also that of a task. */
bool hash_trust_done(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;

enum hash_verdict {
	HASHES_UNCHECKED,
	HASHES_CHECKED,
	HASHES_ASK_AGAIN /* the node may have restarted */
};

/* What a walk that has just ended is worth. */
enum hash_verdict hash_trust_verdict(const struct node *node);
