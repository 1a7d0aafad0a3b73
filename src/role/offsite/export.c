/* export.c -- writes the content of a CID from one of its nodes. */
#include <inttypes.h>

#include "content/node_copy.h"
#include "role/offsite/internal.h"

#define REVIEW_US (3 * US_PER_S)

struct content_write {
	struct keeper *keeper;
	const struct cid *cid;
	enum pin_mode mode;
	struct part_writer writer;
	uint64_t bytes;    /* of the parts that were passed on */
	size_t n_blocks;   /* in the current part */
	int64_t review_at; /* mono */
	bool is_stopped;   /* not by the node */
};

/* The content may have been denied or removed since the write began. */
static bool review(struct content_write *e, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct inspection seen;

	if (keeper_mono_us(e->keeper) < e->review_at)
		return true;
	e->review_at = keeper_mono_us(e->keeper) + REVIEW_US;
	mem = arena_new();
	if (!keeper_inspect(e->keeper, e->cid, mem, &seen, err))
		return false;
	return (seen.plan.writes && seen.plan.mode >= e->mode) ||
	       err_set(err, ERR_CANCELED, "the content is no longer to be written");
}

static bool add_block(struct content_write *e, const struct car_block *block, struct err *err)
{
	struct buf *part = &e->writer.next;
	const size_t most = block->cid.len + block->data.len + sizeof(uint64_t);

	/* While a repeated write finds its parts there, nothing is sent. */
	if (!keeper_pace(e->keeper, e->writer.is_skipping ? 0 : block->data.len, err) ||
	    !review(e, err))
		return false;
	if (e->n_blocks > 0 && part->len + most > PART_BYTES) {
		e->bytes += part->len;
		if (!part_writer_flush(&e->writer, err))
			return false;
		car_add_header(part, e->cid);
		e->n_blocks = 0;
	}
	car_add_block(part, &block->cid, block->data);
	e->n_blocks++;
	return true;
}

static bool put_block(void *ctx, const struct car_block *block, struct err *err)
{
	struct content_write *e = ctx;

	e->is_stopped = !add_block(e, block, err);
	return !e->is_stopped;
}

static bool export_from(struct content_write *e, uint32_t peer, struct err *err)
{
	struct nodes *nodes = e->keeper->options.nodes;
	CLEANUP(node_link_free) struct node_link *link = nodes_link(nodes, peer, NODE_READ);
	struct manifest manifest = { .cid = *e->cid, .mode = e->mode };

	if (!link)
		return err_set(err, ERR_UNAVAILABLE, "no worker manages node %" PRIu32, peer);
	car_add_header(&e->writer.next, e->cid);
	if (node_export(link, e->cid, e->mode, (struct block_sink){ .put = put_block, .ctx = e },
			err)) {
		e->bytes += e->writer.next.len;
		e->is_stopped = true;
		return part_writer_finish(&e->writer, &manifest, err);
	}
	if (e->is_stopped)
		return false;
	if (node_export_shows_damage(err))
		(void)nodes_verify(nodes, peer, &(struct verify_order){ .cid = cid_slice(e->cid) });
	return err_wrap(err, "cannot read the copy on node %" PRIu32, peer);
}

static bool can_serve(const struct keeper *k, const struct inspection *seen,
		      const struct copy *copy)
{
	struct worker_node node;

	if (!copy_use(copy, copy_need((uint8_t)seen->plan.mode, seen->stored.cid)).serves)
		return false;
	return nodes_get(k->options.nodes, copy->peer_no, &node) && node.state == NODE_UP;
}

bool keeper_export(struct keeper *k, const struct inspection *seen, struct object_page present,
		   struct offsite_record *record, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct folder folder =
		archive_folder(keeper_archive(k), ARCHIVE_CONTENT, &seen->view.cid, mem);
	const size_t first = slice_hash(seen->stored.cid), n = seen->stored.n_copies;

	err_set(err, ERR_UNAVAILABLE, "no node with a whole copy is up");
	for (size_t i = 0; i < n; i++) {
		const struct copy *copy = &seen->stored.copies[(first + i) % n];
		struct content_write e = {
			.keeper = k,
			.cid = &seen->view.cid,
			.mode = seen->plan.mode,
			.writer = { .folder = folder, .suffix = ".car", .present = present },
			.review_at = keeper_mono_us(k) + REVIEW_US
		};
		const bool ok = can_serve(k, seen, copy) && export_from(&e, copy->peer_no, err);

		if (ok)
			record->listed = content_checksum(e.cid, e.writer.written);
		if (ok || e.bytes > record->bytes)
			record->bytes = e.bytes;
		part_writer_close(&e.writer);
		if (e.is_stopped)
			return ok;
	}
	return false;
}
