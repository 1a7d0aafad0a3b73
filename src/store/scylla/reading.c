#include "store/scylla/reading.h"

#include <assert.h>

#include "base/log.h"
#include "store/scylla/raw.h"

#define PAGE_ROWS  5000
#define FIRST_ROWS 256  /* where nobody knows how many are wanted */
#define PART_ROWS  2048 /* that a part is cut for; a call costs Cassandra as much as some 200 */
#define PARTS_MAX  8    /* asked for at once */
#define TELLING    32   /* fewer rows do not tell how near they lie */
#define PLACE      2    /* tokens of one: all that are used are odd */
#define PARTS      64   /* of a range that cannot be read as a whole */
#define EMPTY_PAGES \
	50 /* in one query are worth a warning: ScyllaDB ends a page at 10,000 tombstones */
#define CALLS_MAX  (PARTS_MAX + 8)
#define ROUND_ROWS (PARTS_MAX * PART_ROWS)

/* ---- rows -------------------------------------------------------------------------------- */

/* Rows come in the order of their tokens: that is the order of the keys once what makes the hashed
 * part of the tokens is fixed. */
static bool in_key_order(const struct store_query *q)
{
	return q->n_equal >= layout_hashed_columns(q->table);
}

/* Is the end of what is wanted one of the tokens too?  Rows of other hashes may lie before it or
 * behind, whatever their keys are. */
static bool ends_at_token(const struct store_query *q)
{
	unsigned n = layout_hashed_columns(q->table);

	return q->until && in_key_order(q) &&
	       row_key_cmp(q->table, q->until, q->equal, n < q->n_until ? n : q->n_until) == 0;
}

static void give(struct reading *r, const void *row)
{
	const struct store_query *q = r->q;

	if (q->n_equal > 0 && row_key_cmp(q->table, row, q->equal, q->n_equal) != 0)
		return; /* shares the place of those that are wanted */
	if (r->stripe >= 0 && q->after && row_key_cmp(q->table, row, q->after, q->n_after) <= 0)
		return; /* see reading_first_calls() */
	r->first = r->first ? r->first : row;
	r->last = row;
	if (q->until && row_key_cmp(q->table, row, q->until, q->n_until) > 0) {
		r->enough |= in_key_order(q);
		return;
	}
	r->given++;
	r->enough = !r->each(r->ctx, row) || r->given == q->limit;
}

/* Passes over a row that cannot be read; its key columns have what could be. */
static bool pass_over(struct reading *r, const void *row, struct err *err)
{
	struct store_write w = { .table = r->q->table, .kind = WRITE_DELETE, .row = row };
	struct passed_over *passed = r->q->passed;
	struct store_backend *store = r->source->store;

	if (!passed)
		return false;
	if (passed->n++ == 0)
		passed->why = *err;
	return !passed->remove || store->ops->write(store, &w, 1, err);
}

static bool take_row(struct reading *r, const struct slice *cells, struct arena *mem,
		     struct err *err)
{
	uint8_t *row = arena_alloc(mem, r->schema->row_size);
	bool ok = true;

	for (unsigned i = 0; i < r->schema->n_columns; i++)
		if (!layout_get(&r->schema->columns[i], cells[i], row, mem))
			ok = err_set(err, ERR_CORRUPT, "table %s: column %s has an invalid value",
				     r->schema->name, r->schema->columns[i].name);
	r->taken = row;
	if (!ok)
		return pass_over(r, row, err);
	give(r, row);
	return true;
}

static bool take_rows(struct reading *r, struct cql_rows *rows, struct arena *mem, struct err *err)
{
	struct slice *cells = arena_new_array(mem, struct slice, r->schema->n_columns);

	r->first = r->last = r->taken = NULL;
	while (!r->enough && cql_next_row(rows, cells, r->schema->n_columns))
		if (!take_row(r, cells, mem, err))
			return false;
	return true;
}

/* ---- pages ------------------------------------------------------------------------------- */

static int64_t token_of(const struct reading *r, const void *row, unsigned n)
{
	enum table table = r->q->table;
	uint8_t stripe = r->stripe >= 0
				 ? (uint8_t)r->stripe
				 : stripes_of_row(r->source->statements->stripes, table, row);

	return layout_in_stripe(table, layout_tokens(table, row, n).last, stripe);
}

static void note_tombstones(const struct reading *r)
{
	r->source->met_tombstones_at[r->q->table] = clock_wall_us(r->source->clock);
}

static void count_empty_page(struct reading *r)
{
	_Atomic int64_t *warned_at = &r->source->warned_at[r->q->table];
	int64_t now;

	if (++r->empty_pages != EMPTY_PAGES)
		return;
	note_tombstones(r);
	now = clock_mono_us(r->source->clock);
	if (*warned_at != 0 && now - *warned_at < US_PER_H)
		return;
	*warned_at = now;
	log_warn("a read of %s" LAYOUT_SUFFIX
		 " crossed %d pages that held only tombstones; if this "
		 "persists, see \"Tombstones\" in docs/reference/cluster.md",
		 r->schema->name, EMPTY_PAGES);
}

/* What comes next lies behind this page, be it that something fails or that several parts are asked
 * for. */
static void move_behind(struct reading *r)
{
	if (!r->last || !r->mem)
		return;
	arena_reset(r->mem);
	r->behind = row_copy(r->q->table, r->last, r->mem);
	r->n_behind = r->schema->n_key;
}

static uint64_t size_of(int64_t before, int64_t last)
{
	return (uint64_t)last - (uint64_t)before;
}

/* How near rows lie, where it has just read. */
static void measure(struct reading *r, uint32_t rows)
{
	if (rows < TELLING || !r->first)
		return;
	r->spacing = size_of(token_of(r, r->first, r->schema->n_key),
			     token_of(r, r->last, r->schema->n_key)) /
		     rows;
}

/* How many rows the next round is to bring.  Some that nodes read may not count: rounds grow while
 * they are not enough. */
static size_t rows_wanted(const struct reading *r)
{
	const struct store_query *q = r->q;
	size_t rows = r->round    ? 4 * r->round
		      : q->limit  ? q->limit
		      : q->likely ? q->likely
				  : FIRST_ROWS;

	rows = rows < ROUND_ROWS ? rows : ROUND_ROWS;
	return q->limit && q->limit - r->given < rows ? q->limit - r->given : rows;
}

static size_t parts_wanted(const struct reading *r)
{
	size_t parts = rows_wanted(r) / PART_ROWS;

	if (r->q->pause) /* a paging state belongs to one call */
		return 1;
	return r->spacing == 0 || r->alone || parts == 0 ? 1 : parts;
}

static int32_t page_of(size_t rows)
{
	return (int32_t)(rows < PAGE_ROWS ? rows : PAGE_ROWS);
}

/* At the end of a page that was cut short.  The database's paging state is only valid for
 * the same call, which the next read repeats if this one has given no row. */
static void pause_if_due(struct reading *r, struct slice paging_state)
{
	struct read_pause *pause = r->q->pause;

	if (!pause || r->alone || r->short_pages++ < pause->short_pages)
		return;
	pause->is_paused = r->enough = true;
	if (r->given == 0)
		pause->state = arena_copy(pause->mem, paging_state);
}

/* All pages of a call, of which the first is there.  Of one that goes `to_the_end` what is left may
 * be better asked for in parts: then *more. */
static bool take_pages(struct reading *r, struct cql_call call, struct cql_rows *rows,
		       bool to_the_end, bool *more, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf state = { 0 };
	struct cql_rows next;

	for (;;) {
		uint32_t n = rows->n;

		if (!take_rows(r, rows, mem, err))
			return false;
		if (call.near)
			measure(r, n - rows->n);
		*more = rows->paging_state.ptr && !r->enough;
		if (*more && n == 0)
			count_empty_page(r);
		if (*more && to_the_end && n < (uint32_t)call.page_size)
			pause_if_due(r, rows->paging_state);
		*more &= !r->enough;
		if (!*more || (to_the_end && r->last && r->last == r->taken && parts_wanted(r) > 1))
			break;
		state.len = 0;
		buf_add_slice(&state, rows->paging_state);
		call.paging_state = buf_slice(&state);
		call.page_size = page_of(4 * (size_t)call.page_size);
		if (to_the_end)
			r->round = (size_t)call.page_size;
		move_behind(r);
		arena_reset(mem);
		if (!cql_run(r->source->statements->db, &call, mem, &next, err))
			return false;
		rows = &next;
	}
	move_behind(r);
	return true;
}

/* ---- calls ------------------------------------------------------------------------------- */

static bool make_call(struct reading *r, const struct layout_statement *what,
		      const struct values *v, size_t rows, struct arena *mem, struct cql_call *call,
		      struct err *err)
{
	*call = (struct cql_call){
		.values = arena_copy(mem, buf_slice(&v->bytes)),
		.n_values = v->n,
		.idempotent = true,
		.page_size = page_of(rows),
		.timeout_ms = r->q->timeout_ms,
	};
	return statement_of(r->source->statements, what, &call->statement, err);
}

/* Whether a query of events ends at a time inside the place with this token.  The database then has to apply
 * that bound, or it would send later rows, such as the change records that are dated ahead. */
static bool ends_inside(const struct reading *r, int64_t token)
{
	const struct store_query *q = r->q;

	if (q->table != TABLE_EVENT_LOG || q->n_until != layout_token_columns(q->table))
		return false;
	if (!ends_at_token(q) ||
	    !layout_is_fixed(q->table, q->until, layout_hashed_columns(q->table)))
		return false;
	return token == token_of(r, q->until, q->n_until);
}

/* The rows of one place that have the first `n_equal` key columns of `row`, and if `after` lie
 * behind it by the next one. */
static bool call_place(struct reading *r, const void *row, unsigned n_equal, bool after,
		       struct arena *mem, struct cql_call *call, struct err *err)
{
	const int64_t token = token_of(r, row, r->schema->n_key);
	struct layout_statement what = { .verb = LAYOUT_PLACE,
					 .table = r->q->table,
					 .n_equal = (uint8_t)n_equal,
					 .after = after,
					 .until = n_equal + 1 == r->q->n_until &&
						  ends_inside(r, token) };
	VALUES v = { 0 };

	values_add_place(&v, token);
	for (unsigned i = 0; i < n_equal + after; i++)
		values_add_column(&v, &r->schema->columns[i], row);
	if (what.until)
		values_add_column(&v, &r->schema->columns[n_equal], r->q->until);
	return make_call(r, &what, &v, rows_wanted(r), mem, call, err);
}

static enum layout_verb range_verb(const struct reading *r)
{
	const bool sweeps = layout_is_sweep(r->q->table, r->q->sweeps ? 0 : r->q->n_equal);

	return sweeps && cql_is_scylla(r->source->statements->db) ? LAYOUT_SWEEP : LAYOUT_RANGE;
}

static bool call_range(struct reading *r, int64_t before, int64_t last, size_t rows,
		       struct arena *mem, struct cql_call *call, struct err *err)
{
	struct layout_statement what = { .verb = range_verb(r), .table = r->q->table };
	VALUES v = { 0 };

	values_add_number(&v, before);
	values_add_number(&v, last);
	if (!make_call(r, &what, &v, rows, mem, call, err))
		return false;
	call->near = (before + 1) | 1;
	return true;
}

/* ---- rounds ------------------------------------------------------------------------------ */

/* Calls that are made at once; their rows come one after the other. */
struct round {
	struct arena *mem;
	struct cql_call calls[CALLS_MAX];
	size_t n;
	bool to_the_end; /* the last one goes to the end of the range */
};

static struct cql_call *next_call(struct round *round)
{
	assert(round->n < CALLS_MAX);
	return &round->calls[round->n++];
}

/* What is left of the place of r->behind: first what differs in the last key column alone, then in
 * the one before it, and so on.  To compare several columns at once is not allowed beside single
 * ones, nor where they go different ways. */
static bool add_rest_of_place(struct reading *r, struct round *round, struct err *err)
{
	for (unsigned i = r->n_behind; i-- > r->q->n_equal;)
		if (!layout_is_fixed(r->q->table, r->behind, i) &&
		    !call_place(r, r->behind, i, true, round->mem, next_call(round), err))
			return false;
	return true;
}

/* What lies behind the token `before`, in as many parts as are wanted.  The last of them goes to the
 * end, so that a round gets on as far as a page also where the others find nothing. */
static bool add_parts(struct reading *r, struct round *round, int64_t before, int64_t last,
		      struct err *err)
{
	size_t rows = rows_wanted(r), parts = parts_wanted(r);
	uint64_t part = r->spacing * PART_ROWS, left = size_of(before, last);
	struct cql_call *call;

	r->round = rows;
	rows += parts > 1 ? PART_ROWS / 4 : 0; /* the others may bring some less */
	for (; parts > 1 && left / PART_ROWS > r->spacing; parts--) {
		int64_t end = (int64_t)((uint64_t)before + part);

		if (!call_range(r, before, end, 2 * PART_ROWS, round->mem, next_call(round), err))
			return false;
		before = end;
		left -= part;
		rows -= PART_ROWS;
	}
	round->to_the_end = true;
	if (left <= PLACE && ends_inside(r, last))
		return call_place(r, r->q->until, r->q->n_until - 1, false, round->mem,
				  next_call(round), err);
	call = next_call(round);
	if (!call_range(r, before, last, rows, round->mem, call, err))
		return false;
	call->paging_state = r->paused_at;
	r->paused_at = (struct slice){ 0 };
	return true;
}

static bool take_round(struct reading *r, const struct round *round, bool *more, struct err *err)
{
	struct cql_rows *rows = arena_new_array(round->mem, struct cql_rows, round->n);

	*more = false;
	if (round->n > 0 &&
	    !cql_run_all(r->source->statements->db, round->calls, round->n, round->mem, rows, err))
		return false;
	for (size_t i = 0; i < round->n && !r->enough; i++)
		if (!take_pages(r, round->calls[i], &rows[i],
				round->to_the_end && i + 1 == round->n, more, err))
			return false;
	return true;
}

/* Where it is known how near rows lie a place has few, and what lies behind it will be wanted
 * too. */
static bool read_round(struct reading *r, int64_t last, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct round round = { .mem = mem };
	int64_t before = r->behind ? token_of(r, r->behind, r->n_behind) : r->before;
	bool place_alone = r->behind && (r->spacing == 0 || r->alone), more;

	if ((r->behind && !add_rest_of_place(r, &round, err)) ||
	    (!place_alone && before < last && !add_parts(r, &round, before, last, err)) ||
	    !take_round(r, &round, &more, err))
		return false;
	if (more) /* behind the last row that came */
		return true;
	r->behind = NULL;
	r->before = round.to_the_end ? last : before;
	return true;
}

static bool read_rounds(struct reading *r, int64_t last, struct err *err)
{
	while (!r->enough && (r->behind || r->before < last))
		if (!read_round(r, last, err))
			return false;
	return true;
}

/* ---- places with too many deleted rows ---------------------------------------------------- */

/* Whether a smaller read may succeed where this one has failed.  After a timeout that is so if the
 * replicas answer a read of an even token, at which nothing is stored; *err is ERR_TOO_MUCH then. */
static bool was_too_much(struct reading *r, struct err *err)
{
	if (!raw_timed_out(err))
		return err->code == ERR_TOO_MUCH;

	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t token = r->behind ? token_of(r, r->behind, r->n_behind) : (r->before + 1) | 1;
	int64_t even = token < 0 ? token + 1 : token - 1;
	struct cql_rows rows;
	struct cql_call call;
	struct err ignored;

	if (!call_range(r, even - 1, even, 1, mem, &call, &ignored) ||
	    !cql_run(r->source->statements->db, &call, mem, &rows, &ignored))
		return false;
	if (r->timed_out) /* a single timeout may have any cause */
		note_tombstones(r);
	r->timed_out = true;
	r->alone = true;
	err->code = ERR_TOO_MUCH;
	err_wrap(err, "the read timed out, probably on tombstones");
	return true;
}

/* Of one place: what was made before `below` and not before `from`, the newest first. */
struct ids {
	int64_t token;
	const void *row; /* with the key columns before the id */
	struct ulid below, from;
};

static struct ulid first_id(int64_t ms)
{
	static const uint8_t none[8];

	return ulid_make(ms, 0, 0, none);
}

static unsigned id_column(const struct reading *r)
{
	return layout_token_columns(r->q->table) - 1;
}

static struct ulid id_of(const struct reading *r, const void *row)
{
	struct ulid id;

	memcpy(&id, (const uint8_t *)row + r->schema->columns[id_column(r)].offset, sizeof(id));
	return id;
}

static void add_id(struct values *v, const struct ulid *id)
{
	cql_put_bytes(&v->bytes, SLICE_OF(id, sizeof(*id)));
	v->n++;
}

static bool read_ids_at_once(struct reading *r, const struct ids *ids, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct layout_statement what = { .verb = LAYOUT_PLACE,
					 .table = r->q->table,
					 .n_equal = (uint8_t)id_column(r),
					 .after = true,
					 .until = true };
	struct cql_rows rows;
	struct cql_call call;
	VALUES v = { 0 };

	values_add_place(&v, ids->token);
	for (unsigned i = 0; i < what.n_equal; i++)
		values_add_column(&v, &r->schema->columns[i], ids->row);
	add_id(&v, &ids->below);
	add_id(&v, &ids->from);
	return make_call(r, &what, &v, rows_wanted(r), mem, &call, err) &&
	       cql_run(r->source->statements->db, &call, mem, &rows, err) &&
	       reading_end(r, &call, &rows, err);
}

/* In ever shorter parts of the time in which they were made. */
static bool read_ids(struct reading *r, const struct ids *ids, struct err *err)
{
	int64_t oldest = ulid_ms(&ids->from), newest, part;
	struct ids some = *ids;

	r->behind = NULL;
	r->before = ids->token - 1;
	if (read_ids_at_once(r, ids, err))
		return true;
	if (r->behind) /* pages that came before that */
		some.below = id_of(r, r->behind);
	newest = ulid_ms(&some.below);
	if (!was_too_much(r, err) || newest - oldest <= 1)
		return false;
	part = (newest - oldest) / PARTS + 1;
	while (!r->enough && ulid_cmp(&some.below, &ids->from) > 0) {
		int64_t ms = ulid_ms(&some.below) - part;

		some.from = ms > oldest ? first_id(ms) : ids->from;
		if (!read_ids(r, &some, err))
			return false;
		some.below = some.from;
	}
	return true;
}

static bool read_place_in_parts(struct reading *r, int64_t token, struct err *err)
{
	const void *known = r->behind ? r->behind : r->q->equal;
	unsigned hashed = layout_hashed_columns(r->q->table);
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct layout_span span;
	struct ids ids;
	void *row;

	if (!was_too_much(r, err) || hashed == 0 || r->q->n_equal < hashed)
		return false;
	row = row_copy(r->q->table, known, mem);
	if (!layout_span(r->q->table, token, row, &span))
		return false;
	ids = (struct ids){ token, row, r->behind ? id_of(r, row) : first_id(span.to_ms),
			    first_id(span.from_ms) };
	return read_ids(r, &ids, err);
}

/* The place where it is has just failed, and if nothing helps is passed over by who may: it can be
 * read when the marks of what was deleted have gone. */
static bool get_past_place(struct reading *r, struct err *err)
{
	int64_t token = r->behind ? token_of(r, r->behind, r->n_behind) : (r->before + 1) | 1;
	struct passed_over *passed = r->q->passed;

	if (!read_place_in_parts(r, token, err)) {
		if (err->code != ERR_TOO_MUCH || !passed)
			return false;
		if (passed->n_parts++ == 0)
			passed->why_parts = *err;
	}
	r->behind = NULL;
	r->before = token;
	return true;
}

/* From where it is.  What has met too many deleted rows goes on page by page; where that does not
 * help, each part of the range is read by itself, down to parts of single places. */
static bool read_range(struct reading *r, int64_t last, struct err *err)
{
	uint64_t part;

	if (read_rounds(r, last, err))
		return true;
	r->paused_at = (struct slice){ 0 }; /* smaller reads are other calls */
	if (!was_too_much(r, err))
		return false;
	if (!r->alone) {
		r->alone = true;
		return read_range(r, last, err);
	}
	if (!r->timed_out)
		note_tombstones(r);
	if (!r->behind && size_of(r->before, last) <= PLACE)
		return get_past_place(r, err);
	if (r->behind && !read_round(r, last, err) && !get_past_place(r, err))
		return false;
	part = size_of(r->before, last) / PARTS;
	part = part > PLACE ? part : PLACE;
	while (!r->enough && r->before < last) {
		int64_t end = part < size_of(r->before, last)
				      ? (int64_t)((uint64_t)r->before + part)
				      : last;

		if (!read_range(r, end, err))
			return false;
	}
	return true;
}

/* ---- queries ----------------------------------------------------------------------------- */

struct reading reading(struct reading_source *source, const struct store_reading *what)
{
	return (struct reading){ .source = source,
				 .q = what->query,
				 .schema = table_schema(what->query->table),
				 .each = what->each,
				 .ctx = what->ctx,
				 .stripe = -1 };
}

struct reading reading_in_stripe(struct reading_source *source, const struct store_reading *what,
				 uint8_t stripe)
{
	struct reading r = reading(source, what);

	r.stripe = stripe;
	return r;
}

static bool call_first_page(struct reading *r, size_t n_rows, struct arena *mem,
			    struct cql_call *call, struct err *err);

bool reading_begin(struct reading *r, struct arena *mem, struct cql_call *call, struct err *err)
{
	const struct store_query *q = r->q;

	assert(!q->after && !q->until);
	if (q->n_equal < layout_token_columns(q->table))
		return call_first_page(r, rows_wanted(r), mem, call, err);
	return call_place(r, q->equal, q->n_equal, false, mem, call, err);
}

bool reading_end(struct reading *r, const struct cql_call *call, struct cql_rows *first,
		 struct err *err)
{
	bool more;

	return take_pages(r, *call, first, false, &more, err);
}

static bool read_place(struct reading *r, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct cql_rows rows;
	struct cql_call call;

	return call_place(r, r->q->equal, r->q->n_equal, false, mem, &call, err) &&
	       cql_run_joined(r->source->statements->db, &call, 1, mem, &rows, err) &&
	       reading_end(r, &call, &rows, err);
}

/* The tokens of the query, whatever its `after`. */
static struct layout_range range_of(const struct reading *r)
{
	const struct store_query *q = r->q;
	struct layout_range range = layout_tokens(q->table, q->equal, q->n_equal);
	uint8_t stripe = r->stripe > 0 ? (uint8_t)r->stripe : 0;

	if (r->stripe < 0 && in_key_order(q) && layout_stripe_columns(q->table) > 0)
		stripe = stripes_of_row(r->source->statements->stripes, q->table, q->equal);
	if (ends_at_token(q)) {
		int64_t last = layout_tokens(q->table, q->until, q->n_until).last;

		range.last = last < range.last ? last : range.last;
	}
	return (struct layout_range){ layout_in_stripe(q->table, range.first, stripe),
				      layout_in_stripe(q->table, range.last, stripe) };
}

/* All behind `after`, or from the first on. */
static bool read_from(struct reading *r, const void *after, unsigned n_after, struct err *err)
{
	const struct store_query *q = r->q;
	struct layout_range range = range_of(r);
	_Atomic uint64_t *spacing = &r->source->spacing[q->table];
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool even = q->n_equal == 0 && layout_is_even(q->table), ok;

	assert(!after || n_after >= layout_token_columns(q->table));
	r->mem = mem;
	r->behind = after;
	r->n_behind = n_after;
	r->before = range.first - 1;
	r->spacing = even ? *spacing : 0;
	ok = read_range(r, range.last, err);
	if (even)
		*spacing = r->spacing;
	return ok;
}

/* Negative if `after` is missing or precedes all wanted rows, positive if it follows them all. */
static int after_order(const struct store_query *q)
{
	int c;

	if (!q->after)
		return -1;
	if (q->n_equal == 0)
		return 0;
	c = row_key_cmp(q->table, q->after, q->equal,
			q->n_equal < q->n_after ? q->n_equal : q->n_after);
	return c == 0 && q->n_after <= q->n_equal ? 1 : c;
}

bool reading_run(struct reading *r, struct err *err)
{
	const struct store_query *q = r->q;
	int order = after_order(q);

	if (q->pause) {
		if (q->pause->state.len > 0)
			r->paused_at = q->pause->state;
		q->pause->state = (struct slice){ 0 };
		q->pause->is_paused = false;
	}
	if (order > 0)
		return true;
	if (order < 0 && q->n_equal >= layout_token_columns(q->table))
		return read_place(r, err);
	return read_from(r, order < 0 ? NULL : q->after, q->n_after, err);
}

static struct layout_range first_page_range(const struct reading *r)
{
	struct layout_range range = range_of(r);

	if (after_order(r->q) == 0)
		range.first = token_of(r, r->q->after, r->q->n_after);
	return range;
}

bool reading_is_empty(const struct reading *r)
{
	struct reading first = *r;
	struct layout_range range;

	first.stripe = 0;
	range = first_page_range(&first);
	return after_order(r->q) > 0 || range.first > range.last;
}

static bool call_first_page(struct reading *r, size_t n_rows, struct arena *mem,
			    struct cql_call *call, struct err *err)
{
	struct layout_range range = first_page_range(r);

	return call_range(r, range.first - 1, range.last, n_rows, mem, call, err);
}

static bool add_calls_behind(struct reading *r, struct round *round, size_t n_rows, struct err *err)
{
	const struct layout_range range = first_page_range(r);

	r->behind = r->q->after;
	r->n_behind = r->q->n_after;
	if (!add_rest_of_place(r, round, err))
		return false;
	for (size_t i = 0; i < round->n; i++)
		round->calls[i].page_size = page_of(n_rows);
	return range.first == range.last ||
	       call_range(r, range.first, range.last, n_rows, round->mem, next_call(round), err);
}

bool reading_first_calls(struct reading *r, size_t n_rows, struct arena *mem,
			 struct first_calls *out, struct err *err)
{
	const bool exact = r->q->table == TABLE_EVENT_LOG && after_order(r->q) == 0;
	struct round round = { .mem = mem };

	if (exact ? !add_calls_behind(r, &round, n_rows, err)
		  : !call_first_page(r, n_rows, mem, next_call(&round), err))
		return false;
	*out = (struct first_calls){ .at = arena_new_array(mem, struct cql_call, round.n),
				     .n = round.n };
	memcpy(out->at, round.calls, round.n * sizeof(*out->at));
	return true;
}

bool reading_take_first_page(struct reading *r, struct cql_rows *page, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return take_rows(r, page, mem, err);
}
