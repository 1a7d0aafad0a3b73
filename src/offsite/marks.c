#include "offsite/marks.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define MARKS_FOLDER  "writer"
#define RELEASED_MARK "writer.json" /* the only mark of 0.6.0, in the store's folder */
#define GROUP_SERIALS 100
#define SERIAL_MAX    (INT64_MAX / 2)
#define NAME_FORMAT   "%019" PRIu64 "-%016" PRIx64 ".json"
#define NAME_BYTES    48
#define PRUNE_MAX     8 /* in one call; more than a renewal adds, so that a backlog shrinks */

const char *mark_path(const struct writer_mark *mark, struct arena *mem)
{
	return arena_printf(mem, "%017" PRIu64 "/" NAME_FORMAT, mark->serial / GROUP_SERIALS,
			    mark->serial, mark->epoch);
}

bool mark_name_parse(const char *name, struct writer_mark *out)
{
	char canonical[NAME_BYTES], *rest;

	*out = (struct writer_mark){ .serial = strtoull(name, &rest, 10), .host = UNKNOWN_HOST };
	if (*rest != '-' || out->serial == 0 || out->serial > SERIAL_MAX)
		return false;
	out->epoch = strtoull(rest + 1, NULL, 16);
	(void)snprintf(canonical, sizeof(canonical), NAME_FORMAT, out->serial, out->epoch);
	return strcmp(name, canonical) == 0;
}

static const char *key_of(struct archive a, const struct writer_mark *mark, struct arena *mem)
{
	return folder_key(archive_folder(a, MARKS_FOLDER, NULL, mem), mark_path(mark, mem), mem);
}

static const char *released_key(struct archive a, struct arena *mem)
{
	return arena_printf(mem, "%s/" RELEASED_MARK, a.store_id);
}

struct mark_list { /* sorted, and only with what their names say */
	struct writer_mark *at;
	size_t n;
};

static bool list_groups(struct archive a, struct arena *mem, struct object_page *out,
			struct err *err)
{
	return objects_list_all(a.objects, archive_folder(a, MARKS_FOLDER, NULL, mem).path, mem,
				out, err);
}

static bool list_group(struct archive a, struct object_entry group, struct arena *mem,
		       struct mark_list *out, struct err *err)
{
	const struct folder all = archive_folder(a, MARKS_FOLDER, NULL, mem);
	struct object_page files = { 0 };

	if (group.is_folder &&
	    !objects_list_all(a.objects, arena_printf(mem, "%s%s/", all.path, group.name), mem,
			      &files, err))
		return false;
	*out = (struct mark_list){ .at = arena_new_array(mem, struct writer_mark, files.n) };
	for (size_t i = 0; i < files.n; i++) {
		const char *path = arena_printf(mem, "%s/%s", group.name, files.at[i].name);
		struct writer_mark *mark = &out->at[out->n];

		if (mark_name_parse(files.at[i].name, mark) &&
		    strcmp(path, mark_path(mark, mem)) == 0)
			out->n++;
	}
	return true;
}

/* The serial in *out is 0 if the file is missing or malformed. */
static bool read_file(struct archive a, const char *key, struct arena *mem, struct writer_mark *out,
		      struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	if (!objects_get(a.objects, key, &text, &(bool){ false }, err) && err->code != ERR_CORRUPT)
		return false;
	if (!writer_mark_decode(buf_slice(&text), mem, out, err))
		*out = (struct writer_mark){ .host = UNKNOWN_HOST };
	return true;
}

/* The name decides who writes, so that the next mark sorts after a damaged one. */
static bool read_named(struct archive a, struct writer_mark named, struct arena *mem,
		       struct writer_mark *out, struct err *err)
{
	if (!read_file(a, key_of(a, &named, mem), mem, out, err))
		return false;
	out->needs_comparison |= out->serial == 0;
	out->serial = named.serial;
	out->epoch = named.epoch;
	return true;
}

bool marks_read(struct archive a, struct arena *mem, struct writer_mark *out, struct err *err)
{
	struct object_page groups;
	struct mark_list marks;

	if (!list_groups(a, mem, &groups, err))
		return false;
	for (size_t i = groups.n; i-- > 0;) {
		if (!list_group(a, groups.at[i], mem, &marks, err))
			return false;
		if (marks.n > 0)
			return read_named(a, marks.at[marks.n - 1], mem, out, err);
	}
	return read_file(a, released_key(a, mem), mem, out, err);
}

bool marks_write(struct archive a, const struct writer_mark *mark, bool confirms, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf text = { 0 };
	const char *key = key_of(a, mark, mem);
	bool is_there = true;

	if (!objects_put(a.objects, key, writer_mark_encode(mark, mem), NULL, err))
		return false;
	if (confirms && !objects_get(a.objects, key, &text, &is_there, err))
		return false;
	return is_there ||
	       err_set(err, ERR_UNAVAILABLE, "the bucket accepted the mark, but does not have it");
}

bool marks_prune(struct archive a, uint64_t below_serial, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct object_page groups;
	struct mark_list marks;
	size_t n_deleted = 0;

	if (!list_groups(a, mem, &groups, err))
		return false;
	for (size_t g = 0; g < groups.n; g++) {
		if (!list_group(a, groups.at[g], mem, &marks, err))
			return false;
		for (size_t i = 0; i < marks.n; i++) {
			if (marks.at[i].serial >= below_serial || n_deleted++ == PRUNE_MAX)
				return true;
			if (!objects_delete(a.objects, key_of(a, &marks.at[i], mem), err))
				return object_is_locked(err);
		}
	}
	return true;
}
