/*
 * claim.h -- keeps the store's claim on a node, and checks it before unpins and collections (rule R25).
 *
 *	ask for the expected token, or list all -> the server's verdict -> pin the next token -> unpin the older ones
 *
 * Such a round runs once in each interval, and whenever unpins or a collection wait for one.  Nothing else waits for it.
 * service/claim_rules.h has the verdicts.
 */
#pragma once

#include "kubo/kubo.h"
#include "service/claim_rules.h"

struct node;

enum claim_phase { CLAIM_IDLE, CLAIM_ASKING, CLAIM_LISTING, CLAIM_PINNING, CLAIM_UNPINNING };

struct claim {
	enum claim_phase phase;
	uint64_t op;
	struct claim_tokens seen;    /* on the node */
	struct claim_tokens listing; /* so far */
	struct claim_token next;     /* that is being pinned */
	bool must_list;              /* the node may have tokens that are not in `seen` */
	bool is_watched;             /* the next two members are set */
	int64_t still_since;         /* mono; when the newest token was first seen */
	uint64_t first_counter;
	enum claim_verdict verdict; /* the last one */
	bool is_contested;          /* it is watched, and a copy of the store keeps advancing it */
	bool has_written;           /* the node has taken or refused a token of this holder */
	bool is_releasing;          /* the worker stops */
	bool is_behind;             /* the node has lost a token, and has taken no new one yet */
	int64_t round_at, write_at; /* mono */
	bool is_wanted;             /* unpins or a collection wait for a round */
	bool has_ended;             /* a round has, in this step */
	bool has_failed;            /* the last one */
	bool has_run;               /* any */
};

enum claim_result {
	CLAIM_PENDING, /* ask again in the next step */
	CLAIM_GRANTED,
	CLAIM_DEFERRED, /* not yet, or the claim cannot be read */
	CLAIM_REFUSED,  /* not before an operator acts; claim_refusal() says why */
};

/* Whether the node's pins and blocks may be removed now.  Each result but the first is that of a round that has just ended. */
enum claim_result claim_check(struct node *node);

/* Whether the last round gave CLAIM_DEFERRED.  The next one comes by itself. */
bool claim_is_awaited(const struct node *node);

/* The reason for CLAIM_REFUSED. */
const char *claim_refusal(const struct node *node);

/* Begins a round if one is due or wanted, and lowers *due_us.  It follows all calls of claim_check() in a step. */
bool claim_step(struct node *node, int64_t *due_us, struct err *err) MUST_CHECK;

/* Its call has ended, or has given a part of its listing. */
bool claim_done(struct node *node, const struct kubo_done *done, struct err *err) MUST_CHECK;

/* The node was away, so nobody could advance its claim meanwhile. */
void claim_restart_watch(struct node *node);

/* For a worker that stops: goes on to leave a token that says so.  False when nothing is left to do. */
bool claim_release(struct node *node);

/* The node leaves the installation: removes its token, without waiting for the outcome. */
void claim_abandon(struct node *node);
