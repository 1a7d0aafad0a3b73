#include "base/hex.h"

#include <nettle/base16.h>

bool hex_parse(struct slice text, uint8_t *out, size_t n)
{
	struct base16_decode_ctx decoder;
	size_t written;

	if (text.len != 2 * n)
		return false;
	base16_decode_init(&decoder);
	if (!base16_decode_update(&decoder, &written, out, text.len, (const char *)text.ptr))
		return false;
	return written == n; /* Nettle skips white space */
}

bool hex_parse_lower(struct slice text, uint8_t *out, size_t n)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.ptr[i] >= 'A' && text.ptr[i] <= 'F')
			return false;
	return hex_parse(text, out, n);
}
