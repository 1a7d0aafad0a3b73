#include "billing/field_table.h"

#include "model/time_text.h"

static bool read_enum(const struct field *f, struct slice text, unsigned *out)
{
	for (unsigned value = 0; f->name_of(value); value++)
		if (slice_eq_str(text, f->name_of(value))) {
			*out = value;
			return true;
		}
	return false;
}

static bool read_value(const struct field_context *c, const struct field *f, const json_t *value,
		       void *out)
{
	const struct slice text = json_slice(value);
	struct err ignored;

	switch (f->kind) {
	case FIELD_TEXT:
		*(const char **)out = (const char *)arena_copy(c->mem, text).ptr;
		return json_is_string(value);
	case FIELD_INT:
		*(int64_t *)out = json_integer_value(value);
		return json_is_integer(value) && *(int64_t *)out >= -1 &&
		       *(int64_t *)out < INT64_C(1) << 62;
	case FIELD_FLAG:
		*(bool *)out = json_is_true(value);
		return json_is_boolean(value);
	case FIELD_DATE:
		return json_is_string(value) && day_parse(text, f->name, out, &ignored);
	case FIELD_TIME:
		return json_is_string(value) && time_text_parse(text, out, &ignored);
	case FIELD_AMOUNT:
		return amount_parse(text, c->decimals, out);
	case FIELD_ENUM:
		return json_is_string(value) && read_enum(f, text, out);
	case FIELD_OBJECT:
		return json_is_object(value);
	}
	return false;
}

bool fields_read(const struct field_context *c, const struct field *table, const json_t *object,
		 void *out, struct err *err)
{
	for (const struct field *f = table; f->name; f++) {
		const json_t *value = json_object_get(object, f->name);
		void *member = (char *)out + f->offset;

		if (!value)
			continue;
		if (!read_value(c, f, value, member))
			return err_set(err, ERR_CORRUPT, "the field %s is malformed", f->name);
		if (f->kind == FIELD_OBJECT && !fields_read(c, f->fields, value, member, err))
			return false;
	}
	return true;
}

/* NULL if the field is to be absent. */
static json_t *value_of(const struct field_context *c, const struct field *f, const void *in,
			json_t *old)
{
	const bool always = f->flags & FIELD_ALWAYS;
	char time[TIME_TEXT_MAX];
	json_t *object;

	switch (f->kind) {
	case FIELD_TEXT:
		return always || **(const char *const *)in ? json_string(*(const char *const *)in)
							   : NULL;
	case FIELD_INT:
		return always || *(const int64_t *)in ? json_integer(*(const int64_t *)in) : NULL;
	case FIELD_FLAG:
		return always || *(const bool *)in ? json_boolean(*(const bool *)in) : NULL;
	case FIELD_DATE:
		return *(const int64_t *)in ? json_string(day_text(*(const int64_t *)in, c->mem))
					    : NULL;
	case FIELD_TIME:
		time_text_ms(*(const int64_t *)in, time);
		return json_string(time);
	case FIELD_AMOUNT:
		return always || *(const __int128 *)in
			       ? json_string(
					 amount_text(*(const __int128 *)in, c->decimals, c->mem))
			       : NULL;
	case FIELD_ENUM:
		return always || *(const unsigned *)in
			       ? json_string(f->name_of(*(const unsigned *)in))
			       : NULL;
	case FIELD_OBJECT:
		object = old ? json_incref(old) : json_object();
		fields_write(c, f->fields, in, object);
		if (json_object_size(object) > 0)
			return object;
		json_decref(object);
	}
	return NULL;
}

void fields_write(const struct field_context *c, const struct field *table, const void *in,
		  json_t *object)
{
	for (const struct field *f = table; f->name; f++) {
		json_t *value = f->flags & c->hide ? NULL
						   : value_of(c, f, (const char *)in + f->offset,
							      json_object_get(object, f->name));

		if (value)
			json_object_set_new(object, f->name, value);
		else
			json_object_del(object, f->name);
	}
}
