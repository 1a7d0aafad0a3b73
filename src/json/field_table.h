/* field_table.h -- reads and writes a struct as a JSON object, by a table of its fields.  Pure. */
#pragma once

#include "billing/amount.h"
#include "json/json_reader.h"

enum field_kind {
	FIELD_TEXT,   /* const char * */
	FIELD_INT,    /* int64_t, from -1 to 2^62 */
	FIELD_FLAG,   /* bool */
	FIELD_DATE,   /* int64_t days, as YYYY-MM-DD */
	FIELD_TIME,   /* int64_t us, in RFC 3339 */
	FIELD_AMOUNT, /* __int128, as a decimal string */
	FIELD_ENUM,   /* an enum, by name */
	FIELD_OBJECT, /* further fields of the same struct, or of one at `offset` */
};

enum field_flag {
	FIELD_ALWAYS = 1,  /* written even if it is zero */
	FIELD_PRIVATE = 2, /* stored, but never shown */
	FIELD_SELLER = 4,  /* shown only to the operator */
};

/* NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): tables give these in this order */
struct field { /* a table ends with a NULL name */
	const char *name;
	enum field_kind kind;
	size_t offset;
	unsigned flags;
	const char *(*name_of)(unsigned value); /* of an enum; NULL after the last */
	const struct field *fields;             /* of an object */
};

struct field_context {
	struct arena *mem;
	int64_t decimals; /* of amounts */
	unsigned hide;    /* fields with one of these flags are not written */
};

/* Sets the members whose field is present.  Texts are copied.  ERR_CORRUPT names a malformed field. */
bool fields_read(const struct field_context *context, const struct field *table,
		 const json_t *object, void *out, struct err *err) MUST_CHECK;

/* Sets the fields in `object`, removes those that are zero, and leaves unknown ones alone. */
void fields_write(const struct field_context *context, const struct field *table, const void *in,
		  json_t *object);
