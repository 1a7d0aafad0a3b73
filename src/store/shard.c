#include "store/shard.h"

/* A CIDv0 is its multihash.  In a CIDv1 the multihash follows the version and the codec varint. */
static struct slice multihash_of(struct slice cid)
{
	size_t at = 1;

	if (cid.len == 0 || cid.ptr[0] != 1)
		return cid;
	while (at < cid.len && cid.ptr[at] & 0x80)
		at++;
	return at < cid.len ? SLICE_OF(cid.ptr + at + 1, cid.len - at - 1) : cid;
}

uint32_t cid_bucket(const uint8_t key[SIPHASH_KEY_LEN], struct slice cid)
{
	return (uint32_t)(siphash24(key, multihash_of(cid)) >> (64 - BUCKET_BITS));
}
