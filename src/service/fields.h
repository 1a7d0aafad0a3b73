/* fields.h -- reads and sets the members of JSON objects. */
#pragma once

#include "auth/bytes.h"
#include "model/time_text.h"
#include "service/documents.h"

/* A string member; empty if it is absent. */
static inline struct slice doc_text(const json_t *doc, const char *name)
{
	return json_slice(json_object_get(doc, name));
}

/* The same as a C string. */
static inline const char *doc_string(const json_t *doc, const char *name)
{
	const char *text = json_string_value(json_object_get(doc, name));

	return text ? text : "";
}

/* Whether a string member has this value. */
static inline bool doc_is(const json_t *doc, const char *name, const char *value)
{
	return slice_eq_str(doc_text(doc, name), value);
}

/* An integer member; 0 if it is absent. */
static inline int64_t doc_int(const json_t *doc, const char *name)
{
	return json_integer_value(json_object_get(doc, name));
}

/* Sets an integer member. */
static inline void doc_set_int(json_t *doc, const char *name, int64_t value)
{
	json_object_set_new(doc, name, json_integer(value));
}

/* Sets a string member, or removes it if the text is empty or not UTF-8. */
static inline void doc_set_text(json_t *doc, const char *name, const char *text)
{
	if (!*text || json_object_set_new(doc, name, json_string(text)) != 0)
		json_object_del(doc, name);
}

/* A new RFC 3339 string. */
static inline json_t *doc_time(int64_t us)
{
	char text[TIME_TEXT_MAX];

	time_text_ms(us, text);
	return json_string(text);
}

/* 32 hex digits that are the same for one cause in one store, and differ otherwise. */
static inline const char *doc_id_of(const struct documents *docs, const char *cause,
				    struct arena *mem)
{
	const struct digest digest = digest_of_parts(
		(struct slice[]){ slice_str(store_id(docs->store)), slice_str(cause) }, 2);

	return hex_text(SLICE_OF(digest.bytes, 16), mem);
}
