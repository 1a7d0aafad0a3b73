#include "interop/multipart.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "base/hex.h"
#include "base/text_input.h"

#define BOUNDARY_MAX 200
#define PADDING_MAX  64 /* blanks after a delimiter */

static struct slice after(struct slice text, size_t n)
{
	return SLICE_OF(text.ptr + n, text.len - n);
}

/* ---- headers ---- */

static bool is_word(struct slice text, const char *word)
{
	text = text_trim(text);
	return text.len == strlen(word) && strncasecmp((const char *)text.ptr, word, text.len) == 0;
}

bool media_type_is(struct slice content_type, const char *type)
{
	return is_word(slice_cut(&content_type, ';'), type);
}

struct slice multipart_unescape(struct slice text, bool plus_is_space, struct arena *mem)
{
	uint8_t *out = arena_alloc(mem, text.len + 1);
	size_t n = 0;

	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] != '%') {
			out[n++] = plus_is_space && text.ptr[i] == '+' ? ' ' : text.ptr[i];
			continue;
		}
		if (i + 2 >= text.len || !hex_parse(SLICE_OF(text.ptr + i + 1, 2), &out[n++], 1))
			return text;
		i += 2;
	}
	return SLICE_OF(out, n);
}

/* Older clients escape a quote with a backslash.  Browsers escape no backslash, so one that would
 * leave the string open is part of the value. */
static struct slice take_quoted(struct slice *rest, struct arena *mem)
{
	uint8_t *out = arena_alloc(mem, rest->len);
	size_t n = 0, i = 1;

	for (; i < rest->len && rest->ptr[i] != '"'; i++) {
		if (rest->ptr[i] == '\\' && i + 2 < rest->len &&
		    (rest->ptr[i + 1] == '"' || rest->ptr[i + 1] == '\\'))
			i++;
		out[n++] = rest->ptr[i];
	}
	*rest = after(*rest, i);
	slice_cut(rest, ';');
	return SLICE_OF(out, n);
}

/* The value of a header's parameter; its ptr is NULL if there is none. */
static struct slice parameter(struct slice rest, const char *wanted, struct arena *mem)
{
	slice_cut(&rest, ';');
	while (rest.len > 0) {
		struct slice name = slice_cut(&rest, '='), value;

		rest = text_trim(rest);
		value = slice_starts_with(rest, "\"") ? take_quoted(&rest, mem)
						      : text_trim(slice_cut(&rest, ';'));
		if (is_word(name, wanted))
			return arena_copy(mem, value);
	}
	return (struct slice){ 0 };
}

static void read_disposition(struct slice value, struct multipart_part *part, struct arena *mem)
{
	struct slice extended = parameter(value, "filename*", mem);

	part->field = parameter(value, "name", mem);
	part->filename = parameter(value, "filename", mem);
	if (!is_word(slice_cut(&extended, '\''), "utf-8"))
		return;
	slice_cut(&extended, '\''); /* the language */
	part->filename = multipart_unescape(extended, false, mem);
	part->filename_decoded = true;
}

/* Joins each line that starts with a blank to the one before it. */
static struct slice unfold(struct slice head, struct arena *mem)
{
	uint8_t *out = arena_alloc(mem, head.len + 1);
	size_t n = 0;

	for (size_t i = 0; i < head.len; i++) {
		if (head.ptr[i] == '\n' && n > 0 && out[n - 1] == '\r')
			n--;
		if (head.ptr[i] != '\n' || i + 1 == head.len || !isblank(head.ptr[i + 1]))
			out[n++] = head.ptr[i];
	}
	return SLICE_OF(out, n);
}

static bool begin_part(struct multipart *m, struct slice head, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf others = { 0 };
	struct multipart_part part = { 0 };

	for (head = unfold(head, mem); head.len > 0;) {
		struct slice line = slice_cut(&head, '\n'), value = line;
		struct slice name = slice_cut(&value, ':');

		if (name.len == line.len)
			return err_set(err, ERR_INVALID,
				       "a part of the form has a malformed header");
		if (is_word(name, "Content-Disposition")) {
			read_disposition(value, &part, mem);
			continue;
		}
		if (is_word(name, "Content-Type"))
			part.type = text_trim(value);
		if (is_word(name, "Content-Transfer-Encoding"))
			part.is_quoted_printable = is_word(value, "quoted-printable");
		buf_add_slice(&others, line);
		buf_add_str(&others, "\r\n");
	}
	part.headers = buf_slice(&others);
	return m->handler.begin(m->handler.ctx, &part, err);
}

/* ---- the body ---- */

enum step { STEP_READ, STEP_NEEDS_MORE, STEP_FAILED };

static enum step read_head(struct multipart *m, struct slice *rest, struct err *err)
{
	struct slice lines = *rest;

	for (;;) {
		size_t at = rest->len - lines.len, left = lines.len;
		struct slice line = slice_cut(&lines, '\n');

		if (at + line.len > MULTIPART_HEAD_MAX) {
			err_set(err, ERR_INVALID, "the headers of a part are larger than 64 KiB");
			return STEP_FAILED;
		}
		if (line.len == left)
			return STEP_NEEDS_MORE;
		if (line.len > 0 && !slice_eq_str(line, "\r"))
			continue;
		if (!begin_part(m, SLICE_OF(rest->ptr, at), err))
			return STEP_FAILED;
		/* The blank line stays, because it may also start the delimiter of an empty part. */
		*rest = after(*rest, at);
		m->head_end = line.len + 1;
		m->state = MULTIPART_BODY;
		return STEP_READ;
	}
}

enum ending { ENDING_UNKNOWN, ENDING_NONE, ENDING_LINE, ENDING_CLOSE };

/* What follows the text of a delimiter decides whether it is one.  *len is that of a line's end. */
static enum ending ending_of(struct slice text, size_t *len)
{
	size_t n = 0;

	if (slice_starts_with(text, "--"))
		return ENDING_CLOSE;
	while (n < text.len && n < PADDING_MAX && isblank(text.ptr[n]))
		n++;
	n += n < text.len && text.ptr[n] == '\r';
	if (n == text.len || slice_eq_str(text, "-"))
		return ENDING_UNKNOWN;
	*len = n + 1;
	return text.ptr[n] == '\n' ? ENDING_LINE : ENDING_NONE;
}

/* Takes `n` bytes of content, or of the preamble. */
static bool take_data(struct multipart *m, struct slice *rest, size_t n, struct err *err)
{
	size_t skipped = n < m->head_end ? n : m->head_end;
	struct slice data = SLICE_OF(rest->ptr + skipped, n - skipped);

	m->head_end -= skipped;
	*rest = after(*rest, n);
	return m->state != MULTIPART_BODY || data.len == 0 ||
	       m->handler.data(m->handler.ctx, data, err);
}

/* The first delimiter shows whether the form's lines end in CRLF or in LF. */
static void use_crlf(struct multipart *m)
{
	buf_add_byte(&m->delimiter, 0);
	memmove(m->delimiter.ptr + 1, m->delimiter.ptr, m->delimiter.len - 1);
	m->delimiter.ptr[0] = '\r';
}

static enum step read_data(struct multipart *m, struct slice *rest, struct err *err)
{
	const size_t size = m->delimiter.len;
	const uint8_t *found = memmem(rest->ptr, rest->len, m->delimiter.ptr, size);
	size_t safe = rest->len > size ? rest->len - size : 0, len = 0;
	enum ending ending;

	if (!take_data(m, rest, found ? (size_t)(found - rest->ptr) : safe, err))
		return STEP_FAILED;
	ending = found ? ending_of(after(*rest, size), &len) : ENDING_UNKNOWN;
	if (ending == ENDING_UNKNOWN)
		return STEP_NEEDS_MORE;
	if (ending == ENDING_NONE)
		return take_data(m, rest, size, err) ? STEP_READ : STEP_FAILED;
	if (m->state == MULTIPART_BODY && !m->handler.end(m->handler.ctx, err))
		return STEP_FAILED;
	if (m->state == MULTIPART_PREAMBLE && len > 1 && rest->ptr[size + len - 2] == '\r')
		use_crlf(m);
	*rest = after(*rest, size + len);
	m->state = ending == ENDING_CLOSE ? MULTIPART_DONE : MULTIPART_HEAD;
	return STEP_READ;
}

bool multipart_feed(struct multipart *m, struct slice bytes, bool last, struct err *err)
{
	enum step step = STEP_READ;
	struct slice rest;

	if (m->state == MULTIPART_DONE)
		return true;
	buf_add_slice(&m->in, bytes);
	rest = buf_slice(&m->in);
	while (step == STEP_READ && m->state != MULTIPART_DONE)
		step = m->state == MULTIPART_HEAD ? read_head(m, &rest, err)
						  : read_data(m, &rest, err);
	buf_drop(&m->in, m->in.len - rest.len);
	if (step == STEP_FAILED)
		return false;
	return !last || m->state == MULTIPART_DONE ||
	       err_set(err, ERR_INVALID, "the multipart form ends before its closing boundary");
}

bool multipart_init(struct multipart *m, struct slice content_type,
		    const struct multipart_handler *handler, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice boundary = parameter(content_type, "boundary", mem);

	*m = (struct multipart){ .handler = *handler };
	if (boundary.len == 0 || boundary.len > BOUNDARY_MAX)
		return err_set(err, ERR_INVALID,
			       "Content-Type must name a boundary of 1 to %d bytes", BOUNDARY_MAX);
	buf_add_str(&m->delimiter, "\n--");
	buf_add_slice(&m->delimiter, boundary);
	buf_add_byte(&m->in, '\n'); /* the first delimiter needs no line end before it */
	return true;
}

void multipart_free(struct multipart *m)
{
	buf_free(&m->delimiter);
	buf_free(&m->in);
}
