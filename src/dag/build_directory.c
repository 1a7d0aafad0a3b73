#include "dag/build_directory.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "dag/protobuf_wire.h"
#include "dag/unixfs.h"
#include "dag/unixfs_wire.h"
#include "model/excerpt.h"

#define EMPTY_DIRECTORY_BYTES 4

static unsigned slot_bits(const struct build_options *o)
{
	return (unsigned)__builtin_ctz(o->fanout);
}

static unsigned slot_digits(const struct build_options *o)
{
	return (slot_bits(o) + 3) / 4;
}

/*
 * ---- whether to shard ----
 *
 * Kubo decides anew with each change of a directory.  It first adds a subdirectory as an empty one, and replaces that
 * link in the end.  For a replacement it leaves the name out of its estimate, so a directory that is above the threshold
 * by less than that name becomes one block again.  The same steps are taken here.  Kubo replaces several subdirectories in a
 * random order; where that order matters, this is one of its results.
 */

struct sharding {
	const struct build_options *options;
	bool is_sharded;
	int64_t size;
	int64_t growth; /* since it was sharded */
};

static int64_t estimate(const struct sharding *s, size_t name_len, const struct built *target)
{
	return (int64_t)(s->options->estimate == ESTIMATE_BLOCK ? build_link_size(name_len, target)
								: name_len + target->cid_len);
}

static struct built as_first_added(const struct directory_entry *entry)
{
	struct built first = entry->built;

	if (entry->is_directory)
		first.dag_size = EMPTY_DIRECTORY_BYTES;
	return first;
}

static void count_addition(struct sharding *s, const struct directory_entry *entry)
{
	const struct built first = as_first_added(entry);

	s->size += estimate(s, entry->name.len, &first);
	s->is_sharded = s->size > s->options->shard_bytes;
	if (s->is_sharded)
		s->growth += (int64_t)(entry->name.len + first.cid_len);
}

static void count_replacement(struct sharding *s, const struct directory_entry *entry)
{
	const struct built first = as_first_added(entry);
	const size_t len = entry->name.len, digits = slot_digits(s->options);
	const int64_t assumed = estimate(s, 0, &entry->built) - estimate(s, digits + len, &first);
	const bool seems_small =
		s->growth + assumed < 0 && s->size + assumed <= s->options->shard_bytes;

	s->size += estimate(s, len, &entry->built) - estimate(s, len, &first);
	s->is_sharded = s->is_sharded ? !seems_small : s->size > s->options->shard_bytes;
	s->growth = s->is_sharded ? s->growth - (int64_t)digits : 0;
}

static bool needs_shards(const struct build_options *o, const struct directory_entry *entries,
			 size_t n)
{
	struct sharding s = { .options = o,
			      .size = o->estimate == ESTIMATE_BLOCK ? EMPTY_DIRECTORY_BYTES : 0 };

	if (o->directory_links > 0 && n > o->directory_links)
		return true;
	if (o->estimate == ESTIMATE_DISABLED)
		return false;
	for (size_t i = 0; i < n; i++)
		count_addition(&s, &entries[i]);
	for (size_t i = 0; i < n; i++)
		if (entries[i].is_directory)
			count_replacement(&s, &entries[i]);
	return s.is_sharded;
}

/* ---- blocks ---- */

static int compare_names(const void *a, const void *b)
{
	return slice_cmp(((const struct directory_entry *)a)->name,
			 ((const struct directory_entry *)b)->name);
}

static int compare_hashes(const void *a, const void *b)
{
	const struct directory_entry *x = a, *y = b;

	return (x->name_hash > y->name_hash) - (x->name_hash < y->name_hash);
}

static struct built build_single_block(struct builder *b, struct directory_entry *entries, size_t n)
{
	CLEANUP(buf_free) struct buf message = { 0 };
	struct build_node node = { 0 };

	if (n > 1)
		qsort(entries, n, sizeof(*entries), compare_names);
	for (size_t i = 0; i < n; i++)
		build_node_link(&node, SLICE_LIT(""), entries[i].name, &entries[i].built);
	wire_add_number(&message, FIELD_TYPE, TYPE_DIRECTORY);
	return build_node_finish(b, &node, buf_slice(&message));
}

static unsigned slot_of(const struct builder *b, const struct directory_entry *entry,
			unsigned bits_used)
{
	return (unsigned)(entry->name_hash << bits_used >>
			  (UNIXFS_HASH_BITS - slot_bits(&b->options)));
}

/* The entries are sorted by hash.  The bitmap of the used slots is a big-endian number without leading zeros. */
static struct built build_shard(struct builder *b, const struct directory_entry *entries, size_t n,
				unsigned bits_used)
{
	const size_t bitmap_len = slot_of(b, &entries[n - 1], bits_used) / 8 + 1;
	CLEANUP(buf_free) struct buf message = { 0 };
	uint8_t bitmap[BUILD_FANOUT_MAX / 8] = { 0 };
	struct build_node node = { 0 };

	for (size_t first = 0, end = 0; first < n; first = end) {
		const unsigned slot = slot_of(b, &entries[first], bits_used);
		struct directory_entry link = entries[first];
		char prefix[16];

		while (end < n && slot_of(b, &entries[end], bits_used) == slot)
			end++;
		if (end - first > 1) {
			link.built = build_shard(b, entries + first, end - first,
						 bits_used + slot_bits(&b->options));
			link.name.len = 0;
		}
		(void)snprintf(prefix, sizeof(prefix), "%0*X", (int)slot_digits(&b->options), slot);
		build_node_link(&node, slice_str(prefix), link.name, &link.built);
		bitmap[bitmap_len - 1 - slot / 8] |= (uint8_t)(1U << slot % 8);
	}
	wire_add_number(&message, FIELD_TYPE, TYPE_SHARD);
	wire_add_bytes(&message, FIELD_DATA, SLICE_OF(bitmap, bitmap_len));
	wire_add_number(&message, FIELD_HASH, HASH_MURMUR3);
	wire_add_number(&message, FIELD_FANOUT, b->options.fanout);
	return build_node_finish(b, &node, buf_slice(&message));
}

bool build_directory(struct builder *b, struct directory_entry *entries, size_t n,
		     struct built *out, struct err *err)
{
	const unsigned unused_bits = UNIXFS_HASH_BITS % slot_bits(&b->options);

	if (!needs_shards(&b->options, entries, n)) {
		*out = build_single_block(b, entries, n);
		return true;
	}
	for (size_t i = 0; i < n; i++)
		entries[i].name_hash = unixfs_name_hash(entries[i].name) >> unused_bits
										    << unused_bits;
	qsort(entries, n, sizeof(*entries), compare_hashes);
	for (size_t i = 1; i < n; i++)
		if (entries[i].name_hash == entries[i - 1].name_hash)
			return err_set(err, ERR_INVALID,
				       "the names \"%s\" and \"%s\" have the same hash, so a "
				       "sharded directory cannot hold both",
				       excerpt(entries[i - 1].name).text,
				       excerpt(entries[i].name).text);
	*out = build_shard(b, entries, n, 0);
	return true;
}
