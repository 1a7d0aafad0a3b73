#include "role/api/v1/v1_move.h"

#include "migrate/move.h"
#include "migrate/move_rows.h"
#include "migrate/row_json.h"
#include "migrate/wire.h"
#include "offsite/archive.h"
#include "service/offsite_folder.h"
#include "service/recovery.h"

struct body {
	struct slice source, table;
	const json_t *rows, *keys, *offsite;
	int64_t history, stage;
	bool write, replace, pause_billing, restored;
};

#define AT(member) .offset = offsetof(struct body, member)

/* The document that *body points into, or NULL after an error was sent. */
static struct json_doc *read_body(struct call *c, const struct json_field *fields, size_t n,
				  struct body *body)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct err why;

	*body = (struct body){ 0 };
	if (!doc)
		return NULL;
	if (!json_fields(json_root(doc), "", fields, n, JSON_UNKNOWN_REFUSED, body,
			 &(uint64_t){ 0 }, &why))
		reply_error(c, API_INVALID, why.text);
	else if (body->source.len != STORE_ID_TEXT_LEN)
		reply_error(c, API_INVALID, "source must be the id of a store.");
	else
		return TAKE(doc);
	return NULL;
}

static bool inherit_folder(struct call *c, const struct body *body, const struct move *move,
			   struct err *err)
{
	struct offsite_folder source = { 0 };

	if (!body->offsite || !body->write || !move->whole)
		return true;
	if (!fields_read(&(struct field_context){ .mem = c->mem }, offsite_folder_fields,
			 body->offsite, &source, err) ||
	    !archive_is_folder_name(source.name))
		return err_set(err, ERR_INVALID, "offsite must name the folder of a store");
	return offsite_folder_inherit(&c->api->options.access->docs, source,
				      body->stage >= STAGE_COMPLETE, err);
}

bool v1_migration_source(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "source", JSON_STR, .required = true, AT(source) },
		{ "history", JSON_INT, AT(history), .max = INT64_MAX },
		{ "stage", JSON_INT, AT(stage), .max = STAGE_VERIFIED },
		{ "write", JSON_FLAG, AT(write) },
		{ "pause_billing", JSON_FLAG, AT(pause_billing) },
		{ "restored", JSON_FLAG, AT(restored) },
		{ "offsite", JSON_MAP, AT(offsite) },
	};
	const struct documents *docs = &c->api->options.access->docs;
	struct json_writer w = reply_writer(c);
	struct body body;
	CLEANUP(json_doc_free)
	struct json_doc *doc = read_body(c, fields, ARRAY_LEN(fields), &body);
	struct move move;
	bool hold;

	if (!doc)
		return true;
	c->target = arena_printf(c->mem, "store %.*s", SLICE_FMT(body.source));
	if (!recovery_doubts_clock(docs, &hold, err))
		return false;
	if (hold)
		return reply_error(c, API_CONFLICT,
				   "The server's clock is in doubt. Correct it, or run `pinfold "
				   "clock confirm`.");
	if (body.write && ((body.pause_billing && !recovery_pause_billing(docs, err)) ||
			   (body.restored && !recovery_mark_restored(docs, 0, err))))
		return false;
	/* The folder comes first, because a move that is verified is not repeated. */
	if (!move_find(docs->store, body.source, &move, err) ||
	    !inherit_folder(c, &body, &move, err))
		return false;
	if ((body.write &&
	     !move_advance(docs->store, body.source, (enum move_stage)body.stage, err)) ||
	    !move_begin(docs, &(struct move_source){ body.source, (uint64_t)body.history },
			body.write, &move, err))
		return err->code == ERR_INVALID && reply_error(c, API_CONFLICT, err->text);
	if (body.write && body.restored &&
	    move.whole) { /* a merge must not lock out those who are here */
		if (!restored_close(docs->store, err))
			return false;
		closed_watch_raise(c->api->options.closed);
	}
	json_begin_object(&w);
	json_key_bool(&w, "whole", move.whole);
	json_key_u64(&w, "stage", move.stage);
	json_key_i64(&w, "started_us", move.started_at);
	json_key_u64(&w, "protocol", MOVE_PROTOCOL);
	json_end_object(&w);
	return reply_json(c, 200);
}

static bool reply_outcomes(struct call *c, const enum row_outcome *was, size_t n)
{
	struct json_writer w = reply_writer(c);

	json_begin_object(&w);
	json_key(&w, "results");
	json_begin_array(&w);
	for (size_t i = 0; i < n; i++)
		json_cstr(&w, row_outcome_name(was[i]));
	json_end_array(&w);
	json_end_object(&w);
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_json(c, 200);
}

static bool import_rows(struct call *c, const struct body *body, enum table table, struct err *err)
{
	struct access *access = c->api->options.access;
	const struct move_target target = {
		access->docs,         access->options.keys, access->options.secrets,
		access->options.rand, body->keys,           body->write,
		body->replace
	};
	const size_t n = json_array_size(body->rows);
	enum row_outcome *was = arena_new_array(c->mem, enum row_outcome, n);
	void **rows = arena_new_array(c->mem, void *, n);

	for (size_t i = 0; i < n; i++)
		if (!row_json_read(json_array_get(body->rows, i), table, c->mem, &rows[i], err))
			return false;
	if (!move_rows(&target, table, rows, n, was, err))
		return false;
	for (size_t i = 0; i < n && table == TABLE_DOCUMENTS && body->write; i++) {
		const struct document *doc = rows[i];

		cache_forget_document(
			access->cache,
			(struct doc_name){ document_kind_of(document_schema_find(doc->kind)),
					   doc->scope, doc->key });
	}
	return reply_outcomes(c, was, n);
}

bool v1_migration_rows(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "source", JSON_STR, .required = true, AT(source) },
		{ "table", JSON_STR, .required = true, AT(table) },
		{ "rows", JSON_LIST, .required = true, AT(rows) },
		{ "keys", JSON_MAP, AT(keys) },
		{ "write", JSON_FLAG, AT(write) },
		{ "replace", JSON_FLAG, AT(replace) },
	};
	struct body body;
	CLEANUP(json_doc_free)
	struct json_doc *doc = read_body(c, fields, ARRAY_LEN(fields), &body);
	enum table table;
	struct move move;

	if (!doc)
		return true;
	if (!move_table_named(body.table, &table) || json_array_size(body.rows) > MIGRATE_BATCH_MAX)
		return reply_error(
			c, API_INVALID,
			"table must be documents, event_log, deny_list or op_dedup, with at "
			"most 1000 rows.");
	if (!move_find(c->api->options.store, body.source, &move, err))
		return false;
	if (body.write && (body.replace || table == TABLE_EVENT_LOG) &&
	    (!move.whole || move.stage >= STAGE_COMPLETE))
		return reply_error(
			c, API_CONFLICT,
			"History can be imported only while a store moves into an empty one.");
	c->target = arena_printf(c->mem, "%s %zu rows of %.*s", body.write ? "import" : "compare",
				 json_array_size(body.rows), SLICE_FMT(body.table));
	return import_rows(c, &body, table, err) ||
	       (err->code == ERR_INVALID && reply_error(c, API_INVALID, err->text));
}
