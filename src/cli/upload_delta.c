#include "cli/upload_delta.h"

#include <assert.h>

#include "base/leb128.h"
#include "cli/receive.h"
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "dag/car_blocks.h"
#include "dag/walk.h"

#define FREE_READS       32
#define READ_BYTES       ((uint64_t)32 << 10) /* an upload of this size costs about as much as a read */
#define LARGE_BYTES      ((uint64_t)256 << 10) /* an old subtree of this size is always worth a read */
#define ROUTE_BYTES      4000                  /* proxies limit a request line to 8 KiB */
#define LEAF_FRAME_BYTES 32

/* ---- the comparison ---- */

struct old_block { /* that is to be read */
	struct cid cid;
	const char *position; /* as in walk_write_position() */
	bool is_small;
};

struct comparing {
	struct upload_delta *delta;
	struct client *client;
	struct arena *mem;
	const char *id;
	struct map directory_names; /* of the new version, if they are worth comparing */

	struct old_block *queue; /* level by level, and each level in the order of a walk */
	size_t n, cap;
	size_t next, batch_end; /* the blocks of the running request that have not come yet */
	struct car_blocks car;
	uint64_t all_bytes, n_small_reads;
	bool has_root;
};

static void mark_held(void *ctx, const struct cid *cid)
{
	struct upload_delta *delta = ctx;
	struct local_block *block = map_get(&delta->dag->blocks, cid_slice(cid));
	bool is_well_formed = true;

	if (!block || block->is_held)
		return;
	block->is_held = true;
	delta->new_bytes -= block->size;
	delta->new_files -= block->n_files;
	if (!block->file)
		is_well_formed = block_links(cid, block->bytes, mark_held, delta);
	assert(is_well_formed);
}

static bool may_have_links(const struct comparing *c, struct unixfs_node *parent,
			   struct dag_link link)
{
	const struct build_options *o = &c->delta->dag->options;
	uint64_t size;
	uint32_t slot;

	if (parent->kind == UNIXFS_FILE)
		return unixfs_next_size(&parent->sizes, &size) &&
		       !unixfs_claims_leaf(&link.cid, size, link.dag_size);
	if (cid_codec(&link.cid) != CODEC_DAG_PB)
		return false;
	if (parent->slot_bits > 0 && unixfs_take_slot(parent, &link.name, &slot) &&
	    link.name.len == 0)
		return true;
	return link.dag_size > o->chunk_bytes + LEAF_FRAME_BYTES ||
	       map_get(&c->directory_names, link.name);
}

static void enqueue(struct comparing *c, struct old_block block)
{
	c->queue = arena_grow(c->mem, c->queue, c->n, &c->cap, sizeof(*c->queue));
	c->queue[c->n++] = block;
}

static size_t depth_of(const struct old_block *block)
{
	return *block->position ? slice_count(slice_str(block->position), '.') + 1 : 0;
}

static void compare_links(struct comparing *c, struct old_block parent, struct unixfs_node node)
{
	struct dag_link link;

	for (struct slice links = node.links; dag_pb_next_link(&links, &link);)
		mark_held(c->delta, &link.cid);
	if (depth_of(&parent) > WALK_DIRECTORIES_MAX)
		return;
	for (size_t i = 0; dag_pb_next_link(&node.links, &link); i++) {
		if (!may_have_links(c, &node, link) ||
		    map_get(&c->delta->dag->blocks, cid_slice(&link.cid)))
			continue;
		enqueue(c, (struct old_block){
				   .cid = link.cid,
				   .is_small = link.dag_size < LARGE_BYTES,
				   .position = arena_printf(c->mem, "%s%s%zu", parent.position,
							    *parent.position ? "." : "", i) });
	}
}

/* The server leaves out a block that is denied or damaged. */
static void compare_block(struct comparing *c, const struct car_block *block)
{
	struct unixfs_node node;
	size_t at = c->next;

	while (at > 0 && at < c->batch_end && !cid_eq(&c->queue[at].cid, &block->cid))
		at++;
	if (at == c->batch_end || !block_matches(&block->cid, block->data))
		return;
	c->next = at + 1;
	if (!unixfs_decode(&block->cid, block->data, &node, &(struct err){ 0 }))
		return;
	c->has_root = true;
	c->n_small_reads += c->queue[at].is_small;
	mark_held(c->delta, &block->cid);
	compare_links(c, c->queue[at], node);
}

static bool take_bytes(void *comparing, struct slice bytes)
{
	struct comparing *c = comparing;
	struct car_block block;
	bool taken = true;

	buf_add_slice(car_blocks_input(&c->car), bytes);
	while (taken) {
		if (!car_blocks_take(&c->car, &block, &taken, &(struct err){ 0 }))
			return false;
		if (taken)
			compare_block(c, &block);
	}
	return true;
}

/* Small subtrees are read only while that pays.  If all of them have changed, it is quicker to send them. */
static uint64_t small_reads_left(const struct comparing *c)
{
	const uint64_t earned = FREE_READS + (c->all_bytes - c->delta->new_bytes) / READ_BYTES;

	return earned > c->n_small_reads ? earned - c->n_small_reads : 0;
}

static bool has_room(const struct comparing *c, const struct buf *positions)
{
	if (c->batch_end == c->n || positions->len > ROUTE_BYTES)
		return false;
	return depth_of(&c->queue[c->batch_end]) == depth_of(&c->queue[c->next]);
}

/* Appends a comma and a position for each block.  It ends where the small reads run out, because they may earn more. */
static void plan_batch(struct comparing *c, struct buf *positions)
{
	uint64_t left = small_reads_left(c);
	const bool skips_small = left == 0;

	for (c->batch_end = c->next; has_room(c, positions); c->batch_end++) {
		const struct old_block *block = &c->queue[c->batch_end];

		if (block->is_small && skips_small)
			continue;
		if (block->is_small && left-- == 0)
			return;
		buf_printf(positions, ",%s", block->position);
	}
}

static struct http_attempt request_batch(struct comparing *c)
{
	CLEANUP(buf_free) struct buf positions = { 0 };
	CLEANUP(buf_free) struct buf refusal = { 0 };
	struct http_attempt last;

	plan_batch(c, &positions);
	if (positions.len == 0)
		return (struct http_attempt){ .status = 200 };
	last = receive_once(c->client,
			    arena_printf(c->mem,
					 "/v1/pins/%s/content?format=walk&single=true&from=%.*s",
					 c->id, (int)positions.len - 1, positions.ptr + 1),
			    (struct receive_taker){ .take = take_bytes, .ctx = c }, &refusal);
	car_blocks_free(&c->car);
	return last;
}

/* False if further requests are of no use. */
static bool compare_batch(struct comparing *c)
{
	struct receive_retries retries = { 0 };
	struct http_attempt last;

	do
		last = request_batch(c);
	while (c->next < c->batch_end && receive_waits_to_retry(&retries, last));
	c->next = c->batch_end;
	return last.status == 200 || last.status == 403 || last.status == 409;
}

static bool is_below(const struct local_file *file, const struct local_file *directory)
{
	return file && slice_starts_with(slice_str(file->name), directory->name) &&
	       file->name[strlen(directory->name)] == '/';
}

/* Such as a page's folder with its index.html.  If the folder has changed, then most likely the file has, so reading
 * the old folder would only cost a round trip. */
static bool holds_one_file(const struct local_file *directory)
{
	const struct local_file *first = directory->next;

	return is_below(first, directory) && first->kind == LOCAL_FILE &&
	       !is_below(first->next, directory);
}

bool upload_delta_find(struct upload_delta *out, struct local_dag *dag, struct client *client,
		       const char *id)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct comparing c = { .delta = out, .client = client, .mem = mem, .id = id };

	*out = (struct upload_delta){ .dag = dag,
				      .new_files = dag->files->n_files,
				      .reader.files = dag->files,
				      .next = map_first(&dag->blocks) };
	for (const struct local_block *block = out->next; block; block = map_next(block))
		out->new_bytes += block->size;
	for (const struct local_file *file = dag->files->first; file; file = file->next) {
		const char *slash = strrchr(file->name, '/');

		if (file->kind == LOCAL_DIRECTORY && !holds_one_file(file))
			(void)map_ensure(&c.directory_names,
					 slice_str(slash ? slash + 1 : file->name), 1);
	}
	c.all_bytes = out->new_bytes;
	enqueue(&c, (struct old_block){ .position = "" });
	for (bool ok = true; ok && c.next < c.n;)
		ok = compare_batch(&c);
	map_free(&c.directory_names);
	return c.has_root;
}

/* ---- the CAR ---- */

/* Kubo checks the hash, so a file that has changed since it was hashed fails the upload. */
static bool add_block(struct upload_delta *delta, const struct local_block *block, struct buf *out,
		      struct err *err)
{
	struct builder builder = { .options = delta->dag->options };
	CLEANUP(buf_free) struct buf chunk = { 0 };
	struct cid cid;

	if (!cid_decode(map_key(block), &cid, err))
		return false;
	if (block->file &&
	    !local_read(&delta->reader, block->file, block->offset, block->bytes.len, &chunk, err))
		return false;
	car_add_block(out, &cid,
		      block->file ? build_leaf_bytes(&builder, buf_slice(&chunk)) : block->bytes);
	buf_free(&builder.scratch);
	return true;
}

static bool next_piece(void *ctx, struct buf *out, struct err *err)
{
	struct upload_delta *delta = ctx;

	if (!delta->has_header)
		car_add_header(out, &delta->dag->root);
	delta->has_header = true;
	for (; delta->next && out->len < SOURCE_PIECE_BYTES; delta->next = map_next(delta->next))
		if (!delta->next->is_held && !add_block(delta, delta->next, out, err))
			return false;
	return true;
}

static void rewind_delta(void *ctx)
{
	struct upload_delta *delta = ctx;

	local_reader_close(&delta->reader);
	delta->next = map_first(&delta->dag->blocks);
	delta->has_header = false;
}

struct upload_source upload_delta_source(struct upload_delta *delta)
{
	CLEANUP(buf_free) struct buf header = { 0 };
	uint64_t length = 0;

	car_add_header(&header, &delta->dag->root);
	for (const struct local_block *block = map_first(&delta->dag->blocks); block;
	     block = map_next(block)) {
		const size_t section = map_key(block).len + block->size;

		length += block->is_held ? 0 : leb128_len(section) + section;
	}
	return (struct upload_source){ .content_type = "application/vnd.ipld.car",
				       .length = (int64_t)(header.len + length),
				       .ctx = delta,
				       .rewind = rewind_delta,
				       .next = next_piece };
}
