#include "role/worker/partial.h"

#include "role/worker/node.h"

#define USUAL_BLOCK_BYTES (UINT64_C(256) << 10)
#define COUNT_MAX_BYTES   (UINT64_C(1) << 30) /* beyond this, one report makes no difference */

bool partial_wants_dag(const struct task *t)
{
	return t->copy.mode == PIN_RECURSIVE && !t->root.fetching;
}

uint64_t partial_walked(const struct task *t)
{
	if (t->fetch.seen.bytes > 0)
		return t->fetch.seen.bytes;
	return t->fetch.seen.nodes *
	       (t->partial.block_bytes ? t->partial.block_bytes : USUAL_BLOCK_BYTES);
}

bool partial_is_growing(const struct task *t)
{
	if (t->step != TASK_FETCHING || t->fetch.limit != FETCH_LIMIT_NONE ||
	    t->fetch.seen.nodes == 0)
		return false;
	if (t->copy.attempts == 0)
		return true;
	return t->fetch.seen.nodes > t->furthest.nodes &&
	       partial_walked(t) > t->partial.facts.bytes;
}

static bool has_blocks(struct copy_partial facts)
{
	return facts.state == PARTIAL_KEPT || facts.state == PARTIAL_UNPROTECTED ||
	       facts.state == PARTIAL_OVERSIZED;
}

struct copy_partial partial_facts(const struct node *node, const struct task *t)
{
	struct copy_partial facts = t->partial.facts;
	const bool exceeds_node = node->capacity_bytes > 0 && facts.min_size > node->capacity_bytes;

	if (!has_blocks(facts))
		return facts;
	if (facts.limit == FETCH_LIMIT_QUOTA || (exceeds_node && facts.limit == FETCH_LIMIT_ROOM))
		facts.state = PARTIAL_OVERSIZED;
	else
		facts.state = protect_is_possible(node, t) ? PARTIAL_KEPT : PARTIAL_UNPROTECTED;
	return facts;
}

void partial_measured(const struct node *node, struct task *t)
{
	const uint64_t grown =
		node->used_bytes > t->used_before ? node->used_bytes - t->used_before : 0;

	/* The repository has lost blocks of earlier attempts, so they need room again. */
	if (node->used_at >= t->started_at && t->partial.facts.bytes > node->used_bytes)
		t->partial.facts.bytes = node->used_bytes;
	if (has_blocks(t->partial.facts)) /* those of earlier attempts would seem to be shared */
		return;
	if (t->fetch.seen_at <= node->used_at &&
	    t->fetch.seen.bytes > grown + t->partial.shared_bytes)
		t->partial.shared_bytes = t->fetch.seen.bytes - grown;
}

static void note_blocks(struct copy_partial *facts, uint64_t bytes)
{
	if (facts->state != PARTIAL_UNDECODABLE)
		facts->state = PARTIAL_KEPT;
	if (bytes > facts->bytes)
		facts->bytes = bytes;
	if (bytes > facts->min_size)
		facts->min_size = bytes;
}

bool partial_report_unprotected(struct node *node, struct task *t, struct err *err)
{
	if (t->copy.attempts > 0 || !partial_is_growing(t) || protect_is_possible(node, t))
		return true;
	note_blocks(&t->partial.facts, t->fetch.seen.bytes);
	return node_report(node, t, COPY_PINNING, err);
}

void partial_fetched(struct task *t, const struct kubo_done *done)
{
	struct copy_partial *facts = &t->partial.facts;
	const bool is_cancelled = done->outcome == KUBO_CANCELED;
	/* Kubo hides the cause when it cannot store a block below the root. */
	const bool may_lack_space =
		done->outcome == KUBO_DISK_FULL || done->outcome == KUBO_UNKNOWN;

	if (!partial_wants_dag(t) || t->fetch.limit != FETCH_LIMIT_NONE)
		return;
	t->fetch.was_interrupted = is_cancelled && !t->fetch.is_stopped && partial_is_growing(t);
	if (t->fetch.is_stopped || may_lack_space)
		t->partial.needs_count =
			done->progress.bytes < COUNT_MAX_BYTES && cid_codec(&t->cid) != CODEC_RAW;

	if (done->progress.nodes > 0)
		note_blocks(facts, done->progress.bytes);
	else if (facts->state == PARTIAL_UNKNOWN && (done->outcome == KUBO_STALLED || t->patient))
		facts->state = PARTIAL_NONE;
}

void partial_counted(struct task *t, const struct kubo_done *done)
{
	t->partial.needs_count = false;
	t->partial.is_whole = done->outcome == KUBO_OK;
	if (done->size_bytes > 0)
		note_blocks(&t->partial.facts, done->size_bytes);
	if (t->fetch.seen.nodes > 0)
		t->partial.block_bytes = done->size_bytes / t->fetch.seen.nodes + 1;
}

void partial_collected(struct task *t)
{
	struct copy_partial *facts = &t->partial.facts;

	if (has_blocks(*facts))
		facts->state = PARTIAL_COLLECTED;
	if (t->partial.shared_bytes < facts->bytes)
		facts->bytes = t->partial.shared_bytes;
	t->partial.shared_bytes = 0;
}
