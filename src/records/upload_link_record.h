/* upload_link_record.h -- what an upload link allows, and how often it was used.  Pure. */
#pragma once

#include "json/field_table.h"

struct upload_link {
	struct slice owner;
	int64_t created_at, expires_at;
	int64_t max_bytes; /* of the files of one upload */
	int64_t uses, used;
	int64_t wasted_bytes;
	bool wrap;
	struct slice pin; /* a PinPatch as JSON text */
};

/* The stored fields of a struct upload_link. */
extern const struct field upload_link_fields[];

#define UPLOAD_LINK_USED_UP "this upload link is used up"

/* Why no upload may start at this time, or NULL. */
const char *upload_link_refusal(const struct upload_link *link, int64_t now_us);
