/* s3_reply.h -- reads the XML of a listing (ListObjectsV2) and of an error.  Pure. */
#pragma once

#include "offsite/objects.h"

struct s3_listing {
	struct object_page page;
	const char *token; /* of the next page; empty after the last */
};

/* The names are the paths below `prefix`.  ERR_UNAVAILABLE if the XML is malformed, as it may be with status 200. */
bool s3_listing_parse(struct slice xml, const char *prefix, struct arena *mem,
		      struct s3_listing *out, struct err *err) MUST_CHECK;

struct s3_error {
	const char *code, *message; /* printable ASCII; empty if the reply has none */
};

/* It accepts any body. */
struct s3_error s3_error_parse(struct slice xml, struct arena *mem);

/* Whether a lock without versions, as R2 and Google Cloud Storage have, protects the object. */
bool s3_error_is_lock(struct s3_error error);

/* Whether Amazon's documentation says to repeat the request. */
bool s3_error_is_transient(long status, struct s3_error error);
