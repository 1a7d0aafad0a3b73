#include "cli/local_dag.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/alloc.h"
#include "cli/progress.h"
#include "dag/build_file.h"
#include "dag/build_tree.h"

#define BATCH_PIECES 1024
#define THREADS_MAX  64

struct piece { /* a chunk of a file, or any other whole entry */
	const struct local_file *file;
	uint64_t offset;
	size_t len;
	struct built leaf;
};

struct building {
	struct local_dag *dag;
	struct builder builder;
	struct file_builder file;
	struct tree_builder *tree; /* NULL: the root is a file */
	struct built root;
	uint64_t bytes;

	struct piece next; /* the first of the next batch */
	struct piece batch[BATCH_PIECES];
	size_t n;
	atomic_size_t n_taken;
	atomic_bool has_failed;
	struct err failure;
};

static bool is_last(const struct piece *piece)
{
	return piece->file->kind != LOCAL_FILE || piece->offset + piece->len == piece->file->size;
}

static void plan_batch(struct building *b)
{
	const uint32_t chunk_bytes = b->dag->options.chunk_bytes;

	b->n_taken = 0;
	for (b->n = 0; b->next.file && b->n < BATCH_PIECES; b->n++) {
		const uint64_t left = b->next.file->size - b->next.offset;

		b->next.len = left < chunk_bytes ? left : chunk_bytes;
		b->bytes += b->next.len;
		b->batch[b->n] = b->next;
		b->next.offset += b->next.len;
		if (is_last(&b->batch[b->n]))
			b->next = (struct piece){ .file = b->next.file->next };
	}
}

static void *hash_pieces(void *building)
{
	struct building *b = building;
	struct local_reader reader = { .files = b->dag->files };
	struct builder builder = { .options = b->dag->options };
	CLEANUP(buf_free) struct buf chunk = { 0 };
	struct err err;

	for (size_t i = b->n_taken++; i < b->n && !b->has_failed; i = b->n_taken++) {
		struct piece *piece = &b->batch[i];

		chunk.len = 0;
		if (piece->file->kind != LOCAL_FILE)
			continue;
		if (local_read(&reader, piece->file, piece->offset, piece->len, &chunk, &err))
			piece->leaf = build_leaf(&builder, buf_slice(&chunk));
		else if (!atomic_exchange(&b->has_failed, true))
			b->failure = err;
	}
	local_reader_close(&reader);
	buf_free(&builder.scratch);
	return NULL;
}

static bool hash_batch(struct building *b, struct err *err)
{
	const long cores = sysconf(_SC_NPROCESSORS_ONLN);
	const long wanted = (cores < (long)b->n ? cores : (long)b->n) - 1;
	pthread_t threads[THREADS_MAX];
	long n = 0;

	while (n < wanted && n < THREADS_MAX &&
	       pthread_create(&threads[n], NULL, hash_pieces, b) == 0)
		n++;
	hash_pieces(b);
	while (n > 0)
		pthread_join(threads[--n], NULL);
	*err = b->failure;
	return !b->has_failed;
}

static void keep(struct local_dag *dag, const struct built *built, struct local_block block)
{
	if (!dag->keeps_blocks || map_get(&dag->blocks, built_slice(built)))
		return;
	if (!block.file)
		block.bytes = arena_copy(dag->files->mem, block.bytes);
	*(struct local_block *)map_ensure(&dag->blocks, built_slice(built), sizeof(block)) = block;
}

static void keep_bytes(void *dag, const struct built *built, struct slice bytes)
{
	keep(dag, built, (struct local_block){ .bytes = bytes, .size = (uint32_t)bytes.len });
}

static bool read_stream(struct building *b, const struct local_file *file, struct err *err)
{
	struct local_reader reader = { .files = b->dag->files };
	CLEANUP(buf_free) struct buf bytes = { 0 };
	bool ok;

	do {
		bytes.len = 0;
		ok = local_read(&reader, file, 0, BUILD_CHUNK_MAX, &bytes, err);
		file_builder_write(&b->file, buf_slice(&bytes));
	} while (ok && bytes.len > 0);
	local_reader_close(&reader);
	return ok;
}

static bool add_piece(struct building *b, const struct piece *piece, struct err *err)
{
	const struct local_file *file = piece->file;
	struct slice path = slice_str(file->name);
	struct local_block *kept;

	if (!b->dag->wrap)
		(void)slice_cut(&path, '/');
	if (file->kind == LOCAL_DIRECTORY)
		return tree_builder_add(b->tree, path, NULL, err);
	if (file->kind == LOCAL_STREAM && !read_stream(b, file, err))
		return false;
	if (file->kind == LOCAL_FILE) {
		keep(b->dag, &piece->leaf,
		     (struct local_block){ .file = file,
					   .offset = piece->offset,
					   .bytes.len = piece->len,
					   .size = (uint32_t)piece->leaf.dag_size });
		file_builder_add_leaf(&b->file, &piece->leaf, piece->len);
	}
	if (!is_last(piece))
		return true;
	b->root = file->kind == LOCAL_LINK ? build_symlink(&b->builder, slice_str(file->path))
					   : file_builder_finish(&b->file);
	kept = map_get(&b->dag->blocks, built_slice(&b->root));
	if (kept)
		kept->n_files++;
	return !b->tree || tree_builder_add(b->tree, path, &b->root, err);
}

static bool build_all(struct building *b, struct progress *progress, struct err *err)
{
	for (plan_batch(b); b->n > 0; plan_batch(b)) {
		if (!hash_batch(b, err))
			return false;
		for (size_t i = 0; i < b->n; i++)
			if (!add_piece(b, &b->batch[i], err))
				return false;
		if (b->dag->blocks.n > LOCAL_BLOCKS_MAX)
			return err_set(err, ERR_TOO_MUCH, "the content has too many blocks");
		progress_show_hashed(progress, b->bytes, b->dag->files->bytes);
	}
	return !b->tree || tree_builder_finish(b->tree, SLICE_LIT(""), NULL, NULL, &b->root, err);
}

bool local_dag_build(struct local_dag *dag, struct err *err)
{
	struct building *b = xcalloc(1, sizeof(*b));
	struct progress progress = { 0 };
	bool ok;

	assert(!dag->keeps_blocks || !dag->files->has_stream);
	b->dag = dag;
	b->builder = (struct builder){ .options = dag->options, .block = keep_bytes, .ctx = dag };
	b->file.builder = &b->builder;
	b->next.file = dag->files->first;
	if (dag->wrap || dag->files->first->kind == LOCAL_DIRECTORY)
		b->tree = tree_builder_new(&b->builder);
	if (dag->shows_progress)
		progress_start(&progress);
	ok = build_all(b, &progress, err);
	progress_clear(&progress);
	dag->root = built_cid(&b->root);
	tree_builder_free(b->tree);
	file_builder_free(&b->file);
	buf_free(&b->builder.scratch);
	xfree(b);
	return ok;
}
