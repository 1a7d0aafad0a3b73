#include "interop/quoted_printable.h"

#include <ctype.h>

#include "base/hex.h"

#define LINE_BYTES_MAX 4096

static bool read_escape(const uint8_t *at, size_t len, uint8_t *out)
{
	return len >= 3 && at[0] == '=' && hex_parse(SLICE_OF(at + 1, 2), out, 1);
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
		uint8_t byte;

		if (read_escape(line.ptr + i, line.len - i, &byte))
			i += 2;
		else
			byte = line.ptr[i];
		buf_add_byte(out, byte);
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
