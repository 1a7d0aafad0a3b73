#include "service/documents.h"

#define EDIT_ATTEMPTS 100
#define WALK_PAGE     500

static struct document row_of(struct doc_name name)
{
	return (struct document){ .kind = slice_str(document_schema(name.kind)->name),
				  .scope = name.scope,
				  .key = name.key };
}

static bool is_live(const struct documents *docs, const struct document *row)
{
	return row && (row->expires_at == 0 || row->expires_at > clock_wall_us(docs->clock));
}

static bool decode(const struct document *row, json_t **out, struct err *err)
{
	CLEANUP(json_decref)
	json_t *body = json_loadb((const char *)row->body.ptr, row->body.len, 0, NULL);

	if (!json_is_object(body))
		return err_set(err, ERR_CORRUPT,
			       "a %.*s record in the store is damaged: it is not a JSON object",
			       SLICE_FMT(row->kind));
	*out = TAKE(body);
	return true;
}

struct slice documents_encode(const json_t *body, struct arena *mem)
{
	size_t len = json_dumpb(body, NULL, 0, JSON_COMPACT);
	char *text = arena_alloc(mem, len + 1);

	return SLICE_OF(text, json_dumpb(body, text, len, JSON_COMPACT));
}

bool documents_get(const struct documents *docs, struct doc_name name, json_t **out,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct document key = row_of(name);
	const void *row;

	if (!store_row(docs->store, TABLE_DOCUMENTS, &key, mem, &row, err))
		return false;
	*out = NULL;
	return !is_live(docs, row) || decode(row, out, err);
}

uint64_t documents_used_scopes(const struct documents *docs, const struct doc_name *names, size_t n)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct document *scopes = arena_new_array(mem, struct document, n);

	for (size_t i = 0; i < n; i++)
		scopes[i] = row_of(names[i]);
	return store_used_scopes(docs->store, scopes, n);
}

bool documents_list(const struct documents *docs, struct doc_name after, size_t limit, json_t **out,
		    struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *page = json_object();
	struct document position = row_of(after);
	size_t n, wanted;

	do {
		const struct document **rows;

		wanted = limit - json_object_size(page);
		if (!store_documents(docs->store, &position, wanted, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			json_t *body = NULL;

			position.key = rows[i]->key;
			if (!is_live(docs, rows[i]))
				continue;
			if (!decode(rows[i], &body, err))
				return false;
			json_object_setn_new(page, (const char *)position.key.ptr, position.key.len,
					     body);
		}
	} while (n == wanted && json_object_size(page) < limit);
	*out = TAKE(page);
	return true;
}

bool documents_walk(const struct documents *docs, struct doc_name after, doc_visit_fn *fn,
		    void *ctx, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	bool go_on = true;

	do {
		CLEANUP(json_decref) json_t *previous UNUSED = TAKE(page); /* holds the key */

		if (!documents_list(docs, after, WALK_PAGE, &page, err))
			return false;
		for (void *it = json_object_iter(page); it && go_on;
		     it = json_object_iter_next(page, it)) {
			after.key = slice_str(json_object_iter_key(it));
			if (!fn(ctx, after, json_object_iter_value(it), &go_on, err))
				return false;
		}
	} while (go_on && json_object_size(page) == WALK_PAGE);
	return true;
}

static bool collect(void *all, struct doc_name name, const json_t *body, bool *go_on UNUSED,
		    struct err *err UNUSED)
{
	json_object_setn(all, (const char *)name.key.ptr, name.key.len, (json_t *)body);
	return true;
}

bool documents_all(const struct documents *docs, struct doc_name after, json_t **out,
		   struct err *err)
{
	CLEANUP(json_decref) json_t *all = json_object();

	if (!documents_walk(docs, after, collect, all, err))
		return false;
	*out = TAKE(all);
	return true;
}

static bool try_edit(const struct documents *docs, struct doc_name name, doc_edit_fn *fn, void *ctx,
		     bool *done, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = NULL;
	struct document next = row_of(name);
	struct doc_edit edit = { 0 };
	const struct document *row;
	enum doc_step step;
	const void *found;

	if (!store_row(docs->store, TABLE_DOCUMENTS, &next, mem, &found, err))
		return false;
	row = found;
	edit.exists = is_live(docs, row);
	if (!edit.exists)
		body = json_object();
	else if (!decode(row, &body, err))
		return false;
	edit.body = body;
	edit.expires_at = edit.exists ? row->expires_at : 0;
	step = fn(ctx, &edit);
	*done = step == DOC_KEEP || (step == DOC_DELETE && !row);
	if (*done)
		return true;
	next.body = documents_encode(body, mem);
	next.expires_at = edit.expires_at;
	return store_swap_row(docs->store, TABLE_DOCUMENTS, row, step == DOC_PUT ? &next : NULL,
			      done, err);
}

bool documents_edit(const struct documents *docs, struct doc_name name, doc_edit_fn *fn, void *ctx,
		    struct err *err)
{
	for (int i = 0; i < EDIT_ATTEMPTS; i++) {
		bool done;

		if (!try_edit(docs, name, fn, ctx, &done, err))
			return false;
		if (done)
			return true;
	}
	return err_set(err, ERR_UNAVAILABLE,
		       "too many concurrent changes to the same %s record in the store; retry",
		       document_schema(name.kind)->name);
}

struct put {
	const json_t *body;
	int64_t expires_at;
	bool replace, created;
};

static enum doc_step put_body(void *ctx, struct doc_edit *edit)
{
	struct put *put = ctx;

	put->created = !edit->exists;
	if (edit->exists && !put->replace)
		return DOC_KEEP;
	json_object_clear(edit->body);
	json_object_update_new(edit->body, json_deep_copy(put->body));
	edit->expires_at = put->expires_at;
	return DOC_PUT;
}

bool documents_put(const struct documents *docs, struct doc_name name, const json_t *body,
		   int64_t expires_at, struct err *err)
{
	struct put put = { .body = body, .expires_at = expires_at, .replace = true };

	return documents_edit(docs, name, put_body, &put, err);
}

bool documents_get_record(const struct documents *docs, struct doc_name name, struct arena *mem,
			  void *out, bool *found, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, name, &body, err))
		return false;
	if (found)
		*found = body != NULL;
	return !body || fields_read(&(struct field_context){ .mem = mem },
				    document_schema(name.kind)->fields, body, out, err);
}

bool documents_put_record(const struct documents *docs, struct doc_name name, const void *record,
			  int64_t expires_at, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();

	fields_write(&(struct field_context){ .mem = mem }, document_schema(name.kind)->fields,
		     record, body);
	return documents_put(docs, name, body, expires_at, err);
}

bool documents_create(const struct documents *docs, struct doc_name name, const json_t *body,
		      int64_t expires_at, bool *created, struct err *err)
{
	struct put put = { .body = body, .expires_at = expires_at };

	if (!documents_edit(docs, name, put_body, &put, err))
		return false;
	*created = put.created;
	return true;
}

static enum doc_step delete_body(void *found, struct doc_edit *edit)
{
	*(bool *)found = edit->exists;
	return DOC_DELETE;
}

bool documents_delete(const struct documents *docs, struct doc_name name, bool *found,
		      struct err *err)
{
	return documents_edit(docs, name, delete_body, found, err);
}

bool documents_sweep(const struct documents *docs, size_t limit, struct arena *mem,
		     const void **after, struct err *err)
{
	const void **rows;
	size_t n;

	if (!store_readable_rows(docs->store, TABLE_DOCUMENTS, *after, limit, mem, &rows, &n, err))
		return false;
	for (size_t i = 0; i < n; i++) {
		const struct document *row = rows[i];
		bool done;

		if (!is_live(docs, row) && document_schema_find(row->kind) &&
		    !store_swap_row(docs->store, TABLE_DOCUMENTS, row, NULL, &done, err))
			return false;
	}
	*after = n == limit ? rows[n - 1] : NULL;
	return true;
}

bool documents_each(const struct documents *docs, document_fn *fn, void *ctx, struct err *err)
{
	const size_t page = 1000;
	CLEANUP(arena_free) struct arena *mem = NULL;
	const void *after = NULL, **rows;

	for (size_t n = page; n == page;) {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds `after` */

		mem = arena_new();
		if (!store_readable_rows(docs->store, TABLE_DOCUMENTS, after, page, mem, &rows, &n,
					 err))
			return false;
		for (size_t i = 0; i < n; i++) {
			const struct document *row = after = rows[i];
			const struct document_schema *schema = document_schema_find(row->kind);

			if (schema && !fn(docs, document_kind_of(schema), row, ctx, err))
				return false;
		}
	}
	return true;
}
