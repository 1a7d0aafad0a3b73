#include "base/percent.h"
#include "content/download_forms.h"

struct download *download_new(struct failover holders, struct store *deny, struct arena *mem)
{
	struct download *d = arena_new_of(mem, struct download);

	d->mem = mem;
	d->source = (struct block_source){ .failover = holders, .store = deny };
	return d;
}

void download_close(struct download *d)
{
	if (!d)
		return;
	download_close_call(d);
	block_stream_close(&d->car);
	block_source_close(&d->source);
	walk_free(TAKE(d->walk));
	walk_free(TAKE(d->probe));
	buf_free(&d->held);
	buf_free(&d->piece);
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
	char text[CID_TEXT_MAX];

	if (!dag_lookup(&d->source, root, path, &d->node, err))
		return false;
	cid_text(root, 0, text);
	d->path = arena_printf(d->mem, "%s%s", text, percent_encode(path, d->mem));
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
	buf_add_slice(&d->piece, block);
	d->end = true;
	return true;
}

static bool fill(struct download *d, struct err *err)
{
	if (!download_is_verified(d->part.format))
		return download_fill_from_kubo(d, err);
	if (d->part.format == DOWNLOAD_BLOCK)
		return fill_with_block(d, err);
	if (d->part.format == DOWNLOAD_CAR)
		return download_fill_from_car(d, err);
	return download_fill_from_walk(d, err);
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
	kubo_bytes_move(out, &d->piece);
	*end = d->end;
	return true;
}
