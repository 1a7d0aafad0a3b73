#include "model/unfinished.h"

struct wording {
	const char *name, *note;
	bool is_at_risk;
};

static const struct wording states[] = {
	[PARTIAL_NONE] = { .name = "none" },
	[PARTIAL_KEPT] = {
		.name = "kept",
		.note = "What has arrived survives a garbage collection, unless the collection is forced or the node is nearly full.",
	},
	[PARTIAL_UNPROTECTED] = {
		.name = "unprotected",
		.note = "The blocks are unprotected: the next garbage collection deletes them.",
		.is_at_risk = true,
	},
	[PARTIAL_UNDECODABLE] = {
		.name = "undecodable",
		.note = "Kubo cannot decode one of the blocks, so a garbage collection deletes them all.",
		.is_at_risk = true,
	},
	[PARTIAL_OVERSIZED] = {
		.name = "oversized",
		.note = "The content is too large for the quota or the node, so the next garbage collection deletes its blocks.",
		.is_at_risk = true,
	},
	[PARTIAL_COLLECTED] = {
		.name = "collected",
		.note = "A garbage collection has deleted the blocks that had arrived.",
	},
};

static const struct wording limits[] = {
	[FETCH_LIMIT_ROOM] = {
		.name = "room",
		.note = "The fetch was stopped because the node has no room for the content. It resumes by itself when a node has enough room.",
	},
	[FETCH_LIMIT_QUOTA] = {
		.name = "quota",
		.note = "The fetch was stopped because the content exceeds the owner's quota. It resumes by itself when the quota is raised.",
	},
};

static const struct wording *state_of(struct copy_partial partial)
{
	return &states[partial.state < ARRAY_LEN(states) ? partial.state : PARTIAL_UNKNOWN];
}

static const struct wording *limit_of(struct copy_partial partial)
{
	return &limits[partial.limit < ARRAY_LEN(limits) ? partial.limit : FETCH_LIMIT_NONE];
}

const char *unfinished_state_name(struct copy_partial partial)
{
	return state_of(partial)->name;
}

const char *unfinished_limit_name(struct copy_partial partial)
{
	return limit_of(partial)->name;
}

/* Some versions of Kubo report no bytes, and count the root as soon as they ask for it. */
static bool was_found(struct copy_partial partial, struct fetch_sample sample)
{
	if (partial.state > PARTIAL_NONE || partial.limit != FETCH_LIMIT_NONE)
		return true;
	return sample.bytes > 0 || sample.blocks > 1;
}

static bool has_searched(const struct copy *copy, struct fetch_sample sample)
{
	if (sample.running_us >= UNFINISHED_SEARCH_US)
		return true;
	return copy->failure == FAILURE_STALLED && copy->partial.state == PARTIAL_NONE;
}

static void merge(struct copy_partial *into, struct copy_partial from)
{
	if (from.bytes > into->bytes ||
	    (from.bytes == into->bytes && into->state <= PARTIAL_NONE)) {
		into->bytes = from.bytes;
		into->state = from.state;
	}
	if (from.min_size > into->min_size)
		into->min_size = from.min_size;
	if (from.limit > into->limit)
		into->limit = from.limit;
}

struct unfinished_pin unfinished_of(const struct copy *copies, const struct fetch_sample *samples,
				    size_t n, struct copy_need need)
{
	struct unfinished_pin u = { 0 };
	bool found = false;

	for (size_t i = 0; i < n; i++) {
		const struct copy_use use = copy_use(&copies[i], need);
		struct copy_partial partial = copies[i].partial;

		if (use.serves || use.serves_damaged)
			return (struct unfinished_pin){ 0 };
		if (!use.serves_unfinished)
			continue;
		u.has_begun = true;
		u.has_failed |= copy_has_failed(&copies[i]);
		u.is_not_found |= has_searched(&copies[i], samples[i]);
		found |= was_found(partial, samples[i]);
		if (samples[i].bytes > partial.bytes)
			partial.bytes = samples[i].bytes;
		merge(&u.partial, partial);
	}
	u.is_not_found &= !found;
	return u;
}

size_t unfinished_notes(const struct unfinished_pin *u, const char *notes[UNFINISHED_NOTES_MAX])
{
	size_t n = 0;

	if (u->is_not_found)
		notes[n++] =
			"Not found on the network yet. Check the CID, and that a node with the "
			"content is online. Add that node as an origin, or upload the content.";
	if (u->partial.limit == FETCH_LIMIT_QUOTA && u->partial.min_size == 0)
		notes[n++] = "The fetch waits because other pins of this owner exceed its quota. "
			     "Remove those, or ask for a higher quota.";
	else if (limit_of(u->partial)->note)
		notes[n++] = limit_of(u->partial)->note;
	if (state_of(u->partial)->note)
		notes[n++] = state_of(u->partial)->note;
	return n;
}

const char *unfinished_risk(const struct copy *copy, bool node_is_nearly_full)
{
	const struct copy_partial partial = copy->partial;

	if (partial.state == PARTIAL_UNKNOWN && copy->failure == FAILURE_STALLED)
		return "The node's worker does not report that it protects any blocks that have "
		       "arrived.";
	if (partial.state == PARTIAL_KEPT && node_is_nearly_full)
		return "The node is nearly full, so a garbage collection may delete the blocks to "
		       "make room.";
	return state_of(partial)->is_at_risk ? state_of(partial)->note : NULL;
}
