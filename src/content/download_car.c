/* The CAR of any DAG.  Only Kubo knows its links, so the next holder sends it again from its start. */
#include "content/download_forms.h"

static void add_to_digest(struct digest *digest, const struct cid *cid)
{
	const struct slice parts[] = { digest_slice(digest), cid_slice(cid) };

	*digest = digest_of_parts(parts, ARRAY_LEN(parts));
}

/* The current holder's next block that was not sent yet; NULL after the last. */
static bool peek_unsent(struct download *d, const struct car_block **out, struct err *err)
{
	d->car.skips_missing =
		d->part.partial && failover_kind(&d->source.failover) == HOLDER_UNFINISHED;
	if (!d->car.call && !block_stream_open(&d->car, d->source.failover.link, &d->node.cid, err))
		return false;
	while (block_stream_peek(&d->car, out, err)) {
		if (*out && d->n_read < d->n_blocks) {
			add_to_digest(&d->read, &(*out)->cid);
			d->n_read++;
			block_stream_pop(&d->car);
			continue;
		}
		return slice_eq(digest_slice(&d->read), digest_slice(&d->sent)) ||
		       err_set(err, ERR_UNAVAILABLE,
			       "its blocks come in another order than those of the previous node");
	}
	return false;
}

static bool next_block(struct download *d, const struct car_block **out, struct err *err)
{
	while (!peek_unsent(d, out, err)) {
		block_stream_close(&d->car);
		d->n_read = 0;
		d->read = (struct digest){ 0 };
		if (!block_source_fail_over(&d->source, err))
			return false;
	}
	return !*out || block_source_screen(&d->source, &(*out)->cid, err);
}

bool download_fill_from_car(struct download *d, struct err *err)
{
	const struct car_block *block;

	while (!d->end && d->piece.len < PIECE_BYTES) {
		if (!next_block(d, &block, err))
			return false;
		if (d->n_blocks == 0)
			car_add_header(&d->piece, &d->node.cid);
		d->end = !block;
		if (!block)
			break;
		car_add_block(&d->piece, &block->cid, block->data);
		add_to_digest(&d->sent, &block->cid);
		d->read = d->sent;
		d->n_read = ++d->n_blocks;
		block_stream_pop(&d->car);
	}
	return true;
}
