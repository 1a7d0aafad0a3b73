#include "interop/quoted_printable.h"

#include <ctype.h>
#include <stdlib.h>

#define LINE_BYTES_MAX 4096

static bool is_escape(const uint8_t *at, size_t len)
{
	if (len < 3 || at[0] != '=')
		return false;
	return isxdigit(at[1]) && isxdigit(at[2]);
}

static void decode_line(struct slice line, struct buf *out)
{
	const char *end = slice_ends_with(line, "\n") ? "\n" : "";

	if (slice_ends_with(line, "\r\n"))
		end = "\r\n";
	while (line.len > 0 && isspace(line.ptr[line.len - 1]))
		line.len--;
	if (slice_ends_with(line, "=")) {
		line.len--;
		end = "";
	}
	for (size_t i = 0; i < line.len; i++) {
		char digits[3] = "";

		if (!is_escape(line.ptr + i, line.len - i)) {
			buf_add_byte(out, line.ptr[i]);
			continue;
		}
		memcpy(digits, line.ptr + i + 1, 2);
		buf_add_byte(out, (uint8_t)strtoul(digits, NULL, 16));
		i += 2;
	}
	buf_add_str(out, end);
}

bool quoted_printable_feed(struct buf *line, struct slice bytes, bool last, struct buf *out,
			   struct err *err)
{
	for (size_t i = 0; i < bytes.len; i++) {
		if (line->len == LINE_BYTES_MAX)
			return err_set(err, ERR_INVALID,
				       "a quoted-printable part has a line of more than 4 KiB");
		buf_add_byte(line, bytes.ptr[i]);
		if (bytes.ptr[i] != '\n')
			continue;
		decode_line(buf_slice(line), out);
		line->len = 0;
	}
	if (last && line->len > 0) {
		decode_line(buf_slice(line), out);
		line->len = 0;
	}
	return true;
}
