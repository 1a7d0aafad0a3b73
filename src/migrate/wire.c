#include "migrate/wire.h"

#include <openssl/evp.h>

#include "model/time_text.h"

void wire_write_bytes(struct json_writer *w, const char *name, struct slice bytes)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	text.len = (size_t)EVP_EncodeBlock(buf_reserve(&text, bytes.len / 3 * 4 + 5), bytes.ptr,
					   (int)bytes.len);
	json_key_str(w, name, buf_slice(&text));
}

bool wire_read_bytes(struct slice text, const char *name, struct arena *mem, struct slice *out,
		     struct err *err)
{
	uint8_t *bytes = arena_alloc(mem, text.len + 1);
	int padding = slice_ends_with(text, "=") + slice_ends_with(text, "==");
	int n = text.len > 0 ? EVP_DecodeBlock(bytes, text.ptr, (int)text.len) : 0;

	/* OpenSSL also accepts white space, and padding in any position. */
	if (n < padding || text.len != (size_t)n / 3 * 4 ||
	    slice_count(text, '=') != (size_t)padding)
		return err_set(err, ERR_INVALID, "%s is not valid base64.", name);
	*out = SLICE_OF(bytes, (size_t)(n - padding));
	return true;
}

void wire_write_list(struct json_writer *w, const char *name, struct slice_list list)
{
	if (list.n == 0)
		return;
	json_key(w, name);
	json_begin_array(w);
	for (size_t i = 0; i < list.n; i++)
		json_str(w, list.at[i]);
	json_end_array(w);
}

void wire_write_pin(struct json_writer *w, const struct import_pin *pin)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	const struct pin_settings *s = &pin->settings;
	char expires[TIME_TEXT_MAX];

	cluster_pin_encode(&pin->pin, &bytes);
	json_begin_object(w);
	if (pin->owner.len > 0)
		json_key_str(w, "owner", pin->owner);
	wire_write_bytes(w, "pin", buf_slice(&bytes));
	wire_write_list(w, "tags", s->tags);
	wire_write_list(w, "zones", s->zones);
	wire_write_list(w, "peer_tags", s->peer_tags);
	if (s->priority != 0)
		json_key_i64(w, "priority", s->priority);
	if (s->expires_at != 0) {
		time_text_us(s->expires_at, expires);
		json_key_cstr(w, "expires", expires);
	}
	json_end_object(w);
}

bool wire_read_pin(const json_t *object, struct arena *mem, struct import_pin *out, struct err *err)
{
	struct members {
		struct slice owner, pin;
	} m = { 0 };
	static const struct json_field fields[] = {
		{ "owner", JSON_STR, .offset = offsetof(struct members, owner) },
		{ "pin", JSON_STR, .required = true, .offset = offsetof(struct members, pin) },
	};
	struct slice bytes = { 0 };
	uint64_t given;

	if (!json_fields(object, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_IGNORED, &m, &given,
			 err))
		return false;
	if (m.owner.ptr && !owner_valid(m.owner))
		return err_set(err, ERR_INVALID,
			       "owner must be 1 to %d printable characters without spaces.",
			       OWNER_MAX);
	*out = (struct import_pin){ .owner = arena_copy(mem, m.owner) };
	return wire_read_bytes(m.pin, "pin", mem, &bytes, err) &&
	       cluster_pin_decode(bytes, mem, &out->pin, err) &&
	       import_pin_settings(object, mem, &out->settings, err);
}
