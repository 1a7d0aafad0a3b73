#include "dag/build_tree.h"

#include <assert.h>
#include <search.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "dag/build_directory.h"
#include "model/excerpt.h"

#define ENTRY_BYTES 224 /* with its node in the index, and its copy when the directory is built */

struct tree_entry {
	const struct tree_entry *parent;
	struct slice name;
	struct built built;
	bool is_directory;
	uint32_t n_children;
	struct tree_entry *first_child, *last_child, *next; /* in the order of their arrival */
};

struct tree_builder {
	struct builder *builder;
	struct arena *mem;
	struct tree_entry root;
	void *index; /* of tsearch(), because a client could choose names that collide in a hash map */
	size_t bytes;

	/* While it finishes. */
	struct buf path;
	built_entry_fn *each;
	void *ctx;
};

struct tree_builder *tree_builder_new(struct builder *builder)
{
	struct arena *mem = arena_new();
	struct tree_builder *t = arena_new_of(mem, struct tree_builder);

	assert(build_options_are_valid(&builder->options));
	*t = (struct tree_builder){ .builder = builder, .mem = mem, .root.is_directory = true };
	return t;
}

static void leave_in_arena(void *entry UNUSED)
{
}

void tree_builder_free(struct tree_builder *t)
{
	if (!t)
		return;
	tdestroy(t->index, leave_in_arena);
	buf_free(&t->path);
	arena_free(t->mem);
}

static int compare_entries(const void *a, const void *b)
{
	const struct tree_entry *x = a, *y = b;

	if (x->parent != y->parent)
		return (uintptr_t)x->parent < (uintptr_t)y->parent ? -1 : 1;
	return slice_cmp(x->name, y->name);
}

static struct tree_entry *add_entry(struct tree_builder *t, struct tree_entry *parent,
				    struct slice name, const struct built *file)
{
	struct tree_entry *entry = arena_new_of(t->mem, struct tree_entry);

	assert(name.len > 0 && parent->is_directory);
	*entry = (struct tree_entry){ .parent = parent,
				      .name = arena_copy(t->mem, name),
				      .is_directory = !file };
	if (file)
		entry->built = *file;
	if (parent->last_child)
		parent->last_child->next = entry;
	else
		parent->first_child = entry;
	parent->last_child = entry;
	parent->n_children++;
	if (!tsearch(entry, &t->index, compare_entries))
		alloc_failed(sizeof(*entry));
	return entry;
}

bool tree_builder_add(struct tree_builder *t, struct slice path, const struct built *file,
		      struct err *err)
{
	struct tree_entry *at = &t->root;

	if (slice_count(path, '/') >= BUILD_TREE_DEPTH_MAX)
		return err_set(err, ERR_INVALID, "the path \"%s\" has more than %d parts",
			       excerpt(path).text, BUILD_TREE_DEPTH_MAX);
	for (struct slice rest = path; rest.len > 0;) {
		const struct tree_entry key = { .parent = at, .name = slice_cut(&rest, '/') };
		struct tree_entry *const *found =
			(struct tree_entry *const *)tfind(&key, &t->index, compare_entries);
		const bool is_file = file && rest.len == 0;

		if (found && (is_file || !(*found)->is_directory))
			return err_set(err, ERR_INVALID,
				       "\"%s\": the directory already has an entry named \"%s\"",
				       excerpt(path).text, excerpt(key.name).text);
		if (!found) /* the whole paths of all directories are reported at once */
			t->bytes += ENTRY_BYTES + (is_file ? key.name.len : path.len);
		at = found ? *found : add_entry(t, at, key.name, is_file ? file : NULL);
	}
	return t->bytes <= BUILD_TREE_BYTES_MAX ||
	       err_set(err, ERR_INVALID,
		       "the upload has too many files and directories (about 2 million fit); split "
		       "it, or send it as a CAR");
}

static bool finish_directory(struct tree_builder *t, struct tree_entry *directory, struct err *err);

static bool finish_children(struct tree_builder *t, const struct tree_entry *directory,
			    struct directory_entry *out, struct err *err)
{
	const size_t path_len = t->path.len;

	for (struct tree_entry *e = directory->first_child; e; e = e->next) {
		buf_add_str(&t->path, path_len > 0 ? "/" : "");
		buf_add_slice(&t->path, e->name);
		if (e->is_directory && !finish_directory(t, e, err))
			return false;
		t->path.len = path_len;
		*out++ = (struct directory_entry){ .name = e->name,
						   .built = e->built,
						   .is_directory = e->is_directory };
	}
	return true;
}

static bool finish_directory(struct tree_builder *t, struct tree_entry *directory, struct err *err)
{
	struct directory_entry *entries = xcalloc(directory->n_children + 1, sizeof(*entries));
	const bool ok =
		finish_children(t, directory, entries, err) &&
		build_directory(t->builder, entries, directory->n_children, &directory->built, err);

	xfree(entries);
	if (ok && t->each)
		t->each(t->ctx, t->path.len > 0 ? buf_slice(&t->path) : SLICE_LIT(""),
			&directory->built);
	return ok;
}

bool tree_builder_finish(struct tree_builder *t, struct slice root_name, built_entry_fn *each,
			 void *ctx, struct built *out, struct err *err)
{
	t->each = each;
	t->ctx = ctx;
	buf_add_slice(&t->path, root_name);
	if (!finish_directory(t, &t->root, err))
		return false;
	*out = t->root.built;
	return true;
}
