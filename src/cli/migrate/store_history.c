/* Moves the event streams of a store. */
#include "cli/migrate/store_move.h"
#include "service/audit/record.h"
#include "service/billing/usage.h"
#include "service/removal.h"
#include "store/usage_log.h"

#define PAGE 1000

struct reader {
	struct store_move *s;
	struct row_batch *batch; /* NULL: the events are only added to the fingerprint */
	uint64_t fingerprint;
	bool reads_removals;
	enum exit_code code; /* of the batch */
};

static bool take(struct reader *r, const struct event_row *row)
{
	r->fingerprint += (uint64_t)row->at;
	return !r->batch || (r->code = row_batch_add(r->batch, row)) == EXIT_DONE;
}

/* The record names the nodes that held the pin, and the target numbers them in its own way. */
static bool take_removal(struct reader *r, const struct event_row *row, struct arena *mem)
{
	struct event_row renumbered;
	struct removal removal;
	uint32_t *peers;
	size_t n = 0;

	if (!removal_decode(row, mem, &removal, &(struct err){ 0 }))
		return take(r, row);
	peers = arena_new_array(mem, uint32_t, removal.n_peers + 1);
	for (size_t i = 0; i < removal.n_peers; i++) {
		peers[n] = store_move_peer_no(r->s, removal.peers[i]);
		n += peers[n] != 0;
	}
	removal.peers = peers;
	removal.n_peers = n;
	renumbered = removal_encode(&removal, mem);
	renumbered.hour = row->hour;
	return take(r, &renumbered);
}

static bool read_shard(struct reader *r, struct slice stream, uint8_t shard, struct err *err)
{
	struct event_query query = { stream, shard, 0, TIME_TEXT_END - 1, NULL, PAGE };
	CLEANUP(arena_free) struct arena *mem = NULL;
	const struct event_row **rows;

	for (size_t n = PAGE; n == PAGE;) {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the position */

		mem = arena_new();
		if (!store_events(r->s->from->store, &query, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			query.after = rows[i];
			if (!(r->reads_removals ? take_removal(r, rows[i], mem) : take(r, rows[i])))
				return false;
		}
	}
	return true;
}

static bool read_stream(struct reader *r, struct slice stream, unsigned shards, struct err *err)
{
	for (unsigned shard = 0; shard < shards; shard++)
		if (!read_shard(r, stream, (uint8_t)shard, err))
			return false;
	return true;
}

/* The target meters each pin from the moment that it arrives, so the source's events must end with
 * every pin at zero.  The times are distinct and the same in each run. */
static bool close_usage(struct reader *r, struct slice owner, struct err *err)
{
	struct store *store = r->s->from->store;
	CLEANUP(arena_free) struct arena *mem = NULL;
	int64_t at = r->s->move.started_at;
	struct pin_page page = { 0 };

	do {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds the cursor */

		mem = arena_new();
		if (!store_list(store, owner, &(struct pin_filter){ .with_kept = true }, page.next,
				PAGE, mem, &page, err))
			return false;
		for (size_t i = 0; i < page.n; i++) {
			const struct owner_pin *pin = &page.rows[i];
			const struct usage_event event = { pin->request_id, usage_level_of(pin),
							   .may_repeat = !store_is_atomic(store),
							   .cid = pin->cid };
			struct event_row row;

			if (event.before.bytes == 0)
				continue;
			row = usage_event_row(owner, &event, at++, (uint64_t)r->s->move.started_at,
					      mem);
			if (!take(r, &row))
				return false;
		}
	} while (page.next.len > 0);
	return true;
}

static bool read_usage(const struct documents *docs UNUSED, struct slice owner, void *ctx,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reader *r = ctx;

	return read_stream(r, usage_stream(owner, mem), USAGE_SHARDS, err) &&
	       (!r->batch || close_usage(r, owner, err));
}

static bool read_removals(const struct documents *docs UNUSED, struct slice owner, void *ctx,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct reader *r = ctx;
	bool ok;

	r->reads_removals = true;
	ok = read_stream(r, removal_stream(owner, mem), REMOVAL_SHARDS, err);
	r->reads_removals = false;
	return ok;
}

static struct documents documents_of(struct store_move *s)
{
	return (struct documents){ s->from->store, &s->from->clock };
}

enum exit_code store_history_fingerprint(struct store_move *s, uint64_t *out)
{
	const struct documents docs = documents_of(s);
	struct reader r = { s };
	struct err err;

	if (!each_owner(&docs, read_usage, &r, &err))
		return offline_failed(&err);
	*out = r.fingerprint & INT64_MAX;
	return EXIT_DONE;
}

static enum exit_code read_webhook_log(void *ctx, const void *row, struct arena *mem)
{
	const struct document *doc = row;
	struct reader *r = ctx;
	struct err err;

	if (document_schema_find(doc->kind) != document_schema(DOCUMENT_WEBHOOK) ||
	    read_shard(r, slice_str(arena_printf(mem, "webhook/%.*s", SLICE_FMT(doc->key))), 0,
		       &err))
		return EXIT_DONE;
	return r->code ? r->code : offline_failed(&err);
}

enum exit_code store_move_history(struct store_move *s)
{
	const struct documents docs = documents_of(s);
	struct row_batch batch = { s, TABLE_EVENT_LOG, true };
	struct reader r = { s, &batch };
	struct err err;

	/* After that stage the target has its own events for these pins. */
	if (!s->move.whole || (s->move.stage != STAGE_BEGUN && s->m->mode != MIGRATION_VERIFY))
		return EXIT_DONE;
	if (!each_owner(&docs, read_usage, &r, &err) ||
	    !each_owner(&docs, read_removals, &r, &err) ||
	    !read_stream(&r, AUDIT_STREAM, AUDIT_CHECKPOINT_SHARD + 1, &err))
		return row_batch_end(&batch, r.code ? r.code : offline_failed(&err));
	return row_batch_end(&batch, each_source_row(s, TABLE_DOCUMENTS, read_webhook_log, &r));
}
