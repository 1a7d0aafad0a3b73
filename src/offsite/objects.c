#include "offsite/objects.h"

#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <stdlib.h>

#include "offsite/objects_backend.h"

static bool open_bucket(struct objects *o, const struct objects_options *options, struct err *err)
{
	if (!s3_address_parse(options->url, o->mem, &o->address, err))
		return err_wrap(err, "offsite.url");
	if (!*options->access_key.value || !*options->secret_key.value)
		return err_set(
			err, ERR_INVALID,
			"offsite.url: a bucket needs offsite.access_key and offsite.secret_key");
	o->ops = &s3_ops;
	if (*options->region)
		o->address.region = options->region;
	o->fetcher = fetcher_new(NULL);
	return true;
}

bool objects_open(const struct objects_options *options, struct objects **out, struct err *err)
{
	struct arena *mem = arena_new();
	CLEANUP(objects_close) struct objects *o = arena_new_of(mem, struct objects);

	*o = (struct objects){ .ops = &directory_ops, .mem = mem, .options = *options };
	if (slice_starts_with(slice_str(options->url), "file:///"))
		o->directory = options->url + strlen("file://");
	else if (!open_bucket(o, options, err))
		return false;
	*out = TAKE(o);
	return true;
}

void objects_close(struct objects *o)
{
	if (!o)
		return;
	fetcher_free(o->fetcher);
	arena_free(o->mem);
}

bool objects_identify(struct objects *o, bool was_used, uint32_t *id, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf marker = { 0 };
	struct rand rand;

	if (was_used && o->directory && !directory_check_marker(o, err))
		return false;
	if (!objects_get(o, OBJECTS_MARKER, &marker, &(bool){ false }, err))
		return false;
	if (marker.len == 0) {
		rand_init_system(&rand);
		buf_printf(&marker,
			   "An off-site copy of Pinfold, %s.\nSTORE/index/ lists the pins, and "
			   "`ipfs dag import STORE/content/CID/*.car` restores one.\n",
			   hex_random(&rand, 16, mem));
		if (!objects_put(o, OBJECTS_MARKER, buf_slice(&marker), NULL, err))
			return false;
	}
	*id = slice_hash(buf_slice(&marker));
	return true;
}

bool objects_are_pausing(const struct objects *o)
{
	return o->is_pausing;
}

static bool check_running(const struct objects *o, struct err *err)
{
	return !o->options.stopping || !atomic_load(o->options.stopping) ||
	       err_set(err, ERR_CANCELED, "the server is stopping");
}

bool objects_may_write(const struct objects *o, struct err *err)
{
	return check_running(o, err) &&
	       (!o->options.may_write || o->options.may_write(o->options.may_write_ctx, err));
}

/* An earlier attempt may have arrived without its reply.  Without a match, the lock stays the error. */
static bool has_bytes(struct objects *o, const char *key, struct slice bytes, struct err *err)
{
	CLEANUP(buf_free) struct buf stored = { 0 };
	struct err why;
	bool found;

	if (objects_get(o, key, &stored, &found, &why))
		return found && slice_eq(buf_slice(&stored), bytes);
	*err = why;
	return false;
}

bool objects_put(struct objects *o, const char *key, struct slice bytes,
		 const struct digest *sha256, struct err *err)
{
	if (bytes.len > OBJECT_MAX)
		return err_set(err, ERR_TOO_MUCH, "an object would be larger than 64 MiB");
	if (!objects_may_write(o, err))
		return false;
	return o->ops->put(o, key, bytes, sha256, err) ||
	       (object_is_locked(err) && has_bytes(o, key, bytes, err));
}

bool objects_get(struct objects *o, const char *key, struct buf *out, bool *found, struct err *err)
{
	out->len = 0;
	jobs_progress(o->options.jobs);
	return check_running(o, err) && o->ops->get(o, key, out, found, err);
}

bool objects_delete(struct objects *o, const char *key, struct err *err)
{
	return objects_may_write(o, err) && o->ops->remove(o, key, err);
}

static bool is_valid_path(const char *path)
{
	for (const char *c = path; *c; c++)
		if (!isalnum((unsigned char)*c) && !strchr("-._/", *c))
			return false;
	if (strstr(path, "/.") || strstr(path, "//"))
		return false;
	return !strchr("./", *path) &&
	       path[strlen(path) - 1] != '/'; /* strchr() also finds the NUL */
}

bool object_name_is_valid(const char *name)
{
	return is_valid_path(name) && !strchr(name, '/');
}

/* A file may have any name, as a conflict copy has, so that it is reported and deleted with its folder. */
static bool is_listed(struct object_entry entry, struct arena *mem)
{
	const char *slash = strrchr(entry.name, '/'), *file = slash ? slash + 1 : entry.name;

	if (is_valid_path(entry.name))
		return true;
	if (entry.is_folder || *file == '.' || !*file)
		return false;
	return !slash ||
	       is_valid_path(arena_printf(mem, "%.*s", (int)(slash - entry.name), entry.name));
}

void object_page_add(struct object_page *page, struct object_entry entry, struct arena *mem)
{
	if (!is_listed(entry, mem))
		return;
	page->at = arena_grow(mem, page->at, page->n, &page->cap, sizeof(*page->at));
	page->at[page->n++] = entry;
}

bool objects_list(struct objects *o, const char *folder, struct object_cursor *cursor,
		  struct arena *mem, struct object_page *page, struct err *err)
{
	assert(!cursor->is_done);
	jobs_progress(o->options.jobs);
	return check_running(o, err) && o->ops->list(o, folder, cursor, mem, page, err);
}

void object_cursor_close(struct object_cursor *cursor)
{
	while (cursor->depth > 0)
		closedir(cursor->directories[--cursor->depth]);
	buf_free(&cursor->token);
	*cursor = (struct object_cursor){ 0 };
}

static int compare_entries(const void *a, const void *b)
{
	return strcmp(((const struct object_entry *)a)->name,
		      ((const struct object_entry *)b)->name);
}

void object_page_sort(struct object_page *page)
{
	if (page->n > 0)
		qsort(page->at, page->n, sizeof(*page->at), compare_entries);
}

bool objects_list_all(struct objects *o, const char *folder, struct arena *mem,
		      struct object_page *out, struct err *err)
{
	struct object_cursor cursor = { 0 };
	bool ok = true;

	*out = (struct object_page){ 0 };
	while (ok && !cursor.is_done)
		ok = objects_list(o, folder, &cursor, mem, out, err);
	object_cursor_close(&cursor);
	object_page_sort(out);
	return ok;
}

const struct object_entry *object_page_find(const struct object_page *page, const char *name)
{
	const struct object_entry key = { .name = name };

	return page->n > 0 ? bsearch(&key, page->at, page->n, sizeof(key), compare_entries) : NULL;
}

bool objects_delete_all(struct objects *o, const char *folder, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct object_page page;

	if (!objects_list_all(o, folder, mem, &page, err))
		return false;
	for (size_t i = page.n; i-- > 0;)
		if (!page.at[i].is_folder &&
		    !objects_delete(o, arena_printf(mem, "%s%s", folder, page.at[i].name), err))
			return false;
	return true;
}
