#include "dag/block_links.h"

#include <jansson.h>

#include "dag/block_hash.h"
#include "dag/dag_pb.h"

enum { CBOR_BYTES = 2, CBOR_TEXT, CBOR_ARRAY, CBOR_MAP, CBOR_TAG }; /* major types */
#define CBOR_TAG_CID 42

enum { CODEC_CBOR = 0x51, CODEC_JSON = 0x0200 }; /* they have no links */

struct finder {
	block_link_fn *each;
	void *ctx;
	bool opens_inline;
};

/* An inline block is shorter than its CID, which bounds the recursion. */
static bool report(const struct finder *f, const struct cid *link)
{
	struct slice block;

	if (f->opens_inline && block_is_inline(link, &block))
		return block_links(link, block, f->each, f->ctx);
	f->each(f->ctx, link);
	return true;
}

static bool find_in_pb(const struct finder *f, struct slice block)
{
	struct dag_link link;
	struct dag_pb node;
	struct err ignored;

	if (!dag_pb_decode(block, &node, &ignored))
		return false;
	while (dag_pb_next_link(&node.links, &link))
		if (!report(f, &link.cid))
			return false;
	return true;
}

/* ---- DAG-CBOR ---- */

struct cbor_item {
	unsigned major;
	uint64_t argument;
	struct slice bytes; /* of a string */
};

static bool take_bytes(struct slice *rest, uint64_t n, struct slice *out)
{
	if (n > rest->len)
		return false;
	*out = SLICE_OF(rest->ptr, (size_t)n);
	*rest = SLICE_OF(rest->ptr + n, rest->len - (size_t)n);
	return true;
}

/* DAG-CBOR has no indefinite lengths. */
static bool take_item(struct slice *rest, struct cbor_item *out)
{
	struct slice first, argument = { 0 };
	unsigned info;

	if (!take_bytes(rest, 1, &first))
		return false;
	info = first.ptr[0] & 31U;
	*out = (struct cbor_item){ .major = first.ptr[0] >> 5U, .argument = info < 24 ? info : 0 };
	if (info > 27 || (info >= 24 && !take_bytes(rest, 1U << (info - 24), &argument)))
		return false;
	for (size_t i = 0; i < argument.len; i++)
		out->argument = out->argument << 8 | argument.ptr[i];
	if (out->major != CBOR_BYTES && out->major != CBOR_TEXT)
		return true;
	return take_bytes(rest, out->argument, &out->bytes);
}

/* What follows the tag: a byte string of a zero and the CID. */
static bool take_cbor_link(const struct finder *f, struct slice *rest)
{
	struct cbor_item item;
	struct err ignored;
	struct cid link;

	if (!take_item(rest, &item) || item.major != CBOR_BYTES)
		return false;
	if (item.bytes.len == 0 || item.bytes.ptr[0] != 0)
		return false;
	return cid_decode(SLICE_OF(item.bytes.ptr + 1, item.bytes.len - 1), &link, &ignored) &&
	       report(f, &link);
}

/* Items follow each other however they nest, so a count of the outstanding ones replaces a stack. */
static bool find_in_cbor(const struct finder *f, struct slice rest)
{
	for (uint64_t outstanding = 1; outstanding > 0; outstanding--) {
		struct cbor_item item;

		if (!take_item(&rest, &item))
			return false;
		if (item.major == CBOR_ARRAY || item.major == CBOR_MAP) {
			if (item.argument > rest.len)
				return false;
			outstanding += item.major == CBOR_MAP ? 2 * item.argument : item.argument;
		} else if (item.major == CBOR_TAG) {
			if (item.argument != CBOR_TAG_CID || !take_cbor_link(f, &rest))
				return false;
		}
	}
	return rest.len == 0;
}

/* ---- DAG-JSON ---- */

/* jansson limits the depth. */
static bool find_in_value(const struct finder *f, json_t *value)
{
	const json_t *target = json_object_size(value) == 1 ? json_object_get(value, "/") : NULL;
	struct err ignored;
	struct cid link;

	if (json_is_string(target))
		return cid_parse(SLICE_OF(json_string_value(target), json_string_length(target)),
				 &link, NULL, &ignored) &&
		       report(f, &link);
	for (size_t i = 0; i < json_array_size(value); i++)
		if (!find_in_value(f, json_array_get(value, i)))
			return false;
	for (void *it = json_object_iter(value); it; it = json_object_iter_next(value, it))
		if (!find_in_value(f, json_object_iter_value(it)))
			return false;
	return true;
}

static bool find_in_json(const struct finder *f, struct slice block)
{
	const size_t flags =
		JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES;
	json_auto_t *value = json_loadb((const char *)block.ptr, block.len, flags, NULL);

	return value && find_in_value(f, value);
}

/* ---- any codec ---- */

bool block_may_have_links(const struct cid *cid)
{
	const uint64_t codec = cid_codec(cid);

	return codec == CODEC_DAG_PB || codec == CODEC_DAG_CBOR || codec == CODEC_DAG_JSON;
}

bool block_links_are_known(const struct cid *cid)
{
	const uint64_t codec = cid_codec(cid);

	return block_may_have_links(cid) || codec == CODEC_RAW || codec == CODEC_CBOR ||
	       codec == CODEC_JSON;
}

static bool find(const struct finder *finder, uint64_t codec, struct slice block)
{
	switch (codec) {
	case CODEC_DAG_PB:
		return find_in_pb(finder, block);
	case CODEC_DAG_CBOR:
		return find_in_cbor(finder, block);
	case CODEC_DAG_JSON:
		return find_in_json(finder, block);
	default:
		return true;
	}
}

bool block_links(const struct cid *cid, struct slice block, block_link_fn *each, void *ctx)
{
	return find(&(struct finder){ .each = each, .ctx = ctx, .opens_inline = true },
		    cid_codec(cid), block);
}

bool block_direct_links(uint64_t codec, struct slice block, block_link_fn *each, void *ctx)
{
	return find(&(struct finder){ .each = each, .ctx = ctx }, codec, block);
}
