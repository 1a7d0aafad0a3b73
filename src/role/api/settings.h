/*
 * settings.h -- members that several settings of /v1 have, written and paged alike.
 */
#pragma once

#include "role/api/call.h"
#include "role/api/pin_json.h"
#include "role/api/query.h"

/* limit and cursor of a page of rows; false: replied to. */
bool page_read(struct call *c, struct query *q);

/* all_owners=true needs a role for all owners, and excludes Pinfold-Owner; false: replied to. */
bool all_owners_allowed(struct call *c, const struct query *q);

/* ALL_OWNERS for all_owners=true, else the owner that is acted for; false: replied to. */
bool owner_or_all(struct call *c, struct slice *out);

/* Reads the fields of a JSON body, which may be absent.  *doc starts as NULL, and the caller frees
 * it.  False: replied to. */
bool body_fields(struct call *c, const struct json_field *fields, size_t n, void *out,
		 struct json_doc **doc);

/* 200 with this value. */
bool reply_value(struct call *c, const json_t *value);

/* Marks a reply that holds a secret. */
void reply_no_store(struct call *c);

/* A `ttl` or an `expires` as one point in time; 0: never.  `given` bits tell which there are. */
bool expiry_read(struct slice ttl, bool has_ttl, struct slice expires, bool has_expires,
		 int64_t now_us, int64_t *out, struct err *err) MUST_CHECK;

/* A name, zone or tag: at most PIN_TAG_MAX bytes of text without commas and control characters;
 * it may be empty. */
bool word_check(struct slice word, const char *name, struct err *err) MUST_CHECK;

/* The `overlap` of a rotation, from a body that may be missing.  False: replied to. */
bool overlap_read(struct call *c, int64_t *us);

/* A query parameter that is true or false, and false if it is absent.  False: replied to. */
bool v1_read_flag(struct call *c, const char *name, bool *out);
