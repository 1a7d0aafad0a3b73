#include "dag/car_blocks.h"

#include "base/cleanup.h"
#include "model/varint.h"

#define CID_V0_SIZE 34

bool car_section_cid(struct slice section, struct cid *out, struct err *err)
{
	struct slice rest = section;
	uint64_t value = CID_V0_SIZE;
	bool ok = true;

	/* Version, codec, hash function and the length of the digest. */
	for (int i = 0; i < 4 && ok && !slice_starts_with(section, "\x12\x20"); i++)
		ok = varint_take(&rest, &value, err);
	return ok && value <= rest.len &&
	       cid_decode(SLICE_OF(section.ptr, section.len - rest.len + value), out, err);
}

struct buf *car_blocks_input(struct car_blocks *r)
{
	if (r->at > 0)
		buf_drop(&r->in, r->at);
	r->at = 0;
	return &r->in;
}

/* The header and each block are a section: a length, and that many bytes. */
static bool take_section(struct car_blocks *r, struct slice *out, bool *taken, struct err *err)
{
	struct slice rest;
	uint64_t len;

	*taken = false;
	if (!car_blocks_has_rest(r))
		return true;
	rest = SLICE_OF(r->in.ptr + r->at, r->in.len - r->at);
	if (!varint_take(&rest, &len, err))
		return rest.len < VARINT_MAX || err_set(err, ERR_INVALID, "the CAR is malformed");
	if (len > CAR_BLOCK_MAX)
		return err_set(err, ERR_TOO_MUCH, "a block is larger than %zu MiB",
			       CAR_BLOCK_MAX >> 20);
	if (len > rest.len)
		return true;
	*out = SLICE_OF(rest.ptr, len);
	*taken = true;
	r->at = r->in.len - rest.len + len;
	return true;
}

bool car_blocks_take(struct car_blocks *r, struct car_block *out, bool *taken, struct err *err)
{
	struct slice section;

	*taken = false;
	if (!r->has_header && !take_section(r, &section, &r->has_header, err))
		return false;
	if (r->has_header && !take_section(r, &section, taken, err))
		return false;
	if (!*taken)
		return true;
	if (!car_section_cid(section, &out->cid, err))
		return err_set(err, ERR_INVALID, "the CAR has a block without a valid CID");
	out->data = SLICE_OF(section.ptr + out->cid.len, section.len - out->cid.len);
	return true;
}

void car_blocks_free(struct car_blocks *r)
{
	buf_free(&r->in);
	*r = (struct car_blocks){ 0 };
}

static void add_length(struct buf *out, size_t len)
{
	uint8_t bytes[VARINT_MAX];

	buf_add(out, bytes, varint_put(len, bytes));
}

/* {"roots": [root], "version": 1} in DAG-CBOR, where a link is the tag 42 and a byte string. */
void car_add_header(struct buf *out, const struct cid *root)
{
	CLEANUP(buf_free) struct buf cbor = { 0 };
	const uint8_t len = (uint8_t)(root->len + 1);

	buf_add_str(&cbor, "\xa2\x65roots\x81\xd8\x2a");
	if (len >= 24)
		buf_add_byte(&cbor, 0x58);
	buf_add_byte(&cbor, len >= 24 ? len : 0x40 + len);
	buf_add_byte(&cbor, 0);
	buf_add_slice(&cbor, cid_slice(root));
	buf_add_str(&cbor, "\x67version\x01");
	add_length(out, cbor.len);
	buf_add_slice(out, buf_slice(&cbor));
}

void car_add_block(struct buf *out, const struct cid *cid, struct slice data)
{
	add_length(out, cid->len + data.len);
	buf_add_slice(out, cid_slice(cid));
	buf_add_slice(out, data);
}
