#include "migrate/row_json.h"

#include <assert.h>

#include "migrate/wire.h"
#include "store/schema.h"

#define LIST_MAX 1000

static int64_t get_number(enum column_kind kind, const void *at)
{
	if (kind == COLUMN_BOOL || kind == COLUMN_U8)
		return *(const uint8_t *)at;
	if (kind == COLUMN_U16)
		return *(const uint16_t *)at;
	if (kind == COLUMN_U32)
		return *(const uint32_t *)at;
	return kind == COLUMN_I32 ? *(const int32_t *)at : *(const int64_t *)at;
}

/* Returns false if the column cannot hold `n`. */
static bool set_number(enum column_kind kind, void *at, int64_t n)
{
	if (kind == COLUMN_BOOL)
		*(bool *)at = n != 0;
	else if (kind == COLUMN_U8)
		*(uint8_t *)at = (uint8_t)n;
	else if (kind == COLUMN_U16)
		*(uint16_t *)at = (uint16_t)n;
	else if (kind == COLUMN_U32 || kind == COLUMN_I32)
		*(uint32_t *)at = (uint32_t)n;
	else
		*(int64_t *)at = n;
	return get_number(kind, at) == n;
}

static void write_column(struct json_writer *w, const struct column *c, const void *at)
{
	uint8_t wide[I128_BYTES];

	assert(c->kind != COLUMN_MAP);
	if (c->kind == COLUMN_BYTES) {
		wire_write_bytes(w, c->name, *(const struct slice *)at);
	} else if (c->kind == COLUMN_ULID) {
		wire_write_bytes(w, c->name, SLICE_OF(at, sizeof(struct ulid)));
	} else if (c->kind == COLUMN_I128) {
		column_i128_encode(at, wide);
		wire_write_bytes(w, c->name, SLICE_OF(wide, sizeof(wide)));
	} else if (c->kind == COLUMN_TEXT) {
		json_key_str(w, c->name, *(const struct slice *)at);
	} else if (c->kind == COLUMN_LIST) {
		wire_write_list(w, c->name, *(const struct slice_list *)at);
	} else {
		json_key_i64(w, c->name, get_number(c->kind, at));
	}
}

void row_json_write(struct json_writer *w, enum table table, const void *row)
{
	const struct table_schema *schema = table_schema(table);

	json_begin_object(w);
	for (const struct column *c = schema->columns; c < schema->columns + schema->n_columns; c++)
		write_column(w, c, (const char *)row + c->offset);
	json_end_object(w);
}

static bool read_16_bytes(const struct column *c, struct slice text, void *at, struct arena *mem,
			  struct err *err)
{
	struct slice bytes;

	static_assert(sizeof(struct ulid) == I128_BYTES, "both have 16 bytes");
	if (!wire_read_bytes(text, c->name, mem, &bytes, err))
		return false;
	if (bytes.len != I128_BYTES)
		return err_set(err, ERR_INVALID, "%s must have 16 bytes.", c->name);
	if (c->kind == COLUMN_I128)
		column_i128_decode(bytes.ptr, at);
	else
		memcpy(at, bytes.ptr, bytes.len);
	return true;
}

static bool read_column(const struct column *c, const json_t *value, void *row, struct arena *mem,
			struct err *err)
{
	void *at = (char *)row + c->offset;
	struct slice_list *list = at;

	if (c->kind == COLUMN_LIST && json_is_array(value))
		return json_strings(value, c->name, LIST_MAX, mem, &list->at, &list->n, err);
	if (c->kind == COLUMN_BYTES && json_is_string(value))
		return wire_read_bytes(json_slice(value), c->name, mem, at, err);
	if ((c->kind == COLUMN_ULID || c->kind == COLUMN_I128) && json_is_string(value))
		return read_16_bytes(c, json_slice(value), at, mem, err);
	if (c->kind == COLUMN_TEXT && json_is_string(value)) {
		*(struct slice *)at = json_slice(value);
		return true;
	}
	return (c->kind <= COLUMN_I64 && json_is_integer(value) &&
		set_number(c->kind, at, json_integer_value(value)) && column_allows(c, row)) ||
	       err_set(err, ERR_INVALID, "%s must be a value of type %s.", c->name,
		       column_kind_name(c->kind));
}

bool row_json_read(const json_t *object, enum table table, struct arena *mem, void **out,
		   struct err *err)
{
	const struct table_schema *schema = table_schema(table);
	void *row = arena_alloc(mem, schema->row_size);

	for (const struct column *c = schema->columns; c < schema->columns + schema->n_columns;
	     c++) {
		const json_t *value = json_object_get(object, c->name);

		if (value && !read_column(c, value, row, mem, err))
			return false;
	}
	*out = row_copy(table, row, mem);
	return true;
}
