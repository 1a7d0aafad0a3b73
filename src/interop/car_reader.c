#include "interop/car_reader.h"

#include "dag/car_blocks.h"
#include "model/varint.h"

enum cbor_type {
	CBOR_UINT = 0,
	CBOR_BYTES = 2,
	CBOR_TEXT = 3,
	CBOR_ARRAY = 4,
	CBOR_MAP = 5,
	CBOR_TAG = 6
};

#define CBOR_TAG_CID   42
#define V2_HEADER_SIZE 40 /* 16 bytes of flags, then the payload's offset and size, and the index */

struct header {
	uint64_t version, n_roots;
	struct slice roots; /* their CBOR items */
};

static bool take(struct slice *rest, uint64_t n, struct slice *out)
{
	if (n > rest->len)
		return false;
	*out = SLICE_OF(rest->ptr, n);
	*rest = SLICE_OF(rest->ptr + n, rest->len - n);
	return true;
}

/* The head of an item of this type: its value, length or tag. */
static bool take_head(struct slice *rest, enum cbor_type type, uint64_t *value)
{
	struct slice first, more;
	unsigned info;

	if (!take(rest, 1, &first) || first.ptr[0] >> 5 != type)
		return false;
	*value = info = first.ptr[0] & 31;
	if (info < 24)
		return true;
	if (info > 27 || !take(rest, 1U << (info - 24), &more))
		return false;
	*value = 0;
	for (size_t i = 0; i < more.len; i++)
		*value = *value << 8 | more.ptr[i];
	return true;
}

static bool take_string(struct slice *rest, enum cbor_type type, struct slice *out)
{
	uint64_t len;

	return take_head(rest, type, &len) && take(rest, len, out);
}

static bool take_link(struct slice *rest, struct slice *cid)
{
	struct slice zero;
	uint64_t tag;

	return take_head(rest, CBOR_TAG, &tag) && tag == CBOR_TAG_CID &&
	       take_string(rest, CBOR_BYTES, cid) && take(cid, 1, &zero) && zero.ptr[0] == 0;
}

static bool take_roots(struct slice *rest, struct header *h)
{
	struct slice cid;

	if (slice_starts_with(*rest, "\xf6")) /* Go writes null for no roots */
		return take(rest, 1, &cid);
	if (!take_head(rest, CBOR_ARRAY, &h->n_roots))
		return false;
	h->roots = *rest;
	for (uint64_t i = 0; i < h->n_roots; i++) {
		if (!take_link(rest, &cid))
			return false;
	}
	return true;
}

static bool decode_header(struct slice cbor, struct header *h)
{
	struct slice key;
	uint64_t n;

	if (!take_head(&cbor, CBOR_MAP, &n))
		return false;
	for (uint64_t i = 0; i < n; i++) {
		if (!take_string(&cbor, CBOR_TEXT, &key))
			return false;
		if (slice_eq_str(key, "roots") ? !take_roots(&cbor, h)
					       : !slice_eq_str(key, "version") ||
							 !take_head(&cbor, CBOR_UINT, &h->version))
			return false;
	}
	return true;
}

static bool not_a_car(struct err *err)
{
	return err_set(err, ERR_INVALID, "the file does not start with a CAR header");
}

/* These read one item from the front of *rest, and leave it as it is if they need more bytes. */

static bool read_header(struct car_reader *r, struct slice *rest, struct err *err)
{
	struct slice next = *rest, cbor, link;
	struct header h = { 0 };
	struct cid root;
	uint64_t len;

	if (!varint_take(&next, &len, err))
		return rest->len < VARINT_MAX || not_a_car(err);
	if (len > CAR_HEADER_MAX)
		return not_a_car(err);
	if (!take(&next, len, &cbor))
		return true;
	if (!decode_header(cbor, &h) || (h.version != 1 && (h.version != 2 || r->end > 0)))
		return not_a_car(err);
	*rest = next;
	r->state = h.version == 1 ? CAR_BLOCKS : CAR_V2_HEADER;
	for (uint64_t i = 0; i < h.n_roots && take_link(&h.roots, &link); i++) {
		if (!cid_decode(link, &root, err))
			return err_wrap(err, "root of the CAR");
		if (!r->root(r->ctx, &root, err))
			return false;
	}
	return true;
}

static uint64_t little_endian(const uint8_t *bytes)
{
	uint64_t value = 0;

	for (size_t i = 8; i-- > 0;)
		value = value << 8 | bytes[i];
	return value;
}

static bool read_v2_header(struct car_reader *r, struct slice *rest, struct err *err)
{
	struct slice header;
	uint64_t offset;

	if (!take(rest, V2_HEADER_SIZE, &header))
		return true;
	offset = little_endian(header.ptr + 16);
	if (offset < r->at + V2_HEADER_SIZE ||
	    __builtin_add_overflow(offset, little_endian(header.ptr + 24), &r->end))
		return not_a_car(err);
	r->skip = offset - r->at - V2_HEADER_SIZE;
	r->state = CAR_HEADER;
	return true;
}

static bool read_block(struct car_reader *r, struct slice *rest, struct err *err)
{
	struct slice next = *rest, start;
	struct cid cid;
	uint64_t len;
	bool has_len = varint_take(&next, &len, err);

	if (has_len ? !take(&next, len < CID_MAX ? len : CID_MAX, &start) : rest->len < VARINT_MAX)
		return true;
	if (!has_len || !car_section_cid(start, &cid, err))
		return err_set(err, ERR_INVALID, "the CAR has no valid block at byte %llu",
			       (unsigned long long)r->at);
	*rest = next;
	r->skip = len - start.len;
	return r->block(r->ctx, &cid, err);
}

static bool read_item(struct car_reader *r, struct slice *rest, struct err *err)
{
	uint64_t n = r->skip < rest->len ? r->skip : rest->len;
	struct slice skipped;

	r->skip -= n;
	if (n > 0)
		return take(rest, n, &skipped);
	if (r->state == CAR_BLOCKS && r->end > 0 && r->at >= r->end)
		r->state = CAR_INDEX;
	switch (r->state) {
	case CAR_HEADER:
		return read_header(r, rest, err);
	case CAR_V2_HEADER:
		return read_v2_header(r, rest, err);
	case CAR_BLOCKS:
		return read_block(r, rest, err);
	case CAR_INDEX:
		break;
	}
	return take(rest, rest->len, &skipped);
}

bool car_reader_feed(struct car_reader *r, struct slice bytes, bool last, struct err *err)
{
	struct slice rest;

	buf_add_slice(&r->in, bytes);
	rest = buf_slice(&r->in);
	for (size_t before = 0; rest.len > 0 && rest.len != before;) {
		before = rest.len;
		if (!read_item(r, &rest, err))
			return false;
		r->at += before - rest.len;
	}
	buf_drop(&r->in, r->in.len - rest.len);
	if (last && r->state < CAR_BLOCKS)
		return not_a_car(err);
	return !last || (r->in.len == 0 && r->skip == 0 && r->at >= r->end) ||
	       err_set(err, ERR_INVALID, "the CAR is truncated");
}

void car_reader_free(struct car_reader *r)
{
	buf_free(&r->in);
}
