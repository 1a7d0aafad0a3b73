/*
 * s3_request.h -- how a request to a bucket is signed.  Pure.
 *
 * The signature is AWS Signature Version 4.  The libcurl of Debian 12 has known bugs in its own.
 */
#pragma once

#include "auth/bytes.h"
#include "model/pin.h"
#include "model/s3_address.h"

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
