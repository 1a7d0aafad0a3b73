/*
 * field_table.h -- reads and writes a struct as a JSON object, by a table of its fields.  Pure.
 *
 *	#define RECORD struct point
 *	static const struct field point_fields[] = {
 *		FIELD("x", field_int, x, "The column.", .max = 79),
 *		{ NULL },
 *	};
 *	#undef RECORD
 *
 * Writing changes an object in place, so that the fields of another release survive.  A value that is
 * zero or empty is left out.  Other layers add types, such as those of records/value_fields.h.
 */
#pragma once

#include "json/json_reader.h"

enum field_flag {
	FIELD_ALWAYS = 1,    /* written even if it is zero or empty */
	FIELD_REQUIRED = 2,  /* an object without it is malformed; it is always written */
	FIELD_PRIVATE = 4,   /* stored, but never shown */
	FIELD_OPERATOR = 8,  /* shown only to the operator */
	FIELD_INPUT = 16,    /* users set it */
	FIELD_REPLACED = 32, /* of an object or list: its unknown fields do not survive a write */
};

struct field_context {
	struct arena *mem;
	int64_t decimals; /* of amounts of money */
	unsigned hide;    /* fields with one of these flags are not written */
};

struct field;

struct field_type {
	/* False if the value is malformed.  It may set *err to name a field inside the value. */
	bool (*read)(const struct field_context *context, const struct field *field,
		     const json_t *value, void *member, struct err *err);
	/* A new reference, or NULL to leave the field out.  `old` is the stored value, or NULL. */
	json_t *(*write)(const struct field_context *context, const struct field *field,
			 const void *member, json_t *old);
};

struct field { /* a table ends with a NULL name */
	const char *name;
	const char *description;       /* Markdown; docs/development/formats.md prints it */
	const struct field_type *type; /* NULL: the table only describes this field */
	size_t offset, size;           /* of the member */
	unsigned flags;
	int64_t min, max;                       /* of an integer; both 0: from -1 to 2^62 - 1 */
	const char *(*name_of)(unsigned value); /* of an enum; NULL after the last */
	const struct field *fields;             /* of an object */
	bool (*is_set)(const void *member);     /* false leaves the field out */
	const struct field *item;               /* of a list */
	size_t count;                           /* of a list: the offset of its length, a size_t */
};

/* A field for a member of the struct that RECORD names.  The description and any options follow. */
#define FIELD(json_name, field_type, member, ...)        \
	{ .type = &(field_type),                         \
	  .offset = offsetof(RECORD, member),            \
	  .size = sizeof(typeof(((RECORD *)0)->member)), \
	  .name = (json_name),                           \
	  __VA_ARGS__ }

/* The options of a list whose length is the member `length`, with items of a C type and a field type. */
#define FIELD_ITEMS(length, c_type, field_type, ...) \
	.count = offsetof(RECORD, length), FIELD_ITEM(c_type, field_type, __VA_ARGS__)

/* The same for field_array. */
#define FIELD_ITEM(c_type, field_type, ...)                                \
	.item = &(const struct field)                                      \
	{                                                                  \
		.type = &(field_type), .size = sizeof(c_type), __VA_ARGS__ \
	}

/* The types, by the member that holds them.  A text that is absent reads as "". */
extern const struct field_type field_text, /* const char * */
	field_slice,                       /* struct slice */
	field_chars,                       /* char[], terminated */
	field_int,         /* an integer of any size, signed if its `min` is negative */
	field_flag,        /* bool */
	field_enum,        /* an enum, by name */
	field_json,        /* json_t *, which points into the object that was read */
	field_object,      /* a struct */
	field_list,        /* a pointer to items in context->mem, or NULL */
	field_inline_list, /* an array of which a part is used */
	field_array;       /* an array that is used whole */

/* Whether a field is written even if its value is zero. */
static inline bool field_is_kept(const struct field *field)
{
	return field->flags & (FIELD_ALWAYS | FIELD_REQUIRED);
}

/* Sets the members whose field is present.  Texts are copied.  `object` may be NULL.  ERR_CORRUPT names
 * a malformed field. */
bool fields_read(const struct field_context *context, const struct field *table,
		 const json_t *object, void *out, struct err *err) MUST_CHECK;

/* Sets the fields in `object`, removes those that are zero, and leaves unknown ones alone. */
void fields_write(const struct field_context *context, const struct field *table, const void *in,
		  json_t *object);
