#include "service/scrub_state.h"

#include <assert.h>
#include <inttypes.h>

static_assert(SCRUB_BUCKETS == PEER_PIN_BUCKETS, "a scrub walks the buckets of a node's copies");

struct slice scrub_state_text(const struct scrub_state *state, struct arena *mem)
{
	CLEANUP(json_decref) json_t *body = scrub_state_encode(state);

	return documents_encode(body, mem);
}

bool scrub_state_parse(struct slice text, struct scrub_state *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)text.ptr, text.len, 0, NULL);

	return scrub_state_decode(body, out, err);
}

int64_t scrub_state_checked_at(const struct scrub_state *state, uint32_t bucket,
			       const struct copy *copy)
{
	const int64_t at = state->passed_at[(uint64_t)bucket * SCRUB_SEGMENTS >> BUCKET_BITS];

	return copy->desired && copy_settled(copy) && copy->observed_at <= at ? at : 0;
}

static struct doc_name name_of(uint32_t peer_no, struct arena *mem)
{
	return (struct doc_name){ DOCUMENT_SCRUB, slice_str(arena_printf(mem, "%" PRIu32, peer_no)),
				  SLICE_LIT("position") };
}

bool scrub_state_load(const struct documents *docs, uint32_t peer_no, struct scrub_state *out,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, name_of(peer_no, mem), &body, err))
		return false;
	if (!body || !scrub_state_decode(body, out, &(struct err){ 0 }))
		*out = (struct scrub_state){ 0 };
	return true;
}

bool scrub_state_save(const struct documents *docs, uint32_t peer_no,
		      const struct scrub_state *state, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = scrub_state_encode(state);

	return documents_put(docs, name_of(peer_no, mem), body, 0, err);
}
