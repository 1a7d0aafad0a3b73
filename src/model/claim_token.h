/*
 * claim_token.h -- the token by which a node shows which store drives it (rule R25).  Pure.
 *
 * A claim is a direct pin of an inline block that holds the store's id and a token.  The CID is the whole block, so a
 * listing of the node's pins shows the token, and an old token leaves no garbage.
 */
#pragma once

#include "base/clock.h"
#include "model/cid.h"

#define CLAIM_COUNTER_MAX     (UINT64_C(1) << 53)
#define CLAIM_INTERVAL_MAX_US US_PER_H
#define CLAIM_TOKENS_MAX      8 /* that are read from one node */

struct claim_token {
	uint64_t counter; /* from 1; it is above that of every token that its writer has seen */
	uint64_t random;  /* up to INT64_MAX */
	int64_t interval_us; /* after which its writer replaces it; 0: the writer has stopped cleanly */
};

/* Whether each member is within its range. */
bool claim_token_is_valid(const struct claim_token *token);

static inline bool claim_token_eq(const struct claim_token *a, const struct claim_token *b)
{
	return a->counter == b->counter && a->random == b->random &&
	       a->interval_us == b->interval_us;
}

/* The CID of a claim. */
struct cid claim_token_cid(const char *store_id, const struct claim_token *token);

/* False if the CID is no valid claim of that store. */
bool claim_token_parse(const char *store_id, const struct cid *cid, struct claim_token *out);

struct claim_tokens { /* the highest counter comes first */
	struct claim_token at[CLAIM_TOKENS_MAX];
	size_t n;
};

/* Inserts a token unless the list has it.  A full list drops its last token. */
void claim_tokens_add(struct claim_tokens *tokens, struct claim_token token);

/* Whether that very token is among them. */
bool claim_tokens_have(const struct claim_tokens *tokens, const struct claim_token *token);
