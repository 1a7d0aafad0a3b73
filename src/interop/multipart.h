/* multipart.h -- reads a multipart/form-data body (RFC 7578) as it arrives.  Pure. */
#pragma once

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#define MULTIPART_HEAD_MAX ((size_t)64 << 10) /* bytes of the headers of one part */

struct multipart_part { /* valid during the callback */
	struct slice field;
	struct slice filename; /* ptr NULL: the part has none */
	bool filename_decoded; /* it came from filename*, whose escapes are not ambiguous */
	struct slice type;     /* empty: none */
	bool is_quoted_printable;
	struct slice headers; /* all but Content-Disposition, each with its CRLF */
};

struct multipart_handler {
	void *ctx;
	bool (*begin)(void *ctx, const struct multipart_part *part, struct err *err);
	bool (*data)(void *ctx, struct slice bytes, struct err *err);
	bool (*end)(void *ctx, struct err *err);
};

struct multipart { /* private */
	struct multipart_handler handler;
	enum { MULTIPART_PREAMBLE, MULTIPART_HEAD, MULTIPART_BODY, MULTIPART_DONE } state;
	struct buf delimiter; /* with the line end before it */
	struct buf in;        /* not read yet */
	size_t head_end;      /* bytes at the start of `in` that still belong to the headers */
};

/* ERR_INVALID if `content_type` names no boundary.  Free *m in either case. */
bool multipart_init(struct multipart *m, struct slice content_type,
		    const struct multipart_handler *handler, struct err *err) MUST_CHECK;
void multipart_free(struct multipart *m); /* what it holds; a zeroed one is fine */

/* Reads the next bytes.  ERR_INVALID for a malformed or truncated body.  Not after a failure. */
bool multipart_feed(struct multipart *m, struct slice bytes, bool last, struct err *err) MUST_CHECK;

/* True if a Content-Type value names this media type. */
bool media_type_is(struct slice content_type, const char *type);

/* Decodes each %XX.  Text with any other '%' was not escaped, and is returned as it is. */
struct slice multipart_unescape(struct slice text, bool plus_is_space, struct arena *mem);
