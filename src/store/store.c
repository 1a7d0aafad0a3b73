/*
 * store.c -- opening a store, and the thin calls to its back end.
 */
#include "store/store.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/excerpt.h"
#include "model/multibase.h"
#include "model/version.h"
#include "store/document_kinds.h"
#include "store/handle.h"

#define SETTING_CLUSTER_KEY "cluster_key"
#define SETTING_STORE_ID    "store_id"
#define STORE_ID_BYTES      13

/* ---- opening ----------------------------------------------------------------------- */

/* The value of a setting; made of `n` random bytes by the first who asks. */
static bool setting(struct store *store, const char *name, uint8_t *out, size_t n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct setting want = { .name = slice_str(name) };
	bool done;

	for (;;) {
		const struct setting *found;

		if (!store_setting(store, want.name, mem, &found, err))
			return false;
		if (found && found->value.len != n)
			return err_set(
				err, ERR_CORRUPT,
				"the stored setting %s is damaged: it has %zu bytes, not %zu", name,
				found->value.len, n);
		if (found) {
			memcpy(out, found->value.ptr, n);
			return true;
		}
		if (store->options.looks)
			return err_set(err, ERR_UNAVAILABLE,
				       "the store has no setting %s; if this is a restore, load "
				       "the snapshot first",
				       name);
		rand_fill(store->options.rand, out, n);
		want.value = SLICE_OF(out, n);
		if (!store_swap_row(store, TABLE_SETTINGS, NULL, &want, &done, err))
			return false;
	}
}

static bool read_settings(struct store *store, struct err *err)
{
	uint8_t id[STORE_ID_BYTES];
	uint8_t key[SIPHASH_KEY_LEN];
	char hex[MULTIBASE_DIGITS_MAX + 1];

	if (!setting(store, SETTING_CLUSTER_KEY, store->cluster_key, SIPHASH_KEY_LEN, err) ||
	    !setting(store, SETTING_STORE_ID, id, sizeof(id), err))
		return err_wrap(err, "cannot open the store");
	multibase_encode_digits('f', SLICE_OF(id, sizeof(id)), hex);
	memcpy(store->id, hex, 2 * sizeof(id) + 1);
	rand_fill(store->options.rand, key, sizeof(key));
	store->created = created_new(key);
	if (store->ops->shard_queues)
		store->ops->shard_queues(store->backend, store->cluster_key);
	return true;
}

bool store_open(struct store_backend *backend, const struct store_options *options,
		struct store **out, struct err *err)
{
	CLEANUP(store_close) struct store *store = xcalloc(1, sizeof(*store));

	assert(options->instance <= INSTANCE_MAX);
	store->backend = backend;
	store->ops = backend->ops;
	store->options = *options;
	store->peers_until = INT64_MIN;
	store->memos = backend->ops->memos ? backend->ops->memos(backend) : NULL;
	store->jobs = jobs_new(options->clock);
	pthread_mutex_init(&store->mutex, NULL);
	if (!read_settings(store, err))
		return false;
	*out = TAKE(store);
	return true;
}

void store_set_instance(struct store *store, unsigned instance)
{
	assert(instance <= INSTANCE_MAX);
	store->options.instance = instance;
}

void store_close(struct store *store)
{
	if (!store)
		return;
	created_free(store->created);
	if (!store->ops->memos)
		memos_free(store->memos);
	arena_free(store->peers_mem);
	arena_free(store->claims_mem);
	pthread_mutex_destroy(&store->mutex);
	store->ops->close(store->backend);
	jobs_free(store->jobs);
	xfree(store);
}

const char *store_id(const struct store *store)
{
	return store->id;
}

struct jobs *store_jobs(const struct store *store)
{
	return store->jobs;
}

const char *store_backend_name(const struct store *store)
{
	return store->ops->name;
}

const uint8_t *store_cluster_key(const struct store *store)
{
	return store->cluster_key;
}

uint32_t store_bucket(const struct store *store, struct slice cid)
{
	return cid_bucket(store->cluster_key, cid);
}

unsigned store_shard(const struct store *store, struct slice cid)
{
	return bucket_shard(store_bucket(store, cid));
}

uint64_t store_version(struct store *store, uint32_t bucket, uint64_t seen, int64_t now_us)
{
	uint64_t *made = &store->made[bucket % VERSION_STRIPES], version;

	pthread_mutex_lock(&store->mutex);
	version = version_next(*made > seen ? *made : seen, now_us, store->options.instance);
	*made = version;
	pthread_mutex_unlock(&store->mutex);
	return version;
}

/* ---- rows ---------------------------------------------------------------------------- */

bool store_read(struct store *store, const struct store_query *query, store_row_fn *each, void *ctx,
		struct err *err)
{
	jobs_progress(store->jobs);
	return store->ops->read(store->backend, query, each, ctx, err);
}

bool store_together(struct store *store, const struct write_list *writes,
		    const struct store_reading *readings, size_t n, struct err *err)
{
	if (writes->n + n == 0)
		return true;
	jobs_progress(store->jobs);
	if (store->ops->together)
		return store->ops->together(store->backend, writes->at, writes->n, readings, n,
					    err);
	if (writes->n > 0 && !store->ops->write(store->backend, writes->at, writes->n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		if (!store_read(store, readings[i].query, readings[i].each, readings[i].ctx, err))
			return false;
	return true;
}

#define TELL_US US_PER_H

void store_note_skipped(struct store *store, enum table table, const struct err *why)
{
	const struct job_run run = { .job = JOB_STORE_READ,
				     .subject = slice_str(table_schema(table)->name),
				     .at_once = true,
				     .keep_us = US_PER_DAY };

	if (why->code != ERR_TOO_MUCH) /* tombstones have an item of their own */
		jobs_fail(store->jobs, run, why->text);
}

static void tell_passed(struct store *store, enum table table, const struct err *why)
{
	int64_t now = clock_mono_us(store->options.clock);
	bool tell;

	pthread_mutex_lock(&store->mutex);
	tell = now >= store->passed_told[table];
	if (tell)
		store->passed_told[table] = now + TELL_US;
	pthread_mutex_unlock(&store->mutex);
	store_note_skipped(store, table, why);
	if (tell && why->code == ERR_TOO_MUCH)
		log_warn("skipping an unreadable part of %s: %s", table_schema(table)->name,
			 why->text);
	else if (tell)
		log_error("skipping unreadable rows of %s; run `pinfold store check`: %s",
			  table_schema(table)->name, why->text);
}

bool store_read_readable(struct store *store, const struct store_query *query, store_row_fn *each,
			 void *ctx, struct err *err)
{
	struct passed_over passed = { 0 };
	struct store_query past = *query;

	past.passed = &passed;
	if (!store_read(store, &past, each, ctx, err)) {
		if (err->code != ERR_CORRUPT)
			return false;
		passed = (struct passed_over){ passed.n + 1, *err };
	}
	if (passed.n + passed.n_parts > 0)
		tell_passed(store, query->table, passed.n > 0 ? &passed.why : &passed.why_parts);
	return true;
}

bool row_list_add(void *ctx, const void *row)
{
	struct row_list *list = ctx;

	list->at = arena_grow(list->mem, list->at, list->n, &list->cap, sizeof(*list->at));
	list->at[list->n++] = row_copy(list->table, row, list->mem);
	return true;
}

struct one_row {
	enum table table;
	struct arena *mem;
	const void *row;
};

static bool on_one_row(void *ctx, const void *row)
{
	struct one_row *one = ctx;

	one->row = row_copy(one->table, row, one->mem);
	return false;
}

static struct store_query one_row_query(enum table table, const void *key)
{
	return (struct store_query){
		.table = table, .equal = key, .n_equal = table_schema(table)->n_key, .limit = 1
	};
}

bool store_row(struct store *store, enum table table, const void *key, struct arena *mem,
	       const void **out, struct err *err)
{
	struct one_row one = { .table = table, .mem = mem };
	struct store_query query = one_row_query(table, key);

	if (!store_read(store, &query, on_one_row, &one, err))
		return false;
	*out = one.row;
	return true;
}

bool store_rows_wanted(struct store *store, struct row_wanted *rows, size_t n, struct arena *mem,
		       struct err *err)
{
	struct store_reading *readings = arena_new_array(mem, struct store_reading, n);
	struct store_query *queries = arena_new_array(mem, struct store_query, n);
	struct one_row *found = arena_new_array(mem, struct one_row, n);
	const struct write_list nothing = { 0 };

	for (size_t i = 0; i < n; i++) {
		found[i] = (struct one_row){ .table = rows[i].table, .mem = mem };
		queries[i] = one_row_query(rows[i].table, rows[i].key);
		readings[i] = (struct store_reading){ &queries[i], on_one_row, &found[i] };
	}
	if (!store_together(store, &nothing, readings, n, err))
		return false;
	for (size_t i = 0; i < n; i++)
		rows[i].row = found[i].row;
	return true;
}

bool store_setting(struct store *store, struct slice name, struct arena *mem,
		   const struct setting **out, struct err *err)
{
	const struct setting key = { .name = name };
	const void *row;

	if (!store_row(store, TABLE_SETTINGS, &key, mem, &row, err))
		return false;
	*out = row;
	return true;
}

static bool check_document_kind(const struct document *document, struct err *err)
{
	return document_schema_find(document->kind) ||
	       err_set(err, ERR_INVALID, "cannot change a document of the unknown kind \"%s\"",
		       excerpt(document->kind).text);
}

bool store_swap_row(struct store *store, enum table table, const void *expected, const void *row,
		    bool *done, struct err *err)
{
	if (table == TABLE_DOCUMENTS && !check_document_kind(row ? row : expected, err))
		return false;
	return store->ops->swap(store->backend, table, expected, row, done, err);
}

static bool read_page(struct store *store, read_fn *read, enum table table, const void *after,
		      size_t limit, struct arena *mem, const void ***out, size_t *n,
		      struct err *err)
{
	struct row_list list = { .table = table, .mem = mem };
	struct store_query query = {
		.table = table,
		.after = after,
		.n_after = after ? table_schema(table)->n_key : 0,
		.limit = limit,
	};

	if (limit > 0 && !read(store, &query, row_list_add, &list, err))
		return false;
	*out = (const void **)list.at;
	*n = list.n;
	return true;
}

bool store_rows(struct store *store, enum table table, const void *after, size_t limit,
		struct arena *mem, const void ***out, size_t *n, struct err *err)
{
	return read_page(store, store_read, table, after, limit, mem, out, n, err);
}

bool store_rows_among(struct store *store, enum table table, const void *const *keys, size_t n_keys,
		      struct arena *mem, const void ***out, size_t *n, struct err *err)
{
	const struct store_query query = { .table = table, .among = keys, .n_among = n_keys };
	struct row_list list = { .table = table, .mem = mem };

	if (!store_read(store, &query, row_list_add, &list, err))
		return false;
	*out = (const void **)list.at;
	*n = list.n;
	return true;
}

#define SCOPES_PROBED 128 /* documents; if there are more, most scopes have some */

uint64_t store_used_scopes(struct store *store, const struct document *scopes, size_t n)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const void **keys = arena_new_array(mem, const void *, n);
	const struct store_query query = { .table = TABLE_DOCUMENTS,
					   .among = keys,
					   .n_among = n,
					   .limit = SCOPES_PROBED,
					   .probes = true };
	struct row_list found = { .table = TABLE_DOCUMENTS, .mem = mem };
	struct err told_by_next_read;
	uint64_t used = 0;

	assert(n <= 64);
	for (size_t i = 0; i < n; i++)
		keys[i] = &scopes[i];
	if (store_serial(store) ||
	    !store_read(store, &query, row_list_add, &found, &told_by_next_read))
		return UINT64_MAX;
	for (size_t k = 0; k < found.n; k++)
		for (size_t i = 0; i < n; i++)
			used |= (uint64_t)(row_key_cmp(TABLE_DOCUMENTS, found.at[k], &scopes[i],
						       2) == 0)
				<< i;
	return found.n < SCOPES_PROBED ? used : UINT64_MAX;
}

bool store_documents(struct store *store, const struct document *after, size_t limit,
		     struct arena *mem, const struct document ***out, size_t *n, struct err *err)
{
	struct row_list list = { .table = TABLE_DOCUMENTS, .mem = mem };
	const struct store_query query = {
		.table = TABLE_DOCUMENTS,
		.equal = after,
		.n_equal = 2,
		.after = after->key.len > 0 ? after : NULL,
		.n_after = after->key.len > 0 ? 3 : 0,
		.limit = limit,
	};

	if (limit > 0 && !store_read(store, &query, row_list_add, &list, err))
		return false;
	*out = (const struct document **)list.at;
	*n = list.n;
	return true;
}

bool store_readable_rows(struct store *store, enum table table, const void *after, size_t limit,
			 struct arena *mem, const void ***out, size_t *n, struct err *err)
{
	return read_page(store, store_read_readable, table, after, limit, mem, out, n, err);
}

/* ---- durability ------------------------------------------------------------------------ */

uint64_t store_mark(struct store *store)
{
	return store->ops->mark(store->backend);
}

void store_when_durable(struct store *store, uint64_t mark, store_durable_fn *fn, void *ctx)
{
	store->ops->when_durable(store->backend, mark, fn, ctx);
}

struct sync_wait {
	pthread_mutex_t mutex;
	pthread_cond_t cond;
	bool done;
	struct err err;
};

static void on_durable(void *ctx, const struct err *err)
{
	struct sync_wait *wait = ctx;

	pthread_mutex_lock(&wait->mutex);
	if (err)
		wait->err = *err;
	wait->done = true;
	pthread_cond_signal(&wait->cond);
	pthread_mutex_unlock(&wait->mutex);
}

bool store_sync(struct store *store, uint64_t mark, struct err *err)
{
	struct sync_wait wait = { .mutex = PTHREAD_MUTEX_INITIALIZER,
				  .cond = PTHREAD_COND_INITIALIZER };

	store_when_durable(store, mark, on_durable, &wait);
	pthread_mutex_lock(&wait.mutex);
	while (!wait.done)
		pthread_cond_wait(&wait.cond, &wait.mutex);
	pthread_mutex_unlock(&wait.mutex);
	pthread_cond_destroy(&wait.cond);
	pthread_mutex_destroy(&wait.mutex);
	if (wait.err.code == ERR_NONE)
		return true;
	*err = wait.err;
	return false;
}

/* ---- care ------------------------------------------------------------------------------ */

bool store_backup(struct store *store, const char *dir, struct err *err)
{
	return store->ops->backup(store->backend, dir, err);
}

void store_counters(struct store *store, struct store_counters *out)
{
	store->ops->counters(store->backend, out);
}
