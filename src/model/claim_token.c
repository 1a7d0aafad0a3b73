#include "model/claim_token.h"

#include <assert.h>
#include <endian.h>

#define HEADER_BYTES 4 /* version, codec, identity hash and length */
#define LABEL        "pinfold claim "
#define NUMBERS      3
#define INLINE_MAX   127 /* so that the length is one byte */

bool claim_token_is_valid(const struct claim_token *token)
{
	if (token->counter == 0 || token->counter > CLAIM_COUNTER_MAX || token->random > INT64_MAX)
		return false;
	return token->interval_us >= 0 && token->interval_us <= CLAIM_INTERVAL_MAX_US;
}

struct cid claim_token_cid(const char *store_id, const struct claim_token *token)
{
	const uint64_t numbers[NUMBERS] = { htobe64(token->counter), htobe64(token->random),
					    htobe64((uint64_t)token->interval_us) };
	const size_t len = strlen(LABEL) + strlen(store_id) + sizeof(numbers);
	struct cid cid = { .len = (uint8_t)(HEADER_BYTES + len),
			   .bytes = { 1, CODEC_RAW, 0, (uint8_t)len } };
	uint8_t *at = cid.bytes + HEADER_BYTES;

	assert(len <= INLINE_MAX);
	at = mempcpy(at, LABEL, strlen(LABEL));
	at = mempcpy(at, store_id, strlen(store_id));
	memcpy(at, numbers, sizeof(numbers));
	return cid;
}

bool claim_token_parse(const char *store_id, const struct cid *cid, struct claim_token *out)
{
	uint64_t numbers[NUMBERS];
	struct cid expected;

	if (cid->len < sizeof(numbers))
		return false;
	memcpy(numbers, cid->bytes + cid->len - sizeof(numbers), sizeof(numbers));
	*out = (struct claim_token){ .counter = be64toh(numbers[0]),
				     .random = be64toh(numbers[1]),
				     .interval_us = (int64_t)be64toh(numbers[2]) };
	expected = claim_token_cid(store_id, out);
	return cid_eq(cid, &expected) && claim_token_is_valid(out);
}

bool claim_tokens_have(const struct claim_tokens *tokens, const struct claim_token *token)
{
	for (size_t i = 0; i < tokens->n; i++)
		if (claim_token_eq(&tokens->at[i], token))
			return true;
	return false;
}

void claim_tokens_add(struct claim_tokens *tokens, struct claim_token token)
{
	size_t at = 0;

	if (claim_tokens_have(tokens, &token))
		return;
	while (at < tokens->n && tokens->at[at].counter > token.counter)
		at++;
	if (at == CLAIM_TOKENS_MAX)
		return;
	tokens->n += tokens->n < CLAIM_TOKENS_MAX;
	memmove(tokens->at + at + 1, tokens->at + at, (tokens->n - 1 - at) * sizeof(token));
	tokens->at[at] = token;
}
