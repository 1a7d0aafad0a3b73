#include "interop/car_position.h"

#include <ctype.h>
#include <inttypes.h>

void car_position_advance(struct car_position *p, const struct cid *cid)
{
	const struct slice parts[] = { digest_slice(&p->digest), cid_slice(cid) };

	p->digest = digest_of_parts(parts, ARRAY_LEN(parts));
	p->n_blocks++;
}

const char *car_position_text(const struct car_position *p, struct arena *mem)
{
	return arena_printf(mem, "%" PRIu64 ".%s", p->n_blocks,
			    hex_text(digest_slice(&p->digest), mem));
}

bool car_position_parse(struct slice text, struct car_position *out, struct err *err)
{
	const struct slice number = slice_cut(&text, '.');
	bool ok = number.len < 19 && hex_parse(text, out->digest.bytes, DIGEST_LEN);

	out->n_blocks = 0;
	for (size_t i = 0; ok && i < number.len; i++) {
		ok = isdigit(number.ptr[i]);
		out->n_blocks = out->n_blocks * 10 + (number.ptr[i] & 0xf);
	}
	return (ok && out->n_blocks > 0) ||
	       err_set(err, ERR_INVALID, "expected a number of blocks, a dot and 64 hex digits");
}
