#include "role/worker/partial.h"

#include "base/size_text.h"

#define USUAL_BLOCK_BYTES (UINT64_C(256) << 10)
#define COUNT_MAX_BYTES   (UINT64_C(1) << 30) /* beyond this, one report makes no difference */

bool partial_wants_dag(const struct task *t)
{
	return t->copy.mode == PIN_RECURSIVE && !t->fetch.is_for_root;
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
	return t->fetch.seen.nodes > t->partial.furthest.nodes &&
	       partial_walked(t) > t->partial.facts.bytes;
}

bool partial_may_be_protected(const struct task *t, const struct task_view *v)
{
	const uint64_t codec = cid_codec(&t->cid);

	if (codec != CODEC_DAG_PB && codec != CODEC_RAW)
		return false;
	return v->has_mfs && !t->partial.mfs_refused;
}

static bool has_blocks(struct copy_partial facts)
{
	return facts.state == PARTIAL_KEPT || facts.state == PARTIAL_UNPROTECTED ||
	       facts.state == PARTIAL_OVERSIZED;
}

struct copy_partial partial_facts(const struct task *t, const struct task_view *v)
{
	struct copy_partial facts = t->partial.facts;
	const bool exceeds_node = v->capacity_bytes > 0 && facts.min_size > v->capacity_bytes;

	if (!has_blocks(facts))
		return facts;
	if (facts.limit == FETCH_LIMIT_QUOTA || (exceeds_node && facts.limit == FETCH_LIMIT_ROOM))
		facts.state = PARTIAL_OVERSIZED;
	else
		facts.state = partial_may_be_protected(t, v) ? PARTIAL_KEPT : PARTIAL_UNPROTECTED;
	return facts;
}

const char *partial_limit_text(const struct task *t, struct arena *mem)
{
	const uint64_t size = t->partial.facts.min_size;

	if (size == 0 && t->fetch.limit == FETCH_LIMIT_QUOTA)
		return "not fetched: the owner's other pins that exceed its quota already take a "
		       "tenth of the node";
	if (size == 0 || !partial_wants_dag(t))
		return "not fetched: the node has reached its Datastore.StorageMax";
	return arena_printf(mem, "fetch stopped: the content has at least %s, %s",
			    size_text((double)size, mem),
			    t->fetch.limit == FETCH_LIMIT_QUOTA
				    ? "which exceeds the storage quota"
				    : "and the node has no room for it");
}

struct task_partial partial_with_blocks(struct task_partial p, uint64_t bytes)
{
	if (p.facts.state != PARTIAL_UNDECODABLE)
		p.facts.state = PARTIAL_KEPT;
	if (bytes > p.facts.bytes)
		p.facts.bytes = bytes;
	if (bytes > p.facts.min_size)
		p.facts.min_size = bytes;
	return p;
}

static uint64_t growth(const struct task *t, const struct task_view *v)
{
	return v->used_bytes > t->call.used_before ? v->used_bytes - t->call.used_before : 0;
}

struct task_partial partial_measured(const struct task *t, const struct task_view *v)
{
	struct task_partial p = t->partial;

	/* The repository has lost blocks of earlier attempts, so they need room again. */
	if (v->used_at >= t->call.started_at && p.facts.bytes > v->used_bytes)
		p.facts.bytes = v->used_bytes;
	if (has_blocks(p.facts)) /* those of earlier attempts would seem to be shared */
		return p;
	if (t->fetch.seen_at <= v->used_at && t->fetch.seen.bytes > growth(t, v) + p.shared_bytes)
		p.shared_bytes = t->fetch.seen.bytes - growth(t, v);
	return p;
}

/* The walk also counts blocks that were there.  The node's growth is the better bound, if it was
 * measured after the last block came. */
static uint64_t left_by(const struct task *t, uint64_t walked, const struct task_view *v)
{
	const uint64_t by_growth = t->partial.left_bytes + growth(t, v);

	return v->used_at > t->call.grown_at && by_growth < walked ? by_growth : walked;
}

struct task_partial partial_fetched(const struct task *t, const struct kubo_done *done,
				    const struct task_view *v)
{
	struct task_partial p = t->partial;
	/* Kubo hides the cause when it cannot store a block below the root. */
	const bool may_lack_space =
		done->outcome == KUBO_DISK_FULL || done->outcome == KUBO_UNKNOWN;

	if (done->progress.nodes > p.furthest.nodes) {
		p.furthest = done->progress;
		p.left_bytes = done->outcome == KUBO_OK ? 0 : left_by(t, done->progress.bytes, v);
	}
	if (!partial_wants_dag(t) || t->fetch.limit != FETCH_LIMIT_NONE)
		return p;
	if (t->fetch.is_stopped || may_lack_space)
		p.needs_count =
			done->progress.bytes < COUNT_MAX_BYTES && cid_codec(&t->cid) != CODEC_RAW;
	if (done->progress.nodes > 0)
		return partial_with_blocks(p, done->progress.bytes);
	if (p.facts.state == PARTIAL_UNKNOWN &&
	    (done->outcome == KUBO_STALLED || t->call.is_patient))
		p.facts.state = PARTIAL_NONE;
	return p;
}

struct task_partial partial_counted(const struct task *t, const struct kubo_done *done)
{
	struct task_partial p = t->partial;

	p.needs_count = false;
	if (t->fetch.seen.nodes > 0)
		p.block_bytes = done->size_bytes / t->fetch.seen.nodes + 1;
	return done->size_bytes > 0 ? partial_with_blocks(p, done->size_bytes) : p;
}

struct task_partial partial_collected(struct task_partial p, bool is_undecodable)
{
	if (is_undecodable)
		p.facts.state = PARTIAL_UNDECODABLE;
	if (has_blocks(p.facts))
		p.facts.state = PARTIAL_COLLECTED;
	if (p.shared_bytes < p.facts.bytes)
		p.facts.bytes = p.shared_bytes;
	p.shared_bytes = 0;
	return p;
}
