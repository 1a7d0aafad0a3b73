/* The CAR of any DAG, and its sizes. */
#include "content/download_forms.h"
#include "json/json_writer.h"

static bool leaves_out(const struct download *d)
{
	if (!d->part.partial || d->source.fault != CONTENT_ABSENT)
		return false;
	return d->read.n_blocks + d->n_blocks > 0 && !d->source.failover.met_damage;
}

static bool next_block(struct download *d, const struct car_block **out, struct err *err)
{
	if (!d->car.reader)
		block_stream_open(&d->car, (struct dag_reader_options){ .root = d->node.cid });
	while (!block_source_next(&d->source, &d->car, out, err)) {
		if (!leaves_out(d))
			return false;
		dag_reader_skip(d->car.reader);
	}
	return true;
}

/* Reads past the blocks that the client says it has. */
static bool skip_known(struct download *d, struct err *err)
{
	const struct car_block *block;

	while (d->read.n_blocks < d->part.after.n_blocks) {
		if (!next_block(d, &block, err))
			return false;
		if (!block)
			break;
		car_position_advance(&d->read, &block->cid);
	}
	if (car_position_eq(&d->read, &d->part.after))
		return true;
	err_set(err, ERR_INVALID, "after: the CAR does not start with these blocks");
	err->cause = ERR_CAUSE_CAR_MISMATCH;
	return block_source_fail(&d->source, CONTENT_MALFORMED);
}

bool download_fill_from_car(struct download *d, struct err *err)
{
	const struct car_block *block;

	if (!d->car.reader && !skip_known(d, err))
		return false;
	while (!d->end && d->piece.len < PIECE_BYTES) {
		if (!next_block(d, &block, err))
			return false;
		if (d->n_blocks++ == 0)
			car_add_header(&d->piece, &d->node.cid);
		d->end = !block;
		if (block)
			car_add_block(&d->piece, &block->cid, block->data);
	}
	return true;
}

/* Kubo leaves out the numbers that are zero. */
static void write_count(struct json_writer *w, const char *key, uint64_t n)
{
	if (n > 0)
		json_key_u64(w, key, n);
}

static void write_stat(struct download *d)
{
	struct json_writer w = json_writer(&d->piece);

	json_begin_object(&w);
	write_count(&w, "UniqueBlocks", d->end ? d->n_blocks : 0);
	write_count(&w, "TotalSize", d->n_bytes);
	write_count(&w, "Ratio", d->end); /* which marks the result */
	json_key(&w, "DagStats");
	json_begin_array(&w);
	json_begin_object(&w);
	json_key_cstr(&w, "Cid", cid_string(&d->node.cid).text);
	write_count(&w, "Size", d->n_bytes);
	write_count(&w, "NumBlocks", d->n_blocks);
	json_end_object(&w);
	json_end_array(&w);
	json_end_object(&w);
	buf_add_byte(&d->piece, '\n');
}

bool download_fill_with_stat(struct download *d, struct err *err)
{
	const uint64_t until = d->n_bytes + LARGE_BYTES;
	const struct car_block *block;

	for (unsigned i = 0; i < PIECE_STEPS && !d->end && d->n_bytes < until; i++) {
		if (!next_block(d, &block, err))
			return false;
		d->end = !block;
		d->n_blocks += block != NULL;
		d->n_bytes += block ? block->data.len : 0;
	}
	if (d->end || d->part.progress)
		write_stat(d);
	return true;
}
