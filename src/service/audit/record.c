#include "service/audit/record.h"

#include <endian.h>

bool audit_body_parse(struct slice body, struct audit_body *out)
{
	struct err ignored;

	if (body.len <= DIGEST_LEN || body.ptr[0] != '{')
		return false;
	out->text = SLICE_OF(body.ptr, body.len - DIGEST_LEN);
	memcpy(out->seal.bytes, body.ptr + out->text.len, DIGEST_LEN);
	return json_parse(out->text, &(struct json_limits){ 0 }, &out->json, &ignored);
}

struct digest audit_record_hash(const struct digest *previous, const struct event_row *row,
				struct slice text)
{
	const uint64_t numbers[] = { htobe64((uint64_t)row->at), htobe64(row->subject.len) };
	const struct slice parts[] = {
		digest_slice(previous),
		SLICE_OF(numbers, sizeof(numbers)),
		SLICE_OF(row->id.bytes, sizeof(row->id.bytes)),
		row->subject,
		text,
	};

	return digest_of_parts(parts, ARRAY_LEN(parts));
}

struct digest audit_checkpoint_seal(const struct digest *key, const struct event_row *row,
				    struct slice text)
{
	const struct digest hash = audit_record_hash(&(struct digest){ 0 }, row, text);

	return digest_keyed(key, digest_slice(&hash));
}
