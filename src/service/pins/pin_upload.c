#include "service/pins/pin_upload.h"

#include "service/pins/pin_verb.h"

/* A pin that is measured between the recount and the read of the usage counts twice in that read. */
#define READS_BEFORE_REFUSAL 3

static bool read_quota(struct upload_claim *claim, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_pin *replaced = NULL;
	struct pins_result unused;
	struct verb_call v;

	byte_claim_recount(claim->pins->pending_bytes, &claim->bytes);
	if (!verb_begin(&v, claim->pins, claim->call, &unused, 1, mem, err))
		return false;
	if (claim->replaced &&
	    !store_find(v.gate.store, claim->call->owner, *claim->replaced, mem, &replaced, err))
		return false;
	return gate_bytes_left(&v.gate, replaced, &claim->bytes.quota, err);
}

bool upload_claim_open(struct upload_claim *claim, struct slice key, struct err *err)
{
	byte_claim_open(claim->pins->pending_bytes, &claim->bytes, claim->call->owner, key);
	return read_quota(claim, err);
}

bool upload_claim_raise(struct upload_claim *claim, uint64_t bytes, bool is_final,
			struct claim_room *out, struct err *err)
{
	struct pins *pins = claim->pins;

	*out = byte_claim_raise(pins->pending_bytes, &claim->bytes, bytes, is_final);
	for (unsigned reads = 0; !out->fits && reads < READS_BEFORE_REFUSAL; reads++) {
		if (!pending_bytes_refresh(pins->pending_bytes, pins->options.store,
					   claim->call->owner, err) ||
		    !read_quota(claim, err))
			return false;
		*out = byte_claim_raise(pins->pending_bytes, &claim->bytes, bytes, is_final);
	}
	return true;
}

void upload_claim_spend(struct upload_claim *claim, struct ulid pin, uint64_t bytes)
{
	byte_claim_spend(claim->pins->pending_bytes, &claim->bytes, pin, bytes);
}

void upload_claim_close(struct upload_claim *claim)
{
	if (upload_claim_is_open(claim))
		byte_claim_close(claim->pins->pending_bytes, &claim->bytes);
}

bool pins_discard_upload(struct pins *pins, struct slice owner, struct slice cid,
			 struct slice_list nodes, struct arena *mem, struct err *err)
{
	const struct pins_call call = { .owner = owner };
	struct pins_result result;
	struct verb_call v;
	uint64_t mark;
	bool ok;

	if (!verb_begin(&v, pins, &call, &result, 1, mem, err))
		return false;
	v.entries->item.verb = VERB_DISCARD;
	v.entries->item.cid = cid;
	v.entries->item.ask.allocations = nodes;
	ok = verb_new_id(&v, v.entries, err) && verb_change(&v, err);
	if (!verb_finish(&v, ok, &mark, err))
		return false;
	return result.outcome == PINS_DONE || err_set(err, ERR_INVALID, "%s", result.why);
}
