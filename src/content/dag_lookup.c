#include "content/dag_lookup.h"

#include "base/percent.h"
#include "kubo/classify.h"
#include "json/json_reader.h"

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

/* The functions that follow a link move *at along it, or make it empty if there is none. */

static bool follow_name(struct block_source *source, struct slice block, struct slice name,
			struct cid *at, struct err *err)
{
	enum unixfs_found found;
	struct unixfs_node node;
	unsigned bits_used = 0;

	while (unixfs_decode(at, block, &node, err)) {
		found = unixfs_find(&node, name, &bits_used, at);
		if (found == UNIXFS_FOUND)
			return true;
		if (found == UNIXFS_ABSENT)
			break;
		if (!block_source_get(source, at, false, &block, err))
			return false;
	}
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
static bool follow_fields(struct block_source *source, struct slice *path, struct cid *at,
			  struct err *err)
{
	const struct cid from = *at;
	const uint8_t *start = path->ptr;

	while (path->len > 0 && cid_eq(at, &from)) {
		take_segment(path);
		if (!ask_holder(source, &from, SLICE_OF(start, (size_t)(path->ptr - start)), at,
				err))
			return false;
	}
	return true;
}

static bool follow(struct block_source *source, struct slice block, struct slice *path,
		   struct cid *at, struct err *err)
{
	struct unixfs_node node;

	if (unixfs_decode(at, block, &node, err))
		return follow_name(source, block, take_segment(path), at, err);
	if (cid_codec(at) != CODEC_DAG_PB)
		return follow_fields(source, path, at, err);
	follow_plain_link(block, take_segment(path), at);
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
}

bool dag_lookup(struct block_source *source, const struct cid *root, struct slice path,
		struct dag_node *out, struct err *err)
{
	struct slice block;

	*out = (struct dag_node){ .type = DAG_ABSENT, .cid = *root };
	while (out->cid.len > 0) {
		if (!block_source_get(source, &out->cid, false, &block, err))
			return false;
		if (path.len == 0) {
			describe(block, out);
			break;
		}
		if (!follow(source, block, &path, &out->cid, err))
			return false;
	}
	return true;
}
