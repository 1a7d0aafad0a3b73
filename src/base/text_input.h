/*
 * text_input.h -- text as editors, shells and spreadsheets save it, as UTF-8 with LF.
 *
 * A byte order mark is removed, and CRLF and CR become LF.  The input is UTF-8 unless the user names
 * another encoding; it is never guessed.
 */
#pragma once

#include <iconv.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* Appends a whole input to `out` without its byte order mark and with LF.  It validates nothing. */
void text_normalize(struct slice bytes, struct buf *out);

/* Decodes a list that arrives in pieces.  It starts zeroed, apart from `encoding`. */
struct text_decoder {
	const char *encoding; /* a name that iconv knows; NULL: UTF-8 */
	iconv_t converter;    /* NULL until the first bytes of such an encoding arrive */
	struct buf encoded;   /* an incomplete character in that encoding */
	struct buf utf8;      /* an incomplete character in UTF-8 */
	uint64_t line_ends;
	bool has_begun, after_cr;
};

/* Fails unless `encoding` is a name that a text_decoder can use. */
bool text_encoding_check(const char *encoding, struct err *err) MUST_CHECK;

/* Appends the text of the next `bytes` to `out`; `end` marks the last call.  The result does not
 * depend on how the input is split.  At a NUL or an invalid character it fails with an ERR_INVALID
 * that names the line, and `out` has the text before that character. */
bool text_decode(struct text_decoder *decoder, struct slice bytes, bool end, struct buf *out,
		 struct err *err) MUST_CHECK;

/* Decodes the rest of a regular file without moving its offset, and fails as text_decode() would. */
bool text_check_file(int fd, const char *encoding, struct err *err) MUST_CHECK;

/* Frees what the decoder holds, not the struct. */
void text_decoder_free(struct text_decoder *decoder);

static inline void text_decoder_free_at_scope_end(struct text_decoder *decoder)
{
	text_decoder_free(decoder);
}

/* `text` without white space at either end, including no-break and zero-width spaces. */
struct slice text_trim(struct slice text);

/* The normalized content of a file of at most `max` bytes, NUL-terminated in `mem`.  A file that
 * contains a NUL is refused, but the caller validates UTF-8.  The error is ERR_UNAVAILABLE if the
 * file cannot be opened, and does not name the path. */
bool text_read_file(const char *path, size_t max, struct arena *mem, struct slice *out,
		    struct err *err) MUST_CHECK;

/* The only non-blank line of a file with one value, such as a key or an address, trimmed.  A second
 * line is refused, because nothing shows which of the two is a comment. */
bool text_read_value(const char *path, struct arena *mem, const char **out,
		     struct err *err) MUST_CHECK;
