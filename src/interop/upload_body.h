/*
 * upload_body.h -- turns the body of an upload into the multipart form that Kubo expects.
 *
 * Kubo decodes file names like query parameters and takes every part for a file, while curl and
 * browsers escape almost nothing and also send text fields.  The form is therefore read here and
 * written again with a boundary of our own, so that Kubo sees exactly the parts that were checked.
 * Pure.
 */
#pragma once

#include "base/rand.h"
#include "interop/car_reader.h"
#include "interop/multipart.h"

#define UPLOAD_ENTRY_BYTES  64 /* what a directory stores for an entry, besides its name */
#define UPLOAD_ENTRIES_FREE ((uint64_t)256 << 10)

enum upload_names {
	UPLOAD_NAMES_PERCENT, /* %XX is decoded, and '+' is literal */
	UPLOAD_NAMES_LITERAL,
	UPLOAD_NAMES_ESCAPED, /* %XX is decoded, and '+' is a space */
};

struct upload_body_options {
	struct slice content_type; /* a multipart form, or else one CAR */
	enum upload_names names;
	bool car;          /* each file is a CAR */
	bool is_from_page; /* text fields and empty file inputs are ignored */

	void *ctx;
	/* For each root of a CAR, with the name of its file, and for each of its blocks. */
	bool (*root)(void *ctx, const struct cid *cid, struct slice filename, struct err *err);
	car_cid_fn *block;
};

struct upload_body;

/* ERR_INVALID for a form without a boundary. */
bool upload_body_new(const struct upload_body_options *options, struct rand *rand,
		     struct upload_body **out, struct err *err) MUST_CHECK;
void upload_body_free(struct upload_body *body); /* NULL is fine */
DEFINE_CLEANUP(struct upload_body, upload_body_free)

/* The Content-Type of the form that is written. */
const char *upload_body_type(const struct upload_body *body);

/* The bytes of the files that were read so far, and those of their directory entries beyond UPLOAD_ENTRIES_FREE. */
uint64_t upload_body_file_bytes(const struct upload_body *body);

/* Reads the next bytes.  *out is what to send on, and is valid until the next call.  ERR_INVALID
 * for a malformed body.  Not after a failure. */
bool upload_body_feed(struct upload_body *body, struct slice bytes, bool last, struct slice *out,
		      struct err *err) MUST_CHECK;
