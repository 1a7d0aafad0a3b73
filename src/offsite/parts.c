#include "offsite/parts.h"

#include "offsite/archive_file.h"

const char *folder_key(struct folder folder, const char *name, struct arena *mem)
{
	return arena_printf(mem, "%s%s", folder.path, name);
}

bool part_is_listed(const struct part *part, const struct object_page *listing)
{
	const struct object_entry *entry = object_page_find(listing, part->name);

	return entry && entry->size == part->size;
}

static void *send_part(void *writer)
{
	struct part_writer *w = writer;
	const struct slice bytes = buf_slice(&w->sending);
	const struct digest digest = digest_of(bytes);
	struct part part = { .sha256 = hex_text(digest_slice(&digest), w->mem), .size = bytes.len };
	struct err why;

	part.name = arena_printf(w->mem, "%06zu-%.16s%s", w->parts.len / sizeof(part) + 1,
				 part.sha256, w->suffix);
	buf_add(&w->parts, &part, sizeof(part));
	w->is_skipping = part_is_listed(&part, &w->present);
	if (!w->is_skipping &&
	    !objects_put(w->folder.objects, folder_key(w->folder, part.name, w->mem), bytes,
			 &digest, &why))
		w->failure = why;
	return NULL;
}

static bool await_part(struct part_writer *w, struct err *err)
{
	if (w->has_thread)
		pthread_join(w->thread, NULL);
	w->has_thread = false;
	if (w->failure.code != ERR_NONE)
		*err = w->failure;
	return w->failure.code == ERR_NONE;
}

bool part_writer_flush(struct part_writer *w, struct err *err)
{
	struct buf spare;

	if (!await_part(w, err))
		return false;
	if (!w->mem)
		w->mem = arena_new();
	spare = w->sending;
	w->sending = w->next;
	w->next = spare;
	w->next.len = 0;
	w->has_thread = pthread_create(&w->thread, NULL, send_part, w) == 0;
	if (!w->has_thread)
		send_part(w);
	return true;
}

/* Rule R23: a success status does not prove that the bucket has kept an object. */
static bool confirm(struct part_writer *w, const struct manifest *manifest, struct part own,
		    struct err *err)
{
	if (!objects_list_all(w->folder.objects, w->folder.path, w->mem, &w->written, err))
		return false;
	for (size_t i = 0; i <= manifest->n_parts; i++) {
		const struct part *part = i < manifest->n_parts ? &manifest->parts[i] : &own;

		if (!part_is_listed(part, &w->written))
			return err_set(err, ERR_UNAVAILABLE,
				       "the bucket accepted %s, but does not list it with its size",
				       part->name);
	}
	return true;
}

static bool put_manifest(struct part_writer *w, const struct manifest *manifest, const char *name,
			 struct err *err)
{
	const struct slice text = manifest_encode(manifest, w->mem);

	return objects_put(w->folder.objects, folder_key(w->folder, name, w->mem), text, NULL,
			   err) &&
	       confirm(w, manifest, (struct part){ .name = name, .size = text.len }, err);
}

/* The manifest is zeroed if the file is missing or malformed. */
static bool read_manifest_file(struct folder folder, const char *name, struct arena *mem,
			       struct manifest *out, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	bool found;

	*out = (struct manifest){ 0 };
	if (!objects_get(folder.objects, folder_key(folder, name, mem), &text, &found, err))
		return false;
	return !found || manifest_decode(buf_slice(&text), mem, out, err);
}

/* Only then do readers look for a second manifest, so a whole DAG costs them no further request. */
static bool may_be_superseded(bool is_read, const struct manifest *first, const struct err *why)
{
	if (!is_read)
		return why->code == ERR_CORRUPT;
	return first->cid.len > 0 && first->mode == PIN_DIRECT;
}

bool part_writer_finish(struct part_writer *w, struct manifest *manifest, struct err *err)
{
	struct manifest first;
	struct err why;
	bool is_read;

	if (!part_writer_flush(w, err) || !await_part(w, err))
		return false;
	manifest->parts = (void *)w->parts.ptr;
	manifest->n_parts = w->parts.len / sizeof(struct part);
	if (put_manifest(w, manifest, MANIFEST_NAME, err))
		return true;
	if (!object_is_locked(err))
		return false;
	is_read = read_manifest_file(w->folder, MANIFEST_NAME, w->mem, &first, &why);
	return may_be_superseded(is_read, &first, &why) &&
	       put_manifest(w, manifest, SECOND_MANIFEST_NAME, err);
}

void part_writer_close(struct part_writer *w)
{
	(void)await_part(w, &(struct err){ 0 });
	buf_free(&w->next);
	buf_free(&w->sending);
	buf_free(&w->parts);
	arena_free(TAKE(w->mem));
}

bool folder_read_manifest(struct folder folder, struct arena *mem, struct manifest *out,
			  struct err *err)
{
	const bool is_read = read_manifest_file(folder, MANIFEST_NAME, mem, out, err);
	struct manifest second;
	struct err why;

	if (!may_be_superseded(is_read, out, err))
		return is_read;
	if (!read_manifest_file(folder, SECOND_MANIFEST_NAME, mem, &second, &why)) {
		*err = why;
		return false;
	}
	if (second.n_parts == 0)
		return is_read;
	*out = second;
	return true;
}

bool folder_read_part(struct folder folder, const struct part *part, struct buf *out,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct digest digest;
	bool found;

	if (!objects_get(folder.objects, folder_key(folder, part->name, mem), out, &found, err))
		return false;
	if (!found)
		return err_set(err, ERR_CORRUPT, "the part %s is missing", part->name);
	digest = digest_of(buf_slice(out));
	return strcmp(hex_text(digest_slice(&digest), mem), part->sha256) == 0 ||
	       err_set(err, ERR_CORRUPT, "the part %s does not match its hash", part->name);
}
