#include "migrate/wire.h"

#include <openssl/evp.h>

#include "interop/settings_json.h"
#include "migrate/row_json.h"
#include "model/cid.h"
#include "model/time_text.h"
#include "store/copy_row.h"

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

static void write_id(struct json_writer *w, const char *name, const struct ulid *id)
{
	char text[ULID_TEXT_MAX];

	ulid_text(id, text);
	json_key_cstr(w, name, text);
}

static void write_replacement(struct json_writer *w, const struct pin_replacement *r)
{
	json_key(w, "replaced");
	json_begin_object(w);
	json_key_u64(w, "revision", r->rev);
	write_id(w, "by", &r->by);
	wire_write_bytes(w, "cid", r->cid);
	json_key_bool(w, "kept", r->is_kept);
	json_end_object(w);
}

static void write_original(struct json_writer *w, const struct pin_original *o)
{
	json_key(w, "original");
	json_begin_object(w);
	json_key_i64(w, "created_us", o->created_at);
	json_key_u64(w, "revision", o->rev);
	json_key_u64(w, "cid_base", o->cid_base);
	wire_write_list(w, "origins", o->origins);
	wire_write_list(w, "allocations", o->allocations);
	if (!ulid_is_zero(&o->replaces))
		write_id(w, "replaces", &o->replaces);
	if (o->replaced.rev != 0)
		write_replacement(w, &o->replaced);
	json_key(w, "copies");
	json_begin_array(w);
	for (size_t i = 0; i < o->n_copies; i++) {
		const struct copy_row row = copy_row_of(&o->copies[i]);

		row_json_write(w, TABLE_PLACEMENTS_BY_CID, &row);
	}
	json_end_array(w);
	json_end_object(w);
}

static bool is_version(uint64_t version)
{
	return version < (uint64_t)TIME_TEXT_END;
}

static bool read_copies(const json_t *array, struct arena *mem, struct pin_original *out,
			struct err *err)
{
	struct copy *copies = arena_new_array(mem, struct copy, json_array_size(array));

	for (size_t i = 0; i < json_array_size(array); i++) {
		const struct copy *c = &copies[i];
		void *row;

		if (!row_json_read(json_array_get(array, i), TABLE_PLACEMENTS_BY_CID, mem, &row,
				   err))
			return false;
		copies[i] = copy_of_row(row);
		if (c->peer_no <= (i > 0 ? c[-1].peer_no : 0) || !c->desired || c->gen == 0 ||
		    !is_version(c->gen) || !is_version(c->stamp) || copy_is_ahead(c))
			return err_set(
				err, ERR_INVALID,
				"copies must be desired, in the order of their peers, and have "
				"valid versions.");
	}
	out->copies = copies;
	out->n_copies = json_array_size(array);
	return true;
}

static bool read_texts(const json_t *array, const char *name, struct arena *mem,
		       struct slice_list *out, struct err *err)
{
	if (array && !json_strings(array, name, MIGRATE_BATCH_MAX, mem, &out->at, &out->n, err))
		return false;
	for (size_t i = 0; i < out->n; i++)
		out->at[i] = arena_copy(mem, out->at[i]);
	return true;
}

static bool read_replacement(const json_t *object, struct arena *mem, struct pin_original *o,
			     struct err *err)
{
	struct members {
		int64_t rev;
		struct slice by, cid;
		bool is_kept;
	} m = { 0 };
	static const struct json_field fields[] = {
		{ .name = "revision",
		  .kind = JSON_INT,
		  .required = true,
		  .offset = offsetof(struct members, rev),
		  .min = 1,
		  .max = TIME_TEXT_END - 1 },
		{ .name = "by",
		  .kind = JSON_STR,
		  .required = true,
		  .offset = offsetof(struct members, by) },
		{ .name = "cid", .kind = JSON_STR, .offset = offsetof(struct members, cid) },
		{ .name = "kept", .kind = JSON_FLAG, .offset = offsetof(struct members, is_kept) },
	};
	struct pin_replacement *r = &o->replaced;

	if (!json_fields(object, "replaced", fields, ARRAY_LEN(fields), JSON_UNKNOWN_IGNORED, &m,
			 &(uint64_t){ 0 }, err))
		return false;
	*r = (struct pin_replacement){ .rev = (uint64_t)m.rev, .is_kept = m.is_kept };
	if (r->rev <= o->rev)
		return err_set(err, ERR_INVALID,
			       "The replacement must be later than the pin's revision.");
	if (!ulid_parse(m.by, &r->by, err) || !wire_read_bytes(m.cid, "cid", mem, &r->cid, err))
		return false;
	return r->cid.len == 0 || cid_decode(r->cid, &(struct cid){ 0 }, err);
}

static bool read_original(const json_t *object, struct arena *mem, struct import_pin *pin,
			  struct err *err)
{
	struct members {
		int64_t created_at, rev, cid_base;
		const json_t *origins, *allocations, *copies, *replaced;
		struct slice replaces;
	} m = { 0 };
#define AT(member) .offset = offsetof(struct members, member)
	static const struct json_field fields[] = {
		{ "created_us", JSON_INT, true, AT(created_at), .min = 1,
		  .max = TIME_TEXT_END - 1 },
		{ "revision", JSON_INT, true, AT(rev), .min = 1, .max = TIME_TEXT_END - 1 },
		{ "cid_base", JSON_INT, true, AT(cid_base), .max = UINT8_MAX },
		{ "origins", JSON_LIST, AT(origins) },
		{ "allocations", JSON_LIST, AT(allocations) },
		{ "copies", JSON_LIST, AT(copies) },
		{ "replaces", JSON_STR, AT(replaces) },
		{ "replaced", JSON_MAP, AT(replaced) },
	};
	struct pin_original *o = &pin->original;

	if (!json_fields(object, "original", fields, ARRAY_LEN(fields), JSON_UNKNOWN_IGNORED, &m,
			 &(uint64_t){ 0 }, err))
		return false;
	if (pin->pin.migration.source_id.len != sizeof(struct ulid))
		return err_set(err, ERR_INVALID,
			       "The pin does not have the id that it is to keep.");
	*o = (struct pin_original){ m.created_at, (uint64_t)m.rev, (uint8_t)m.cid_base };
	if (m.replaces.ptr && !ulid_parse(m.replaces, &o->replaces, err))
		return false;
	if (m.replaced && !read_replacement(m.replaced, mem, o, err))
		return false;
	return read_texts(m.origins, "origins", mem, &o->origins, err) &&
	       read_texts(m.allocations, "allocations", mem, &o->allocations, err) &&
	       read_copies(m.copies, mem, o, err);
}

void wire_write_pin(struct json_writer *w, const struct import_pin *pin)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	const struct import_settings *s = &pin->settings;

	cluster_pin_encode(&pin->pin, &bytes);
	json_begin_object(w);
	if (pin->owner.len > 0)
		json_key_str(w, "owner", pin->owner);
	wire_write_bytes(w, "pin", buf_slice(&bytes));
	settings_json_write(w, &s->values, s->given | (s->values.expires_at ? SETTING_EXPIRY : 0));
	if (pin->original.created_at != 0)
		write_original(w, &pin->original);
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
	       import_pin_settings(object, mem, &out->settings, err) &&
	       (!json_object_get(object, "original") ||
		read_original(json_object_get(object, "original"), mem, out, err));
}
