/* compare.c -- the two phases of a scan that fill its census: the flat listing, and the records (rule R23). */
#include "role/offsite/internal.h"

/* A record without a stamp is rebuilt from the files by its visit. */
static bool ensure_record(struct keeper *k, const struct cid *cid, struct arena *mem,
			  struct err *err)
{
	const struct documents *docs = &k->options.docs;
	const struct doc_name name = offsite_record_name(docs->store, cid, mem);
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, name, &body, err))
		return false;
	if (body)
		return true;
	body = json_object();
	fields_write(&(struct field_context){ .mem = mem }, offsite_record_fields,
		     &(struct offsite_record){ .files = FILES_PARTIAL }, body);
	return documents_create(docs, name, body, 0, &(bool){ false }, err);
}

static bool add_files(struct keeper *k, struct object_page page, struct arena *mem, struct err *err)
{
	struct cid previous = { 0 };

	for (size_t i = 0; i < page.n; i++) {
		struct archive_file file;

		if (!archive_file_parse(page.at[i], &file))
			continue;
		if (!file.is_stray)
			census_add_file(&k->scan.census, cid_slice(&file.cid),
					listing_checksum(&file.cid, file.name, file.size));
		if (!cid_eq(&file.cid, &previous) && !ensure_record(k, &file.cid, mem, err))
			return false;
		previous = file.cid;
	}
	return true;
}

void keeper_drop_comparison(struct keeper *k)
{
	object_cursor_close(&k->scan.files);
	census_free(&k->scan.census);
}

bool keeper_list_files(struct keeper *k, struct arena *mem, struct err *err)
{
	struct object_page page = { 0 };
	struct scan *s = &k->scan;
	bool ok;

	pthread_mutex_lock(&k->lock);
	if (!s->census.cells)
		s->census = census_new((uint64_t)k->tally.totals.cids);
	pthread_mutex_unlock(&k->lock);
	s->files.is_flat = true;
	ok = objects_list(k->objects, arena_printf(mem, "%s/", keeper_archive(k).store_id),
			  &s->files, mem, &page, err);
	if (!ok) {
		keeper_report(k, "access", false, err, &k->place_error);
		s->probe_due_us = keeper_mono_us(k) + PROBE_AGAIN_US;
	}
	if (!add_files(k, page, mem, err)) { /* the cursor is past this page */
		keeper_drop_comparison(k);
		return false;
	}
	if (!ok || !s->files.is_done)
		return true;
	object_cursor_close(&s->files);
	s->phase = SCAN_SUMS;
	pthread_mutex_lock(&k->lock);
	k->status.listed_stamp = s->stamp;
	pthread_mutex_unlock(&k->lock);
	return true;
}

bool keeper_sum_records(struct keeper *k, struct arena *mem, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	struct scan *s = &k->scan;
	const char *key;
	struct cid cid;
	json_t *body;

	if (!keeper_next_records(k, &s->records, SCAN_PAGE, &page, err))
		return false;
	json_object_foreach(page, key, body)
	{
		const struct offsite_record record = offsite_record_decode(body, mem);

		if (cid_parse(slice_str(key), &cid, NULL, err))
			census_add_record(&s->census, cid_slice(&cid),
					  offsite_record_checksum(&record));
	}
	if (s->records.scope < OFFSITE_SCOPES)
		return true;
	s->records = (struct record_cursor){ 0 };
	s->phase = SCAN_PINS;
	return true;
}

/* A record of 0.5.0 has no checksum, and so would equal a folder without files. */
bool keeper_doubts(const struct keeper *k, struct slice cid, const struct offsite_record *record)
{
	const bool lacks_checksum = record->files >= FILES_WHOLE && record->listed == 0;

	return k->scan.census.cells && (lacks_checksum || census_differs(&k->scan.census, cid));
}
