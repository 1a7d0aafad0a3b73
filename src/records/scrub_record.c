#include "records/scrub_record.h"

#include "model/time_text.h"
#include "records/value_fields.h"

#define TIME_RANGE .max = (TIME_TEXT_END - 1)

#define RECORD struct scrub_state
const struct field scrub_fields[] = {
	FIELD("started_at", field_int, started_at, "When the last round began, in microseconds.",
	      .flags = FIELD_REQUIRED, TIME_RANGE),
	FIELD("running", field_flag, running, "Whether that round goes on.", .flags = FIELD_ALWAYS),
	FIELD("bucket", field_int, bucket, "The bucket that it has reached.",
	      .flags = FIELD_REQUIRED, .max = SCRUB_BUCKETS - 1),
	FIELD("after", field_cid, after, "The last CID that it has checked there.",
	      .flags = FIELD_ALWAYS),
	FIELD("segment_at", field_int, segment_at,
	      "When it entered the current sixteenth of the buckets.", .flags = FIELD_REQUIRED,
	      TIME_RANGE),
	FIELD("passed_at", field_array, passed_at,
	      "For each sixteenth, when its last complete pass began.", .flags = FIELD_REQUIRED,
	      FIELD_ITEM(int64_t, field_int, TIME_RANGE)),
	FIELD("again", field_flag, again, "Whether another round follows the running one at once.",
	      .flags = FIELD_ALWAYS),
	FIELD("has_corrupt", field_flag, has_corrupt,
	      "Whether the node has corrupt blocks that were not deleted.", .flags = FIELD_ALWAYS),
	FIELD("corrupt_blocks", field_int, corrupt_blocks,
	      "The number of corrupt blocks that were ever found on the node.", .max = INT64_MAX),
	FIELD("corrupt_present", field_int, corrupt_present,
	      "How many of those were not deleted yet, and so are not counted again.",
	      .max = INT64_MAX),
	FIELD("failing_tests", field_int, failing_tests,
	      "A bit for each test that the node has failed. A new worker repeats these.",
	      .max = UINT32_MAX),
	FIELD("gc_error", field_chars, gc_error, "Why its last garbage collection has failed."),
	FIELD("unhashed_at", field_int, unhashed_at,
	      "When its daemon ran without HashOnRead, by the node's clock, or 1 if that time is "
	      "not known.",
	      TIME_RANGE),
	{ NULL },
};
#undef RECORD

bool scrub_state_decode(const json_t *body, struct scrub_state *out, struct err *err)
{
	struct scrub_state state = { 0 };

	if (!fields_read(&(struct field_context){ 0 }, scrub_fields, body, &state, err))
		return err_set(err, ERR_INVALID, "the position of a node's scrub is malformed");
	*out = state;
	return true;
}

json_t *scrub_state_encode(const struct scrub_state *state)
{
	json_t *body = json_object();

	fields_write(&(struct field_context){ 0 }, scrub_fields, state, body);
	return body;
}
