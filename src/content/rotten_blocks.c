#include "content/rotten_blocks.h"

#include "base/log.h"
#include "content/block_stream.h"
#include "content/root_pin.h"
#include "kubo/classify.h"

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

/* A block that merely cannot be read must not be deleted, so only a wrong hash counts as rot. */
static void note_failure(const struct cid *block, const struct err *why, struct dag_reading *out)
{
	if (why->cause == ERR_CAUSE_WRONG_HASH)
		out->rotten[out->n_rotten++] = *block;
	out->n_missing += says(why, KUBO_NOT_LOCAL);
	if (out->n_rotten > 0)
		out->health = DAG_ROTTEN;
	else
		out->health = out->n_missing > 0 ? DAG_INCOMPLETE : DAG_UNCHECKED;
}

bool dag_read_back(struct node_link *node, const struct cid *root, bool asks_for_all,
		   struct dag_reading *out, struct err *err)
{
	struct block_stream stream = { 0 };
	const struct car_block *block;
	bool ok = true;

	*out = (struct dag_reading){ .health = DAG_INTACT };
	block_stream_open(&stream, (struct dag_reader_options){ .root = *root });
	while (out->n_rotten < ROTTEN_MAX && (asks_for_all || out->health != DAG_INCOMPLETE)) {
		if (block_stream_peek(&stream, node, &block, err)) {
			if (!block)
				break;
			block_stream_pop(&stream);
			continue;
		}
		ok = !is_node_failure(err);
		if (!ok)
			break;
		note_failure(dag_reader_wanted(stream.reader), err, out);
		if (err->code == ERR_DENIED)
			break;
		dag_reader_skip(stream.reader);
	}
	block_stream_close(&stream);
	return ok;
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
