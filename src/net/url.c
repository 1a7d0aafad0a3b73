#include "net/url.h"

#include <unistr.h>

#include "base/hex.h"

/* The byte at *i, decoded; moves *i behind it.  -1: a bad escape or a NUL. */
static int next_byte(struct slice in, size_t *i)
{
	uint8_t c = in.ptr[*i];

	if (c != '%') {
		*i += 1;
		return c ? c : -1;
	}
	if (in.len - *i < 3 || !hex_parse(SLICE_OF(in.ptr + *i + 1, 2), &c, 1))
		return -1;
	*i += 3;
	return c ? c : -1;
}

static bool decode(struct arena *mem, struct slice in, bool plus, struct slice *out,
		   struct err *err)
{
	uint8_t *p = arena_alloc(mem, in.len + 1);
	size_t n = 0;

	for (size_t i = 0; i < in.len;) {
		size_t at = i;
		int c = next_byte(in, &i);

		if (c < 0)
			return err_set(err, ERR_INVALID,
				       "invalid percent-encoding at byte %zu of \"%.*s\"", at,
				       (int)(in.len < 60 ? in.len : 60), (const char *)in.ptr);
		p[n++] = plus && in.ptr[at] == '+' ? ' ' : (uint8_t)c;
	}
	*out = SLICE_OF(p, n);
	return true;
}

bool url_decode(struct arena *mem, struct slice in, struct slice *out, struct err *err)
{
	if (in.len == 0 || (!memchr(in.ptr, '%', in.len) && !memchr(in.ptr, 0, in.len))) {
		*out = in;
		return true;
	}
	return decode(mem, in, false, out, err);
}

/* Cuts *rest at the first `c`, which goes with neither part. */
static struct slice cut_at(struct slice *rest, uint8_t c)
{
	const uint8_t *p = rest->len > 0 ? memchr(rest->ptr, c, rest->len) : NULL;
	size_t n = p ? (size_t)(p - rest->ptr) : rest->len;
	struct slice head = { rest->ptr, n };

	*rest = p ? SLICE_OF(p + 1, rest->len - n - 1) : (struct slice){ 0 };
	return head;
}

enum url_next url_query_next(struct arena *mem, struct slice *rest, struct slice *name,
			     struct slice *value, struct err *err)
{
	while (rest->len > 0) {
		struct slice v = cut_at(rest, '&');
		struct slice k;

		if (v.len == 0)
			continue;
		k = cut_at(&v, '=');
		if (!decode(mem, k, true, name, err) || !decode(mem, v, true, value, err))
			return URL_BAD;
		return URL_PARAM;
	}
	return URL_END;
}

bool url_text_ok(struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < 0x20 || text.ptr[i] == 0x7f)
			return false;
	}
	return text.len == 0 || !u8_check(text.ptr, text.len);
}

/* It decodes one character at a time, so that it needs no memory. */
bool url_path_ok(struct slice path)
{
	uint8_t character[4];
	size_t n = 0;

	for (size_t i = 0; i < path.len;) {
		int c = next_byte(path, &i);

		if (c < 0 || n == sizeof(character))
			return false;
		character[n++] = (uint8_t)c;
		if (url_text_ok(SLICE_OF(character, n)))
			n = 0;
	}
	return n == 0;
}
