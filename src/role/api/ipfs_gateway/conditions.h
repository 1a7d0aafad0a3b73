/* conditions.h -- how a file answers the conditional and range headers of a request (RFC 9110, 13.2.2).  Pure. */
#pragma once

#include "content/byte_range.h"
#include "net/http.h"

struct file_conditions { /* each is empty if the request lacks it */
	struct slice if_match, if_none_match, if_modified_since, if_unmodified_since;
	struct slice range, if_range;
};

/* Those of a request. */
struct file_conditions file_conditions_of(const struct http_request *req);

/* Whether a list of If-None-Match has `etag`, by the weak comparison. */
bool etag_is_listed(struct slice list, const char *etag);

/* Its status is 200, 206, 304, 412 or 416, or 400 for a malformed range.  Of several ranges, only the first that the file has is
 * sent, as in Kubo.  `mtime` is in seconds, and 0 if the file has none. */
struct byte_range file_conditions_apply(const struct file_conditions *c, const char *etag,
					int64_t mtime, uint64_t size, struct arena *mem);

/* The text of a time for Last-Modified. */
const char *http_date_text(int64_t seconds, struct arena *mem);
