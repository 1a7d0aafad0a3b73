/*
 * s3_request.h -- where a bucket is, and how a request to it is signed.  Pure.
 *
 * The signature is AWS Signature Version 4.  The libcurl of Debian 12 has known bugs in its own.
 */
#pragma once

#include "auth/bytes.h"
#include "base/err.h"
#include "model/pin.h"

struct s3_address {
	const char *scheme, *host; /* the host includes any port */
	const char *bucket_path;   /* "/BUCKET", or empty if the host names the bucket */
	const char *prefix;        /* of all keys; it is empty or ends with a slash */
	const char *region;        /* as in a host s3.REGION.DOMAIN, else us-east-1 */
};

/* Reads https://HOST/BUCKET[/PREFIX], or Amazon's https://BUCKET.s3.REGION.amazonaws.com[/PREFIX]. */
bool s3_address_parse(const char *url, struct arena *mem, struct s3_address *out,
		      struct err *err) MUST_CHECK;

struct s3_credentials {
	const char *access_key, *secret_key, *region;
};

struct s3_signed {
	const char *method;
	const char *path, *query; /* percent-encoded, with the parameters sorted by name */
	/* Sorted, with names in lower case.  x-amz-date and x-amz-content-sha256 are among them. */
	struct pair_list headers;
};

/* The value of the Authorization header. */
const char *s3_authorization(const struct s3_signed *request,
			     const struct s3_credentials *credentials, struct arena *mem);

/* The value of x-amz-date, such as 20130524T000000Z. */
const char *s3_time(int64_t wall_us, struct arena *mem);
