#include "dag/block_hash.h"

#include <assert.h>
#include <openssl/evp.h>

#include "base/alloc.h"
#include "model/multihash.h"

static const struct function {
	uint64_t code;
	const EVP_MD *(*md)(void);
	bool twice;
} functions[] = {
	{ .code = MULTIHASH_SHA2_256, .md = EVP_sha256 },
	{ .code = 0x11, .md = EVP_sha1 },
	{ .code = 0x13, .md = EVP_sha512 },
	{ .code = 0x14, .md = EVP_sha3_512 },
	{ .code = 0x15, .md = EVP_sha3_384 },
	{ .code = 0x16, .md = EVP_sha3_256 },
	{ .code = 0x17, .md = EVP_sha3_224 },
	{ .code = 0x56, .md = EVP_sha256, .twice = true },
	{ .code = 0xb240, .md = EVP_blake2b512 },
	{ .code = 0xb260, .md = EVP_blake2s256 },
};

static struct multihash hash_of(const struct cid *cid)
{
	struct multihash hash;
	struct err err;
	const bool ok = multihash_decode(cid_multihash(cid), &hash, &err);

	assert(ok);
	return hash;
}

static const struct function *function_of(uint64_t code)
{
	for (size_t i = 0; i < ARRAY_LEN(functions); i++)
		if (functions[i].code == code)
			return &functions[i];
	return NULL;
}

bool block_can_check(const struct cid *cid)
{
	const uint64_t code = hash_of(cid).code;

	return code == MULTIHASH_IDENTITY || function_of(code);
}

bool block_matches(const struct cid *cid, struct slice block)
{
	const struct multihash hash = hash_of(cid);
	const struct function *f = function_of(hash.code);
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned len;

	if (!f)
		return hash.code == MULTIHASH_IDENTITY && slice_eq(hash.digest, block);
	if (!EVP_Digest(block.ptr, block.len, digest, &len, f->md(), NULL) ||
	    (f->twice && !EVP_Digest(digest, len, digest, &len, f->md(), NULL)))
		alloc_failed(sizeof(digest));
	return hash.digest.len <= len && slice_eq(hash.digest, SLICE_OF(digest, hash.digest.len));
}

bool block_is_inline(const struct cid *cid, struct slice *out)
{
	const struct multihash hash = hash_of(cid);

	if (hash.code == MULTIHASH_IDENTITY)
		*out = hash.digest;
	return hash.code == MULTIHASH_IDENTITY;
}
