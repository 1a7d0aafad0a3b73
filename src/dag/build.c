#include "dag/build.h"

#include <openssl/sha.h>

#include "base/cleanup.h"
#include "base/leb128.h"
#include "dag/dag_pb.h"
#include "dag/protobuf_wire.h"
#include "dag/unixfs_wire.h"
#include "model/multihash.h"

bool build_options_are_valid(const struct build_options *o)
{
	if (o->chunk_bytes == 0 || o->chunk_bytes > BUILD_CHUNK_MAX)
		return false;
	if (o->file_links < 2 || o->file_links > BUILD_FILE_LINKS_MAX)
		return false;
	if (o->fanout < BUILD_FANOUT_MIN || o->fanout > BUILD_FANOUT_MAX ||
	    __builtin_popcount(o->fanout) != 1)
		return false;
	return o->cid_version <= 1 && o->shard_bytes > 0 && o->shard_bytes <= BUILD_SHARD_BYTES_MAX;
}

bool build_options_eq(const struct build_options *a, const struct build_options *b)
{
	if (a->cid_version != b->cid_version || a->raw_leaves != b->raw_leaves)
		return false;
	if (a->chunk_bytes != b->chunk_bytes || a->file_links != b->file_links ||
	    a->fanout != b->fanout)
		return false;
	return a->directory_links == b->directory_links && a->shard_bytes == b->shard_bytes &&
	       a->estimate == b->estimate;
}

struct cid built_cid(const struct built *b)
{
	struct cid cid = { .len = b->cid_len };

	memcpy(cid.bytes, b->cid, b->cid_len);
	return cid;
}

/* A raw block has no CID of version 0. */
static struct built emit(struct builder *b, uint8_t codec, struct slice bytes, uint64_t below)
{
	struct built out = { .dag_size = bytes.len + below };

	if (codec == CODEC_RAW || b->options.cid_version == 1) {
		out.cid[out.cid_len++] = 1;
		out.cid[out.cid_len++] = codec;
	}
	out.cid[out.cid_len++] = MULTIHASH_SHA2_256;
	out.cid[out.cid_len++] = SHA256_DIGEST_LENGTH;
	SHA256(bytes.ptr, bytes.len, out.cid + out.cid_len);
	out.cid_len += SHA256_DIGEST_LENGTH;
	if (b->block)
		b->block(b->ctx, &out, bytes);
	return out;
}

struct slice build_leaf_bytes(struct builder *b, struct slice data)
{
	return b->options.raw_leaves ? data : unixfs_encode_leaf(data, TYPE_FILE, &b->scratch);
}

struct built build_leaf(struct builder *b, struct slice data)
{
	return emit(b, b->options.raw_leaves ? CODEC_RAW : CODEC_DAG_PB, build_leaf_bytes(b, data),
		    0);
}

struct built build_symlink(struct builder *b, struct slice target)
{
	CLEANUP(buf_free) struct buf message = { 0 };

	wire_add_number(&message, FIELD_TYPE, TYPE_SYMLINK);
	wire_add_bytes(&message, FIELD_DATA, target);
	return build_node_finish(b, &(struct build_node){ 0 }, buf_slice(&message));
}

static size_t bytes_field_size(size_t len)
{
	return 1 + leb128_len(len) + len;
}

static size_t link_content_size(size_t name_len, const struct built *target)
{
	return bytes_field_size(target->cid_len) + bytes_field_size(name_len) + 1 +
	       leb128_len(target->dag_size);
}

size_t build_link_size(size_t name_len, const struct built *target)
{
	return bytes_field_size(link_content_size(name_len, target));
}

void build_node_link(struct build_node *node, struct slice prefix, struct slice name,
		     const struct built *target)
{
	wire_begin_bytes(&node->bytes, DAG_PB_LINK,
			 link_content_size(prefix.len + name.len, target));
	wire_add_bytes(&node->bytes, DAG_PB_LINK_HASH, built_slice(target));
	wire_begin_bytes(&node->bytes, DAG_PB_LINK_NAME, prefix.len + name.len);
	buf_add_slice(&node->bytes, prefix);
	buf_add_slice(&node->bytes, name);
	wire_add_number(&node->bytes, DAG_PB_LINK_DAG_SIZE, target->dag_size);
	node->below += target->dag_size;
}

struct built build_node_finish(struct builder *b, struct build_node *node, struct slice message)
{
	struct built out;

	wire_add_bytes(&node->bytes, DAG_PB_DATA, message);
	out = emit(b, CODEC_DAG_PB, buf_slice(&node->bytes), node->below);
	buf_free(&node->bytes);
	node->below = 0;
	return out;
}
