#include "content/dag_lookup.h"

#include "base/percent.h"
#include "dag/walk.h"
#include "kubo/classify.h"
#include "json/json_reader.h"

#define START_STEPS_MAX 200000

const char *dag_type_name(enum dag_type type)
{
	static const char *const names[] = { "absent", "file", "directory", "symlink", "block" };

	return names[type];
}

/* Takes the first segment of a path that begins with a slash. */
static struct slice take_segment(struct slice *path)
{
	struct slice rest = SLICE_OF(path->ptr + 1, path->len - 1);
	const struct slice name = slice_cut(&rest, '/');

	*path = SLICE_OF(name.ptr + name.len, path->len - name.len - 1);
	return name;
}

struct lookup {
	struct block_source *source;
	struct dag_trail *trail;
	struct buf cached;
	struct cid last; /* is read again if a path ends inside it */
};

static void note_segment(const struct lookup *l, const struct cid *cid)
{
	if (l->trail && cid->len > 0)
		buf_add(&l->trail->segments, cid, sizeof(*cid));
}

static bool is_directory(const struct cid *cid, struct slice block)
{
	struct unixfs_node node;
	struct err ignored;

	return unixfs_decode(cid, block, &node, &ignored) && node.kind == UNIXFS_DIRECTORY;
}

static bool get_block(struct lookup *l, const struct cid *cid, struct slice *out, struct err *err)
{
	struct block_source *source = l->source;
	const bool uses_cache = source->directories && cid_codec(cid) == CODEC_DAG_PB;

	if (l->trail && !cid_eq(cid, &l->last))
		buf_add(&l->trail->blocks, cid, sizeof(*cid));
	l->last = *cid;
	l->cached.len = 0;
	if (uses_cache && fair_cache_get(source->directories, cid_slice(cid), &l->cached)) {
		*out = buf_slice(&l->cached);
		return block_source_screen(source, cid, err);
	}
	if (!block_source_get(source, cid, false, out, err))
		return false;
	if (uses_cache && is_directory(cid, *out))
		fair_cache_put(source->directories, source->failover.owner, cid_slice(cid), *out);
	return true;
}

/* The functions that follow a link move *at along it, or make it empty if there is none. */

static bool follow_name(struct lookup *l, struct unixfs_node node, struct slice name,
			struct cid *at, struct err *err)
{
	enum unixfs_found found;
	unsigned bits_used = 0;
	struct slice block;

	while ((found = unixfs_find(&node, name, &bits_used, at)) == UNIXFS_IN_SHARD) {
		if (!get_block(l, at, &block, err))
			return false;
		if (!unixfs_decode(at, block, &node, err))
			break;
	}
	if (found != UNIXFS_FOUND)
		at->len = 0;
	return true;
}

/* A DAG-PB block that is not UnixFS has named links too. */
static void follow_plain_link(struct slice block, struct slice name, struct cid *at)
{
	struct unixfs_node node = { .kind = UNIXFS_DIRECTORY };
	struct err ignored;
	struct dag_pb pb;

	if (dag_pb_decode(block, &pb, &ignored))
		node.links = pb.links;
	if (unixfs_find(&node, name, &(unsigned){ 0 }, at) != UNIXFS_FOUND)
		at->len = 0;
}

static void take_key(void *cid, const json_t *object)
{
	struct err ignored;

	(void)cid_parse(json_slice(json_object_get(object, "Key")), cid, NULL, &ignored);
}

/* The block in which a path from `from` ends. */
static bool ask_holder(struct block_source *source, const struct cid *from, struct slice path,
		       struct cid *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	char text[CID_TEXT_MAX];
	const char *command;

	cid_text(from, 0, text);
	command = arena_printf(mem, "block/stat?offline=true&arg=/ipfs/%s%s", text,
			       percent_encode(path, mem));
	out->len = 0;
	while (!node_ask(source->failover.link, command, CONTENT_IDLE_US, take_key, out, err)) {
		if (kubo_path_is_absent(err))
			return true;
		if (!block_source_fail_over(source, err))
			return false;
	}
	return true;
}

/* Takes segments until they lead into another block, so that no block on the way is missed. */
static bool follow_fields(struct lookup *l, struct slice *path, struct cid *at, struct err *err)
{
	const struct cid from = *at;
	const uint8_t *start = path->ptr;

	while (path->len > 0 && cid_eq(at, &from)) {
		take_segment(path);
		if (!ask_holder(l->source, &from, SLICE_OF(start, (size_t)(path->ptr - start)), at,
				err))
			return false;
		note_segment(l, at);
	}
	return true;
}

static bool follow(struct lookup *l, struct slice block, struct slice *path, struct cid *at,
		   struct err *err)
{
	struct unixfs_node node;

	if (unixfs_decode(at, block, &node, err)) {
		if (!follow_name(l, node, take_segment(path), at, err))
			return false;
	} else if (cid_codec(at) == CODEC_DAG_PB) {
		follow_plain_link(block, take_segment(path), at);
	} else {
		return follow_fields(l, path, at, err);
	}
	note_segment(l, at);
	return true;
}

enum dag_type dag_type_of(enum unixfs_kind kind)
{
	static const enum dag_type types[] = { [UNIXFS_FILE] = DAG_FILE,
					       [UNIXFS_DIRECTORY] = DAG_DIRECTORY,
					       [UNIXFS_SYMLINK] = DAG_SYMLINK };

	return types[kind];
}

static void describe(struct slice block, struct dag_node *out)
{
	struct unixfs_node node;
	struct err ignored;
	const bool is_unixfs = unixfs_decode(&out->cid, block, &node, &ignored);

	out->type = is_unixfs ? dag_type_of(node.kind) : DAG_BLOCK;
	out->size = is_unixfs ? node.size : block.len;
	out->block_size = block.len;
	out->mtime = is_unixfs ? node.attributes.mtime : 0;
}

bool dag_lookup(struct block_source *source, const struct cid *root, struct slice path,
		struct dag_node *out, struct dag_trail *trail, struct err *err)
{
	struct lookup l = { .source = source, .trail = trail };
	struct slice block;
	bool ok = true;

	*out = (struct dag_node){ .type = DAG_ABSENT, .cid = *root };
	note_segment(&l, root);
	while (ok && out->cid.len > 0 && out->type == DAG_ABSENT) {
		ok = get_block(&l, &out->cid, &block, err);
		if (ok && path.len == 0)
			describe(block, out);
		else if (ok)
			ok = follow(&l, block, &path, &out->cid, err);
	}
	buf_free(&l.cached);
	return ok;
}

bool dag_read_start(struct block_source *source, const struct dag_node *file, uint64_t max,
		    struct buf *out, struct err *err)
{
	CLEANUP(walk_free)
	struct walk *walk = walk_new(
		&(struct walk_options){ .root = file->cid, .length = max < file->size ? max : 0 });
	const struct walk_step *step = walk_step(walk);
	struct slice block;

	for (unsigned i = 0; step->kind != WALK_END; i++) {
		if (step->why || i == START_STEPS_MAX) {
			err_set(err, ERR_INVALID, "cannot read this file: %s",
				step->why ? step->why : "it has too many empty parts");
			return block_source_fail(source, CONTENT_MALFORMED);
		}
		if (step->kind == WALK_DATA)
			buf_add_slice(out, step->data);
		if (step->kind != WALK_WANT)
			walk_next(walk);
		else if (block_source_get(source, &step->cid, false, &block, err))
			walk_give(walk, block);
		else
			return false;
	}
	return true;
}
