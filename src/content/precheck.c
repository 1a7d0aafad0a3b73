#include "content/precheck.h"

#include "content/byte_range.h"
#include "content/dag_lookup.h"
#include "dag/walk.h"

struct checking {
	struct block_source source;
	struct precheck what;
	uint64_t bytes, blocks;
};

static bool is_within_limits(const struct checking *c)
{
	return c->bytes <= PRECHECK_BYTES_MAX && c->blocks <= PRECHECK_BLOCKS_MAX;
}

static bool read_dag(struct checking *c, const struct cid *root, struct err *err)
{
	struct block_stream stream = { 0 };
	const struct car_block *block;
	bool ok = block_stream_open(&stream, c->source.failover.link, root, err);

	while (ok && is_within_limits(c)) {
		ok = block_stream_peek(&stream, &block, err);
		if (!ok || !block)
			break;
		c->bytes += block->data.len;
		c->blocks++;
		block_stream_pop(&stream);
	}
	block_stream_close(&stream);
	return ok || block_source_fail_over(&c->source, err); /* no other holder is left */
}

/* Kubo lists a raw block without reading it. */
static bool is_needed(const struct checking *c, const struct walk_step *want)
{
	if (want->path.len == 0)
		return true;
	return c->what.scope == PRECHECK_ENTRIES && cid_codec(&want->cid) != CODEC_RAW;
}

/* Reads a file, or one level of a directory. */
static bool read_entity(struct checking *c, struct walk_options options, bool is_file,
			struct err *err)
{
	CLEANUP(walk_free) struct walk *walk = walk_new(&options);
	const struct walk_step *step = walk_step(walk);
	struct slice block;

	while (step->kind != WALK_END && is_within_limits(c)) {
		if (step->kind == WALK_BROKEN)
			return err_set(err, ERR_CORRUPT, "this content cannot be verified: %s",
				       step->why);
		if (step->kind != WALK_WANT || !is_needed(c, step)) {
			walk_next(walk);
			continue;
		}
		if (!block_source_get(&c->source, &step->cid, is_file && step->whole, &block, err))
			return false;
		c->bytes += block.len;
		c->blocks++;
		if (step->path.len == 0)
			walk_give(walk, block);
		else
			walk_next(walk);
	}
	return true;
}

static bool read_file(struct checking *c, const struct dag_node *file, struct err *err)
{
	const struct byte_range range = byte_range_parse(c->what.range, file->size);
	struct walk_options options = { .root = file->cid };
	uint64_t length = file->size;

	if (range.status == 206) {
		options.offset = range.offset;
		options.length = length = range.length;
	}
	if (length <= PRECHECK_BYTES_MAX)
		return read_entity(c, options, true, err);
	c->bytes = length;
	return true;
}

static bool read_scope(struct checking *c, const struct dag_node *node, struct err *err)
{
	struct dag_node index = { .type = DAG_ABSENT };

	if (node->type == DAG_ABSENT || c->what.scope == PRECHECK_BLOCK)
		return true;
	if (c->what.scope == PRECHECK_DAG)
		return read_dag(c, &node->cid, err);
	if (node->type == DAG_FILE)
		return read_file(c, node, err);
	/* Kubo may take a block for a file that is too inconsistent to be one here. */
	if (node->type != DAG_DIRECTORY)
		return cid_codec(&node->cid) != CODEC_DAG_PB || read_dag(c, &node->cid, err);
	if (c->what.scope == PRECHECK_PAGE &&
	    !dag_lookup(&c->source, &node->cid, SLICE_LIT("/index.html"), &index, err))
		return false;
	if (index.type == DAG_FILE)
		return read_file(c, &index, err);
	if (index.type == DAG_BLOCK)
		return read_dag(c, &index.cid, err);
	return read_entity(c, (struct walk_options){ .root = node->cid }, false, err);
}

bool precheck_holder(const struct failover *holder, const struct cid *root, struct slice path,
		     struct precheck what, struct err *err)
{
	struct holder only = { .peer_no = holder->peer_no, .kind = HOLDER_DAMAGED };
	struct dag_node node;
	struct checking c;
	bool ok;

	if (failover_kind(holder) != HOLDER_DAMAGED)
		return true;
	c = (struct checking){
		.source.failover = { .loads = holder->loads,
				     .via = holder->via,
				     .left = { .at = &only, .n = 1 } },
		.what = what,
	};
	ok = dag_lookup(&c.source, root, path, &node, err) && read_scope(&c, &node, err);
	block_source_close(&c.source);
	if (!ok)
		return false;
	return is_within_limits(&c) || failover_checks_hashes(holder) ||
	       err_set(err, ERR_CORRUPT,
		       "no node has a whole copy, and this reply is too large to be verified "
		       "without Datastore.HashOnRead");
}
