/* node_claims.h -- judges the claims on a node against the store, by the rules of claim_rules.h. */
#pragma once

#include "service/claim_rules.h"
#include "service/documents.h"

/* A token in the answer is durable.  Instead of CLAIM_FORKED, it starts restore mode and answers CLAIM_RESTORING. */
bool node_claims_judge(const struct documents *docs, uint32_t peer_no,
		       const struct claim_sight *sight, struct claim_answer *out,
		       struct err *err) MUST_CHECK;
