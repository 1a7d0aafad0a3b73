#include "service/scrub_state.h"

#include <inttypes.h>

#include "model/time_text.h"

static json_t *encode(const struct scrub_state *s)
{
	json_t *passed = json_array();
	char after[CID_TEXT_MAX] = "";

	for (size_t i = 0; i < SCRUB_SEGMENTS; i++)
		json_array_append_new(passed, json_integer(s->passed_at[i]));
	if (s->after.len > 0)
		cid_text(&s->after, 0, after);
	return json_pack("{sI sb si ss sI so sb sb}", "started_at", (json_int_t)s->started_at,
			 "running", s->running, "bucket", (int)s->bucket, "after", after,
			 "segment_at", (json_int_t)s->segment_at, "passed_at", passed, "again",
			 s->again, "has_corrupt", s->has_corrupt);
}

static bool read_time(const json_t *value, int64_t *out)
{
	*out = json_integer_value(value);
	return json_is_integer(value) && *out >= 0 && *out < TIME_TEXT_END;
}

static bool decode(const json_t *body, struct scrub_state *out, struct err *err)
{
	const struct slice after = json_slice(json_object_get(body, "after"));
	struct scrub_state s = { .running = json_is_true(json_object_get(body, "running")),
				 .again = json_is_true(json_object_get(body, "again")),
				 .has_corrupt =
					 json_is_true(json_object_get(body, "has_corrupt")) };
	int64_t bucket;
	bool ok = read_time(json_object_get(body, "started_at"), &s.started_at) &&
		  read_time(json_object_get(body, "segment_at"), &s.segment_at) &&
		  read_time(json_object_get(body, "bucket"), &bucket) &&
		  bucket < PEER_PIN_BUCKETS &&
		  (after.len == 0 || cid_parse(after, &s.after, NULL, err));

	for (size_t i = 0; i < SCRUB_SEGMENTS && ok; i++)
		ok = read_time(json_array_get(json_object_get(body, "passed_at"), i),
			       &s.passed_at[i]);
	if (!ok)
		return err_set(err, ERR_INVALID, "the position of a node's scrub is malformed");
	s.bucket = (uint16_t)bucket;
	*out = s;
	return true;
}

struct slice scrub_state_text(const struct scrub_state *state, struct arena *mem)
{
	CLEANUP(json_decref) json_t *body = encode(state);

	return documents_encode(body, mem);
}

bool scrub_state_parse(struct slice text, struct scrub_state *out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_loadb((const char *)text.ptr, text.len, 0, NULL);

	return decode(body, out, err);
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
	if (!body || !decode(body, out, &(struct err){ 0 }))
		*out = (struct scrub_state){ 0 };
	return true;
}

bool scrub_state_save(const struct documents *docs, uint32_t peer_no,
		      const struct scrub_state *state, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = encode(state);

	return documents_put(docs, name_of(peer_no, mem), body, 0, err);
}
