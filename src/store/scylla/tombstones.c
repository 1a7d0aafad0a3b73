#include "store/scylla/tombstones.h"

#include "base/clock.h"
#include "base/log.h"
#include "cql/token.h"
#include "store/scylla/raw.h"

#define SAMPLE     256
#define BACK_US    US_PER_H
#define AGAIN_US   (10 * US_PER_MIN) /* before a partition is handled again */
#define GAPS_MAX   8192              /* each counts as two tombstones */
#define GAPS_ROUND 64                /* deleted concurrently */
#define PAGE_ROWS  5000
#define TIMEOUT_MS 5000
#define FACT_KEY   "bucket, part, cid, owner, request_id, rev"
#define FACT_KEYS  6
#define CID_KEYS   3

static bool is_sampled(const struct store_write *w)
{
	const struct fact *fact = &((const struct fact_row *)w->row)->fact;
	uint64_t hash;

	if (w->table != TABLE_PINS_BY_CID || w->kind != WRITE_DELETE ||
	    fact->kind != FACT_REVISION || w->version <= BACK_US)
		return false;
	hash = (uint64_t)cql_token(SLICE_OF(&fact->request_id, sizeof(fact->request_id)));
	return (hash + (uint64_t)cql_token(SLICE_OF(&fact->rev, sizeof(fact->rev)))) % SAMPLE == 0;
}

/* True once for each key and period of AGAIN_US, or more often if slots collide. */
static bool is_due(struct tombstones *t, uint64_t key, int64_t at_us)
{
	const uint64_t both[] = { key, (uint64_t)(at_us / AGAIN_US) };
	uint64_t hash = (uint64_t)cql_token(SLICE_OF(both, sizeof(both)));

	return atomic_exchange(&t->recent[hash % TOMBSTONES_RECENT], hash) != hash;
}

static struct cql_call read_of_all(int32_t page_size, struct slice paging_state)
{
	return (struct cql_call){ .idempotent = true,
				  .consistency = CQL_ALL,
				  .timeout_ms = TIMEOUT_MS,
				  .page_size = page_size,
				  .paging_state = paging_state };
}

/* ---- the requests of a CID --------------------------------------------------------------- */

struct gaps {
	struct statements *statements;
	struct arena *mem;
	const struct fact_row *purged;
	int64_t at_us;
	struct fact_row last; /* the row before the next gap */
	struct cql_call *calls;
	size_t n, cap;
};

static void add_key(struct values *v, const struct fact_row *row, unsigned n)
{
	for (unsigned i = 0; i < n; i++)
		values_add_column(v, &table_schema(TABLE_PINS_BY_CID)->columns[i], row);
}

/* Requests are purged roughly in the order of their ids, so nothing is to be gained between two
 * newer ones of an owner, or inside a request. */
static bool is_worth_covering(const struct gaps *g, const struct fact_row *next)
{
	const struct fact *a = &g->last.fact, *b = &next->fact;

	if (row_key_cmp(TABLE_PINS_BY_CID, &g->last, g->purged, FACT_KEYS) < 0 &&
	    row_key_cmp(TABLE_PINS_BY_CID, g->purged, next, FACT_KEYS) < 0)
		return true;
	if (g->n >= GAPS_MAX)
		return false;
	return !slice_eq(a->owner, b->owner) ||
	       (ulid_cmp(&a->request_id, &b->request_id) != 0 &&
		ulid_cmp(&a->request_id, &g->purged->fact.request_id) < 0);
}

static void end_gap(struct gaps *g, const struct fact_row *next)
{
	VALUES v = { 0 };

	if (is_worth_covering(g, next)) {
		values_add_place(&v, stripes_token(g->statements->stripes, TABLE_PINS_BY_CID,
						   g->purged));
		add_key(&v, &g->last, FACT_KEYS);
		add_key(&v, next, FACT_KEYS);
		g->calls = arena_grow(g->mem, g->calls, g->n, &g->cap, sizeof(*g->calls));
		g->calls[g->n++] =
			(struct cql_call){ .values = arena_copy(g->mem, buf_slice(&v.bytes)),
					   .n_values = v.n,
					   .idempotent = true,
					   .timestamp_us = g->at_us };
	}
	g->last = *next;
}

static bool take_keys(struct gaps *g, struct cql_rows *rows, struct err *err)
{
	struct slice cells[FACT_KEYS];

	while (cql_next_row(rows, cells, FACT_KEYS)) {
		struct fact_row row = { 0 };

		for (unsigned i = 0; i < FACT_KEYS; i++)
			if (!layout_get(&table_schema(TABLE_PINS_BY_CID)->columns[i], cells[i],
					&row, g->mem))
				return err_set(
					err, ERR_CORRUPT,
					"a row of the table pins_by_cid has a malformed key");
		end_gap(g, &row);
	}
	return true;
}

static bool find_gaps(struct gaps *g, struct err *err)
{
	struct slice cid = g->purged->fact.cid;
	uint8_t *next_cid = arena_alloc(g->mem, cid.len + 1);
	struct fact_row end = g->last;
	struct cql_rows rows = { 0 };
	VALUES v = { 0 };

	values_add_place(&v, stripes_token(g->statements->stripes, TABLE_PINS_BY_CID, g->purged));
	add_key(&v, g->purged, CID_KEYS);
	do {
		if (!raw_run(g->statements->db, read_of_all(PAGE_ROWS, rows.paging_state), &v,
			     g->mem, &rows, err,
			     "SELECT " FACT_KEY " FROM %s.pins_by_cid" LAYOUT_SUFFIX
			     " WHERE place = ? AND bucket = ? AND part = ? AND cid = ?",
			     g->statements->keyspace) ||
		    !take_keys(g, &rows, err))
			return false;
	} while (rows.paging_state.ptr);
	memcpy(next_cid, cid.ptr, cid.len);
	end.fact.cid = SLICE_OF(next_cid, cid.len + 1); /* the first key after this CID */
	end_gap(g, &end);
	return true;
}

/* Only within the CID, whose version floor keeps later writes newer whatever their clock says. */
bool tombstones_cover_cid(struct statements *s, const struct fact_row *purged, int64_t at_us,
			  struct arena *mem, struct err *err)
{
	struct gaps g = { .statements = s, .mem = mem, .purged = purged, .at_us = at_us };
	struct cql_rows none[GAPS_ROUND];
	struct cql_statement *delete;

	g.last = (struct fact_row){ purged->bucket,
				    purged->part,
				    { .cid = purged->fact.cid, .owner = SLICE_LIT("") } };
	if (!find_gaps(&g, err) ||
	    !cql_prepare(s->db,
			 arena_printf(mem,
				      "DELETE FROM %s.pins_by_cid" LAYOUT_SUFFIX
				      " WHERE place = ? AND (" FACT_KEY ") > (?, ?, ?, ?, ?, ?)"
				      " AND (" FACT_KEY ") < (?, ?, ?, ?, ?, ?)",
				      s->keyspace),
			 &delete, err))
		return false;
	for (size_t i = 0; i < g.n; i++)
		g.calls[i].statement = delete;
	for (size_t i = 0; i < g.n; i += GAPS_ROUND)
		if (!cql_run_all(s->db, g.calls + i, g.n - i < GAPS_ROUND ? g.n - i : GAPS_ROUND,
				 mem, none, err))
			return false;
	return true;
}

/* ---- listings ---------------------------------------------------------------------------- */

static bool drop_if_empty(struct tombstones *t, enum table table, const void *row, int64_t at_us,
			  struct arena *mem, struct err *err)
{
	const struct layout_statement read = { .verb = LAYOUT_PLACE, .table = table };
	const struct layout_statement drop = { .verb = LAYOUT_DROP, .table = table };
	int64_t token = stripes_token(t->statements->stripes, table, row);
	struct cql_rows rows = { 0 };
	VALUES v = { 0 };

	if (!is_due(t, (uint64_t)token, at_us))
		return true;
	values_add_place(&v, token);
	do {
		if (!statement_run(t->statements, &read, &v, read_of_all(1, rows.paging_state), mem,
				   &rows, err))
			return false;
	} while (rows.n == 0 && rows.paging_state.ptr);
	return rows.n > 0 ||
	       statement_run(t->statements, &drop, &v,
			     (struct cql_call){ .idempotent = true, .timestamp_us = at_us }, mem,
			     &rows, err);
}

static bool cover_listings(struct tombstones *t, const struct fact *purged, int64_t at_us,
			   struct arena *mem, struct err *err)
{
	const struct owner_pin pin = {
		.owner = purged->owner,
		.period = (uint32_t)(ulid_ms(&purged->request_id) / (US_PER_DAY / US_PER_MS)),
		.request_id = purged->request_id,
	};
	struct tag_pin tag = { .owner = pin.owner,
			       .period = pin.period,
			       .request_id = pin.request_id };
	bool ok = drop_if_empty(t, TABLE_OWNER_PINS, &pin, at_us, mem, err);

	for (size_t i = 0; ok && i < purged->tags.n; i++) {
		tag.tag = slice_str(arena_printf(mem, "t:%.*s", SLICE_FMT(purged->tags.at[i])));
		ok = drop_if_empty(t, TABLE_TAGS_INDEX, &tag, at_us, mem, err);
	}
	return ok;
}

void tombstones_cover(struct tombstones *t, const struct store_write *writes, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (!is_sampled(&writes[i]))
			continue;

		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct fact_row *purged = writes[i].row;
		int64_t at_us = (int64_t)writes[i].version - BACK_US;
		struct err err;

		if (!cover_listings(t, &purged->fact, at_us, mem, &err) ||
		    (is_due(t, slice_hash(purged->fact.cid), at_us) &&
		     !tombstones_cover_cid(t->statements, purged, at_us, mem, &err))) {
			log_err(LOG_DEBUG, &err, "cannot merge tombstones");
			return;
		}
	}
}
