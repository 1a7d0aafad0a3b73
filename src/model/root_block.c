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

/* `start` opens a DAG-CBOR array, which goes on with the link and `end`. */
static bool link_inline(struct slice start, const struct cid *target, struct slice end,
			struct cid *out)
{
	/* The tag of links, and a byte string that starts with 0. */
	uint8_t head[] = { 0xd8, 0x2a, 0x58, (uint8_t)(target->len + 1), 0 };
	size_t head_len = sizeof(head), len;

	if (target->len + 1 < 24) { /* the length must have its shortest form */
		head[2] = (uint8_t)(0x40 + target->len + 1);
		head[3] = 0;
		head_len--;
	}
	len = start.len + head_len + target->len + end.len;
	if (len >= INLINE_MAX)
		return false;
	*out = (struct cid){ (uint8_t)(4 + len), { 1, CODEC_DAG_CBOR, 0, (uint8_t)len } };
	memcpy(out->bytes + 4, start.ptr, start.len);
	memcpy(out->bytes + 4 + start.len, head, head_len);
	memcpy(out->bytes + 4 + start.len + head_len, target->bytes, target->len);
	memcpy(out->bytes + out->len - end.len, end.ptr, end.len);
	return true;
}

bool root_block_parent(const struct cid *target, struct cid *out)
{
	return link_inline(SLICE_LIT("\x82"), target, SLICE_LIT("\xd8\x2a\x45\x00\x01\x55\x00\x00"),
			   out);
}

bool root_block_anchor(const struct cid *root, uint64_t nonce, struct cid *out)
{
	const struct cid raw = root_block_raw(root);
	uint8_t start[2 + sizeof(nonce)] = { 0x82, 0x40 + sizeof(nonce) };

	memcpy(start + 2, &nonce, sizeof(nonce));
	return link_inline(SLICE_OF(start, sizeof(start)), &raw, SLICE_LIT(""), out);
}

bool root_block_is_anchor(struct slice cid)
{
	const size_t header = 4, nonce_end = header + 2 + sizeof(uint64_t);
	const uint8_t start[] = { 1, CODEC_DAG_CBOR, 0, (uint8_t)(cid.len - header), 0x82, 0x48 };

	if (cid.len < nonce_end + 2 || memcmp(cid.ptr, start, sizeof(start)) != 0)
		return false;
	return memcmp(cid.ptr + nonce_end, "\xd8\x2a", 2) == 0;
}

bool root_block_holder(struct slice store_id, const struct cid *target, struct cid *out)
{
	uint8_t start[3 + INLINE_MAX] = { 0x82, 0x78, (uint8_t)store_id.len };

	if (store_id.len < 24 || store_id.len >= INLINE_MAX) /* the lengths of that form of text */
		return false;
	memcpy(start + 3, store_id.ptr, store_id.len);
	return link_inline(SLICE_OF(start, 3 + store_id.len), target, SLICE_LIT(""), out);
}

bool root_block_held(struct slice store_id, const struct cid *holder, struct cid *target)
{
	const size_t link_at = 4 + 3 + store_id.len + 2;
	size_t target_at;
	struct cid again;

	if (holder->len <= link_at + 3)
		return false;
	target_at = link_at + (holder->bytes[link_at] == 0x58 ? 3 : 2);
	return cid_decode(SLICE_OF(holder->bytes + target_at, holder->len - target_at), target,
			  &(struct err){ 0 }) &&
	       root_block_holder(store_id, target, &again) && cid_eq(&again, holder);
}

bool root_block_is_holder(const struct cid *cid)
{
	const size_t id_at = 4 + 3; /* after the CID's header, and those of the list and the text */

	if (cid->len <= id_at || cid->len <= id_at + cid->bytes[id_at - 1])
		return false;
	return root_block_held(SLICE_OF(cid->bytes + id_at, cid->bytes[id_at - 1]), cid,
			       &(struct cid){ 0 });
}
