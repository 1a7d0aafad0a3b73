#include "cql/token.h"

#include <endian.h>

#include "cql/wire.h"

#define C1 UINT64_C(0x87c37b91114253d5)
#define C2 UINT64_C(0x4cf5ad432745937f)

static uint64_t rotate(uint64_t x, int bits)
{
	return x << bits | x >> (64 - bits);
}

static uint64_t finish(uint64_t k)
{
	k = (k ^ k >> 33) * UINT64_C(0xff51afd7ed558ccd);
	k = (k ^ k >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
	return k ^ k >> 33;
}

static uint64_t mix1(uint64_t k)
{
	return rotate(k * C1, 31) * C2;
}

static uint64_t mix2(uint64_t k)
{
	return rotate(k * C2, 33) * C1;
}

static uint64_t load(const uint8_t *p)
{
	uint64_t v;

	memcpy(&v, p, sizeof(v));
	return le64toh(v);
}

/* Up to 8 bytes, little-endian, each with its sign. */
static uint64_t load_signed(const uint8_t *p, size_t n)
{
	uint64_t v = 0;

	for (size_t i = 0; i < n; i++)
		v ^= (uint64_t)(int64_t)(int8_t)p[i] << (8 * i);
	return v;
}

int64_t cql_token(struct slice key)
{
	const uint8_t *p = key.ptr;
	size_t left = key.len;
	uint64_t h1 = 0, h2 = 0;

	for (; left >= 16; p += 16, left -= 16) {
		h1 = rotate(h1 ^ mix1(load(p)), 27) + h2;
		h1 = h1 * 5 + 0x52dce729;
		h2 = rotate(h2 ^ mix2(load(p + 8)), 31) + h1;
		h2 = h2 * 5 + 0x38495ab5;
	}
	if (left > 8)
		h2 ^= mix2(load_signed(p + 8, left - 8));
	if (left > 0)
		h1 ^= mix1(load_signed(p, left < 8 ? left : 8));
	h1 ^= key.len;
	h2 ^= key.len;
	h1 += h2;
	h2 += h1;
	h1 = finish(h1) + finish(h2);
	return (int64_t)h1 == INT64_MIN ? INT64_MAX : (int64_t)h1;
}

/* ---- and back ---------------------------------------------------------------------------- */

/* What undoes a multiplication by these, modulo 2^64. */
#define UN_C1 UINT64_C(0xa98409e882ce4d7d)
#define UN_C2 UINT64_C(0xa81e14edd9de2c7f)
#define UN_5  UINT64_C(0xcccccccccccccccd)

static uint64_t unfinish(uint64_t k)
{
	k = (k ^ k >> 33) * UINT64_C(0x9cb4b2f8129337db);
	k = (k ^ k >> 33) * UINT64_C(0x4f74430c22a54005);
	return k ^ k >> 33;
}

static void store_le(uint8_t *p, uint64_t v)
{
	v = htole64(v);
	memcpy(p, &v, sizeof(v));
}

void cql_place(int64_t token, uint8_t key[CQL_PLACE_BYTES])
{
	cql_place_with(token, (uint64_t)token, key);
}

void cql_place_with(int64_t token, uint64_t second, uint8_t key[CQL_PLACE_BYTES])
{
	/* The steps of cql_token() for 16 bytes, from the last to the first.  The two finished halves
	 * add up to the token. */
	uint64_t h2 = second, h1 = unfinish((uint64_t)token - finish(h2));

	h2 -= h1;
	h1 -= h2;
	h1 ^= CQL_PLACE_BYTES;
	h2 ^= CQL_PLACE_BYTES;
	h2 = rotate((h2 - 0x38495ab5) * UN_5 - h1, 64 - 31);
	h1 = rotate((h1 - 0x52dce729) * UN_5, 64 - 27);
	store_le(key, rotate(h1 * UN_C2, 64 - 31) * UN_C1);
	store_le(key + 8, rotate(h2 * UN_C1, 64 - 33) * UN_C2);
}

bool cql_partition_key(const struct slice *columns, unsigned n, struct buf *out)
{
	for (unsigned i = 0; i < n; i++) {
		if (columns[i].len > UINT16_MAX)
			return false;
		if (n == 1) {
			buf_add_slice(out, columns[i]);
		} else {
			wire_put_string(out, columns[i]);
			buf_add_byte(out, 0);
		}
	}
	return true;
}
