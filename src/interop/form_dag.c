#include "interop/form_dag.h"

#include "base/alloc.h"
#include "dag/build_file.h"
#include "dag/unixfs.h"
#include "interop/multipart.h"
#include "interop/quoted_printable.h"
#include "model/excerpt.h"

struct form_dag {
	struct builder builder;
	built_entry_fn *entry;
	struct multipart form;

	struct tree_builder *tree; /* of the current root; NULL unless that is a directory */
	struct buf root_name;      /* empty: all further parts are in it */

	/* The current part. */
	enum unixfs_kind kind;
	struct buf path;
	struct file_builder file;
	struct buf target;
	bool is_quoted_printable;
	struct buf encoded_line;
};

/* Resolves "." and "..", and drops empty segments. */
static void set_clean_path(struct buf *out, struct slice name)
{
	out->len = 0;
	while (name.len > 0) {
		const struct slice segment = slice_cut(&name, '/');

		if (slice_eq_str(segment, "..")) {
			const uint8_t *slash = memrchr(out->ptr, '/', out->len);

			out->len = slash ? (size_t)(slash - out->ptr) : 0;
		} else if (segment.len > 0 && !slice_eq_str(segment, ".")) {
			buf_add_str(out, out->len > 0 ? "/" : "");
			buf_add_slice(out, segment);
		}
	}
}

static enum unixfs_kind kind_of(struct slice type)
{
	if (media_type_is(type, "application/x-directory") ||
	    media_type_is(type, "multipart/form-data"))
		return UNIXFS_DIRECTORY;
	return media_type_is(type, "application/symlink") ? UNIXFS_SYMLINK : UNIXFS_FILE;
}

static bool finish_root(struct form_dag *f, struct err *err)
{
	CLEANUP(tree_builder_free) struct tree_builder *tree = TAKE(f->tree);
	struct built root;

	return !tree || tree_builder_finish(tree, buf_slice(&f->root_name), f->entry,
					    f->builder.ctx, &root, err);
}

static bool enter_root(struct form_dag *f, struct err *err)
{
	struct slice below = buf_slice(&f->path);
	const struct slice top = slice_cut(&below, '/');
	const bool is_inside =
		f->root_name.len == 0 || (below.len > 0 && slice_eq(top, buf_slice(&f->root_name)));

	if (f->tree && is_inside)
		return true;
	if (!finish_root(f, err))
		return false;
	f->root_name.len = 0;
	buf_add_slice(&f->root_name, top);
	if (below.len > 0 || f->kind == UNIXFS_DIRECTORY)
		f->tree = tree_builder_new(&f->builder);
	return true;
}

static bool begin_part(void *ctx, const struct multipart_part *part, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct form_dag *f = ctx;

	set_clean_path(&f->path, multipart_unescape(part->filename, true, mem));
	f->kind = kind_of(part->type);
	f->is_quoted_printable = part->is_quoted_printable;
	f->target.len = 0;
	return enter_root(f, err);
}

static bool take_content(struct form_dag *f, struct slice bytes, bool last, struct err *err)
{
	CLEANUP(buf_free) struct buf decoded = { 0 };

	if (f->is_quoted_printable) {
		if (!quoted_printable_feed(&f->encoded_line, bytes, last, &decoded, err))
			return false;
		bytes = buf_slice(&decoded);
	}
	if (f->kind == UNIXFS_FILE)
		file_builder_write(&f->file, bytes);
	if (f->kind == UNIXFS_SYMLINK)
		buf_add_slice(&f->target, bytes);
	return f->target.len <= BUILD_CHUNK_MAX ||
	       err_set(err, ERR_INVALID, "the target of a link is longer than 1 MiB");
}

static bool take_data(void *ctx, struct slice bytes, struct err *err)
{
	return take_content(ctx, bytes, false, err);
}

static bool add_to_tree(struct form_dag *f, const struct built *file, struct err *err)
{
	struct slice path = buf_slice(&f->path);

	if (f->root_name.len > 0)
		(void)slice_cut(&path, '/');
	if (!f->tree || tree_builder_add(f->tree, path, file, err))
		return true;
	return f->root_name.len > 0 &&
	       err_wrap(err, "in \"%s\"", excerpt(buf_slice(&f->root_name)).text);
}

static bool end_part(void *ctx, struct err *err)
{
	struct form_dag *f = ctx;
	struct built built;

	if (!take_content(f, SLICE_LIT(""), true, err))
		return false;
	if (f->kind == UNIXFS_DIRECTORY)
		return add_to_tree(f, NULL, err);
	built = f->kind == UNIXFS_FILE ? file_builder_finish(&f->file)
				       : build_symlink(&f->builder, buf_slice(&f->target));
	if (f->path.len == 0) { /* a file without a name is named after its CID */
		const struct cid cid = built_cid(&built);

		f->path.len = cid_text(&cid, 0, (char *)f->path.ptr);
	}
	if (!add_to_tree(f, &built, err))
		return false;
	f->entry(f->builder.ctx, buf_slice(&f->path), &built);
	return true;
}

bool form_dag_feed(struct form_dag *f, struct slice bytes, bool last, struct err *err)
{
	return multipart_feed(&f->form, bytes, last, err) && (!last || finish_root(f, err));
}

bool form_dag_new(const struct form_dag_options *options, struct form_dag **out, struct err *err)
{
	CLEANUP(form_dag_free) struct form_dag *f = xcalloc(1, sizeof(*f));
	const struct multipart_handler handler = {
		.ctx = f, .begin = begin_part, .data = take_data, .end = end_part
	};

	f->builder = options->builder;
	f->entry = options->entry;
	f->file.builder = &f->builder;
	(void)buf_reserve(&f->path, CID_TEXT_MAX);
	if (options->wrap)
		f->tree = tree_builder_new(&f->builder);
	if (!multipart_init(&f->form, options->content_type, &handler, err))
		return false;
	*out = TAKE(f);
	return true;
}

void form_dag_free(struct form_dag *f)
{
	if (!f)
		return;
	multipart_free(&f->form);
	tree_builder_free(f->tree);
	file_builder_free(&f->file);
	buf_free(&f->builder.scratch);
	buf_free(&f->root_name);
	buf_free(&f->path);
	buf_free(&f->target);
	buf_free(&f->encoded_line);
	xfree(f);
}
