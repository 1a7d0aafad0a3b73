#include "dag/build_check_test.h"
#include "fuzz_target.h"
#include "interop/form_dag.h"

struct building {
	struct kept_blocks kept; /* first, as keep_block() takes it */
	struct map entries;      /* struct built by path */
	struct built root;
};

static void keep_entry(void *ctx, struct slice path, const struct built *built)
{
	struct building *b = ctx;

	b->root = *built;
	*(struct built *)map_ensure(&b->entries, path, sizeof(*built)) = *built;
}

/* The reader finds each entry under its path, and reads each file. */
static void check_entries(const struct building *b, bool is_wrapped)
{
	for (const struct built *entry = map_first(&b->entries); entry; entry = map_next(entry)) {
		const struct cid cid =
			is_wrapped ? kept_lookup(&b->kept, built_cid(&b->root), map_key(entry))
				   : built_cid(entry);
		CLEANUP(buf_free) struct buf content = { 0 };
		struct unixfs_node node;
		struct err err;

		assert(slice_eq(cid_slice(&cid), built_slice(entry)));
		assert(unixfs_decode(&cid, kept_block(&b->kept, &cid), &node, &err));
		if (node.kind == UNIXFS_FILE)
			assert(kept_read(&b->kept, cid, &content) == entry->dag_size &&
			       content.len == node.size);
	}
}

/* The root, or a zeroed one for a malformed form. */
static struct built build(const uint8_t flags[3], struct slice body, size_t cut)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(form_dag_free) struct form_dag *dag = NULL;
	struct building b = { .kept.mem = mem };
	const struct build_options shape = { .cid_version = flags[0] & 1,
					     .raw_leaves = flags[0] & 2,
					     .chunk_bytes = 1U + flags[1],
					     .file_links = 2U + (flags[0] >> 6),
					     .shard_bytes = 1U + flags[2],
					     .estimate = flags[2] % 3,
					     .fanout = 8U << (flags[0] >> 3 & 7) };
	const struct form_dag_options options = {
		.content_type = SLICE_LIT("multipart/form-data; boundary=b"),
		.wrap = flags[0] & 4,
		.builder = { .options = shape, .block = keep_block, .ctx = &b },
		.entry = keep_entry
	};
	struct err err;
	const bool ok = form_dag_new(&options, &dag, &err) &&
			form_dag_feed(dag, SLICE_OF(body.ptr, cut), false, &err) &&
			form_dag_feed(dag, SLICE_OF(body.ptr + cut, body.len - cut), true, &err);

	if (ok)
		check_entries(&b, options.wrap);
	map_free(&b.kept.by_cid);
	map_free(&b.entries);
	return ok ? b.root : (struct built){ 0 };
}

/* Three bytes of options, and a form. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct built whole, halved;

	if (size < 3)
		return 0;
	whole = build(data, SLICE_OF(data + 3, size - 3), 0);
	halved = build(data, SLICE_OF(data + 3, size - 3), (size - 3) / 2);
	assert(slice_eq(built_slice(&whole), built_slice(&halved)));
	return 0;
}
