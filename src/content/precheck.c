#include "content/precheck.h"

#include "content/dag_lookup.h"
#include "dag/walk.h"

#define SMALL_DAG_BLOCKS 256
#define SMALL_DAG_BYTES  ((uint64_t)1 << 20)
#define DIRECTORY_STEPS  5000000

static bool read_small_dag(struct block_source *source, const struct cid *root, struct err *err)
{
	struct block_stream stream = { 0 };
	const struct car_block *block;
	uint64_t bytes = 0;
	bool ok;

	block_stream_open(&stream, (struct dag_reader_options){ .root = *root });
	for (unsigned n = 1; (ok = block_source_next(source, &stream, &block, err)) && block; n++) {
		bytes += block->data.len;
		if (n <= SMALL_DAG_BLOCKS && bytes <= SMALL_DAG_BYTES)
			continue;
		ok = err_set(err, ERR_TOO_MUCH, "this content is malformed; download it as a CAR");
		break;
	}
	block_stream_close(&stream);
	return ok;
}

/* Kubo lists a raw block without reading it. */
static bool is_needed(const struct walk_step *want, enum precheck_scope scope)
{
	if (want->path.len == 0)
		return true;
	return scope == PRECHECK_ENTRIES && cid_codec(&want->cid) != CODEC_RAW;
}

static bool read_directory(struct block_source *source, const struct cid *cid,
			   enum precheck_scope scope, struct err *err)
{
	CLEANUP(walk_free) struct walk *walk = walk_new(&(struct walk_options){ .root = *cid });
	const struct walk_step *step = walk_step(walk);
	struct slice block;

	for (unsigned i = 0; step->kind != WALK_END; i++) {
		const bool has_link = step->kind == WALK_WANT || step->kind == WALK_REFUSED;

		if (step->kind == WALK_BROKEN || i == DIRECTORY_STEPS)
			return err_set(err, ERR_TOO_MUCH, "this directory cannot be verified: %s",
				       step->why ? step->why : "it has too many entries");
		if (has_link && is_needed(step, scope) &&
		    !block_source_get_listed(source, cid, &step->cid, &block, err))
			return false;
		if (step->kind == WALK_WANT && step->path.len == 0)
			walk_give(walk, block);
		else
			walk_next(walk);
	}
	return true;
}

static bool read_scope(struct block_source *source, const struct dag_node *node,
		       enum precheck_scope scope, struct err *err)
{
	CLEANUP(buf_free) struct buf start = { 0 };

	if (node->type == DAG_ABSENT || scope == PRECHECK_BLOCK)
		return true;
	if (scope == PRECHECK_START)
		return dag_read_start(source, node, FILE_START_BYTES, &start, err);
	if (scope == PRECHECK_SMALL_DAG)
		return read_small_dag(source, &node->cid, err);
	return node->type != DAG_DIRECTORY || read_directory(source, &node->cid, scope, err);
}

bool precheck_holder(const struct failover *holder, const struct cid *root, struct slice path,
		     enum precheck_scope scope, struct err *err)
{
	/* The caller blames the node, so damage is taken for known here. */
	struct holder only = { .peer_no = holder->peer_no, .kind = HOLDER_DAMAGED };
	struct block_source source = { .failover = { .loads = holder->loads,
						     .via = holder->via,
						     .left = { .at = &only, .n = 1 } } };
	struct dag_node node;
	const bool ok = dag_lookup(&source, root, path, &node, NULL, err) &&
			read_scope(&source, &node, scope, err);

	block_source_close(&source);
	return ok;
}
