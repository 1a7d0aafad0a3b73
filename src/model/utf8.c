#include "model/utf8.h"

#include <unistr.h>

bool utf8_check(struct slice text, size_t *points, struct err *err)
{
	const size_t before_nul = text.len > 0 ? strnlen((const char *)text.ptr, text.len) : 0;
	const uint8_t *invalid = before_nul > 0 ? u8_check(text.ptr, before_nul) : NULL;
	const size_t at = invalid ? (size_t)(invalid - text.ptr) : before_nul;

	if (at < text.len)
		return err_set(err, ERR_INVALID, "byte %zu (0x%02x) is not UTF-8%s", at,
			       text.ptr[at], text.ptr[at] ? "" : " text: NUL");
	if (points)
		*points = u8_mbsnlen(text.ptr, text.len);
	return true;
}
