#include "store/scylla/merge.h"

#include "store/scylla/log_stripes.h"
#include "store/scylla/raw.h"

#define ROWS_UNKNOWN  256   /* wanted by a query that does not say */
#define ROWS_BUFFERED 32768 /* in all stripes together */
#define ROWS_SPARE    4     /* in a first page, because stripes are not equally full */

struct cursor { /* in one stripe */
	enum table table;
	uint8_t stripe;
	struct arena *mem; /* of the rows; NULL until there are some */
	const void **rows;
	size_t n, cap, at;
	size_t page;              /* rows that the last read asked for */
	bool ended;               /* no rows follow those in the buffer */
	struct first_calls calls; /* that read_first_pages() has yet to make */
};

struct merge {
	struct reading_source *source;
	const struct store_query *q;
	struct cursor *cursors;
	size_t n;
};

/* ---- which stripes ----------------------------------------------------------------------- */

/* It does not depend on the times of the query, so a search and a verification see the same records. */
static unsigned stripe_count(struct stripes *stripes, const struct store_query *q)
{
	const struct table_schema *schema = table_schema(q->table);
	struct slice owner;
	unsigned count;

	if (layout_striping(q->table) == STRIPED_BY_SHARD)
		return SHARDS;
	if (layout_striping(q->table) == STRIPED_BY_STREAM)
		return log_stripe_count(stripes, ((const struct event_row *)q->equal)->stream,
					INT64_MAX);
	memcpy(&owner, (const uint8_t *)q->equal + schema->columns[0].offset, sizeof(owner));
	count = stripes_at(stripes, owner, INT64_MAX).count;
	return q->table == TABLE_OWNER_TOTALS && count > SHARDS ? SHARDS : count;
}

/* The stripes of pins_by_peer are in the order of the key, so its bounds exclude some. */
static bool is_within_bounds(const struct store_query *q, uint8_t stripe)
{
	unsigned n = layout_stripe_columns(q->table);
	bool after =
		q->after && q->n_after >= n && row_key_cmp(q->table, q->after, q->equal, 1) == 0;
	bool until =
		q->until && q->n_until >= n && row_key_cmp(q->table, q->until, q->equal, 1) == 0;

	return (!after || stripe >= layout_key_stripe(q->table, q->after)) &&
	       (!until || stripe <= layout_key_stripe(q->table, q->until));
}

static size_t stripes_wanted(struct stripes *stripes, const struct store_query *q,
			     uint8_t out[STRIPES_MAX])
{
	unsigned count = stripe_count(stripes, q);
	size_t n = 0;

	for (unsigned i = 0; i < count; i++) {
		uint8_t stripe = (uint8_t)(i * (STRIPES_MAX / count));

		if (q->table == TABLE_PINS_BY_PEER && !is_within_bounds(q, stripe))
			continue;
		if (q->shards == 0 || q->shards >> i % SHARDS & 1)
			out[n++] = stripe;
	}
	return n;
}

/* ---- reading them ------------------------------------------------------------------------ */

static bool buffer_row(void *ctx, const void *row)
{
	struct cursor *c = ctx;

	if (!c->mem)
		c->mem = arena_new();
	c->rows = arena_grow(c->mem, c->rows, c->n, &c->cap, sizeof(*c->rows));
	c->rows[c->n++] = row_copy(c->table, row, c->mem);
	return true;
}

static struct reading reading_of(const struct merge *m, struct cursor *c,
				 const struct store_query *q)
{
	return reading_in_stripe(m->source, &(struct store_reading){ q, buffer_row, c }, c->stripe);
}

/* The cursor's next call is made only if this one has no further page and has not filled the buffer. */
static bool take_first_page(const struct merge *m, struct cursor *c, const struct store_query *q,
			    struct cql_rows *page, struct err *err)
{
	const bool has_more = page->paging_state.ptr != NULL;
	struct reading r = reading_of(m, c, q);

	if (!reading_take_first_page(&r, page, err))
		return false;
	c->calls.at++;
	c->calls.n--;
	c->ended = r.enough || (!has_more && c->calls.n == 0);
	if (c->ended || has_more || c->n >= c->page)
		c->calls.n = 0;
	return true;
}

static size_t next_calls(const struct merge *m, struct cql_call *calls)
{
	size_t n = 0;

	for (size_t i = 0; i < m->n; i++)
		if (m->cursors[i].calls.n > 0)
			calls[n++] = *m->cursors[i].calls.at;
	return n;
}

/* A failure that a smaller read may avoid leaves the rest of all stripes to refill(). */
static bool read_first_pages(struct merge *m, struct arena *mem, struct err *err)
{
	struct cql_call *calls = arena_new_array(mem, struct cql_call, m->n);
	struct store_query q = *m->q;

	q.limit = 0;
	for (size_t i = 0; i < m->n; i++) {
		struct reading r = reading_of(m, &m->cursors[i], &q);

		if (!reading_first_calls(&r, m->cursors[i].page, mem, &m->cursors[i].calls, err))
			return false;
	}
	for (size_t n = next_calls(m, calls); n > 0; n = next_calls(m, calls)) {
		struct cql_rows *pages = arena_new_array(mem, struct cql_rows, n);

		if (!cql_run_all(m->source->statements->db, calls, n, mem, pages, err))
			return err->code == ERR_TOO_MUCH || raw_timed_out(err);
		for (struct cursor *c = m->cursors; c < m->cursors + m->n; c++)
			if (c->calls.n > 0 && !take_first_page(m, c, &q, pages++, err))
				return false;
	}
	return true;
}

/* Replaces a buffer that is used up with the rows that follow it. */
static bool refill(const struct merge *m, struct cursor *c, struct err *err)
{
	struct arena *old = c->mem; /* holds the row to continue after */
	size_t most = ROWS_BUFFERED / m->n;
	struct store_query q = *m->q;
	struct reading r;
	bool ok;

	if (c->n > 0) {
		q.after = c->rows[c->n - 1];
		q.n_after = table_schema(q.table)->n_key;
	}
	q.limit = 2 * c->page < most ? 2 * c->page : most;
	*c = (struct cursor){ .table = c->table, .stripe = c->stripe, .page = q.limit };
	r = reading_of(m, c, &q);
	ok = reading_run(&r, err);
	arena_free(old);
	c->ended = c->n < q.limit;
	return ok;
}

/* The cursor with the first of the remaining rows; NULL if there are none. */
static bool next_cursor(const struct merge *m, struct cursor **out, struct err *err)
{
	unsigned n_key = table_schema(m->q->table)->n_key;

	*out = NULL;
	for (size_t i = 0; i < m->n; i++) {
		struct cursor *c = &m->cursors[i];
		int order;

		if (c->at == c->n && !c->ended && !refill(m, c, err))
			return false;
		if (c->at == c->n)
			continue;
		order = *out ? row_key_cmp(c->table, c->rows[c->at], (*out)->rows[(*out)->at],
					   n_key)
			     : -1;
		if (order == 0 && c->table == TABLE_EVENT_LOG) /* skips the older copy */
			(*out)->at++;
		if (order <= 0)
			*out = c;
		if (c->table == TABLE_PINS_BY_PEER) /* later stripes have later keys */
			break;
	}
	return true;
}

static bool give_rows(const struct merge *m, const struct store_reading *what, struct err *err)
{
	for (size_t given = 0; m->q->limit == 0 || given < m->q->limit; given++) {
		struct cursor *c;

		if (!next_cursor(m, &c, err))
			return false;
		if (!c || !what->each(what->ctx, c->rows[c->at++]))
			break;
	}
	return true;
}

static bool merge_stripes(struct reading_source *source, const struct store_reading *what,
			  const uint8_t *stripes, size_t n, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct store_query *q = what->query;
	struct merge m = { source, q, arena_new_array(mem, struct cursor, n), n };
	size_t wanted = q->limit ? q->limit : q->likely ? q->likely : ROWS_UNKNOWN;
	bool ok;

	wanted = wanted < ROWS_BUFFERED / 4 ? wanted : ROWS_BUFFERED / 4;
	for (size_t i = 0; i < n; i++)
		m.cursors[i] = (struct cursor){ .table = q->table,
						.stripe = stripes[i],
						.page = 2 * wanted / n + ROWS_SPARE };
	ok = read_first_pages(&m, mem, err) && give_rows(&m, what, err);
	for (size_t i = 0; i < n; i++)
		arena_free(m.cursors[i].mem);
	return ok;
}

struct counted_reading {
	const struct store_reading *what;
	size_t given;
	bool enough;
};

static bool give_counted(void *ctx, const void *row)
{
	struct counted_reading *c = ctx;
	const bool wants_more = c->what->each(c->what->ctx, row);

	c->enough = ++c->given == c->what->query->limit || !wants_more;
	return !c->enough;
}

/* For stripes that are in the order of the key.  A large table fills a page from the first one, and a small
 * table takes few round trips, because each group is four times as large as the one before. */
static bool read_in_groups(struct reading_source *source, const struct store_reading *what,
			   const uint8_t *stripes, size_t n, struct err *err)
{
	struct counted_reading counted = { .what = what };
	struct store_query q = *what->query;
	const struct store_reading part = { .query = &q, .each = give_counted, .ctx = &counted };
	struct reading first = reading_in_stripe(source, &part, stripes[0]);

	if (!reading_run(&first, err))
		return false;
	for (size_t at = 1, group = 4; at < n && !counted.enough; at += group, group *= 4) {
		if (q.limit > 0)
			q.limit = what->query->limit - counted.given;
		if (!merge_stripes(source, &part, stripes + at, n - at < group ? n - at : group,
				   err))
			return false;
	}
	return true;
}

static bool names_record(const struct store_query *q)
{
	return q->table == TABLE_EVENT_LOG && q->n_equal == table_schema(q->table)->n_key;
}

/* Gives the newest copy of one record of event_log. */
static bool read_record(struct reading_source *source, const struct store_reading *what,
			struct err *err)
{
	struct stripes *stripes = source->statements->stripes;
	const struct log_copies copies = log_copies_of(stripes, what->query->equal);

	for (size_t i = 0; i < copies.n; i++) {
		struct reading r = reading_in_stripe(source, what, copies.stripes[i]);

		if (!reading_run(&r, err))
			return false;
		if (r.given > 0)
			break;
	}
	return true;
}

bool merge_is_needless(struct reading_source *source, const struct store_reading *what,
		       struct reading *out)
{
	const struct store_query *q = what->query;
	uint8_t stripes[STRIPES_MAX];

	*out = reading(source, what);
	if (names_record(q))
		return false;
	/* One stripe is named, or the whole ring is read in the order of its tokens. */
	if (q->n_equal >= layout_stripe_columns(q->table) ||
	    q->n_equal < layout_hashed_columns(q->table))
		return true;
	if (stripes_wanted(source->statements->stripes, q, stripes) != 1)
		return false;
	*out = reading_in_stripe(source, what, stripes[0]);
	return true;
}

bool merge_read(struct reading_source *source, const struct store_reading *what, struct err *err)
{
	uint8_t stripes[STRIPES_MAX];
	struct reading r;
	size_t n;

	if (names_record(what->query))
		return read_record(source, what, err);
	if (merge_is_needless(source, what, &r))
		return reading_run(&r, err);
	n = stripes_wanted(source->statements->stripes, what->query, stripes);
	if (n == 0 || reading_is_empty(&r))
		return true;
	if (what->query->table == TABLE_PINS_BY_PEER)
		return read_in_groups(source, what, stripes, n, err);
	return merge_stripes(source, what, stripes, n, err);
}
