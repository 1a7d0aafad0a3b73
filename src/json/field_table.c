#include "json/field_table.h"

#include <assert.h>

#define INT_DEFAULT_MAX ((INT64_C(1) << 62) - 1) /* so that a sum of two does not overflow */

/* ---- texts ---- */

static json_t *text_value(const struct field *f, struct slice text)
{
	if (text.len == 0)
		return field_is_kept(f) ? json_string("") : NULL;
	return json_stringn((const char *)text.ptr, text.len);
}

static bool read_text(const struct field_context *c, const struct field *f UNUSED,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	*(const char **)member = (const char *)arena_copy(c->mem, json_slice(value)).ptr;
	return json_is_string(value);
}

static json_t *write_text(const struct field_context *c UNUSED, const struct field *f,
			  const void *member, json_t *old UNUSED)
{
	const char *text = *(const char *const *)member;

	return text_value(f, slice_str(text ? text : ""));
}

static bool read_slice(const struct field_context *c, const struct field *f UNUSED,
		       const json_t *value, void *member, struct err *err UNUSED)
{
	*(struct slice *)member = arena_copy(c->mem, json_slice(value));
	return json_is_string(value);
}

static json_t *write_slice(const struct field_context *c UNUSED, const struct field *f,
			   const void *member, json_t *old UNUSED)
{
	return text_value(f, *(const struct slice *)member);
}

static bool read_chars(const struct field_context *c UNUSED, const struct field *f,
		       const json_t *value, void *member, struct err *err UNUSED)
{
	if (!json_is_string(value) || json_string_length(value) >= f->size)
		return false;
	memcpy(member, json_string_value(value), json_string_length(value) + 1);
	return true;
}

static json_t *write_chars(const struct field_context *c UNUSED, const struct field *f,
			   const void *member, json_t *old UNUSED)
{
	return text_value(f, slice_str(member));
}

const struct field_type field_text = { .read = read_text, .write = write_text };
const struct field_type field_slice = { .read = read_slice, .write = write_slice };
const struct field_type field_chars = { .read = read_chars, .write = write_chars };

/* ---- numbers ---- */

static bool read_int(const struct field_context *c UNUSED, const struct field *f,
		     const json_t *value, void *member, struct err *err UNUSED)
{
	const bool has_range = f->min != 0 || f->max != 0;
	const int64_t min = has_range ? f->min : -1, max = has_range ? f->max : INT_DEFAULT_MAX;
	const int64_t n = json_integer_value(value);

	assert(f->size == sizeof(int64_t) || (has_range && max >> (8 * f->size) == 0));
	if (!json_is_integer(value) || n < min || n > max)
		return false;
	if (f->size == sizeof(uint8_t))
		*(uint8_t *)member = (uint8_t)n;
	else if (f->size == sizeof(uint16_t))
		*(uint16_t *)member = (uint16_t)n;
	else if (f->size == sizeof(uint32_t))
		*(uint32_t *)member = (uint32_t)n;
	else
		*(int64_t *)member = n;
	return true;
}

static int64_t int_in(const struct field *f, const void *member)
{
	if (f->size == sizeof(int64_t))
		return *(const int64_t *)member;
	if (f->size == sizeof(int32_t) && f->min < 0)
		return *(const int32_t *)member;
	assert(f->min >= 0);
	if (f->size == sizeof(uint32_t))
		return *(const uint32_t *)member;
	return f->size == sizeof(uint16_t) ? *(const uint16_t *)member : *(const uint8_t *)member;
}

static json_t *write_int(const struct field_context *c UNUSED, const struct field *f,
			 const void *member, json_t *old UNUSED)
{
	const int64_t n = int_in(f, member);

	return n != 0 || field_is_kept(f) ? json_integer(n) : NULL;
}

static bool read_flag(const struct field_context *c UNUSED, const struct field *f UNUSED,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	*(bool *)member = json_is_true(value);
	return json_is_boolean(value);
}

static json_t *write_flag(const struct field_context *c UNUSED, const struct field *f,
			  const void *member, json_t *old UNUSED)
{
	const bool flag = *(const bool *)member;

	return flag || field_is_kept(f) ? json_boolean(flag) : NULL;
}

static bool read_enum(const struct field_context *c UNUSED, const struct field *f,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	for (unsigned n = 0; json_is_string(value) && f->name_of(n); n++)
		if (slice_eq_str(json_slice(value), f->name_of(n))) {
			*(unsigned *)member = n;
			return true;
		}
	return false;
}

static json_t *write_enum(const struct field_context *c UNUSED, const struct field *f,
			  const void *member, json_t *old UNUSED)
{
	const unsigned n = *(const unsigned *)member;

	return n != 0 || field_is_kept(f) ? json_string(f->name_of(n)) : NULL;
}

const struct field_type field_int = { .read = read_int, .write = write_int };
const struct field_type field_flag = { .read = read_flag, .write = write_flag };
const struct field_type field_enum = { .read = read_enum, .write = write_enum };

/* ---- objects ---- */

static bool read_json(const struct field_context *c UNUSED, const struct field *f UNUSED,
		      const json_t *value, void *member, struct err *err UNUSED)
{
	*(const json_t **)member = value;
	return true;
}

static json_t *write_json(const struct field_context *c UNUSED, const struct field *f UNUSED,
			  const void *member, json_t *old UNUSED)
{
	return json_incref(*(json_t *const *)member);
}

static bool read_object(const struct field_context *c, const struct field *f, const json_t *value,
			void *member, struct err *err)
{
	return json_is_object(value) && fields_read(c, f->fields, value, member, err);
}

static json_t *write_object(const struct field_context *c, const struct field *f,
			    const void *member, json_t *old)
{
	json_t *object = json_is_object(old) ? json_incref(old) : json_object();

	fields_write(c, f->fields, member, object);
	if (json_object_size(object) > 0 || field_is_kept(f))
		return object;
	json_decref(object);
	return NULL;
}

const struct field_type field_json = { .read = read_json, .write = write_json };
const struct field_type field_object = { .read = read_object, .write = write_object };

/* ---- lists ---- */

static size_t *length_of(const struct field *f, const void *member)
{
	return (size_t *)(void *)((char *)member - f->offset + f->count);
}

static bool read_items(const struct field_context *c, const struct field *item, const json_t *list,
		       char *items, struct err *err)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		memset(items + i * item->size, 0, item->size);
		if (!item->type->read(c, item, json_array_get(list, i), items + i * item->size,
				      err))
			return false;
	}
	return json_is_array(list);
}

/* An item keeps the unknown fields of the one at its position, which suits a list that only grows. */
static json_t *write_items(const struct field_context *c, const struct field *f, const char *items,
			   size_t n, json_t *old)
{
	json_t *list = n > 0 || field_is_kept(f) ? json_array() : NULL;
	struct field item = *f->item;

	item.flags |= FIELD_ALWAYS;
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, item.type->write(c, &item, items + i * item.size,
							     json_array_get(old, i)));
	return list;
}

static bool read_list(const struct field_context *c, const struct field *f, const json_t *value,
		      void *member, struct err *err)
{
	char *items = arena_array(c->mem, f->item->size, json_array_size(value) + 1);

	*(void **)member = items;
	*length_of(f, member) = json_array_size(value);
	return read_items(c, f->item, value, items, err);
}

static json_t *write_list(const struct field_context *c, const struct field *f, const void *member,
			  json_t *old)
{
	return write_items(c, f, *(const void *const *)member, *length_of(f, member), old);
}

static bool read_inline_list(const struct field_context *c, const struct field *f,
			     const json_t *value, void *member, struct err *err)
{
	if (json_array_size(value) > f->size / f->item->size)
		return false;
	*length_of(f, member) = json_array_size(value);
	return read_items(c, f->item, value, member, err);
}

static json_t *write_inline_list(const struct field_context *c, const struct field *f,
				 const void *member, json_t *old)
{
	return write_items(c, f, member, *length_of(f, member), old);
}

static bool read_array(const struct field_context *c, const struct field *f, const json_t *value,
		       void *member, struct err *err)
{
	return json_array_size(value) == f->size / f->item->size &&
	       read_items(c, f->item, value, member, err);
}

static json_t *write_array(const struct field_context *c, const struct field *f, const void *member,
			   json_t *old)
{
	return write_items(c, f, member, f->size / f->item->size, old);
}

const struct field_type field_list = { .read = read_list, .write = write_list };
const struct field_type field_inline_list = { .read = read_inline_list,
					      .write = write_inline_list };
const struct field_type field_array = { .read = read_array, .write = write_array };

/* ---- tables ---- */

static void fill_absent(const struct field *f, void *member)
{
	if (f->type == &field_text && !*(const char **)member)
		*(const char **)member = "";
	if (f->type == &field_slice && !((struct slice *)member)->ptr)
		*(struct slice *)member = SLICE_LIT("");
	for (const struct field *inner = f->fields; inner && inner->name; inner++)
		fill_absent(inner, (char *)member + inner->offset);
}

bool fields_read(const struct field_context *c, const struct field *table, const json_t *object,
		 void *out, struct err *err)
{
	for (const struct field *f = table; f->name; f++) {
		const json_t *value = json_object_get(object, f->name);
		void *member = (char *)out + f->offset;
		struct err why;

		if (!f->type)
			continue;
		if (!value && f->flags & FIELD_REQUIRED)
			return err_set(err, ERR_CORRUPT, "the field %s is missing", f->name);
		if (!value) {
			fill_absent(f, member);
			continue;
		}
		why.code = ERR_NONE;
		if (f->type->read(c, f, value, member, &why))
			continue;
		if (why.code == ERR_NONE)
			return err_set(err, ERR_CORRUPT, "the field %s is malformed", f->name);
		*err = why;
		return false;
	}
	return true;
}

void fields_write(const struct field_context *c, const struct field *table, const void *in,
		  json_t *object)
{
	for (const struct field *f = table; f->name; f++) {
		json_t *old = f->flags & FIELD_REPLACED ? NULL : json_object_get(object, f->name);
		const void *member = (const char *)in + f->offset;
		json_t *value = NULL;

		if (!f->type)
			continue;
		if (!(f->flags & c->hide) && (!f->is_set || f->is_set(member)))
			value = f->type->write(c, f, member, old);
		if (value)
			json_object_set_new(object, f->name, value);
		else
			json_object_del(object, f->name);
	}
}
