#include "content/byte_range.h"

#include "net/http.h"

/* A number that is too large saturates. */
static bool parse_position(struct slice text, uint64_t *out)
{
	*out = 0;
	for (size_t i = 0; i < text.len; i++) {
		if (text.ptr[i] < '0' || text.ptr[i] > '9')
			return false;
		*out = *out >= UINT64_MAX / 10 ? UINT64_MAX : 10 * *out + (text.ptr[i] - '0');
	}
	return true;
}

struct byte_range byte_range_parse(struct slice value, uint64_t size)
{
	const struct byte_range whole = { 200, 0, size };
	const bool is_one = slice_count(value, '-') == 1;
	const struct slice unit = slice_cut(&value, '='), from = slice_cut(&value, '-');
	uint64_t first, last;

	if (!is_one || !http_name_is(unit, "bytes") || from.len + value.len == 0 ||
	    !parse_position(from, &first) || !parse_position(value, &last) ||
	    (from.len > 0 && value.len > 0 && last < first))
		return whole;
	if (from.len == 0) /* the last so many */
		first = last < size ? size - last : 0;
	if (first >= size)
		return (struct byte_range){ 416 };
	if (from.len == 0 || value.len == 0 || last >= size)
		last = size - 1;
	return (struct byte_range){ 206, first, last - first + 1 };
}
