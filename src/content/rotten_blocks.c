#include "content/rotten_blocks.h"

#include "base/log.h"
#include "base/map.h"
#include "content/block_stream.h"
#include "content/root_pin.h"
#include "dag/block_hash.h"
#include "kubo/classify.h"

#define SEARCH_MAX 1000000 /* blocks, whose CIDs are kept in memory */

static bool says(const struct err *err, enum kubo_outcome outcome)
{
	return (err->code == ERR_INVALID || err->code == ERR_CORRUPT) &&
	       kubo_classify(500, exchange_error_text(err)) == outcome;
}

/* The other errors come from the content, or from the node's access control. */
static bool is_node_failure(const struct err *err)
{
	if (err->code == ERR_INVALID)
		return says(err, KUBO_RESTARTING);
	return err->code != ERR_CORRUPT && err->code != ERR_TOO_MUCH && err->code != ERR_DENIED;
}

static bool export_all(struct node_link *node, const struct cid *root, struct err *err)
{
	struct block_stream stream = { 0 };
	const struct car_block *block = NULL;
	bool ok = block_stream_open(&stream, node, root, err) &&
		  block_stream_peek(&stream, &block, err);

	while (ok && block) {
		block_stream_pop(&stream);
		ok = block_stream_peek(&stream, &block, err);
	}
	block_stream_close(&stream);
	return ok;
}

/* ---- the search, block by block, because an export ends at the first one and may not name it ---- */

struct search {
	struct map seen; /* of struct cid, in the order in which they are read */
	bool is_complete;
};

static void add_block(void *search, const struct cid *cid)
{
	struct search *s = search;

	if (s->seen.n < SEARCH_MAX)
		*(struct cid *)map_ensure(&s->seen, cid_slice(cid), sizeof(*cid)) = *cid;
	else
		s->is_complete = false;
}

/* A block that merely cannot be read must not be deleted, so only a wrong hash counts as rot. */
static bool visit_block(struct node_link *node, const struct cid *cid, struct search *s,
			struct dag_reading *out, struct err *err)
{
	CLEANUP(buf_free) struct buf bytes = { 0 };

	if (!block_can_check(cid)) {
		s->is_complete = false;
		return true;
	}
	if (block_read(node, cid, &bytes, err)) {
		if (block_may_have_links(cid) && !block_links(cid, buf_slice(&bytes), add_block, s))
			s->is_complete = false;
		return true;
	}
	s->is_complete = false;
	if (err->cause == ERR_CAUSE_WRONG_HASH || says(err, KUBO_CORRUPT))
		out->rotten[out->n_rotten++] = *cid;
	out->n_missing += says(err, KUBO_NOT_LOCAL);
	return !is_node_failure(err);
}

static bool search_dag(struct node_link *node, const struct cid *root, struct dag_reading *out,
		       struct err *err)
{
	struct search s = { .is_complete = true };
	bool ok = true;

	add_block(&s, root);
	for (const struct cid *cid = map_first(&s.seen); ok && cid && out->n_rotten < ROTTEN_MAX;
	     cid = map_next(cid))
		ok = visit_block(node, cid, &s, out, err);
	map_free(&s.seen);
	if (out->n_rotten > 0)
		out->health = DAG_ROTTEN;
	else if (out->n_missing > 0)
		out->health = DAG_INCOMPLETE;
	else if (s.is_complete)
		out->health = DAG_INTACT;
	return ok;
}

bool dag_read_back(struct node_link *node, const struct cid *root, bool asks_for_all,
		   struct dag_reading *out, struct err *err)
{
	*out = (struct dag_reading){ .health = DAG_UNCHECKED };
	if (export_all(node, root, err)) {
		out->health = DAG_INTACT;
		return true;
	}
	if (is_node_failure(err))
		return false;
	if (asks_for_all || !says(err, KUBO_NOT_LOCAL))
		return search_dag(node, root, out, err);
	out->health = DAG_INCOMPLETE;
	return true;
}

bool rotten_blocks_remove(struct node_link *node, const struct dag_reading *reading,
			  struct cid *pinned, struct err *err)
{
	for (size_t i = 0; i < reading->n_rotten; i++) {
		if (!root_remove_block(node, &reading->rotten[i], err)) {
			if (!cid_parse(kubo_pin_above(err->text), pinned, NULL, &(struct err){ 0 }))
				*pinned = reading->rotten[i];
			return false;
		}
		log_warn("an upload has deleted the corrupt leftover block %s",
			 cid_string(&reading->rotten[i]).text);
	}
	return true;
}
