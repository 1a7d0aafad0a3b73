/* The inline CIDs in which Pinfold keeps facts on a node. */
#include "fuzz_target.h"

#include "model/claim_token.h"
#include "model/root_block.h"

#define STORE "0123456789abcdef0123456789"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct claim_token token;
	struct cid cid, again, holder;

	if (!cid_decode(SLICE_OF(data, size), &cid, &(struct err){ 0 }))
		return 0;
	if (claim_token_parse(STORE, &cid, &token)) {
		again = claim_token_cid(STORE, &token);
		assert(claim_token_is_valid(&token) && cid_eq(&cid, &again));
	}
	if (root_block_held(SLICE_LIT(STORE), &cid, &again))
		assert(again.len < cid.len);
	if (root_block_holder(SLICE_LIT(STORE), &cid, &holder))
		assert(root_block_held(SLICE_LIT(STORE), &holder, &again) && cid_eq(&cid, &again));
	return 0;
}
