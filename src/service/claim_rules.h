/*
 * claim_rules.h -- decides from the claims on a node whether this store drives it (rule R25).  Pure.
 *
 * A store records each token before its worker pins it.  So a token that the store does not know was written by a copy or
 * a later state of the store.  node_claims.h applies the decision to the store.
 */
#pragma once

#include "records/claim_record.h"
#include "service/holds.h"

/* In intervals of the token's writer: how long a token must stand still after a crash, and after a restore. */
#define CLAIM_CRASH_INTERVALS   2
#define CLAIM_RESTORE_INTERVALS 3

struct claim_sight { /* of a worker */
	struct claim_tokens tokens;
	bool is_listed; /* these are all; otherwise it has only asked for the newest that it knows */
	bool is_holder;         /* its previous verdict was CLAIM_HELD */
	int64_t still_us;       /* for how long it has seen the newest token on the running node */
	uint64_t first_counter; /* of the newest token when it began to watch */
	bool wants_token;
	uint64_t random; /* for that token, as is the interval */
	int64_t interval_us;
};

enum claim_verdict {
	CLAIM_UNKNOWN,   /* the worker must list the claims, and ask again */
	CLAIM_HELD,      /* it may unpin and collect */
	CLAIM_WATCHING,  /* somebody else may still drive the node */
	CLAIM_RESTORING, /* the store is in restore mode */
	CLAIM_FORKED,    /* the store must enter restore mode */
	CLAIM_VERDICTS
};

struct claim_answer {
	enum claim_verdict verdict;
	int64_t wait_us;         /* for CLAIM_WATCHING: if the token stands still */
	bool is_contested;       /* for CLAIM_WATCHING: the store has not issued the token */
	bool went_back;          /* for CLAIM_HELD: the node has lost a token that it had */
	struct claim_token next; /* for CLAIM_HELD: to be pinned; zero: none */
};

/* Judges a sight.  Returns true if it has changed *record, which must then be stored before the answer is given. */
bool claim_judge(const struct claim_sight *sight, const struct holds *holds,
		 struct claim_record *record, struct claim_answer *out);
