/* The CAR of https://specs.ipfs.tech/http-gateways/trustless-gateway/.  That of an absent path has only the blocks on it. */
#include "content/download_forms.h"
#include "dag/block_hash.h"

static void add_block(struct download *d, const struct cid *cid, struct slice block)
{
	struct slice inlined;

	if (!block_is_inline(cid, &inlined))
		car_add_block(&d->piece, cid, block);
}

static bool add_path(struct download *d, struct err *err)
{
	static const struct cid empty = { .len = 4, .bytes = { 1, CODEC_RAW } };
	const struct cid *blocks = (const void *)d->trail.blocks.ptr;
	const size_t n = d->trail.blocks.len / sizeof(*blocks);
	const bool is_absent = d->node.type == DAG_ABSENT;
	struct slice block;

	if (d->n_blocks == 0)
		car_add_header(&d->piece, is_absent ? &empty : &d->node.cid);
	for (; d->n_blocks < n && d->piece.len < PIECE_BYTES; d->n_blocks++) {
		if (!block_source_get(&d->source, &blocks[d->n_blocks], false, &block, err))
			return false;
		add_block(d, &blocks[d->n_blocks], block);
	}
	d->end = d->n_blocks == n && (is_absent || d->part.scope == CAR_SCOPE_BLOCK);
	return true;
}

static bool add_from_dag(struct download *d, struct err *err)
{
	const struct car_block *block;

	if (!d->car.reader)
		block_stream_open(&d->car,
				  (struct dag_reader_options){ .root = d->node.cid,
							       .repeats = d->part.repeats });
	if (!block_source_next(&d->source, &d->car, &block, err))
		return false;
	d->end = !block;
	if (block && !cid_eq(&block->cid, &d->node.cid))
		add_block(d, &block->cid, block->data);
	return true;
}

static bool supply(struct download *d, const struct walk_step *want, struct err *err)
{
	const bool is_whole = want->whole && want->role == WALK_PART;
	const bool *sent = map_get(&d->sent, cid_slice(&want->cid));
	struct slice block;

	if (want->path.len > 0 || (sent && *sent)) {
		walk_next(d->walk);
		return true;
	}
	if (!block_source_get(&d->source, &want->cid, is_whole, &block, err))
		return false;
	if (!sent && want->role != WALK_ENTRY)
		add_block(d, &want->cid, block);
	if (!d->part.repeats)
		*(bool *)map_ensure(&d->sent, cid_slice(&want->cid), sizeof(bool)) =
			is_whole || want->role == WALK_SHARD;
	walk_give(d->walk, block);
	return true;
}

static bool add_from_entity(struct download *d, struct err *err)
{
	const struct walk_step *step;

	if (!d->walk)
		d->walk = walk_new(&(struct walk_options){
			.root = d->node.cid, .offset = d->part.offset, .length = d->part.length });
	step = walk_step(d->walk);
	if (step->kind == WALK_BROKEN) {
		err_set(err, ERR_INVALID, "cannot read this content: %s", step->why);
		return block_source_fail(&d->source, CONTENT_MALFORMED);
	}
	if (step->kind == WALK_WANT)
		return supply(d, step, err);
	d->end = step->kind == WALK_END;
	walk_next(d->walk);
	return true;
}

bool download_fill_path_car(struct download *d, struct err *err)
{
	const size_t path_blocks = d->trail.blocks.len / sizeof(struct cid);

	if (d->n_blocks < path_blocks && !add_path(d, err))
		return false;
	for (unsigned i = 0; i < PIECE_STEPS && !d->end && d->piece.len < PIECE_BYTES; i++)
		if (!(d->part.scope == CAR_SCOPE_ALL ? add_from_dag(d, err)
						     : add_from_entity(d, err)))
			return false;
	return true;
}
