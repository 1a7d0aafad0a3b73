#include "offsite/archive.h"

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

bool archive_entry_cid(const struct object_entry *entry, struct cid *out)
{
	return entry->is_folder && cid_parse(slice_str(entry->name), out, NULL, &(struct err){ 0 });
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

/* `only` may be NULL, and so may the sink's function. */
static bool send_blocks(struct car_blocks *car, const struct cid *only, struct block_sink sink,
			struct err *err)
{
	struct car_block block;
	bool taken;

	for (;;) {
		if (!car_blocks_take(car, &block, &taken, err))
			return err_set(err, ERR_CORRUPT, "a part is not a CAR file");
		if (!taken)
			return true;
		if (block_can_check(&block.cid) && !block_matches(&block.cid, block.data))
			return err_set(err, ERR_CORRUPT, "a block does not match its CID");
		if (!sink.put || (only && !cid_eq(&block.cid, only)))
			continue;
		if (!sink.put(sink.ctx, &block, err))
			return false;
	}
}

static bool read_part(struct folder folder, const struct part *part, const struct cid *only,
		      struct block_sink sink, struct err *err)
{
	struct car_blocks car = { 0 };
	const bool ok = folder_read_part(folder, part, car_blocks_input(&car), err) &&
			send_blocks(&car, only, sink, err);

	car_blocks_free(&car);
	return ok;
}

bool archive_read(struct archive a, const struct cid *cid, enum pin_mode mode,
		  struct block_sink sink, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct folder folder = archive_folder(a, ARCHIVE_CONTENT, cid, mem);
	struct err damage = { 0 };
	struct manifest m;

	if (!read_manifest(folder, cid, mem, &m, err))
		return false;
	if (m.mode < mode)
		return err_set(err, ERR_INVALID, "only the root block was written");
	if (mode == PIN_DIRECT) /* an export starts with the root */
		return read_part(folder, &m.parts[0], cid, sink, err);
	for (size_t i = 0; i < m.n_parts; i++) {
		if (read_part(folder, &m.parts[i], NULL, sink, err))
			continue;
		if (err->code != ERR_CORRUPT)
			return false;
		damage = *err;
	}
	*err = damage;
	return damage.code == ERR_NONE;
}

/* False unless the error is damage. */
static bool note_damage(struct archive_survey *survey, const struct err *err, struct arena *mem)
{
	if (!survey->problem)
		survey->problem = arena_printf(mem, "%s", err->text);
	return err->code == ERR_CORRUPT;
}

bool archive_survey(struct archive a, const struct cid *cid, double share, struct arena *mem,
		    struct archive_survey *out, struct err *err)
{
	const struct folder folder = archive_folder(a, ARCHIVE_CONTENT, cid, mem);
	struct rand rand;

	*out = (struct archive_survey){ 0 };
	/* The manifest comes first, so that the parts of a write that ends meanwhile are listed. */
	if (!read_manifest(folder, cid, mem, &out->manifest, err) && !note_damage(out, err, mem))
		return false;
	if (!objects_list_all(a.objects, folder.path, mem, &out->good, err))
		return false;
	rand_init_system(&rand);
	for (size_t i = 0; i < out->manifest.n_parts; i++) {
		const struct part *part = &out->manifest.parts[i];

		if (!part_is_listed(part, &out->good)) {
			out->problem = arena_printf(
				mem, "the part %s is missing or has another size", part->name);
			continue;
		}
		if ((double)(uint32_t)rand_u64(&rand) >= share * 0x1p32 ||
		    read_part(folder, part, NULL, (struct block_sink){ 0 }, err))
			continue;
		if (!note_damage(out, err, mem))
			return false;
		out->good.at[object_page_find(&out->good, part->name) - out->good.at].size = 0;
	}
	return true;
}

static const char *entry_key(struct archive a, const struct cid *cid, const struct ulid *id,
			     struct arena *mem)
{
	char text[ULID_TEXT_MAX];

	ulid_text(id, text);
	return arena_printf(mem, "%s%s.json", archive_folder(a, ARCHIVE_INDEX, cid, mem).path,
			    text);
}

bool archive_put_entry(struct archive a, const struct index_entry *entry, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return objects_put(a.objects, entry_key(a, &entry->cid, &entry->id, mem),
			   index_entry_encode(entry, mem), NULL, err);
}

bool archive_delete_entry(struct archive a, const struct cid *cid, const struct ulid *id,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return objects_delete(a.objects, entry_key(a, cid, id, mem), err);
}

bool archive_read_entries(struct archive a, const struct cid *cid, struct arena *mem,
			  struct index_entries *out, struct err *err)
{
	const struct folder folder = archive_folder(a, ARCHIVE_INDEX, cid, mem);
	CLEANUP(buf_free) struct buf text = { 0 };
	struct object_page page;

	if (!objects_list_all(a.objects, folder.path, mem, &page, err))
		return false;
	*out = (struct index_entries){ .at = arena_new_array(mem, struct index_entry, page.n) };
	for (size_t i = 0; i < page.n; i++) {
		const char *key = folder_key(folder, page.at[i].name, mem);
		struct index_entry *entry = &out->at[out->n];
		bool found = true;

		if (!slice_ends_with(slice_str(key), ".json"))
			continue;
		if (!objects_get(a.objects, key, &text, &found, err) && err->code != ERR_CORRUPT)
			return false;
		if (index_entry_decode(buf_slice(&text), mem, entry, err) &&
		    strcmp(key, entry_key(a, &entry->cid, &entry->id, mem)) == 0)
			out->n++;
		else
			out->n_malformed += found;
	}
	return true;
}

bool archive_delete(struct archive a, const struct cid *cid, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return objects_delete_all(a.objects, archive_folder(a, ARCHIVE_CONTENT, cid, mem).path,
				  err) &&
	       objects_delete_all(a.objects, archive_folder(a, ARCHIVE_INDEX, cid, mem).path, err);
}
