#include "content/block_source.h"

#include <assert.h>

#include "dag/block_hash.h"
#include "dag/open_links.h"
#include "dag/unixfs.h"
#include "kubo/classify.h"

#define KEPT_BYTES_MAX  ((size_t)4 << 20)
#define KEPT_BLOCKS_MAX 1024
#define LEAF_MISSES_MAX 16
#define LISTING_CREDIT  ((uint64_t)1 << 20)
#define ENTRY_CREDIT    ((uint64_t)128 << 10) /* about what a call of its own costs */

bool block_source_screen(struct block_source *s, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = s->store ? arena_new() : NULL;
	const struct deny *entry = NULL;
	char text[CID_TEXT_MAX];

	if (s->store && !deny_find_in(s->store, &s->deny, cid, mem, &entry, err))
		return block_source_fail(s, CONTENT_STORE);
	if (!entry)
		return true;
	cid_text(cid, 0, text);
	s->fault = CONTENT_DENIED;
	return err_set(err, ERR_INVALID, "%s is on the deny list", text);
}

bool block_source_link(struct block_source *s, struct err *err)
{
	if (s->failover.link || failover_next(&s->failover))
		return true;
	failover_give_up(&s->failover, err);
	return block_source_fail(s, err->code == ERR_CORRUPT ? CONTENT_ABSENT : CONTENT_NODES);
}

static bool begin_block(struct block_source *s, const struct cid *cid, struct err *err)
{
	failover_rewind(&s->failover);
	return block_source_screen(s, cid, err) && block_source_link(s, err);
}

static void release_holder(struct block_source *s)
{
	block_stream_close(&s->outer);
	block_stream_close(&s->inner);
	leaf_stream_close(&s->leaves);
	failover_release(&s->failover);
}

bool block_source_fail_over(struct block_source *s, struct err *err)
{
	if (err->code == ERR_TOO_MUCH)
		return block_source_fail(s, CONTENT_MALFORMED);
	failover_blame(&s->failover, err);
	release_holder(s);
	return block_source_link(s, err);
}

/* `pinfold get` skips a block only if the reply names it. */
static bool fail_over_for(struct block_source *s, const struct cid *cid, struct err *err)
{
	char text[CID_TEXT_MAX];

	if (block_source_fail_over(s, err))
		return true;
	if (s->fault != CONTENT_ABSENT)
		return false;
	s->missing = *cid;
	cid_text(cid, 0, text);
	return err_set(err, ERR_CORRUPT, "no node has a whole copy: block %s %s", text,
		       s->failover.met_damage ? "is corrupt or missing" : "has not arrived");
}

/* ---- kept blocks ---- */

static void forget_oldest(struct block_source *s)
{
	struct buf *oldest = map_first(&s->kept);

	s->kept_bytes -= oldest->len;
	buf_free(oldest);
	map_remove(&s->kept, oldest);
}

/* Takes the bytes of *block. */
static struct slice keep(struct block_source *s, const struct cid *cid, struct buf *block)
{
	struct buf *kept;

	while (s->kept.n == KEPT_BLOCKS_MAX ||
	       (s->kept.n > 0 && s->kept_bytes + block->len > KEPT_BYTES_MAX))
		forget_oldest(s);
	kept = map_ensure(&s->kept, cid_slice(cid), sizeof(*kept));
	s->kept_bytes += block->len - kept->len;
	buf_free(kept);
	*kept = *block;
	*block = (struct buf){ 0 };
	return buf_slice(kept);
}

static bool is_leaf(const struct cid *cid, struct slice block)
{
	struct err ignored;
	struct dag_pb node;

	if (cid_codec(cid) != CODEC_DAG_PB)
		return true;
	return !dag_pb_decode(block, &node, &ignored) || node.n_links == 0;
}

/* It is copied, because the caller's CID may change while the block is in use. */
static bool take_inline(struct block_source *s, const struct cid *cid, struct slice *out)
{
	s->inlined = *cid;
	return block_is_inline(&s->inlined, out);
}

/* A block with links is exported again, which brings the blocks below it in the same call. */
static bool recall(struct block_source *s, const struct cid *cid, bool whole, struct slice *out)
{
	const struct buf *kept = map_get(&s->kept, cid_slice(cid));

	if (kept)
		*out = buf_slice(kept);
	else if (!take_inline(s, cid, out))
		return false;
	return !whole || is_leaf(cid, *out);
}

/* ---- the current holder ---- */

/* Takes the stream's next block if it is `cid`.  A stream that has ended is closed. */
static bool take_from(struct block_source *s, struct block_stream *stream, const struct cid *cid,
		      struct slice *out, bool *taken, struct err *err)
{
	const struct car_block *next = NULL;

	if (stream->reader && !block_stream_peek(stream, s->failover.link, &next, err))
		return false;
	*taken = next && cid_eq(&next->cid, cid);
	if (*taken) {
		*out = next->data;
		block_stream_pop(stream);
	} else if (!next) {
		block_stream_close(stream);
	}
	return true;
}

static bool take_streamed(struct block_source *s, const struct cid *cid, struct slice *out,
			  bool *taken, struct err *err)
{
	return take_from(s, &s->inner, cid, out, taken, err) &&
	       (*taken || take_from(s, &s->outer, cid, out, taken, err));
}

static bool export_from(struct block_source *s, const struct cid *cid, struct slice *out,
			struct err *err)
{
	struct block_stream *stream = s->outer.reader ? &s->inner : &s->outer;
	CLEANUP(buf_free) struct buf copy = { 0 };
	bool taken;

	block_stream_close(stream);
	block_stream_open(stream, (struct dag_reader_options){ .root = *cid });
	if (!take_from(s, stream, cid, out, &taken, err))
		return false;
	assert(taken);
	if (is_leaf(cid, *out)) {
		buf_add_slice(&copy, *out);
		*out = keep(s, cid, &copy);
	}
	return true;
}

static bool read_alone(struct block_source *s, const struct cid *cid, struct slice *out,
		       struct err *err)
{
	CLEANUP(buf_free) struct buf block = { 0 };

	if (!block_read(s->failover.link, cid, &block, err))
		return false;
	*out = keep(s, cid, &block);
	return true;
}

/* A stream may have failed at another block than the wanted one. */
static bool read_after_export(struct block_source *s, const struct cid *cid, struct slice *out,
			      struct err *err)
{
	if (!kubo_shows_damage(err))
		return false;
	failover_suspect(&s->failover);
	block_stream_close(&s->outer);
	block_stream_close(&s->inner);
	return recall(s, cid, false, out) || read_alone(s, cid, out, err);
}

static bool get_from_holder(struct block_source *s, const struct cid *cid, bool whole,
			    struct slice *out, struct err *err)
{
	bool taken;

	if (!take_streamed(s, cid, out, &taken, err))
		return read_after_export(s, cid, out, err);
	if (taken || recall(s, cid, whole, out))
		return true;
	if (!whole)
		return read_alone(s, cid, out, err);
	return export_from(s, cid, out, err);
}

static bool get_from_any(struct block_source *s, const struct cid *cid, bool whole,
			 struct slice *out, struct err *err)
{
	while (!get_from_holder(s, cid, whole, out, err))
		if (!fail_over_for(s, cid, err))
			return false;
	return true;
}

bool block_source_get(struct block_source *s, const struct cid *cid, bool whole, struct slice *out,
		      struct err *err)
{
	return begin_block(s, cid, err) && get_from_any(s, cid, whole, out, err);
}

/* Any failure only ends the stream, because it may concern a block that is not listed. */
static void pass_over_until(struct block_source *s, const struct cid *cid)
{
	const struct car_block *next;
	struct err ignored;

	s->listing_credit += ENTRY_CREDIT;
	while (block_stream_peek(&s->outer, s->failover.link, &next, &ignored) && next) {
		const uint64_t cost = next->data.len + OPEN_LINKS_BLOCK_COST;

		if (cid_eq(&next->cid, cid) || dag_reader_has_met(s->outer.reader, cid))
			return;
		if (cost >= s->listing_credit)
			break;
		s->listing_credit -= cost;
		block_stream_pop(&s->outer);
	}
	block_stream_close(&s->outer);
}

bool block_source_get_listed(struct block_source *s, const struct cid *directory,
			     const struct cid *cid, struct slice *out, struct err *err)
{
	if (!begin_block(s, cid, err))
		return false;
	if (s->listing_credit == 0 && !cid_eq(cid, directory)) {
		s->listing_credit = LISTING_CREDIT;
		block_stream_open(&s->outer, (struct dag_reader_options){ .root = *directory });
	}
	if (s->outer.reader)
		pass_over_until(s, cid);
	return get_from_any(s, cid, false, out, err);
}

bool block_source_preview(struct block_source *s, const struct cid *cid, struct slice *out,
			  struct err *err)
{
	if (!begin_block(s, cid, err))
		return false;
	while (!recall(s, cid, false, out) && !read_alone(s, cid, out, err))
		if (!fail_over_for(s, cid, err))
			return false;
	return true;
}

bool block_source_next(struct block_source *s, struct block_stream *stream,
		       const struct car_block **out, struct err *err)
{
	failover_rewind(&s->failover);
	if (!block_source_link(s, err))
		return false;
	while (!block_stream_peek(stream, s->failover.link, out, err)) {
		const struct cid *wanted = dag_reader_wanted(stream->reader);

		if (wanted &&
		    !fail_over_for(s, wanted, err)) /* else only the end of a reply is lost */
			return false;
	}
	if (!*out)
		return true;
	block_stream_pop(stream);
	return block_source_screen(s, &(*out)->cid, err);
}

static bool measure(struct block_source *s, const struct cid *cid, uint64_t *size, struct err *err)
{
	struct slice block = { 0 };

	if (failover_kind(&s->failover) != HOLDER_DAMAGED)
		return block_stat(s->failover.link, cid, size, err);
	if (!get_from_holder(s, cid, false, &block, err))
		return false;
	*size = block.len;
	return true;
}

bool block_source_measure(struct block_source *s, const struct cid *cid, uint64_t *size,
			  struct err *err)
{
	if (!begin_block(s, cid, err))
		return false;
	while (!measure(s, cid, size, err))
		if (!fail_over_for(s, cid, err))
			return false;
	return true;
}

/* ---- a large file ---- */

/* If Kubo cannot read the file, the blocks themselves tell why. */
static bool find_leaf(struct block_source *s, const struct cid *file, const struct file_part *part,
		      struct slice *out, bool *found, struct err *err)
{
	/* A gateway fetches a block that it lacks, so it is asked only for a whole copy of a pin. */
	if (!s->leaves.call)
		s->leaves.uses_gateway = s->failover.via == VIA_GATEWAY &&
					 s->failover.cid.len > 0 &&
					 failover_kind(&s->failover) == HOLDER_WHOLE;
	while (!leaf_stream_get(&s->leaves, s->failover.link, file, part, out, found, err)) {
		if (kubo_shows_damage(err))
			failover_suspect(&s->failover);
		if (err->code == ERR_INVALID) {
			s->leaf_misses = LEAF_MISSES_MAX;
			return true;
		}
		if (!block_source_fail_over(s, err))
			return false;
	}
	s->leaf_misses = *found ? 0 : s->leaf_misses + 1;
	return true;
}

bool block_source_get_part(struct block_source *s, const struct cid *file,
			   const struct file_part *part, bool whole, struct slice *out,
			   struct err *err)
{
	bool found = false;

	if (!block_can_check(&part->cid))
		s->leaf_misses = LEAF_MISSES_MAX;
	if (s->leaf_misses == LEAF_MISSES_MAX) {
		leaf_stream_close(&s->leaves);
		return block_source_get(s, &part->cid, whole, out, err);
	}
	if (!begin_block(s, &part->cid, err))
		return false;
	if (part->size <= UNIXFS_LEAF_MAX && !find_leaf(s, file, part, out, &found, err))
		return false;
	return found || get_from_any(s, &part->cid, false, out, err);
}

void block_source_close(struct block_source *s)
{
	release_holder(s);
	while (s->kept.n > 0)
		forget_oldest(s);
	map_free(&s->kept);
}
