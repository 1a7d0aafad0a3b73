#include "cli/cmd/cluster_check.h"

#include <assert.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/counted.h"
#include "cql/request.h"
#include "cql/token.h"
#include "cql/trace.h"
#include "server/scylla/cluster_cql.h"
#include "server/scylla/cluster_store.h"
#include "store/scylla/advice.h"
#include "store/scylla/grants.h"
#include "store/scylla/keyspace.h"
#include "store/scylla/preflight.h"
#include "store/scylla/statements.h"
#include "store/scylla/store_scylla.h"
#include "store/scylla/tombstones.h"

#define ROWS       100
#define PAGE_ROWS  7
#define TRACED     16 /* reads */
#define VALUES_OF  3  /* each key column, in rows that share a place */
#define PARTS      (VALUES_OF * VALUES_OF * VALUES_OF)
#define LONG_BYTES 100000
#define LOOK_US    100000

struct checking {
	const struct config *config;
	const char *keyspace;
	struct cql *db;
	struct store_backend *store; /* NULL: there are no tables */
	struct clock clock;
	struct arena *mem;
	const char *told;
};

/* ---- rows -------------------------------------------------------------------------------- */

static struct slice number_cell(uint64_t n, struct arena *mem)
{
	return arena_copy(mem, SLICE_OF(&(uint64_t){ htobe64(n) }, sizeof(n)));
}

/* A collection of one item, or of one pair. */
static struct slice items_cell(bool map, struct slice text, struct arena *mem)
{
	CLEANUP(buf_free) struct buf value = { 0 };
	struct slice pair[2] = { text, text };
	struct wire in;

	if (map)
		cql_put_map(&value, pair, 1);
	else
		cql_put_list(&value, &text, 1);
	in = wire_of(arena_copy(mem, buf_slice(&value)));
	return wire_bytes(&in);
}

/* What row `n` has in this column. */
static struct slice sample_cell(const struct column *column, unsigned n, struct arena *mem)
{
	struct slice text = slice_str(arena_printf(mem, "%s of row %03u", column->name, n));

	switch (column->kind) {
	case COLUMN_BOOL:
		return SLICE_LIT("\1");
	case COLUMN_U8:
		return number_cell(column->max ? 1 : n, mem);
	case COLUMN_U32: /* such as buckets: all over their range */
		return number_cell((uint64_t)n * ((1 << BUCKET_BITS) / ROWS), mem);
	case COLUMN_U16:
	case COLUMN_U64:
	case COLUMN_I32:
	case COLUMN_I64:
		return number_cell(n, mem);
	case COLUMN_I128:
		return SLICE_OF(text.ptr, I128_BYTES);
	case COLUMN_ULID:
		return SLICE_OF(text.ptr, sizeof(struct ulid));
	case COLUMN_BYTES:
	case COLUMN_TEXT:
		return text;
	case COLUMN_LIST:
	case COLUMN_MAP:
		return items_cell(column->kind == COLUMN_MAP, text, mem);
	}
	return (struct slice){ 0 };
}

/* Any row of the table; each `n` below ROWS gives another. */
static void *sample(enum table table, unsigned n, struct arena *mem)
{
	const struct table_schema *schema = table_schema(table);
	uint8_t *row = arena_alloc(mem, schema->row_size);

	for (unsigned i = 0; i < schema->n_columns; i++)
		if (!layout_get(&schema->columns[i], sample_cell(&schema->columns[i], n, mem), row,
				mem))
			assert(!"each kind has such a value");
	return row;
}

struct found {
	enum table table;
	struct arena *mem;
	const void *row;
};

static bool keep(void *ctx, const void *row)
{
	struct found *found = ctx;

	found->row = row_copy(found->table, row, found->mem);
	return false;
}

/* NULL: it is not there. */
static bool find(struct checking *c, struct store_backend *store, enum table table, const void *key,
		 const void **out, struct err *err)
{
	struct found found = { .table = table, .mem = c->mem };
	struct store_query q = { table, key, table_schema(table)->n_key };
	bool ok = store->ops->read(store, &q, keep, &found, err);

	*out = found.row;
	return ok;
}

/* All groups of it. */
static bool put(struct store_backend *store, enum table table, const void *row, uint64_t version,
		struct err *err)
{
	uint8_t groups = table_schema(table)->n_groups;

	for (uint8_t g = groups > 1; g <= (groups > 1 ? groups : 0); g++)
		if (!store->ops->write(
			    store,
			    &(struct store_write){
				    .table = table, .group = g, .version = version, .row = row },
			    1, err))
			return false;
	return true;
}

static bool put_and_find(struct checking *c, struct store_backend *store, enum table table,
			 const void *row, struct err *err)
{
	const void *found;

	if (!put(store, table, row, 0, err) || !find(c, store, table, row, &found, err))
		return err_wrap(err, "table %s", table_schema(table)->name);
	return (found && row_eq(table, found, row)) ||
	       err_set(err, ERR_CORRUPT, "table %s returned %s", table_schema(table)->name,
		       found ? "a different row than was written" : "no row after one was written");
}

/* ---- connections --------------------------------------------------------------------------- */

static bool nodes_are_up(const struct cql_counters *now)
{
	return now->nodes_up > 0 && now->nodes_down == 0;
}

static bool shards_are_reached(const struct cql_counters *now)
{
	return now->nodes_up > 0 && now->shards_missing == 0;
}

/* Twice as long as a connection may take. */
static struct cql_counters wait_until(struct checking *c, const struct cql *db,
				      bool (*is)(const struct cql_counters *))
{
	int64_t until = clock_mono_us(&c->clock) + 2 * c->config->store.scylla.connect_timeout_us;
	struct cql_counters now;

	while (cql_counters(db, &now), !is(&now) && clock_mono_us(&c->clock) < until)
		usleep(LOOK_US);
	return now;
}

static enum check_result check_nodes(struct checking *c, struct err *err)
{
	struct cql_counters now = wait_until(c, c->db, nodes_are_up);

	if (now.nodes_down > 0)
		err_set(err, ERR_UNAVAILABLE, "%" PRIu64 " of %" PRIu64 " nodes are unreachable",
			now.nodes_down, now.nodes_up + now.nodes_down);
	c->told = arena_printf(c->mem, "connected to %s: %s", counted(now.nodes_up, "node").text,
			       cql_is_scylla(c->db) ? "ScyllaDB" : "Apache Cassandra");
	return now.nodes_down > 0 ? CHECK_FAILED : CHECK_OK;
}

static enum check_result check_tls(struct checking *c, struct err *err UNUSED)
{
	const struct config_scylla *scylla = &c->config->store.scylla;

	if (!scylla->tls_enabled) {
		c->told = "disabled in the configuration; traffic is not encrypted";
		return CHECK_OK;
	}
	if (scylla->tls_insecure_skip_verify) {
		c->told = "enabled without verification; replace "
			  "store.scylla.tls_insecure_skip_verify with tls_ca_file, and set "
			  "tls_server_name if certificates do not name addresses";
		return CHECK_NOT_TRIED;
	}
	c->told = arena_printf(c->mem, "enabled; each node has a trusted certificate for %s",
			       *scylla->tls_server_name ? scylla->tls_server_name : "its address");
	return CHECK_OK;
}

static enum check_result check_shards(struct checking *c, struct err *err)
{
	struct cql_counters now;

	if (!cql_is_scylla(c->db)) {
		c->told = "Apache Cassandra has no shards";
		return CHECK_NOT_OFFERED;
	}
	now = wait_until(c, c->db, shards_are_reached);
	c->told = arena_printf(c->mem, "%" PRIu64 " connections cover all shards", now.connections);
	if (now.other_shard > 0)
		err_set(err, ERR_INVALID, "%" PRIu64 " connections reached the wrong shard",
			now.other_shard);
	else if (now.shards_missing > 0)
		err_set(err, ERR_UNAVAILABLE, "%" PRIu64 " shards have no connection",
			now.shards_missing);
	return now.other_shard > 0 || now.shards_missing > 0 ? CHECK_FAILED : CHECK_OK;
}

static enum check_result result_of(struct checking *c, struct advice advice)
{
	static const enum check_result results[] = { [ADVICE_FINE] = CHECK_OK,
						     [ADVICE_UNKNOWN] = CHECK_NOT_TRIED,
						     [ADVICE_WARNING] = CHECK_WARNING };

	c->told = advice.text;
	return results[advice.level];
}

/* A server has no connections to other data centres, so this check opens its own. */
static enum check_result check_durability(struct checking *c, struct err *err)
{
	struct cql_options options = cluster_cql(c->config);
	CLEANUP(cql_close) struct cql *db = NULL;
	struct durability found;
	const char *told = "";

	options.any_dc = true;
	if (!cql_open(&options, &db, err))
		return CHECK_FAILED;
	wait_until(c, db, nodes_are_up);
	if (!c->config->store.scylla.accept_lost_writes && !preflight_durability(db, err))
		return CHECK_FAILED;
	found = advice_on_durability(db, c->mem);

	const struct advice all[] = { found.unsafe, found.unchecked, found.down };

	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		if (all[i].level == ADVICE_WARNING)
			told = arena_printf(c->mem, "%s%s%s", told, *told ? "; " : "", all[i].text);
	c->told = *told ? told : "every node has writes on disk before it acknowledges them";
	return *told ? CHECK_WARNING : CHECK_OK;
}

static enum check_result check_name(struct checking *c, struct err *err UNUSED)
{
	return result_of(c, advice_on_cluster_name(c->db, c->mem));
}

/* ---- statements ---------------------------------------------------------------------------- */

static struct store_scylla_options store_options(struct checking *c)
{
	return (struct store_scylla_options){
		.cql = cluster_cql(c->config),
		.serial = cluster_serial(c->config),
		.keyspace = c->keyspace,
		.replication = c->config->store.scylla.replication,
		.clock = &c->clock,
	};
}

/* Nobody else here asks this while there are connections to all nodes; a server may have to. */
static bool may_read_schemas(struct checking *c, struct err *err)
{
	struct cql_call call = { .idempotent = true };
	struct cql_rows rows;

	return cql_prepare(c->db, CQL_OTHERS_SCHEMAS, &call.statement, err) &&
	       cql_run(c->db, &call, c->mem, &rows, err);
}

static enum check_result check_tables(struct checking *c, struct err *err)
{
	struct store_scylla_options options = store_options(c);

	options.create = true;
	options.accepts_lost_writes = true; /* durability has a check of its own */
	if (!store_scylla_open(&options, &c->store, err) || !may_read_schemas(c, err))
		return CHECK_FAILED;
	c->told = arena_printf(c->mem, "created %d tables, and all nodes agree on the schema",
			       TABLE_COUNT);
	return CHECK_OK;
}

static enum check_result check_rows(struct checking *c, struct err *err)
{
	const void *none;

	/* A deny list that was never used is read in another way. */
	if (!find(c, c->store, TABLE_DENY_LIST, sample(TABLE_DENY_LIST, 1, c->mem), &none, err))
		return CHECK_FAILED;
	for (unsigned t = 0; t < TABLE_COUNT; t++)
		if (!put_and_find(c, c->store, t, sample(t, 1, c->mem), err))
			return CHECK_FAILED;
	c->told = "every table returns what was written";
	return CHECK_OK;
}

static enum check_result check_times(struct checking *c, struct err *err)
{
	static const struct {
		bool removes;
		unsigned at, size;
		unsigned then; /* the size that is found; 0: no row */
		const char *what;
	} steps[] = {
		{ false, 20, 2, 2, "a write" },
		{ false, 10, 1, 2, "a write that is older than the last one" },
		{ true, 10, 0, 2, "a deletion that is older than the row" },
		{ true, 30, 0, 0, "a removal" },
		{ false, 20, 2, 0, "a write that is older than the deletion" },
		{ false, 40, 4, 4, "a write after a deletion" },
	};
	struct peer_pin *row = sample(TABLE_PINS_BY_PEER, 2, c->mem);
	uint64_t from = (uint64_t)clock_wall_us(&c->clock);

	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		struct store_write w = { .table = TABLE_PINS_BY_PEER,
					 .kind = steps[i].removes ? WRITE_DELETE : WRITE_PUT,
					 .version = from + steps[i].at,
					 .row = row };
		const struct peer_pin *found;

		row->size = steps[i].size;
		if (!c->store->ops->write(c->store, &w, 1, err) ||
		    !find(c, c->store, TABLE_PINS_BY_PEER, row, (const void **)&found, err))
			return CHECK_FAILED;
		if ((found ? found->size : 0) != steps[i].then) {
			err_set(err, ERR_CORRUPT,
				"after the test step '%s', reading the row back gave an unexpected "
				"result",
				steps[i].what);
			return CHECK_FAILED;
		}
	}
	c->told = "newer timestamps win, including against deletions";
	return CHECK_OK;
}

static const char *text_of(const struct checking *c, const struct layout_statement *what)
{
	CLEANUP(buf_free) struct buf text = { 0 };

	layout_text(what, c->keyspace, &text);
	return (const char *)arena_copy(c->mem, buf_slice(&text)).ptr;
}

/* Sets value and turn of a setting if its turn is `before`, or NULL.  The store looks before it
 * asks for that, so there the servers would not have to refuse anything. */
static bool set_if(struct checking *c, const struct setting *row, const int64_t *before,
		   int64_t turn, bool *applied, struct err *err)
{
	struct layout_statement what = { .verb = LAYOUT_SWAP, .table = TABLE_SETTINGS };
	struct cql_call call = { .n_values = 5, .serial = cluster_serial(c->config) };
	CLEANUP(buf_free) struct buf values = { 0 };
	uint8_t place[CQL_PLACE_BYTES];
	struct slice cell = { 0 };
	struct cql_rows rows;

	cql_place(layout_tokens(TABLE_SETTINGS, row, 1).first, place);
	cql_put_bytes(&values, row->value);
	cql_put_bigint(&values, turn);
	cql_put_bytes(&values, SLICE_OF(place, sizeof(place)));
	cql_put_text(&values, row->name);
	if (before)
		cql_put_bigint(&values, *before);
	else
		cql_put_null(&values);
	call.values = buf_slice(&values);
	if (!cql_prepare(c->db, text_of(c, &what), &call.statement, err) ||
	    !cql_run(c->db, &call, c->mem, &rows, err))
		return false;
	return (cql_next_row(&rows, &cell, 1) && cql_get_bool(cell, applied)) ||
	       err_set(err, ERR_CORRUPT, "the reply does not start with [applied]");
}

static bool check_applied(struct checking *c, struct err *err)
{
	static const struct {
		int64_t before, turn; /* 0: there is no row */
		bool applied;
		int64_t then; /* the turn whose value is there */
	} steps[] = { { 0, 1, true, 1 },
		      { 0, 2, false, 1 },
		      { 1, 3, true, 3 },
		      { 1, 4, false, 3 },
		      { 3, 5, true, 5 } };
	struct setting *row = sample(TABLE_SETTINGS, 2, c->mem);

	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		const int64_t *before = steps[i].before ? &steps[i].before : NULL;
		const struct setting *found;
		bool applied;

		row->value = number_cell((uint64_t)steps[i].turn, c->mem);
		if (!set_if(c, row, before, steps[i].turn, &applied, err) ||
		    !find(c, c->store, TABLE_SETTINGS, row, (const void **)&found, err))
			return false;
		if (applied != steps[i].applied || !found ||
		    !slice_eq(found->value, number_cell((uint64_t)steps[i].then, c->mem)))
			return err_set(
				err, ERR_CORRUPT,
				"a conditional write behaved inconsistently: its condition was%s "
				"met, the database reports [applied] as %s, and the row is %s",
				steps[i].applied ? "" : " not", applied ? "true" : "false",
				found ? "there" : "absent");
	}
	return true;
}

static enum check_result check_swaps(struct checking *c, struct err *err)
{
	struct lease *a = sample(TABLE_LEASES, 2, c->mem), *b = sample(TABLE_LEASES, 2, c->mem);
	const struct {
		const void *expected, *row;
		bool done;
	} steps[] = {
		{ NULL, a, true }, { NULL, b, false }, { a, b, true },
		{ a, b, false },   { b, NULL, true },  { b, a, false },
	};

	b->epoch++;
	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		bool done;

		if (!c->store->ops->swap(c->store, TABLE_LEASES, steps[i].expected, steps[i].row,
					 &done, err))
			return CHECK_FAILED;
		if (done != steps[i].done) {
			err_set(err, ERR_CORRUPT, "step %zu was %s", i + 1,
				done ? "applied although its condition was false"
				     : "not applied although its condition was true");
			return CHECK_FAILED;
		}
	}
	c->told = "conditional writes apply only when their condition holds";
	return check_applied(c, err) ? CHECK_OK : CHECK_FAILED;
}

/* Reads all of the ring in pages; the first column is a bucket, and those are in order. */
static bool read_ring(struct checking *c, unsigned *n, unsigned *pages, struct err *err)
{
	struct layout_statement what = { .verb = LAYOUT_RANGE, .table = TABLE_PINS_BY_CID };
	struct cql_call call = { .n_values = 2, .idempotent = true, .page_size = PAGE_ROWS };
	CLEANUP(buf_free) struct buf range = { 0 };
	int64_t last = -1, bucket;
	struct slice cell;

	cql_put_bigint(&range, INT64_MIN);
	cql_put_bigint(&range, INT64_MAX);
	call.values = buf_slice(&range);
	if (!cql_prepare(c->db, text_of(c, &what), &call.statement, err))
		return false;
	do {
		struct cql_rows rows;

		if (!cql_run(c->db, &call, c->mem, &rows, err))
			return false;
		for (++*pages; cql_next_row(&rows, &cell, 1); ++*n) {
			if (!cql_get_int(cell, &bucket) || bucket <= last)
				return err_set(err, ERR_CORRUPT,
					       "rows are not returned in token order");
			last = bucket;
		}
		call.paging_state = rows.paging_state;
	} while (call.paging_state.ptr);
	return true;
}

static enum check_result check_pages(struct checking *c, struct err *err)
{
	unsigned n = 0, pages = 0;

	for (unsigned i = 0; i < ROWS; i++)
		if (!put(c->store, TABLE_PINS_BY_CID, sample(TABLE_PINS_BY_CID, i, c->mem), 0, err))
			return CHECK_FAILED;
	if (!read_ring(c, &n, &pages, err))
		return CHECK_FAILED;
	c->told = arena_printf(c->mem, "read %u rows in %u pages, in token order", n, pages);
	if (n == ROWS)
		return CHECK_OK;
	err_set(err, ERR_CORRUPT,
		"a paged read returned the wrong rows: %u were written and %u read, in %u pages",
		ROWS, n, pages);
	return CHECK_FAILED;
}

static enum check_result check_drops(struct checking *c, struct err *err)
{
	const void *rows[4], *found;

	for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
		rows[i] = sample(TABLE_WAKE, 10 + i, c->mem);
		if (!put(c->store, TABLE_WAKE, rows[i], 0, err))
			return CHECK_FAILED;
	}
	if (!c->store->ops->drop(c->store, TABLE_WAKE, rows[1], rows[3], 1, err))
		return CHECK_FAILED;
	for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
		if (!find(c, c->store, TABLE_WAKE, rows[i], &found, err))
			return CHECK_FAILED;
		if (!found != (i == 1 || i == 2)) {
			err_set(err, ERR_CORRUPT,
				"a test deleted a range of partitions, but afterwards %s",
				found ? "some rows remain" : "other rows are missing");
			return CHECK_FAILED;
		}
	}
	c->told = "range deletions remove exactly their partitions";
	return CHECK_OK;
}

/* Rows of one place, in the order in which they lie there: each key column behind the first has
 * three values. */
static struct owner_part part(unsigned i)
{
	static const struct slice names[VALUES_OF] = { SLICE_LIT("a"), SLICE_LIT("b"),
						       SLICE_LIT("c") };

	return (struct owner_part){
		.owner = SLICE_LIT("of all parts"),
		.index = names[i / VALUES_OF / VALUES_OF],
		.period = VALUES_OF - i / VALUES_OF % VALUES_OF, /* the largest comes first */
		.shard = (uint8_t)(i % VALUES_OF),
	};
}

/* Reads what has the first `n_equal` key columns of the first row; and in the next one lies behind
 * it, up to what has the second value there.  Those are the rows from `i` to before `end`. */
static bool read_parts(struct checking *c, const struct layout_statement *what, unsigned i,
		       unsigned end, struct err *err)
{
	const struct table_schema *schema = table_schema(what->table);
	const struct owner_part first = part(0), until = part((PARTS - 1) / 2);
	struct cql_call call = { .idempotent = true };
	struct cql_rows rows;
	struct slice cells[4];
	VALUES v = { 0 };

	values_add_place(&v, layout_tokens(what->table, &first, schema->n_key).first);
	for (unsigned k = 0; k < what->n_equal + (unsigned)what->after; k++)
		values_add_column(&v, &schema->columns[k], &first);
	if (what->until)
		values_add_column(&v, &schema->columns[what->n_equal], &until);
	call.values = buf_slice(&v.bytes);
	call.n_values = v.n;
	if (!cql_prepare(c->db, text_of(c, what), &call.statement, err) ||
	    !cql_run(c->db, &call, c->mem, &rows, err))
		return false;
	for (; i < end && cql_next_row(&rows, cells, ARRAY_LEN(cells)); i++) {
		struct owner_part found = { 0 }, wanted = part(i);

		for (unsigned k = 0; k < schema->n_key; k++)
			if (!layout_get(&schema->columns[k], cells[k], &found, c->mem))
				return err_set(err, ERR_CORRUPT,
					       "the database returned a test row's key with other "
					       "bytes than were written");
		if (!row_eq(what->table, &found, &wanted))
			break;
	}
	return (i == end && rows.n == 0) ||
	       err_set(err, ERR_CORRUPT, "the query returned the wrong rows: %s", text_of(c, what));
}

/* What goes to one place goes as a batch, and who reads many rows there goes on behind some. */
static enum check_result check_places(struct checking *c, struct err *err)
{
	struct layout_statement what = { .verb = LAYOUT_PLACE, .table = TABLE_OWNER_PARTS };
	struct store_write writes[PARTS];
	struct owner_part parts[PARTS];

	for (unsigned i = 0; i < PARTS; i++) {
		parts[i] = part(i);
		writes[i] = (struct store_write){ .table = what.table, .row = &parts[i] };
	}
	if (!c->store->ops->write(c->store, writes, PARTS, err))
		return CHECK_FAILED;
	for (unsigned n = PARTS; n > 0; n /= VALUES_OF) {
		what.n_equal++;
		what.after = what.until = false;
		if (!read_parts(c, &what, 0, n, err))
			return CHECK_FAILED;
		what.after = n > 1;
		if (what.after && !read_parts(c, &what, n / VALUES_OF, n, err))
			return CHECK_FAILED;
		what.until = what.after;
		if (what.until && !read_parts(c, &what, n / VALUES_OF, n / VALUES_OF * 2, err))
			return CHECK_FAILED;
	}
	c->told = arena_printf(
		c->mem, "wrote %d rows of one partition as a batch and read them in ranges", PARTS);
	return CHECK_OK;
}

static enum check_result check_stripes(struct checking *c, struct err *err)
{
	struct owner_pin *pin = sample(TABLE_OWNER_PINS, 3, c->mem);
	struct owner_stripes stripes;

	if (!c->store->ops->expect_pins(c->store, pin->owner, 4 * STRIPE_PINS, &stripes, err) ||
	    !put_and_find(c, c->store, TABLE_OWNER_PINS, pin, err))
		return CHECK_FAILED;
	c->told = "an owner's stripe count is stored and read back";
	if (stripes.count == 4)
		return CHECK_OK;
	err_set(err, ERR_CORRUPT,
		"a test wrote the value 4 to a table, but the database returned %u", stripes.count);
	return CHECK_FAILED;
}

/* The store does without this while a replica is down, so only a wrong result is a failure. */
static enum check_result check_ranges(struct checking *c, struct err *err)
{
	CLEANUP(stripes_free) struct stripes *stripes = stripes_new();
	struct statements *statements = arena_new_of(c->mem, struct statements);
	struct fact_row *kept = sample(TABLE_PINS_BY_CID, 3, c->mem), purged = *kept;
	const uint64_t now = (uint64_t)clock_wall_us(&c->clock);
	const void *found_kept, *found_purged;

	statements->db = c->db;
	statements->keyspace = c->keyspace;
	statements->stripes = stripes;
	purged.fact.rev++;
	if (!put(c->store, TABLE_PINS_BY_CID, kept, now - 2, err))
		return CHECK_FAILED;
	if (!tombstones_cover_cid(statements, &purged, (int64_t)now, c->mem, err)) {
		c->told = arena_printf(c->mem, "%s", err->text);
		return err->code == ERR_UNAVAILABLE ? CHECK_NOT_TRIED : CHECK_FAILED;
	}
	if (!put(c->store, TABLE_PINS_BY_CID, &purged, now - 1, err) ||
	    !find(c, c->store, TABLE_PINS_BY_CID, kept, &found_kept, err) ||
	    !find(c, c->store, TABLE_PINS_BY_CID, &purged, &found_purged, err))
		return CHECK_FAILED;
	c->told = "range tombstones cover the gaps between rows and nothing else";
	if (found_kept && !found_purged)
		return CHECK_OK;
	err_set(err, ERR_CORRUPT, "a range deletion covered the wrong rows");
	return CHECK_FAILED;
}

static enum check_result check_clock(struct checking *c, struct err *err)
{
	c->told = "the clocks of this machine and the cluster agree";
	return cluster_clock_is_right(c->store, &c->clock, err) ? CHECK_OK : CHECK_FAILED;
}

static enum check_result check_sites(struct checking *c, struct err *err)
{
	CLEANUP(buf_free) struct buf names = { 0 };
	struct slice_list dcs;

	if (!store_scylla_data_centres(c->store, c->mem, &dcs, err))
		return CHECK_FAILED;
	for (size_t i = 0; i < dcs.n; i++)
		buf_printf(&names, "%s%.*s", i ? ", " : "", SLICE_FMT(dcs.at[i]));
	c->told = dcs.n == 0 ? "replicas are not tied to data centres"
			     : arena_printf(c->mem, "replicas are in %.*s",
					    SLICE_FMT(buf_slice(&names)));
	return CHECK_OK;
}

/* What a marker stands for: a column of `row`, its place, a turn, or a token: of two the first is the
 * one before. */
static void add_marker(struct values *v, const struct cql_column *marker, enum table table,
		       const void *row)
{
	const struct table_schema *schema = table_schema(table);
	int64_t token = layout_tokens(table, row, schema->n_key).first;

	for (unsigned i = 0; i < schema->n_columns; i++)
		if (slice_eq_str(marker->name, schema->columns[i].name)) {
			values_add_column(v, &schema->columns[i], row);
			return;
		}
	if (slice_eq_str(marker->name, "place"))
		values_add_place(v, token);
	else if (slice_eq_str(marker->name, "[timestamp]"))
		values_add_number(v, 1);
	else
		values_add_number(v, token - (v->n == 0));
}

static bool carry_out(struct checking *c, const struct layout_statement *what, struct err *err)
{
	const void *row = sample(what->table, 1, c->mem);
	struct cql_call call = { .idempotent = true, .serial = cluster_serial(c->config) };
	struct cql_columns markers;
	struct cql_column marker;
	struct cql_rows rows;
	VALUES v = { 0 };

	if (!cql_prepare(c->db, text_of(c, what), &call.statement, err))
		return false;
	markers = *cql_statement_markers(call.statement);
	while (cql_next_column(&markers, &marker))
		add_marker(&v, &marker, what->table, row);
	call.values = buf_slice(&v.bytes);
	call.n_values = v.n;
	/* The client does not repeat what has an IF, and a sound cluster may be busy. */
	return cql_run(c->db, &call, c->mem, &rows, err) ||
	       (err->code == ERR_TIMEOUT && cql_run(c->db, &call, c->mem, &rows, err));
}

static bool ignore_row(void *ctx UNUSED, const void *row UNUSED)
{
	return true;
}

static bool read_several_partitions(struct checking *c, enum table table, struct err *err)
{
	const void *keys[] = { sample(table, 1, c->mem), sample(table, 2, c->mem) };
	const struct store_query query = { .table = table,
					   .among = keys,
					   .n_among = ARRAY_LEN(keys) };

	return c->store->ops->read(c->store, &query, ignore_row, NULL, err);
}

/* Others have looked at what some of them do; here it is whether the servers take each.  The last
 * check, since rows go. */
static enum check_result check_statements(struct checking *c, struct err *err)
{
	struct layout_statement what;
	unsigned n = 0;

	for (size_t i = 0; i < STATEMENTS; i++) {
		if (!statement_at(i, &what))
			continue;
		if (what.verb == LAYOUT_SWEEP && !cql_is_scylla(c->db))
			continue;
		if (!carry_out(c, &what, err)) {
			err_wrap(err, "%.60s...", text_of(c, &what));
			return CHECK_FAILED;
		}
		n++;
	}
	if (!read_several_partitions(c, TABLE_LEASES, err) ||
	    !read_several_partitions(c, TABLE_PEERS, err) ||
	    !read_several_partitions(c, TABLE_DOCUMENTS, err))
		return CHECK_FAILED;
	c->told = arena_printf(c->mem, "all %u statement kinds of the store succeeded", n + 3);
	return CHECK_OK;
}

static bool has_connected(const struct cql_counters *now)
{
	return now->connections > 0;
}

static enum check_result check_lz4(struct checking *c, struct err *err)
{
	struct store_scylla_options options = store_options(c);
	struct owner_pin *row = sample(TABLE_OWNER_PINS, 2, c->mem);
	uint8_t *name = arena_alloc(c->mem, LONG_BYTES);
	struct store_backend *store;
	bool ok;

	options.cql.lz4 = true;
	if (!store_scylla_open(&options, &store, err))
		return CHECK_FAILED;
	if (wait_until(c, store_scylla_session(store), has_connected).compressed == 0) {
		store->ops->close(store);
		c->told = "the nodes do not support compression";
		return CHECK_NOT_OFFERED;
	}
	memset(name, 'x', LONG_BYTES);
	row->name = SLICE_OF(name, LONG_BYTES);
	ok = put_and_find(c, store, TABLE_OWNER_PINS, row, err);
	store->ops->close(store);
	c->told = "compressed data round-trips correctly";
	return ok ? CHECK_OK : CHECK_FAILED;
}

/* ---- routes -------------------------------------------------------------------------------- */

/* Did the node that was asked pass the read on: to another one, or to another of its shards?  The
 * latter are told by the names of threads: "shard 3", and in newer versions "shard 3/sl:default". */
static bool was_passed_on(const struct cql_trace *trace)
{
	struct slice first = { 0 };

	for (size_t i = 0; i < trace->n; i++) {
		const struct cql_trace_event *e = &trace->events[i];
		struct slice shard = SLICE_OF(e->thread, strcspn(e->thread, "/"));

		if (strcmp(e->node, trace->coordinator) != 0)
			return true;
		if (strncmp(e->thread, "shard ", 6) != 0)
			continue;
		if (!first.ptr)
			first = shard;
		if (!slice_eq(first, shard))
			return true;
	}
	return false;
}

/* The id of the trace of reading row `n`. */
static bool read_traced(struct checking *c, struct cql *db, unsigned n, struct slice *trace,
			struct err *err)
{
	struct layout_statement what = { .verb = LAYOUT_PLACE, .table = TABLE_PINS_BY_CID };
	struct cql_call call = { .n_values = 1, .consistency = CQL_ONE, .trace = true };
	const void *row = sample(TABLE_PINS_BY_CID, n, c->mem);
	CLEANUP(buf_free) struct buf place = { 0 };
	uint8_t bytes[CQL_PLACE_BYTES];
	struct cql_rows rows;

	cql_place(layout_tokens(TABLE_PINS_BY_CID, row, 1).first, bytes);
	cql_put_bytes(&place, SLICE_OF(bytes, sizeof(bytes)));
	call.values = buf_slice(&place);
	if (!cql_prepare(db, text_of(c, &what), &call.statement, err) ||
	    !cql_run(db, &call, c->mem, &rows, err))
		return false;
	*trace = rows.trace;
	return trace->ptr || err_set(err, ERR_UNAVAILABLE, "the server recorded no trace");
}

/* By a session that has known the keyspace from the start.  A replica may find another one less
 * busy now and then. */
static enum check_result check_routes(struct checking *c, struct err *err)
{
	struct cql_options options = cluster_cql(c->config);
	CLEANUP(cql_close) struct cql *db = NULL;
	struct slice ids[TRACED];
	unsigned passed_on = 0;

	if (options.any_node || options.without.shards || options.without.tablets) {
		c->told = "token-aware routing is disabled in the configuration";
		return CHECK_NOT_TRIED;
	}
	if (!cql_open(&options, &db, err))
		return CHECK_FAILED;
	wait_until(c, db, shards_are_reached);

	/* The last round counts: where a tablet lies is told only to who has asked elsewhere. */
	for (unsigned round = 0; round < 4; round++)
		for (unsigned i = 0; i < TRACED; i++)
			if (!read_traced(c, db, i * ROWS / TRACED, &ids[i], err))
				return CHECK_FAILED;
	for (unsigned i = 0; i < TRACED; i++) {
		struct cql_trace trace;

		if (!cql_trace_read(db, ids[i], c->mem, &trace, err)) {
			c->told = "the user cannot read traces; run GRANT SELECT ON KEYSPACE "
				  "system_traces";
			return err->code == ERR_DENIED ? CHECK_NOT_TRIED : CHECK_FAILED;
		}
		passed_on += was_passed_on(&trace);
	}
	c->told = arena_printf(c->mem, "%u of %d reads were served by the node they were sent to",
			       TRACED - passed_on, TRACED);
	if (passed_on <= TRACED / 4)
		return CHECK_OK;
	/* ScyllaDB also forwards reads to a replica with a warmer cache. */
	c->told = arena_printf(c->mem,
			       "the database forwarded %u of %d reads to another of its nodes or "
			       "shards, which costs time; uneven caches can cause this",
			       passed_on, TRACED);
	return CHECK_WARNING;
}

/* ---- all of them --------------------------------------------------------------------------- */

#define UNFIT "Do not use this cluster as a store, and report this result."

static const struct check {
	const char *name;
	enum check_result (*run)(struct checking *c, struct err *err);
	bool needs_tables;
	const char *remedy;
} checks[] = {
	{ "nodes", check_nodes, false,
	  "Check `nodetool status`, and that this machine can reach the CQL port of each node." },
	{ "tls", check_tls, false, NULL },
	{ "shards", check_shards, false,
	  "Allow this machine to reach port 19042 (TLS: 19142) of each node without NAT. Otherwise "
	  "the store works, but more slowly." },
	{ "durability", check_durability, false,
	  "A server refuses to create or upgrade a keyspace on this database." },
	{ "cluster name", check_name, false, NULL },
	{ "tables", check_tables, false,
	  "Check that store.scylla.replication names existing data centres and no more replicas "
	  "than nodes." },
	{ "rows", check_rows, true, UNFIT },
	{ "time-stamps", check_times, true, UNFIT },
	{ "compare and set", check_swaps, true,
	  "Lightweight transactions are required. Check the logs of the nodes." },
	{ "pages and ranges", check_pages, true,
	  "The cluster must use Murmur3Partitioner. If it does, report this result." },
	{ "places", check_places, true, UNFIT },
	{ "drops", check_drops, true, UNFIT },
	{ "stripes", check_stripes, true, UNFIT },
	{ "range tombstones", check_ranges, true, UNFIT },
	{ "clock", check_clock, true,
	  "Synchronise this machine and all nodes with NTP, or the server will not start." },
	{ "data centres", check_sites, true,
	  "Check store.scylla.replication. If it is correct, report this result." },
	{ "lz4", check_lz4, true, "Set store.scylla.compression to none." },
	{ "routes", check_routes, true,
	  "The store works, but more slowly. If all nodes are up, report this result." },
	{ "statements", check_statements, true, UNFIT },
};

/* Two refusals have the same remedy in every check. */
static const char *remedy_for(const struct check *check, const struct err *err)
{
	if (err->code == ERR_DENIED)
		return "This check needs CREATE ON ALL KEYSPACES, which a server does not. You can "
		       "run "
		       "it as another database user.";
	if (keyspace_lacks_racks(err))
		return "With rf_rack_valid_keyspaces or enforce_rack_list in scylla.yaml, a "
		       "keyspace "
		       "with tablets has one replica in each rack. Put the nodes into as many "
		       "racks as "
		       "there are replicas, or end store.scylla.replication "
		       "with" KEYSPACE_NO_TABLETS ".";
	return check->remedy;
}

static void run_check(struct checking *c, const struct check *check, check_line_fn *line, void *ctx)
{
	struct check_line out = { .name = check->name, .result = CHECK_NOT_TRIED };
	struct err err = { 0 };

	c->told = "the tables were not created";
	if (c->store || !check->needs_tables)
		out.result = check->run(c, &err);
	grants_explain(&err);
	out.told = out.result == CHECK_FAILED ? err.text : c->told;
	out.remedy = out.result == CHECK_FAILED ? remedy_for(check, &err) : NULL;
	line(ctx, &out);
}

static bool is_free(struct checking *c, struct err *err)
{
	struct cql_call call = { .n_values = 1, .idempotent = true };
	CLEANUP(buf_free) struct buf name = { 0 };
	struct cql_rows rows;

	cql_put_text(&name, slice_str(c->keyspace));
	call.values = buf_slice(&name);
	if (!cql_prepare(
		    c->db,
		    "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?",
		    &call.statement, err) ||
	    !cql_run(c->db, &call, c->mem, &rows, err))
		return false;
	return rows.n == 0 || err_set(err, ERR_INVALID,
				      "keyspace %s already exists; if an interrupted check left it "
				      "behind, run pinfold cql \"DROP KEYSPACE %s\"",
				      c->keyspace, c->keyspace);
}

/* Also after tables could be made in part. */
static void remove_keyspace(struct checking *c, check_line_fn *line, void *ctx)
{
	const char *text = arena_printf(c->mem, "DROP KEYSPACE IF EXISTS %s", c->keyspace);
	struct check_line out = {
		.name = "clean-up", .told = arena_printf(c->mem, "dropped keyspace %s", c->keyspace)
	};
	struct err err = { 0 };

	if (!c->store && is_free(c, &err))
		out.told = "the keyspace was not created";
	else if (!cql_execute(c->db, text, &err))
		out = (struct check_line){ out.name, CHECK_FAILED, err.text, text };
	line(ctx, &out);
}

bool cluster_check(const struct config *config, const char *keyspace, check_line_fn *line,
		   void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(cql_close) struct cql *db = NULL;
	struct cql_options options = cluster_cql(config);
	struct checking c = { .config = config, .keyspace = keyspace, .mem = mem };

	if (!store_scylla_keyspace_ok(keyspace))
		return err_set(err, ERR_INVALID,
			       "keyspace %s: the name must be 1 to 48 lower-case letters, digits "
			       "and _, starting with a letter",
			       keyspace);
	clock_init_system(&c.clock);
	if (!cql_open(&options, &db, err))
		return false;
	c.db = db;
	if (!is_free(&c, err))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(checks); i++)
		run_check(&c, &checks[i], line, ctx);
	if (c.store)
		c.store->ops->close(c.store);
	remove_keyspace(&c, line, ctx);
	return true;
}
