#include "offsite/verify.h"

#include "base/map.h"
#include "model/request.h"
#include "service/offsite_state.h"

#define BATCH 1000

struct listed_entry {
	struct listed_entry *next;
	struct entry_name name;
	uint64_t size;
};

struct listed_cid {
	struct listed_entry *entries;
	bool is_queued;
};

struct task {
	struct cid cid;
	struct object_page content, index;
	enum expectation expected;
};

struct verification {
	const struct verify_options *options;
	struct arena *mem; /* of the entries */
	struct map cids;   /* of struct listed_cid */

	struct arena *batch_mem;
	struct task *batch;
	size_t n_tasks;
	struct task open; /* whose files the listing is at */

	pthread_mutex_t lock; /* of what follows, and of the callbacks */
	size_t n_taken;
	struct err failure;
};

static bool have_all_ended(const struct index_entries *index)
{
	for (size_t i = 0; i < index->n; i++)
		if (index->at[i].ended_at == 0)
			return false;
	return true;
}

struct verified verify_judge(const struct archive_survey *content,
			     const struct index_entries *index, enum expectation expected)
{
	const bool has_files = content->good.n > 0;
	struct verified out = { .verdict = VERDICT_DAMAGED,
				.problem =
					has_files ? content->problem : "all its files are missing",
				.bytes = manifest_bytes(&content->manifest) };

	if (!out.problem && index->n_malformed > 0)
		out.problem = "an entry of the index is malformed";
	else if (index->n == 0 && expected != EXPECT_LIVE)
		out.verdict = has_files ? VERDICT_UNFINISHED : VERDICT_ABSENT;
	else if (!out.problem && index->n == 0)
		out.problem = "its entry in the index is missing";
	else if (!out.problem)
		out.verdict = VERDICT_INTACT;
	else if (expected == EXPECT_NOTHING && have_all_ended(index))
		out.verdict = VERDICT_REMOVED;
	return out;
}

/* ---- the threads of a batch ---- */

static bool read_task(const struct verify_options *o, const struct task *task, struct arena *mem,
		      struct verified *out, struct err *err)
{
	struct archive_survey content;
	struct index_entries index;

	if (task->content.n > 0 && task->index.n > 0) {
		if (!archive_read_listed_entries(o->archive, &task->cid, task->index, mem, &index,
						 err) ||
		    !archive_survey_listed(o->archive, &task->cid, task->content, !o->is_quick, mem,
					   &content, err))
			return false;
		*out = verify_judge(&content, &index, task->expected);
		if (out->verdict == VERDICT_INTACT)
			return true;
	}
	if (!archive_read_entries(o->archive, &task->cid, mem, &index, err) ||
	    !archive_survey(o->archive, &task->cid, !o->is_quick, mem, &content, err))
		return false;
	*out = verify_judge(&content, &index, task->expected);
	return true;
}

static void *run_tasks(void *verification)
{
	struct verification *v = verification;

	pthread_mutex_lock(&v->lock);
	while (v->n_taken < v->n_tasks && v->failure.code == ERR_NONE) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct task *task = &v->batch[v->n_taken++];
		struct verified result = { 0 };
		struct err why;
		bool ok;

		pthread_mutex_unlock(&v->lock);
		ok = read_task(v->options, task, mem, &result, &why);
		result.cid = task->cid;
		pthread_mutex_lock(&v->lock);
		if (!ok)
			v->failure = why;
		else if (result.verdict != VERDICT_ABSENT)
			v->options->report(v->options->ctx, &result);
	}
	pthread_mutex_unlock(&v->lock);
	return NULL;
}

static bool run_batch(struct verification *v, struct err *err)
{
	pthread_t threads[VERIFY_THREADS - 1];
	size_t n = 0;

	while (n < ARRAY_LEN(threads) && n + 1 < v->n_tasks &&
	       pthread_create(&threads[n], NULL, run_tasks, v) == 0)
		n++;
	run_tasks(v);
	while (n > 0)
		pthread_join(threads[--n], NULL);
	v->n_tasks = v->n_taken = 0;
	if (v->failure.code != ERR_NONE)
		*err = v->failure;
	return v->failure.code == ERR_NONE;
}

/* ---- the backup ---- */

static bool read_expectation(const struct documents *backup, const struct cid *cid,
			     const struct offsite_record *record, enum expectation *out,
			     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct request *requests;
	struct cid_view view;

	*out = record->files == FILES_WHOLE ? EXPECT_UNKNOWN : EXPECT_NOTHING;
	if (record->files < FILES_WHOLE)
		return true;
	if (!store_view(backup->store, cid_slice(cid), mem, &view, err))
		return false;
	for (size_t i = requests_fold(view.facts, view.n_facts, mem, &requests); i-- > 0;) {
		const struct offsite_pin *pin =
			offsite_record_pin(record, &requests[i].create->request_id);

		if (!pin || !offsite_request_is_open(&requests[i], &view))
			continue;
		if (pin->state == OFFSITE_WRITTEN || pin->state == OFFSITE_DAMAGED)
			*out = EXPECT_LIVE;
	}
	return true;
}

static bool matches_record(const struct task *task, const struct offsite_record *record)
{
	uint32_t sum = content_checksum(&task->cid, task->content);

	if (record->files != FILES_WHOLE || task->index.n == 0)
		return false;
	for (size_t i = 0; i < task->index.n; i++)
		sum += listing_checksum(&task->cid, task->index.at[i].name, task->index.at[i].size);
	return sum == offsite_record_checksum(record);
}

/* ---- the listings ---- */

static struct object_page entry_files(const struct listed_entry *entry, struct arena *mem)
{
	struct object_page files = { 0 };

	for (; entry; entry = entry->next) {
		object_page_add(&files,
				(struct object_entry){ .name = entry_name_text(entry->name, mem),
						       .size = entry->size },
				mem);
	}
	return files;
}

/* A CID is queued once.  If a listing scatters its files, its task sees only some, and so lists them again. */
static bool queue_task(struct verification *v, struct task task, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct listed_cid *listed = map_ensure(&v->cids, cid_slice(&task.cid), sizeof(*listed));
	const struct verify_options *o = v->options;
	struct offsite_record record = { 0 };

	if (listed->is_queued)
		return true;
	listed->is_queued = true;
	task.index = entry_files(listed->entries, v->batch_mem);
	object_page_sort(&task.content);
	if (o->backup && (!offsite_record_read(o->backup, &task.cid, mem, &record, err) ||
			  !read_expectation(o->backup, &task.cid, &record, &task.expected, err)))
		return false;
	if (o->is_quick && matches_record(&task, &record))
		o->report(o->ctx, &(struct verified){ .cid = task.cid,
						      .verdict = VERDICT_INTACT,
						      .bytes = record.bytes });
	else
		v->batch[v->n_tasks++] = task;
	if (v->n_tasks == BATCH && !run_batch(v, err))
		return false;
	if (v->n_tasks == 0)
		arena_reset(v->batch_mem);
	return true;
}

static bool close_folder(struct verification *v, struct err *err)
{
	const struct task task = v->open;

	v->open = (struct task){ 0 };
	return task.content.n == 0 || queue_task(v, task, err);
}

static bool take_content(struct verification *v, const struct archive_file *file, struct err *err)
{
	if (!cid_eq(&file->cid, &v->open.cid) && !close_folder(v, err))
		return false;
	v->open.cid = file->cid;
	object_page_add(&v->open.content,
			(struct object_entry){ .name = arena_printf(v->batch_mem, "%s", file->name),
					       .size = file->size },
			v->batch_mem);
	return true;
}

static void take_entry(struct verification *v, const struct archive_file *file)
{
	struct listed_entry entry = { .size = file->size };
	struct listed_cid *listed;

	if (!entry_name_parse(file->name, &entry.name))
		return;
	listed = map_ensure(&v->cids, cid_slice(&file->cid), sizeof(*listed));
	entry.next = listed->entries;
	listed->entries = arena_new_of(v->mem, struct listed_entry);
	*listed->entries = entry;
}

static bool take_page(struct verification *v, bool is_index, struct object_cursor *cursor,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct verify_options *o = v->options;
	const struct folder folder =
		archive_folder(o->archive, is_index ? ARCHIVE_INDEX : ARCHIVE_CONTENT, NULL, mem);
	struct object_page page = { 0 };

	if (!objects_list(folder.objects, folder.path, cursor, mem, &page, err))
		return false;
	for (size_t i = 0; i < page.n; i++) {
		struct archive_file file;
		const bool has_cid = archive_file_in(is_index, page.at[i], &file);

		if (o->stray && (!has_cid || file.is_stray))
			o->stray(o->ctx, folder_key(folder, page.at[i].name, mem));
		if (has_cid && is_index)
			take_entry(v, &file);
		else if (has_cid && !take_content(v, &file, err))
			return false;
	}
	return true;
}

static bool take_listing(struct verification *v, bool is_index, struct err *err)
{
	struct object_cursor cursor = { .is_flat = true };
	bool ok = true;

	while (ok && !cursor.is_done)
		ok = take_page(v, is_index, &cursor, err);
	object_cursor_close(&cursor);
	return ok && close_folder(v, err);
}

static bool queue_entries_without_content(struct verification *v, struct err *err)
{
	for (struct listed_cid *listed = map_first(&v->cids); listed; listed = map_next(listed)) {
		struct task task = { 0 };

		if (!cid_decode(map_key(listed), &task.cid, err) || !queue_task(v, task, err))
			return false;
	}
	return true;
}

static bool queue_if_missing(void *verification, struct doc_name name, const json_t *body,
			     bool *go_on, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct offsite_record record = offsite_record_decode(body, mem);
	struct verification *v = verification;
	struct task task = { 0 };

	*go_on = true;
	if (!cid_parse(name.key, &task.cid, NULL, err))
		return false;
	if (map_get(&v->cids, cid_slice(&task.cid)))
		return true;
	return read_expectation(v->options->backup, &task.cid, &record, &task.expected, err) &&
	       (task.expected != EXPECT_LIVE || queue_task(v, task, err));
}

static bool queue_missing(struct verification *v, struct err *err)
{
	for (uint32_t scope = 0; v->options->backup && scope < OFFSITE_SCOPES; scope++)
		if (!documents_walk(v->options->backup, offsite_scope_name(scope, v->mem),
				    queue_if_missing, v, err))
			return false;
	return true;
}

/* The index comes first, because entries are written after the content. */
bool archive_verify(const struct verify_options *options, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new(), *batch_mem = arena_new();
	struct verification v = { .options = options,
				  .mem = mem,
				  .batch_mem = batch_mem,
				  .batch = arena_new_array(mem, struct task, BATCH) };
	bool ok;

	pthread_mutex_init(&v.lock, NULL);
	ok = take_listing(&v, true, err) && take_listing(&v, false, err);
	ok = ok && queue_entries_without_content(&v, err) && queue_missing(&v, err);
	ok = ok && run_batch(&v, err);
	pthread_mutex_destroy(&v.lock);
	map_free(&v.cids);
	return ok;
}
