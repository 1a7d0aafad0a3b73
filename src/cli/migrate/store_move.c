#include "cli/migrate/store_move.h"

#include <inttypes.h>

#include "migrate/row_json.h"
#include "migrate/wire.h"
#include "service/access/access.h"
#include "service/offsite_folder.h"
#include "service/offsite_state.h"
#include "service/recovery.h"
#include "store/schema.h"

#define BATCH_BYTES \
	((size_t)128 << 10) /* half of the default http.max_body; a larger row goes alone */
#define PAGE             1000
#define CONDITIONAL_ROWS 25 /* on a cluster each is a transaction of its own */

static enum exit_code tell_source(struct store_move *s, enum move_stage stage,
				  enum move_doubt doubt)
{
	struct migration *m = s->m;
	CLEANUP(json) json_t *reply = NULL;
	CLEANUP(json)
	json_t *body = json_pack("{ss sI si sb sb sb}", "source", store_id(s->from->store),
				 "history", (json_int_t)s->history, "stage", stage, "write",
				 m->mode == MIGRATION_IMPORT, "pause_billing",
				 doubt == DOUBT_BILLING, "restored", doubt == DOUBT_RESTORED);
	enum exit_code code;
	json_int_t protocol;

	if (s->move.whole && s->folder.name) {
		json_object_set_new(body, "offsite", json_object());
		fields_write(&(struct field_context){ 0 }, offsite_folder_fields, &s->folder,
			     json_object_get(body, "offsite"));
	}
	code = client_post(&m->client, migration_effect(m), "/v1/migration/source", body, &reply);
	if (code || stage != STAGE_BEGUN)
		return code;
	s->move = (struct move){ json_is_true(json_object_get(reply, "whole")),
				 json_integer_value(json_object_get(reply, "stage")),
				 json_integer_value(json_object_get(reply, "started_us")) };
	protocol = json_integer_value(json_object_get(reply, "protocol"));
	if (protocol == MOVE_PROTOCOL)
		return EXIT_DONE;
	fprintf(stderr,
		"pinfold: The server moves stores with protocol %lld, and this program with "
		"protocol %d. Use the pinfold program of the server's release.\n",
		protocol, MOVE_PROTOCOL);
	return EXIT_FAILED;
}

/* The original of a backup may still run, and so may the servers of a cluster store.  The target must not take their mark
 * at once. */
static bool read_folder(struct store_move *s, struct err *err)
{
	const struct documents docs = { .store = s->from->store, .clock = &s->from->clock };
	const bool may_run = s->stale || s->from->cluster;
	struct arena *mem = s->m->in->mem;
	struct offsite_status status;
	struct offsite_folder folder;
	struct holds holds;
	uint64_t serial;

	if (!offsite_status_read(&docs, mem, &status, err) ||
	    !offsite_folder_read(&docs, mem, &folder, err) ||
	    !recovery_read(&docs, mem, &holds, err) ||
	    !offsite_mark_reserved(docs.store, &serial, err))
		return false;
	if (status.url_hash != 0 && !status.is_dismissed)
		s->folder = (struct offsite_folder){ .name = folder.name,
						     .source_writer = offsite_writer_id(
							     docs.store, &folder, holds.epoch),
						     .source_serial = may_run ? 0 : serial };
	return true;
}

enum exit_code store_move_open(struct store_move *s)
{
	enum exit_code code;
	struct err err;

	s->held_owners = json_object();
	s->held_subjects = json_object();
	if (!keys_open(s->from->store, &s->from->clock, &s->from->rand, &s->keys, &err) ||
	    !read_folder(s, &err))
		return offline_failed(&err);
	s->source_keys = move_source_keys(s->keys);
	code = store_history_fingerprint(s, &s->history);
	if (!code)
		code = tell_source(s, STAGE_BEGUN, DOUBT_NONE);
	if (!code && s->move.stage == STAGE_VERIFIED && s->m->mode == MIGRATION_IMPORT) {
		fputs("This store has already moved. It is only compared, so that nothing comes "
		      "back that was removed since.\n",
		      stderr);
		s->m->mode = MIGRATION_VERIFY;
		s->m->matched = TAKE(s->m->journal); /* still empty */
	}
	if (code || s->m->mode == MIGRATION_VERIFY)
		return code;
	fputs(s->move.whole
		      ? "The whole store moves, and pins keep their ids.\n"
		      : "The server has pins or invoices of its own, so the source is merged and "
			"its pins get new ids.\n",
	      stderr);
	return EXIT_DONE;
}

void store_move_close(struct store_move *s)
{
	keys_free(s->keys);
	json_decref(s->source_keys);
	json_decref(s->held_owners);
	json_decref(s->held_subjects);
}

enum exit_code store_move_reach(struct store_move *s, enum move_stage stage, enum move_doubt doubt)
{
	return s->m->mode == MIGRATION_IMPORT && (s->move.whole || doubt == DOUBT_RESTORED)
		       ? tell_source(s, stage, doubt)
		       : EXIT_DONE;
}

uint32_t store_move_peer_no(const struct store_move *s, uint32_t peer_no)
{
	const json_t *peers = json_object_get(s->m->peers, "peers"), *peer;
	size_t k;

	for (size_t i = 0; i < s->n_peers; i++) {
		if (s->peers[i].peer_no != peer_no)
			continue;
		json_array_foreach(peers, k, peer)
		{
			if (slice_eq(json_slice(json_object_get(peer, "id")), s->peers[i].peer_id))
				return (uint32_t)json_integer_value(
					json_object_get(peer, "number"));
		}
	}
	return 0;
}

static bool has_name(const json_t *object, struct slice name)
{
	return name.len > 0 && json_object_getn(object, (const char *)name.ptr, name.len);
}

bool store_move_holds(const struct store_move *s, struct slice owner, struct slice subject)
{
	return has_name(s->held_owners, ALL_OWNERS) || has_name(s->held_owners, owner) ||
	       has_name(s->held_subjects, subject);
}

/* ---- batches ---- */

static enum row_outcome outcome_named(struct slice name)
{
	for (unsigned i = 0; row_outcome_name(i); i++)
		if (slice_eq_str(name, row_outcome_name(i)))
			return i;
	return ROW_DIFFERENT;
}

static enum exit_code send_batch(struct row_batch *b)
{
	struct store_move *s = b->s;
	const struct slice keys = documents_encode(s->source_keys, b->mem);
	const char *body = arena_printf(
		b->mem,
		"{\"source\":\"%s\",\"table\":\"%s\",\"write\":%s,\"replace\":%s,\"keys\":%.*s,"
		"\"rows\":[%.*s]}",
		store_id(s->from->store), table_schema(b->table)->name,
		b->write && s->m->mode == MIGRATION_IMPORT ? "true" : "false",
		b->replace ? "true" : "false", SLICE_FMT(keys), SLICE_FMT(buf_slice(&b->json)));
	CLEANUP(json) json_t *reply = NULL;
	enum exit_code code = migration_post(&s->m->client, "/v1/migration/rows", slice_str(body),
					     migration_effect(s->m), &reply);

	for (size_t i = 0; i < b->n && !code; i++) {
		enum row_outcome was = outcome_named(
			json_slice(json_array_get(json_object_get(reply, "results"), i)));

		if (b->outcome)
			b->outcome(s, b->rows[i], was, b->mem);
		else
			b->wrong += was != ROW_SAME &&
				    (was != ROW_MISSING || s->m->mode == MIGRATION_VERIFY);
	}
	s->rows += b->n;
	progress_show(&s->m->progress, s->rows, s->m->counts.differences, -1);
	b->n = b->json.len = 0;
	arena_free(TAKE(b->mem));
	return code;
}

enum exit_code row_batch_add(struct row_batch *b, const void *row)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct json_writer w = json_writer(&text);
	enum exit_code code;

	row_json_write(&w, b->table, row);
	if (b->n > 0 && b->json.len + text.len > BATCH_BYTES && (code = send_batch(b)))
		return code;
	if (!b->mem) {
		b->mem = arena_new();
		b->rows = arena_new_array(b->mem, const void *, MIGRATE_BATCH_MAX);
	}
	if (b->n > 0)
		buf_add_byte(&b->json, ',');
	buf_add_slice(&b->json, buf_slice(&text));
	b->rows[b->n++] = row_copy(b->table, row, b->mem);
	return b->n < (b->table == TABLE_EVENT_LOG ? MIGRATE_BATCH_MAX : CONDITIONAL_ROWS)
		       ? EXIT_DONE
		       : send_batch(b);
}

enum exit_code row_batch_end(struct row_batch *b, enum exit_code code)
{
	if (!code && b->n > 0)
		code = send_batch(b);
	if (b->wrong > 0)
		migration_differs(b->s->m, table_schema(b->table)->name,
				  arena_printf(b->s->m->in->mem,
					       "%" PRIu64 " rows are missing in Pinfold, or differ",
					       b->wrong));
	arena_free(TAKE(b->mem));
	buf_free(&b->json);
	return code;
}

enum exit_code each_source_row(struct store_move *s, enum table table, source_row_fn *fn, void *ctx)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	const void *after = NULL, **rows;
	enum exit_code code = EXIT_DONE;
	struct err err;

	for (size_t n = PAGE; !code && n == PAGE;) {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds `after` */

		mem = arena_new();
		if (!store_rows(s->from->store, table, after, PAGE, mem, &rows, &n, &err))
			return offline_failed(&err);
		for (size_t i = 0; i < n && !code; i++)
			code = fn(ctx, after = rows[i], mem);
	}
	return code;
}
