#include "records/value_fields.h"

#include "auth/bytes.h"
#include "model/cid.h"
#include "model/ipns.h"
#include "model/origin_filter.h"
#include "model/ulid.h"

static bool read_cid(const struct field_context *c UNUSED, const struct field *f,
		     const json_t *value, void *member, struct err *err UNUSED)
{
	if (!json_is_string(value))
		return false;
	if (json_string_length(value) == 0)
		return !(f->flags & FIELD_REQUIRED);
	return cid_parse(json_slice(value), member, NULL, &(struct err){ 0 });
}

static json_t *write_cid(const struct field_context *c UNUSED, const struct field *f,
			 const void *member, json_t *old UNUSED)
{
	const struct cid *cid = member;
	char text[CID_TEXT_MAX];

	if (cid->len == 0)
		return field_is_kept(f) ? json_string("") : NULL;
	return json_stringn(text, cid_text(cid, 0, text));
}

static bool read_ulid(const struct field_context *c UNUSED, const struct field *f UNUSED,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	return json_is_string(value) && ulid_parse(json_slice(value), member, &(struct err){ 0 });
}

static json_t *write_ulid(const struct field_context *c UNUSED, const struct field *f UNUSED,
			  const void *member, json_t *old UNUSED)
{
	char text[ULID_TEXT_MAX];

	ulid_text(member, text);
	return json_string(text);
}

static bool read_ip(const struct field_context *c UNUSED, const struct field *f UNUSED,
		    const json_t *value, void *member, struct err *err UNUSED)
{
	return json_is_string(value) && ip_parse(json_slice(value), member, &(struct err){ 0 });
}

static json_t *write_ip(const struct field_context *c UNUSED, const struct field *f UNUSED,
			const void *member, json_t *old UNUSED)
{
	return json_string(ip_text(member).text);
}

static bool read_ipns_name(const struct field_context *c UNUSED, const struct field *f UNUSED,
			   const json_t *value, void *member, struct err *err UNUSED)
{
	return json_is_string(value) &&
	       ipns_name_parse(json_slice(value), member, &(struct err){ 0 });
}

static json_t *write_ipns_name(const struct field_context *c UNUSED, const struct field *f UNUSED,
			       const void *member, json_t *old UNUSED)
{
	return json_string(((const struct ipns_name *)member)->text);
}

static bool read_bytes(const struct field_context *c, const struct field *f UNUSED,
		       const json_t *value, void *member, struct err *err UNUSED)
{
	return json_is_string(value) && base64url_parse(json_slice(value), c->mem, member);
}

static json_t *write_bytes(const struct field_context *c UNUSED, const struct field *f UNUSED,
			   const void *member, json_t *old UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return json_string(base64url_text(*(const struct slice *)member, mem));
}

const struct field_type field_cid = { .read = read_cid, .write = write_cid };
const struct field_type field_ulid = { .read = read_ulid, .write = write_ulid };
const struct field_type field_ip = { .read = read_ip, .write = write_ip };
const struct field_type field_ipns_name = { .read = read_ipns_name, .write = write_ipns_name };
const struct field_type field_bytes = { .read = read_bytes, .write = write_bytes };
