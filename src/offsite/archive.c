#include "offsite/archive.h"

#include <stdlib.h>

#include "dag/block_hash.h"

#define NO_MANIFEST "the manifest is missing"

struct folder archive_folder(struct archive a, const char *kind, const struct cid *cid,
			     struct arena *mem)
{
	char text[CID_TEXT_MAX] = "";

	if (cid)
		cid_text(cid, 0, text);
	return (struct folder){ .objects = a.objects,
				.path = arena_printf(mem, "%s/%s/%s%s", a.store_id, kind, text,
						     cid ? "/" : "") };
}

static bool read_manifest(struct folder folder, const struct cid *cid, struct arena *mem,
			  struct manifest *out, struct err *err)
{
	if (!folder_read_manifest(folder, mem, out, err))
		return false;
	if (out->n_parts == 0)
		return err_set(err, ERR_CORRUPT, NO_MANIFEST);
	return cid_eq(&out->cid, cid) ||
	       err_set(err, ERR_CORRUPT, "the manifest is that of another CID");
}

struct reading {
	struct folder folder;
	const struct cid *only; /* NULL: all blocks */
	struct block_sink sink; /* its function may be NULL */
	struct err damage;      /* the first that was found */
};

/* False unless the error is damage, after which the reading goes on. */
static bool goes_on_after(struct reading *r, const struct err *err)
{
	if (r->damage.code == ERR_NONE)
		r->damage = *err;
	return err->code == ERR_CORRUPT;
}

/* A block whose hash cannot be computed is trusted only in a part that `is_intact`. */
static bool send_blocks(struct reading *r, struct car_blocks *car, bool is_intact, struct err *err)
{
	struct car_block block;
	bool taken;

	while (car_blocks_take(car, &block, &taken, err)) {
		if (!taken)
			return true;
		if (block_can_check(&block.cid) ? !block_matches(&block.cid, block.data)
						: !is_intact) {
			err_set(err, ERR_CORRUPT, "a block does not match its CID");
			(void)goes_on_after(r, err);
			continue;
		}
		if (!r->sink.put || (r->only && !cid_eq(&block.cid, r->only)))
			continue;
		if (!r->sink.put(r->sink.ctx, &block, err))
			return false;
	}
	err_set(err, ERR_CORRUPT, "a part is not a CAR file");
	return goes_on_after(r, err);
}

static bool read_part(struct reading *r, const struct part *part, struct err *err)
{
	struct car_blocks car = { 0 };
	const bool is_intact = folder_read_part(r->folder, part, car_blocks_input(&car), err);
	const bool ok =
		(is_intact || goes_on_after(r, err)) && send_blocks(r, &car, is_intact, err);

	car_blocks_free(&car);
	return ok;
}

static bool check_part(struct folder folder, const struct part *part, struct err *err)
{
	struct reading r = { .folder = folder };

	if (!read_part(&r, part, err))
		return false;
	*err = r.damage;
	return err->code == ERR_NONE;
}

/* Stands in for a lost manifest. */
static bool list_parts(struct folder folder, struct arena *mem, struct manifest *out,
		       struct err *err)
{
	struct object_page files;

	if (!objects_list_all(folder.objects, folder.path, mem, &files, err))
		return false;
	*out = (struct manifest){ .mode = PIN_RECURSIVE,
				  .parts = arena_new_array(mem, struct part, files.n) };
	for (size_t i = 0; i < files.n; i++)
		if (slice_ends_with(slice_str(files.at[i].name), ".car"))
			out->parts[out->n_parts++] =
				(struct part){ .name = files.at[i].name, .sha256 = "" };
	return true;
}

bool archive_read(struct archive a, const struct cid *cid, enum pin_mode mode,
		  struct block_sink sink, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reading r = { .folder = archive_folder(a, ARCHIVE_CONTENT, cid, mem),
			     .only = mode == PIN_DIRECT ? cid : NULL,
			     .sink = sink };
	struct manifest m;

	if (!read_manifest(r.folder, cid, mem, &m, err) &&
	    !(goes_on_after(&r, err) && list_parts(r.folder, mem, &m, err)))
		return false;
	if (m.mode < mode)
		return err_set(err, ERR_INVALID, "only the root block was written");
	if (mode == PIN_DIRECT && m.n_parts > 1) /* an export starts with the root */
		m.n_parts = 1;
	for (size_t i = 0; i < m.n_parts; i++)
		if (!read_part(&r, &m.parts[i], err))
			return false;
	*err = r.damage;
	return err->code == ERR_NONE;
}

/* False unless the error is damage. */
static bool note_damage(struct archive_survey *survey, const struct err *err, struct arena *mem)
{
	if (!survey->problem)
		survey->problem = arena_printf(mem, "%s", err->text);
	return err->code == ERR_CORRUPT;
}

static bool begin_survey(struct folder folder, const struct cid *cid, struct arena *mem,
			 struct archive_survey *out, struct err *err)
{
	*out = (struct archive_survey){ 0 };
	return read_manifest(folder, cid, mem, &out->manifest, err) || note_damage(out, err, mem);
}

static bool survey_parts(struct folder folder, const struct cid *cid, double share,
			 struct arena *mem, struct archive_survey *out, struct err *err)
{
	struct rand rand;

	out->listed = content_checksum(cid, out->good);
	rand_init_system(&rand);
	for (size_t i = 0; i < out->manifest.n_parts; i++) {
		const struct part *part = &out->manifest.parts[i];

		if (!part_is_listed(part, &out->good)) {
			out->problem = arena_printf(
				mem, "the part %s is missing or has another size", part->name);
			continue;
		}
		if ((double)(uint32_t)rand_u64(&rand) >= share * 0x1p32 ||
		    check_part(folder, part, err))
			continue;
		if (!note_damage(out, err, mem))
			return false;
		out->good.at[object_page_find(&out->good, part->name) - out->good.at].size = 0;
	}
	return true;
}

/* The manifest comes first, so that the parts of a write that ends meanwhile are listed. */
bool archive_survey(struct archive a, const struct cid *cid, double share, struct arena *mem,
		    struct archive_survey *out, struct err *err)
{
	const struct folder folder = archive_folder(a, ARCHIVE_CONTENT, cid, mem);

	return begin_survey(folder, cid, mem, out, err) &&
	       objects_list_all(a.objects, folder.path, mem, &out->good, err) &&
	       survey_parts(folder, cid, share, mem, out, err);
}

bool archive_survey_listed(struct archive a, const struct cid *cid, struct object_page files,
			   double share, struct arena *mem, struct archive_survey *out,
			   struct err *err)
{
	const struct folder folder = archive_folder(a, ARCHIVE_CONTENT, cid, mem);

	if (!begin_survey(folder, cid, mem, out, err))
		return false;
	out->good = files;
	return survey_parts(folder, cid, share, mem, out, err);
}

static const char *entry_key(struct archive a, const struct cid *cid, struct entry_name name,
			     struct arena *mem)
{
	return folder_key(archive_folder(a, ARCHIVE_INDEX, cid, mem), entry_name_text(name, mem),
			  mem);
}

static uint32_t entry_checksum(const struct cid *cid, struct index_file file, struct arena *mem)
{
	return listing_checksum(cid, entry_name_text(file.name, mem), file.size);
}

static int compare_index_files(const void *a, const void *b)
{
	const struct entry_name *x = &((const struct index_file *)a)->name,
				*y = &((const struct index_file *)b)->name;
	const int by_pin = ulid_cmp(&x->id, &y->id);

	return by_pin ? by_pin : (x->revision > y->revision) - (x->revision < y->revision);
}

static struct index_files index_files_of(struct object_page page, struct arena *mem)
{
	struct index_files files = { .at = arena_new_array(mem, struct index_file, page.n) };

	for (size_t i = 0; i < page.n; i++)
		if (entry_name_parse(page.at[i].name, &files.at[files.n].name))
			files.at[files.n++].size = page.at[i].size;
	if (files.n > 1)
		qsort(files.at, files.n, sizeof(*files.at), compare_index_files);
	return files;
}

/* The files from `first` on that belong to the same pin. */
static struct index_files revisions_at(struct index_files files, size_t first)
{
	struct index_files own = { .at = &files.at[first] };

	while (first + own.n < files.n && ulid_cmp(&own.at[own.n].name.id, &own.at->name.id) == 0)
		own.n++;
	return own;
}

static struct index_files revisions_of(struct index_files files, const struct ulid *id)
{
	for (size_t i = 0; i < files.n; i++)
		if (ulid_cmp(&files.at[i].name.id, id) == 0)
			return revisions_at(files, i);
	return (struct index_files){ 0 };
}

bool archive_list_index(struct archive a, const struct cid *cid, struct arena *mem,
			struct index_files *out, struct err *err)
{
	struct object_page page;

	if (!objects_list_all(a.objects, archive_folder(a, ARCHIVE_INDEX, cid, mem).path, mem,
			      &page, err))
		return false;
	*out = index_files_of(page, mem);
	return true;
}

/* Locks end in the order of the writes, so the first locked revision ends the deletions. */
bool archive_put_entry(struct archive a, struct index_entry *entry, struct index_files files,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct index_files old = revisions_of(files, &entry->id);
	const struct slice text = index_entry_encode(entry, mem);
	const struct index_file file = {
		.name = { .id = entry->id,
			  .revision = old.n > 0 ? old.at[old.n - 1].name.revision + 1 : 0 },
		.size = text.len,
	};
	size_t i = 0;

	if (!objects_put(a.objects, entry_key(a, &entry->cid, file.name, mem), text, NULL, err))
		return false;
	while (i < old.n &&
	       objects_delete(a.objects, entry_key(a, &entry->cid, old.at[i].name, mem), err))
		i++;
	if (i < old.n && !object_is_locked(err))
		return false;
	entry->listed = entry_checksum(&entry->cid, file, mem);
	for (; i < old.n; i++)
		entry->listed += entry_checksum(&entry->cid, old.at[i], mem);
	return true;
}

bool archive_delete_entry(struct archive a, const struct cid *cid, const struct ulid *id,
			  struct index_files files, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct index_files own = revisions_of(files, id);

	for (size_t i = 0; i < own.n; i++)
		if (!objects_delete(a.objects, entry_key(a, cid, own.at[i].name, mem), err))
			return false;
	return true;
}

/* Adds the newest of one pin's files to `out`. */
static bool read_entry(struct archive a, const struct cid *cid, struct index_files own,
		       struct arena *mem, struct index_entries *out, struct err *err)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	const struct entry_name newest = own.at[own.n - 1].name;
	struct index_entry *entry = &out->at[out->n];
	bool found = true;

	if (!objects_get(a.objects, entry_key(a, cid, newest, mem), &text, &found, err) &&
	    err->code != ERR_CORRUPT)
		return false;
	if (!index_entry_decode(buf_slice(&text), mem, entry, err) || !cid_eq(&entry->cid, cid) ||
	    ulid_cmp(&entry->id, &newest.id) != 0) {
		if (found)
			out->malformed[out->n_malformed++] = newest.id;
		return true;
	}
	for (size_t i = 0; i < own.n; i++)
		entry->listed += entry_checksum(cid, own.at[i], mem);
	out->n++;
	return true;
}

bool archive_read_listed_entries(struct archive a, const struct cid *cid, struct object_page page,
				 struct arena *mem, struct index_entries *out, struct err *err)
{
	const struct index_files files = index_files_of(page, mem);

	*out = (struct index_entries){ .at = arena_new_array(mem, struct index_entry, files.n),
				       .malformed = arena_new_array(mem, struct ulid, files.n) };
	for (size_t i = 0; i < files.n; i += revisions_at(files, i).n)
		if (!read_entry(a, cid, revisions_at(files, i), mem, out, err))
			return false;
	return true;
}

bool archive_read_entries(struct archive a, const struct cid *cid, struct arena *mem,
			  struct index_entries *out, struct err *err)
{
	struct object_page files;

	return objects_list_all(a.objects, archive_folder(a, ARCHIVE_INDEX, cid, mem).path, mem,
				&files, err) &&
	       archive_read_listed_entries(a, cid, files, mem, out, err);
}

bool archive_delete(struct archive a, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return objects_delete_all(a.objects, archive_folder(a, ARCHIVE_CONTENT, cid, mem).path,
				  err) &&
	       objects_delete_all(a.objects, archive_folder(a, ARCHIVE_INDEX, cid, mem).path, err);
}

bool archive_is_folder_name(const char *name)
{
	return strlen(name) == STORE_ID_TEXT_LEN &&
	       strspn(name, "0123456789abcdef") == STORE_ID_TEXT_LEN;
}

bool archive_find_elsewhere(struct archive a, const struct cid *cid, struct arena *mem,
			    struct object_page *out, struct err *err)
{
	struct object_page folders, files;

	if (!objects_list_all(a.objects, "", mem, &folders, err))
		return false;
	for (size_t i = 0; i < folders.n; i++) {
		const struct archive other = { .objects = a.objects,
					       .store_id = folders.at[i].name };

		if (!archive_is_folder_name(other.store_id) ||
		    strcmp(other.store_id, a.store_id) == 0)
			continue;
		if (!objects_list_all(a.objects,
				      archive_folder(other, ARCHIVE_CONTENT, cid, mem).path, mem,
				      &files, err))
			return false;
		if (files.n > 0 && !object_page_find(out, other.store_id))
			object_page_add(out, folders.at[i], mem);
		object_page_sort(out);
	}
	return true;
}
