#include "dag/unixfs.h"

#include <assert.h>
#include <endian.h>

#include "base/cleanup.h"
#include "base/leb128.h"
#include "dag/block_hash.h"
#include "dag/protobuf_wire.h"
#include "dag/unixfs_wire.h"

struct message {
	bool has_type, has_size;
	uint64_t type, size, hash, fanout;
	struct slice data;
	struct unixfs_attributes attributes;
};

static int64_t seconds_of(struct slice time)
{
	struct wire_field f;

	return wire_take_field(&time, &f) && wire_field_is(&f, 1, WIRE_VARINT) ? (int64_t)f.value
									       : 0;
}

static bool read_message(struct slice bytes, struct message *out)
{
	struct wire_field f;

	while (wire_take_field(&bytes, &f)) {
		if (wire_field_is(&f, FIELD_TYPE, WIRE_VARINT)) {
			out->has_type = true;
			out->type = f.value;
		} else if (wire_field_is(&f, FIELD_FILE_SIZE, WIRE_VARINT)) {
			out->has_size = true;
			out->size = f.value;
		} else if (wire_field_is(&f, FIELD_DATA, WIRE_BYTES)) {
			out->data = f.bytes;
		} else if (wire_field_is(&f, FIELD_HASH, WIRE_VARINT)) {
			out->hash = f.value;
		} else if (wire_field_is(&f, FIELD_FANOUT, WIRE_VARINT)) {
			out->fanout = f.value;
		} else if (wire_field_is(&f, FIELD_MODE, WIRE_VARINT)) {
			out->attributes.mode = f.value & 0777;
		} else if (wire_field_is(&f, FIELD_MTIME, WIRE_BYTES)) {
			out->attributes.mtime = seconds_of(f.bytes);
		}
	}
	return bytes.len == 0 && out->has_type;
}

bool unixfs_next_size(struct unixfs_sizes *sizes, uint64_t *out)
{
	struct wire_field f;

	while (sizes->packed.len == 0) {
		if (!wire_take_field(&sizes->fields, &f))
			return false;
		if (wire_field_is(&f, FIELD_PART_SIZES, WIRE_VARINT)) {
			*out = f.value;
			return true;
		}
		if (wire_field_is(&f, FIELD_PART_SIZES, WIRE_BYTES))
			sizes->packed = f.bytes;
	}
	return leb128_take(&sizes->packed, LEB128_MAX, out) > 0;
}

static bool measure_file(const struct message *m, struct unixfs_node *file, struct err *err)
{
	struct unixfs_sizes sizes = file->sizes;
	size_t n = 0;

	for (uint64_t part; unixfs_next_size(&sizes, &part); n++) {
		if (part > INT64_MAX - file->size)
			return err_set(err, ERR_INVALID, "its declared size is too large");
		file->size += part;
	}
	if (n != file->n_links)
		return err_set(err, ERR_INVALID, "it has %zu parts, but sizes for %zu",
			       file->n_links, n);
	return !m->has_size || m->size == file->size ||
	       err_set(err, ERR_INVALID, "it does not have its declared size");
}

static bool read_shard(const struct message *m, struct unixfs_node *shard, struct err *err)
{
	const bool has_slots = m->fanout > 1 && m->fanout <= FANOUT_MAX;

	if (m->hash != HASH_MURMUR3 || !has_slots || __builtin_popcountll(m->fanout) != 1)
		return err_set(err, ERR_INVALID, "it is sharded in an unknown way");
	shard->slot_bits = (unsigned)__builtin_ctzll(m->fanout);
	return true;
}

bool unixfs_decode(const struct cid *cid, struct slice block, struct unixfs_node *out,
		   struct err *err)
{
	struct message m = { 0 };
	struct dag_pb pb;

	*out = (struct unixfs_node){ .kind = UNIXFS_FILE, .data = block, .size = block.len };
	if (cid_codec(cid) == CODEC_RAW)
		return true;
	if (cid_codec(cid) != CODEC_DAG_PB || !dag_pb_decode(block, &pb, err) ||
	    !read_message(pb.data, &m))
		return err_set(err, ERR_INVALID, "it is not a UnixFS file or directory");
	*out = (struct unixfs_node){ .kind = UNIXFS_DIRECTORY,
				     .attributes = m.attributes,
				     .links = pb.links,
				     .n_links = pb.n_links };
	switch (m.type) {
	case TYPE_DIRECTORY:
		return true;
	case TYPE_SHARD:
		return read_shard(&m, out, err);
	case TYPE_SYMLINK:
		*out = (struct unixfs_node){ .kind = UNIXFS_SYMLINK,
					     .attributes = m.attributes,
					     .data = m.data,
					     .size = m.data.len };
		return true;
	case TYPE_RAW:
	case TYPE_FILE:
		out->kind = UNIXFS_FILE;
		out->data = m.data;
		out->size = m.data.len;
		out->sizes.fields = pb.data;
		return measure_file(&m, out, err);
	default:
		return err_set(err, ERR_INVALID, "it is not a UnixFS file or directory");
	}
}

struct slice unixfs_encode_leaf(struct slice data, uint64_t type, struct buf *out)
{
	const size_t head_len = 1 + leb128_len(data.len); /* of the data, and also of its size */

	out->len = 0;
	wire_begin_bytes(out, DAG_PB_DATA, 2 + (data.len > 0 ? head_len + data.len : 0) + head_len);
	wire_add_number(out, FIELD_TYPE, type);
	if (data.len > 0)
		wire_add_bytes(out, FIELD_DATA, data);
	wire_add_number(out, FIELD_FILE_SIZE, data.len);
	return buf_slice(out);
}

bool unixfs_make_leaf(const struct cid *cid, struct slice data, struct buf *scratch,
		      struct slice *block)
{
	static const uint64_t types[] = { TYPE_FILE, TYPE_RAW };

	*block = data;
	if (cid_codec(cid) != CODEC_DAG_PB)
		return cid_codec(cid) == CODEC_RAW && block_matches(cid, data);
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		*block = unixfs_encode_leaf(data, types[i], scratch);
		if (block_matches(cid, *block))
			return true;
	}
	return false;
}

bool unixfs_claims_leaf(const struct cid *cid, uint64_t size, uint64_t dag_size)
{
	const uint64_t link_bytes_min = 32; /* what a link with a hash adds to the size of a DAG */

	if (cid_codec(cid) == CODEC_RAW)
		return dag_size == size;
	return dag_size > size && dag_size - size < link_bytes_min;
}

bool unixfs_is_leaf(const struct cid *cid, struct slice data)
{
	CLEANUP(buf_free) struct buf scratch = { 0 };

	return unixfs_make_leaf(cid, data, &scratch, &data);
}

/* ---- sharded directories ---- */

static uint64_t rotate(uint64_t x, unsigned bits)
{
	return x << bits | x >> (64 - bits);
}

static uint64_t avalanche(uint64_t x)
{
	x = (x ^ x >> 33) * UINT64_C(0xff51afd7ed558ccd);
	x = (x ^ x >> 33) * UINT64_C(0xc4ceb9fe1a85ec53);
	return x ^ x >> 33;
}

/* The first half of MurmurHash3 x64 128, with the seed 0. */
uint64_t unixfs_name_hash(struct slice name)
{
	const uint64_t c1 = UINT64_C(0x87c37b91114253d5), c2 = UINT64_C(0x4cf5ad432745937f);
	uint64_t h1 = 0, h2 = 0, words[2];

	for (size_t at = 0; at < name.len; at += sizeof(words)) {
		const bool whole = name.len - at >= sizeof(words);

		words[0] = words[1] = 0;
		memcpy(words, name.ptr + at, whole ? sizeof(words) : name.len - at);
		h1 ^= rotate(le64toh(words[0]) * c1, 31) * c2;
		if (whole)
			h1 = (rotate(h1, 27) + h2) * 5 + 0x52dce729;
		h2 ^= rotate(le64toh(words[1]) * c2, 33) * c1;
		if (whole)
			h2 = (rotate(h2, 31) + h1) * 5 + 0x38495ab5;
	}
	h1 ^= name.len;
	h2 ^= name.len;
	h1 += h2;
	h2 += h1;
	return avalanche(h1) + avalanche(h2);
}

bool unixfs_take_slot(const struct unixfs_node *shard, struct slice *name, uint32_t *slot)
{
	static const char hex[16] = "0123456789ABCDEF";
	const size_t n_digits = (shard->slot_bits + 3) / 4;

	assert(shard->slot_bits > 0);
	if (name->len < n_digits)
		return false;
	*slot = 0;
	for (size_t i = 0; i < n_digits; i++) {
		const char *digit = memchr(hex, name->ptr[i], sizeof(hex));

		if (!digit)
			return false;
		*slot = *slot << 4 | (uint32_t)(digit - hex);
	}
	*name = SLICE_OF(name->ptr + n_digits, name->len - n_digits);
	return *slot >> shard->slot_bits == 0;
}

static enum unixfs_found find_in_shard(const struct unixfs_node *shard, struct slice name,
				       unsigned *bits_used, struct cid *out)
{
	struct slice links = shard->links;
	struct dag_link link;
	uint64_t wanted;
	uint32_t slot;

	if (*bits_used + shard->slot_bits > UNIXFS_HASH_BITS)
		return UNIXFS_ABSENT;
	wanted = unixfs_name_hash(name) << *bits_used >> (UNIXFS_HASH_BITS - shard->slot_bits);
	*bits_used += shard->slot_bits;
	while (dag_pb_next_link(&links, &link)) {
		if (!unixfs_take_slot(shard, &link.name, &slot) || slot != wanted)
			continue;
		*out = link.cid;
		if (link.name.len == 0)
			return UNIXFS_IN_SHARD;
		return slice_eq(link.name, name) ? UNIXFS_FOUND : UNIXFS_ABSENT;
	}
	return UNIXFS_ABSENT;
}

enum unixfs_found unixfs_find(const struct unixfs_node *directory, struct slice name,
			      unsigned *bits_used, struct cid *out)
{
	struct slice links = directory->links;
	struct dag_link link;

	if (directory->slot_bits > 0)
		return find_in_shard(directory, name, bits_used, out);
	if (directory->kind != UNIXFS_DIRECTORY || *bits_used > 0)
		return UNIXFS_ABSENT;
	while (dag_pb_next_link(&links, &link)) {
		if (slice_eq(link.name, name)) {
			*out = link.cid;
			return UNIXFS_FOUND;
		}
	}
	return UNIXFS_ABSENT;
}
