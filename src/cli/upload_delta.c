#include "cli/upload_delta.h"

#include <assert.h>

#include "base/leb128.h"
#include "cli/receive.h"
#include "dag/block_hash.h"
#include "dag/block_links.h"
#include "dag/walk.h"
#include "interop/car_blocks.h"

#define FREE_REQUESTS    256
#define REQUEST_BYTES    4096 /* what each further request is taken to cost */
#define LEAF_FRAME_BYTES 32

/* ---- the comparison ---- */

struct comparing {
	struct upload_delta *delta;
	struct client *client;
	const char *id;
	struct map directory_names; /* of the new version */
	struct buf position;        /* as in walk_write_position() */
	uint64_t n_requests;
	bool has_failed;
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

static bool take_bytes(void *car, struct slice bytes)
{
	struct buf *input = car_blocks_input(car);

	buf_add_slice(input, bytes);
	return input->len <= CAR_BLOCK_MAX;
}

/* A block that is denied or damaged fails alone. */
static bool read_old_block(struct comparing *c, struct car_blocks *car, struct car_block *out)
{
	const char *route = arena_printf(c->client->in->mem,
					 "/v1/pins/%s/content?format=walk&single=true&from=%.*s",
					 c->id, SLICE_FMT(buf_slice(&c->position)));
	CLEANUP(buf_free) struct buf refusal = { 0 };
	struct receive_retries retries = { 0 };
	struct http_attempt last;
	struct err ignored;
	bool taken;

	c->n_requests++;
	do {
		car_blocks_free(car);
		refusal.len = 0;
		last = receive_once(c->client, route,
				    (struct receive_taker){ .take = take_bytes, .ctx = car },
				    &refusal);
	} while (receive_waits_to_retry(&retries, last));
	c->has_failed = last.status != 200 && last.status != 403 && last.status != 409;
	return car_blocks_take(car, out, &taken, &ignored) && taken &&
	       block_matches(&out->cid, out->data);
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

static bool is_worth_a_request(const struct comparing *c)
{
	if (c->has_failed || slice_count(buf_slice(&c->position), '.') >= WALK_DIRECTORIES_MAX)
		return false;
	return c->n_requests < FREE_REQUESTS + c->delta->new_bytes / REQUEST_BYTES;
}

static bool compare_block(struct comparing *c);

static void compare_links(struct comparing *c, struct unixfs_node node)
{
	const size_t position_len = c->position.len;
	struct dag_link link;

	for (struct slice links = node.links; dag_pb_next_link(&links, &link);)
		mark_held(c->delta, &link.cid);
	for (size_t i = 0; is_worth_a_request(c) && dag_pb_next_link(&node.links, &link); i++) {
		if (!may_have_links(c, &node, link) ||
		    map_get(&c->delta->dag->blocks, cid_slice(&link.cid)))
			continue;
		buf_printf(&c->position, "%s%zu", position_len > 0 ? "." : "", i);
		(void)compare_block(c);
		c->position.len = position_len;
	}
}

/* Marks what is below the old block at the position.  False if that block cannot be read. */
static bool compare_block(struct comparing *c)
{
	struct car_blocks car = { 0 };
	struct unixfs_node node;
	struct car_block block;
	struct err ignored;
	const bool ok = read_old_block(c, &car, &block) &&
			unixfs_decode(&block.cid, block.data, &node, &ignored);

	if (ok) {
		mark_held(c->delta, &block.cid);
		compare_links(c, node);
	}
	car_blocks_free(&car);
	return ok;
}

bool upload_delta_find(struct upload_delta *out, struct local_dag *dag, struct client *client,
		       const char *id)
{
	struct comparing c = { .delta = out, .client = client, .id = id };
	bool ok;

	*out = (struct upload_delta){ .dag = dag,
				      .new_files = dag->files->n_files,
				      .reader.files = dag->files,
				      .next = map_first(&dag->blocks) };
	for (const struct local_block *block = out->next; block; block = map_next(block))
		out->new_bytes += block->size;
	for (const struct local_file *file = dag->files->first; file; file = file->next) {
		const char *slash = strrchr(file->name, '/');

		if (file->kind == LOCAL_DIRECTORY)
			(void)map_ensure(&c.directory_names,
					 slice_str(slash ? slash + 1 : file->name), 1);
	}
	(void)buf_reserve(&c.position, 1);
	ok = compare_block(&c);
	map_free(&c.directory_names);
	buf_free(&c.position);
	return ok;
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
