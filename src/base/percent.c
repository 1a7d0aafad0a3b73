#include "base/percent.h"

static bool is_kept(struct slice text, size_t i, enum percent_keep keep)
{
	const uint8_t c = text.ptr[i];

	if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	    c == '-' || c == '.' || c == '_')
		return true;
	if (c == ' ')
		return keep == PERCENT_KEEP_HEADER && i > 0 && i + 1 < text.len;
	if (keep == PERCENT_KEEP_VISIBLE || keep == PERCENT_KEEP_HEADER)
		return c > ' ' && c <= '~' && c != '%';
	return c == '~' && keep == PERCENT_KEEP_UNRESERVED;
}

/* `out` has room for three times the text.  Returns the number of bytes written. */
static size_t encode(struct slice text, enum percent_keep keep, uint8_t *out)
{
	static const uint8_t digits[] = "0123456789ABCDEF";
	size_t n = 0;

	for (size_t i = 0; i < text.len; i++) {
		if (is_kept(text, i, keep)) {
			out[n++] = text.ptr[i];
		} else {
			out[n++] = '%';
			out[n++] = digits[text.ptr[i] >> 4];
			out[n++] = digits[text.ptr[i] & 15];
		}
	}
	return n;
}

void percent_add(struct buf *out, struct slice text, enum percent_keep keep)
{
	if (text.len > 0)
		out->len += encode(text, keep, buf_reserve(out, 3 * text.len));
}

const char *percent_encode_as(struct slice text, enum percent_keep keep, struct arena *mem)
{
	uint8_t *out = arena_alloc(mem, 3 * text.len + 1);

	out[encode(text, keep, out)] = '\0';
	return (const char *)out;
}
