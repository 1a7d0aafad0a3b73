/* The listing of a directory from verified blocks.  Unlike Kubo's, it goes on after an absent one. */
#include "content/download_forms.h"
#include "json/json_writer.h"

#define STEPS_MAX 64 /* for one piece */

struct download_entry {
	struct slice name, cid, target;
	enum dag_type type;
	uint64_t size;
	bool is_missing;
};

static void write_entry(struct buf *out, const struct download_entry *entry)
{
	struct json_writer w = json_writer(out);

	json_begin_object(&w);
	json_key_str(&w, "name", entry->name);
	json_key_str(&w, "cid", entry->cid);
	json_key_cstr(&w, "type", dag_type_name(entry->type));
	if (entry->type == DAG_FILE)
		json_key_u64(&w, "size", entry->size);
	if (entry->type == DAG_SYMLINK)
		json_key_str(&w, "target", entry->target);
	if (entry->is_missing)
		json_key_bool(&w, "missing", true);
	json_end_object(&w);
	buf_add_byte(out, '\n');
}

/* As in Kubo's listing.  Of a copy that is not whole, a block is read to see whether it is there. */
static bool is_described_by_link(const struct download *d, const struct walk_step *step)
{
	if (step->path.len == 0 || cid_codec(&step->cid) != CODEC_RAW)
		return false;
	return d->source.failover.link && failover_kind(&d->source.failover) == HOLDER_WHOLE;
}

/* A shard that cannot be read is listed as an entry without a name. */
static bool follow_link(struct download *d, const struct walk_step *step, struct err *err)
{
	char cid[CID_TEXT_MAX];
	struct download_entry entry = { .name = step->path,
					.cid = SLICE_OF(cid, cid_text(&step->cid, 0, cid)),
					.type = DAG_BLOCK };
	struct unixfs_node node;
	struct slice block;

	slice_cut(&entry.name, '/');
	if (is_described_by_link(d, step)) {
		entry.type = DAG_FILE;
		entry.size = step->dag_size;
	} else if (!block_source_get_listed(&d->source, &d->node.cid, &step->cid, &block, err)) {
		entry.is_missing = d->source.fault == CONTENT_ABSENT;
		if (!entry.is_missing && d->source.fault != CONTENT_DENIED)
			return false;
	} else if (step->path.len == 0) {
		walk_give(d->walk, block);
		return true;
	} else if (unixfs_decode(&step->cid, block, &node, err)) {
		entry.type = dag_type_of(node.kind);
		entry.size = node.size;
		entry.target = node.data;
	}
	write_entry(&d->piece, &entry);
	walk_next(d->walk);
	return true;
}

bool download_fill_with_entries(struct download *d, struct err *err)
{
	if (!d->walk)
		d->walk = walk_new(&(struct walk_options){ .root = d->node.cid });
	for (unsigned i = 0; i < STEPS_MAX && !d->end; i++) {
		const struct walk_step *step = walk_step(d->walk);

		if (step->why && step->path.len == 0) {
			d->source.fault = CONTENT_MALFORMED;
			return err_set(err, ERR_INVALID, "cannot list this directory: %s",
				       step->why);
		}
		d->end = step->kind == WALK_END;
		if (step->kind != WALK_WANT && step->kind != WALK_REFUSED)
			walk_next(d->walk);
		else if (!follow_link(d, step, err))
			return false;
	}
	return true;
}
