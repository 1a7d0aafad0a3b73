/* The CAR of any DAG.  Only Kubo knows its links, so the next holder sends it again from its start. */
#include "content/download_forms.h"

/* The current holder's next block that was not sent yet; NULL after the last. */
static bool peek_unsent(struct download *d, const struct car_block **out, struct err *err)
{
	d->car.skips_missing =
		d->part.partial && failover_kind(&d->source.failover) == HOLDER_UNFINISHED;
	if (!d->car.call && !block_stream_open(&d->car, d->source.failover.link, &d->node.cid, err))
		return false;
	while (block_stream_peek(&d->car, out, err)) {
		if (*out && d->read.n_blocks < d->part.after.n_blocks) {
			car_position_advance(&d->read, &(*out)->cid);
			block_stream_pop(&d->car);
			continue;
		}
		return d->n_blocks == 0 || car_position_eq(&d->read, &d->part.after) ||
		       err_set(err, ERR_UNAVAILABLE,
			       "its blocks come in another order than those of the previous node");
	}
	return false;
}

static bool next_block(struct download *d, const struct car_block **out, struct err *err)
{
	while (!peek_unsent(d, out, err)) {
		block_stream_close(&d->car);
		d->read = (struct car_position){ 0 };
		if (!block_source_fail_over(&d->source, err))
			return false;
	}
	if (!car_position_eq(&d->read,
			     &d->part.after)) { /* the client's claim, so no node is to blame */
		err_set(err, ERR_INVALID, "after: the CAR does not start with these blocks");
		err->cause = ERR_CAUSE_CAR_MISMATCH;
		return block_source_fail(&d->source, CONTENT_MALFORMED);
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
		car_position_advance(&d->part.after, &block->cid);
		d->read = d->part.after;
		d->n_blocks++;
		block_stream_pop(&d->car);
	}
	return true;
}
