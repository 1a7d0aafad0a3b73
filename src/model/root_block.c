#include "model/root_block.h"

#include <assert.h>

#define INLINE_MAX 128 /* bytes of an identity multihash that Kubo accepts */

struct cid root_block_raw(const struct cid *root)
{
	const struct slice hash = cid_multihash(root);
	struct cid raw = { (uint8_t)(2 + hash.len), { 1, CODEC_RAW } };

	assert(2 + hash.len <= CID_MAX);
	memcpy(raw.bytes + 2, hash.ptr, hash.len);
	return raw;
}

bool root_block_parent(const struct cid *target, struct cid *out)
{
	/* In DAG-CBOR: an array of one item, the tag of links, and a byte string that starts with 0. */
	uint8_t head[] = { 0x81, 0xd8, 0x2a, 0x58, (uint8_t)(target->len + 1), 0 };
	size_t head_len = sizeof(head);

	if (target->len + 1 < 24) { /* the length must have its shortest form */
		head[3] = (uint8_t)(0x40 + target->len + 1);
		head[4] = 0;
		head_len--;
	}
	if (head_len + target->len >= INLINE_MAX)
		return false;
	*out = (struct cid){ (uint8_t)(4 + head_len + target->len),
			     { 1, CODEC_DAG_CBOR, 0, (uint8_t)(head_len + target->len) } };
	memcpy(out->bytes + 4, head, head_len);
	memcpy(out->bytes + 4 + head_len, target->bytes, target->len);
	return true;
}

bool root_block_guard(const struct cid *root, struct cid *out)
{
	const struct cid raw = root_block_raw(root);

	return root_block_parent(&raw, out);
}
