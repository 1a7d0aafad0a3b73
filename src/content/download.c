#include <assert.h>

#include "base/alloc.h"
#include "content/download_forms.h"

#define GZIP_WINDOW (MAX_WBITS + 16) /* asks zlib for that format */

struct download *download_new(const struct block_source *source, struct arena *mem)
{
	struct download *d = arena_new_of(mem, struct download);

	d->mem = mem;
	d->source = *source;
	return d;
}

struct block_source *download_source(struct download *d)
{
	return &d->source;
}

const struct dag_trail *download_trail(const struct download *d)
{
	return &d->trail;
}

void download_close(struct download *d)
{
	if (!d)
		return;
	node_call_free(TAKE(d->call));
	block_stream_close(&d->car);
	block_source_close(&d->source);
	walk_free(TAKE(d->walk));
	walk_free(TAKE(d->probe));
	buf_free(&d->held);
	buf_free(&d->piece);
	buf_free(&d->trail.segments);
	buf_free(&d->trail.blocks);
	map_free(&d->sent);
	if (d->gzip)
		(void)deflateEnd(TAKE(d->gzip));
}

bool download_suspects_content(const struct download *d)
{
	return d->has_kubo_objected;
}

enum content_fault download_fault(const struct download *d)
{
	return d->source.fault;
}

const struct cid *download_missing_block(const struct download *d)
{
	return d->source.missing.len > 0 ? &d->source.missing : NULL;
}

bool download_find(struct download *d, const struct cid *root, struct slice path,
		   struct dag_node *out, struct err *err)
{
	d->trail.segments.len = d->trail.blocks.len = 0;
	if (!dag_lookup(&d->source, root, path, &d->node, &d->trail, err))
		return false;
	d->root = *root;
	d->dag_path = arena_copy(d->mem, path);
	*out = d->node;
	return true;
}

static bool fill_with_block(struct download *d, struct err *err)
{
	struct slice block;

	if (!block_source_get(&d->source, &d->node.cid, false, &block, err))
		return false;
	if (d->part.length > 0)
		block = SLICE_OF(block.ptr + d->part.offset, d->part.length);
	buf_add_slice(&d->piece, block);
	d->end = true;
	return true;
}

static bool fill(struct download *d, struct err *err)
{
	switch (d->part.format) {
	case DOWNLOAD_FILE:
	case DOWNLOAD_TAR:
	case DOWNLOAD_WALK:
		return download_fill_from_walk(d, err);
	case DOWNLOAD_BLOCK:
		return fill_with_block(d, err);
	case DOWNLOAD_CAR:
		return download_fill_from_car(d, err);
	case DOWNLOAD_PATH_CAR:
		return download_fill_path_car(d, err);
	case DOWNLOAD_DAG_STAT:
		return download_fill_with_stat(d, err);
	case DOWNLOAD_ENTRIES:
		return download_fill_with_entries(d, err);
	case DOWNLOAD_KUBO_LS:
	case DOWNLOAD_KUBO_DAG_GET:
	case DOWNLOAD_KUBO_FILES_STAT:
		break;
	}
	return download_fill_from_kubo(d, err);
}

/* The bytes before a failure are good, and the client need not ask for them again. */
static bool fill_piece(struct download *d, struct err *err)
{
	if (d->failure.code != ERR_NONE) {
		*err = d->failure;
		return false;
	}
	if (fill(d, err))
		return true;
	d->failure = *err;
	return d->piece.len > 0;
}

static void compress_piece(struct download *d, struct buf *out)
{
	z_stream *z = d->gzip;

	if (!z) {
		z = d->gzip = arena_new_of(d->mem, z_stream);
		if (deflateInit2(z, d->part.gzip_level, Z_DEFLATED, GZIP_WINDOW, MAX_MEM_LEVEL,
				 Z_DEFAULT_STRATEGY) != Z_OK)
			alloc_failed(sizeof(*z));
	}
	z->next_in = d->piece.ptr;
	z->avail_in = (uInt)d->piece.len;
	do {
		z->next_out = buf_reserve(out, PIECE_BYTES);
		z->avail_out = PIECE_BYTES;
		(void)deflate(z, d->end ? Z_FINISH : Z_NO_FLUSH);
		out->len += PIECE_BYTES - z->avail_out;
	} while (z->avail_out == 0);
	assert(z->avail_in == 0);
	d->piece.len = 0;
}

bool download_start(struct download *d, const struct download_part *part, struct err *err)
{
	d->part = *part;
	failover_rewind(&d->source.failover);
	d->end = part->format == DOWNLOAD_FILE && part->length == 0;
	while (!d->end && d->piece.len == 0) {
		/* Only a walk is resumed, so for the others a status is better than a few bytes. */
		if (!(part->format == DOWNLOAD_WALK ? fill_piece(d, err) : fill(d, err)))
			return false;
	}
	return true;
}

bool download_read(struct download *d, struct buf *out, bool *end, struct err *err)
{
	if (d->piece.len == 0 && !d->end && !fill_piece(d, err))
		return false;
	if (d->part.gzip_level > 0)
		compress_piece(d, out);
	else
		kubo_bytes_move(out, &d->piece);
	*end = d->end;
	return true;
}
