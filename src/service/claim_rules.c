#include "service/claim_rules.h"

#define EPOCH_TAG_MASK UINT64_C(0xffffffff)

/* The low half of a token's random number shows in which epoch it was issued. */
static uint64_t epoch_tag(uint64_t epoch)
{
	return (epoch ^ epoch >> 32) & EPOCH_TAG_MASK;
}

/* Every writer counts on from what the node has, so a fork's token is never below one that the node is known to have had. */
static bool has_unknown_token(const struct claim_tokens *tokens, const struct claim_record *record)
{
	for (const struct claim_token *t = tokens->at; t < tokens->at + tokens->n; t++) {
		const bool is_issued =
			claim_token_eq(t, &record->seen) || claim_tokens_have(&record->issued, t);

		if (!is_issued && t->counter >= record->seen.counter)
			return true;
	}
	return false;
}

/* How much longer the newest token must stand still. */
static int64_t time_to_watch(const struct claim_sight *sight, bool is_restored, bool is_unknown)
{
	const struct claim_token *newest = &sight->tokens.at[0];
	const int64_t intervals = is_restored ? CLAIM_RESTORE_INTERVALS : CLAIM_CRASH_INTERVALS;
	const bool has_advanced = newest->counter >= sight->first_counter + 2;

	if (sight->tokens.n == 0)
		return 0;
	if (!is_unknown && sight->is_holder)
		return 0;
	/* Another worker of this very store advances it.  One new token could have been issued before a fork. */
	if (!is_unknown && has_advanced)
		return 0;
	/* A rival that was seen running may only be restarting. */
	if (has_advanced && newest->interval_us == 0)
		return intervals * sight->interval_us - sight->still_us;
	return intervals * newest->interval_us - sight->still_us;
}

static void take_over(const struct claim_tokens *tokens, struct claim_record *record)
{
	for (size_t i = 0; i < tokens->n; i++)
		claim_tokens_add(&record->issued, tokens->at[i]);
}

/* Each attempt gets a token of its own, so that a token on a node is never older than the write that brought it. */
static struct claim_token issue(const struct claim_sight *sight, struct claim_record *record)
{
	const uint64_t random = (sight->random & ~EPOCH_TAG_MASK) | epoch_tag(record->epoch);
	const struct claim_token next = { .counter = record->seen.counter + 1,
					  .random = random,
					  .interval_us = sight->interval_us };

	claim_tokens_add(&record->issued, next);
	return next;
}

bool claim_judge(const struct claim_sight *sight, const struct holds *holds,
		 struct claim_record *record, struct claim_answer *out)
{
	const struct claim_token newest =
		sight->tokens.n > 0 ? sight->tokens.at[0] : (struct claim_token){ 0 };
	const bool is_unknown = has_unknown_token(&sight->tokens, record);
	const bool is_restored = record->epoch != holds->epoch;
	/* An image from between a resume and the takeover must not take over its own future. */
	const bool is_of_this_epoch = (newest.random & EPOCH_TAG_MASK) == epoch_tag(holds->epoch);
	const bool went_back = newest.counter < record->seen.counter;
	const int64_t wait_us = time_to_watch(sight, is_restored, is_unknown);

	*out = (struct claim_answer){ .verdict = CLAIM_UNKNOWN };
	if (holds->restored_at > 0) {
		out->verdict = CLAIM_RESTORING;
		return false;
	}
	if (is_unknown && (!is_restored || is_of_this_epoch)) {
		out->verdict = CLAIM_FORKED;
		return false;
	}
	if (wait_us > 0) {
		*out = (struct claim_answer){ .verdict = CLAIM_WATCHING,
					      .wait_us = wait_us,
					      .is_contested = is_unknown };
		return false;
	}
	if (!sight->is_listed && (!sight->is_holder || is_unknown || went_back))
		return false;
	*out = (struct claim_answer){ .verdict = CLAIM_HELD, .went_back = went_back };
	record->epoch = holds->epoch;
	if (is_unknown)
		take_over(&sight->tokens, record);
	if (!went_back)
		record->seen = newest;
	if (sight->wants_token)
		out->next = issue(sight, record);
	return is_restored || sight->wants_token;
}
