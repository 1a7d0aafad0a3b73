#include "base/text_input.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>
#include <unistr.h>

#define READ_SIZE       4096
#define VALUE_FILE_MAX  ((size_t)64 << 10)
#define VALUE_MAX       4094
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* `text` does not end within a byte order mark. */
static void add_normalized(struct text_decoder *d, struct slice text, struct buf *out)
{
	size_t at = 0;

	if (!d->has_begun && slice_starts_with(text, BYTE_ORDER_MARK))
		at = strlen(BYTE_ORDER_MARK);
	d->has_begun |= text.len > 0;
	for (; at < text.len; at++) {
		const uint8_t byte = text.ptr[at] == '\r' ? '\n' : text.ptr[at];

		if (text.ptr[at] != '\n' || !d->after_cr) {
			buf_add_byte(out, byte);
			d->line_ends += byte == '\n';
		}
		d->after_cr = text.ptr[at] == '\r';
	}
}

void text_normalize(struct slice bytes, struct buf *out)
{
	add_normalized(&(struct text_decoder){ 0 }, bytes, out);
}

static bool open_converter(const char *encoding, iconv_t *out, struct err *err)
{
	/* An empty name means the locale's encoding, and a suffix such as //IGNORE drops bytes. */
	if (*encoding && !strchr(encoding, '/')) {
		iconv_t converter = iconv_open("UTF-8", encoding);

		if ((intptr_t)converter != -1) {
			*out = converter;
			return true;
		}
	}
	return err_set(err, ERR_INVALID,
		       "The encoding \"%s\" is unknown. `iconv --list` prints the known names.",
		       encoding);
}

bool text_encoding_check(const char *encoding, struct err *err)
{
	iconv_t converter;

	if (!open_converter(encoding, &converter, err))
		return false;
	iconv_close(converter);
	return true;
}

/* Appends the output of one iconv() call to d->utf8, and returns its errno or 0. */
static int convert_some(struct text_decoder *d, char **in, size_t *in_left)
{
	char *out = (char *)buf_reserve(&d->utf8, READ_SIZE);
	size_t room = READ_SIZE;
	const size_t result = iconv(d->converter, in, in_left, &out, &room);

	d->utf8.len += READ_SIZE - room;
	return result == (size_t)-1 ? errno : 0;
}

/* Moves the whole characters of d->encoded to d->utf8.  False at an invalid one. */
static bool convert(struct text_decoder *d, bool end)
{
	char *in = (char *)d->encoded.ptr;
	size_t left = d->encoded.len;
	int stop = E2BIG;

	while (left > 0 && stop == E2BIG)
		stop = convert_some(d, &in, &left);
	buf_drop(&d->encoded, d->encoded.len - left);
	if (stop == EILSEQ || (end && left > 0))
		return false;
	/* Some converters hold a letter back in case an accent follows. */
	return !end || convert_some(d, NULL, NULL) == 0;
}

/* Moves the whole characters of d->utf8 to `out`.  False at a NUL or an invalid one. */
static bool take_valid(struct text_decoder *d, bool end, struct buf *out)
{
	const int incomplete = -2; /* the result of u8_mbtoucr() */
	const uint8_t *invalid;
	ucs4_t ignored;
	size_t len;

	if (d->utf8.len == 0)
		return true;
	len = strnlen((const char *)d->utf8.ptr, d->utf8.len);
	invalid = u8_check(d->utf8.ptr, len);
	if (invalid)
		len = (size_t)(invalid - d->utf8.ptr);
	add_normalized(d, SLICE_OF(d->utf8.ptr, len), out);
	buf_drop(&d->utf8, len);
	if (d->utf8.len == 0)
		return true;
	return !end && u8_mbtoucr(&ignored, d->utf8.ptr, d->utf8.len) == incomplete;
}

bool text_decode(struct text_decoder *decoder, struct slice bytes, bool end, struct buf *out,
		 struct err *err)
{
	const char *encoding = decoder->encoding;
	bool is_converted;

	if (encoding && !decoder->converter && !open_converter(encoding, &decoder->converter, err))
		return false;
	buf_add_slice(encoding ? &decoder->encoded : &decoder->utf8, bytes);
	is_converted = !encoding || convert(decoder, end);
	if (take_valid(decoder, end, out) && is_converted)
		return true;
	return err_set(
		err, ERR_INVALID,
		"line %" PRIu64 ": The input is not %s text. Name its encoding with "
		"--encoding, such as Windows-1252 or UTF-16. A workbook must be saved as CSV.",
		decoder->line_ends + 1, encoding ? encoding : "UTF-8");
}

bool text_check_file(int fd, const char *encoding, struct err *err)
{
	CLEANUP(text_decoder_free) struct text_decoder decoder = { .encoding = encoding };
	CLEANUP(buf_free) struct buf text = { 0 };
	off_t at = lseek(fd, 0, SEEK_CUR);
	uint8_t chunk[READ_SIZE];
	ssize_t n;

	do {
		n = pread(fd, chunk, sizeof(chunk), at);
		if (n < 0)
			return err_set(err, ERR_INVALID, "cannot read the input: %s",
				       strerror(errno));
		at += n;
		text.len = 0;
		if (!text_decode(&decoder, SLICE_OF(chunk, (size_t)n), n == 0, &text, err))
			return false;
	} while (n > 0);
	return true;
}

void text_decoder_free(struct text_decoder *decoder)
{
	if (decoder->converter)
		iconv_close(decoder->converter);
	decoder->converter = NULL;
	buf_free(&decoder->encoded);
	buf_free(&decoder->utf8);
}

/* The length of the space at the start or the end of `text`, or 0. */
static size_t space_at(struct slice text, bool (*has)(struct slice, const char *))
{
	static const char *const spaces[] = { " ",        "\t",           "\n",           "\r",
					      "\xc2\xa0", "\xe2\x80\x8b", BYTE_ORDER_MARK };

	for (size_t i = 0; i < ARRAY_LEN(spaces); i++)
		if (has(text, spaces[i]))
			return strlen(spaces[i]);
	return 0;
}

struct slice text_trim(struct slice text)
{
	size_t n;

	while ((n = space_at(text, slice_starts_with)) > 0)
		text = SLICE_OF(text.ptr + n, text.len - n);
	while ((n = space_at(text, slice_ends_with)) > 0)
		text.len -= n;
	return text;
}

static bool read_all(int fd, size_t max, struct buf *text, struct err *err)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };
	uint8_t chunk[READ_SIZE];
	ssize_t n;

	do {
		n = read(fd, chunk, sizeof(chunk));
		if (n < 0 && errno != EINTR)
			return err_set(err, ERR_INVALID, "%s", strerror(errno));
		if (n > 0)
			buf_add(&bytes, chunk, (size_t)n);
		if (bytes.len > max)
			return err_set(err, ERR_INVALID, "The file is larger than %zu bytes.", max);
	} while (n != 0);
	if (slice_count(buf_slice(&bytes), '\0') > 0)
		return err_set(
			err, ERR_INVALID,
			"The file is not UTF-8 text. If it is UTF-16, convert it with `iconv "
			"-f UTF-16 -t UTF-8`.");
	text_normalize(buf_slice(&bytes), text);
	return true;
}

bool text_read_file(const char *path, size_t max, struct arena *mem, struct slice *out,
		    struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	bool ok;

	if (fd < 0)
		return err_set(err, ERR_UNAVAILABLE, "%s", strerror(errno));
	ok = read_all(fd, max, &text, err);
	close(fd);
	if (ok)
		*out = arena_copy(mem, buf_slice(&text));
	return ok;
}

bool text_read_value(const char *path, struct arena *mem, const char **out, struct err *err)
{
	struct slice text = SLICE_LIT("");

	if (!text_read_file(path, VALUE_FILE_MAX, mem, &text, err))
		return false;
	text = text_trim(text);
	if (text.len == 0)
		return err_set(err, ERR_INVALID, "The file is empty.");
	if (slice_count(text, '\n') > 0)
		return err_set(err, ERR_INVALID,
			       "The file has several lines. Remove all but the line with the "
			       "value, including any comment.");
	if (text.len > VALUE_MAX)
		return err_set(err, ERR_INVALID, "Expected one line of text of at most %d bytes.",
			       VALUE_MAX);
	*out = (const char *)arena_copy(mem, text).ptr;
	return true;
}
