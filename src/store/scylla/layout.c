#include "store/scylla/layout.h"

#include <assert.h>
#include <endian.h>

#include "base/clock.h"
#include "cql/token.h"
#include "cql/value.h"
#include "store/shard.h"

/* ---- places ------------------------------------------------------------------------------ */

#define TOKEN_BITS 63 /* that are used: the last one is always set, since INT64_MIN is no token */

#define STRIPE_SHIFT (TOKEN_BITS - 8)

/* The token of a row: the hash of its first `hashed` key columns, and `bits` that come in the order
 * of the next one.  Where that is a unit of time in which too much may happen, the time that it was
 * made from follows it in the key, and is taken instead: so many parts of the unit are places. */
static const struct placing {
	uint8_t hashed, bits;
	uint8_t time; /* which key column has the time; 0: none */
	uint32_t parts;
	int64_t part; /* how long one is: us, of a ULID ms */
	uint8_t cid; /* which key column has a CID that comes next, behind some that are 0; 0: none */
	bool together; /* none is hashed but the table's name: it is often read as a whole */
	enum layout_striping striping;
	uint8_t stripe_columns;
} placings[TABLE_COUNT] = {
#define STRIPED(by, columns) .striping = STRIPED_BY_##by, .stripe_columns = (columns)
	[TABLE_PINS_BY_CID] = { 0, BUCKET_BITS },
	[TABLE_PLACEMENTS_BY_CID] = { 0, BUCKET_BITS },
	[TABLE_PINS_BY_PEER] = { 1, 12, STRIPED(SHARD, 2) },
	[TABLE_OWNER_PINS] = { 1, 32, .time = 3, .parts = 10800, .part = 8000, STRIPED(OWNER, 4) },
	[TABLE_TAGS_INDEX] = { 2, 32, .time = 3, .parts = 10800, .part = 8000, STRIPED(OWNER, 4) },
	[TABLE_OWNER_PARTS] = { 1, 0 },
	/* Names of owners begin alike: in their order many would share a place. */
	[TABLE_OWNER_TOTALS] = { 1, 0, STRIPED(OWNER, 2) },
	[TABLE_OWNERS] = { 1, 0 },
	/* Until 2174: with later times one would lie nearer to the other. */
	[TABLE_PIN_TTL_QUEUE] = { 0, 31, .time = 2, .parts = 1200, .part = 3 * US_PER_S,
				  .together = true, STRIPED(SHARD, 4) },
	[TABLE_WAKE] = { 0, 40, .time = 2, .parts = 240, .part = US_PER_S / 4, .together = true,
			 STRIPED(SHARD, 4) },
	[TABLE_PEER_OPEN] = { 1, 32, .cid = 3 },
	[TABLE_OP_DEDUP] = { 2, 0 },
	[TABLE_PEERS] = { 0, 32, .together = true },
	[TABLE_LEASES] = { 0, TOKEN_BITS },
	[TABLE_JOB_CURSOR] = { 0, TOKEN_BITS },
	[TABLE_API_KEYS] = { 0, TOKEN_BITS },
	[TABLE_DENY_LIST] = { 0, TOKEN_BITS },
	[TABLE_SETTINGS] = { 0, TOKEN_BITS },
	[TABLE_EVENT_LOG] = { 2, 32, .time = 3, .parts = 60, .part = US_PER_MIN,
			      STRIPED(STREAM, 5) },
	[TABLE_DOCUMENTS] = { 2, 0 },
};

unsigned layout_token_columns(enum table table)
{
	const struct placing *p = &placings[table];

	return p->time > 0 ? p->time + 1 : p->cid > 0 ? p->cid + 1 : p->hashed + (p->bits > 0);
}

unsigned layout_hashed_columns(enum table table)
{
	return placings[table].hashed;
}

unsigned layout_drop_columns(enum table table)
{
	return table == TABLE_EVENT_LOG ? layout_hashed_columns(table) : 0;
}

bool layout_is_even(enum table table)
{
	return placings[table].hashed == 0 && placings[table].bits == BUCKET_BITS;
}

bool layout_is_sweep(enum table table, unsigned n_equal)
{
	if (table == TABLE_OWNER_PINS || table == TABLE_TAGS_INDEX)
		return n_equal == 0;
	return layout_is_even(table) || table == TABLE_PINS_BY_PEER || table == TABLE_OP_DEDUP;
}

/* `bits` bits that come in the order of the column. */
static uint64_t in_order(const struct column *column, const void *row, unsigned bits)
{
	const uint8_t *at = (const uint8_t *)row + column->offset;
	uint64_t value = 0;

	if (column->kind == COLUMN_TEXT || column->kind == COLUMN_BYTES) {
		const struct slice *text = (const struct slice *)(const void *)at;

		for (size_t i = 0; i < sizeof(value); i++)
			value = value << 8 | (i < text->len ? text->ptr[i] : 0);
		return value >> (64 - bits);
	}
	if (column->kind == COLUMN_U32) {
		uint32_t v;

		memcpy(&v, at, sizeof(v));
		value = v;
	} else {
		uint16_t v;

		assert(column->kind == COLUMN_U16);
		memcpy(&v, at, sizeof(v));
		value = v;
	}
	return value;
}

bool layout_is_fixed(enum table table, const void *row, unsigned column)
{
	const struct column *c = &table_schema(table)->columns[column];
	const struct placing *p = &placings[table];
	uint64_t places = p->time > 0 ? p->parts : 1;

	if (column != p->hashed || p->bits == 0 || c->kind == COLUMN_TEXT ||
	    c->kind == COLUMN_BYTES) /* of which the first bytes count */
		return false;
	/* What lies behind the last place is there too. */
	return (in_order(c, row, p->bits) + 1) * places <= UINT64_MAX >> (64 - p->bits);
}

/* 32 bits in the order of CIDs.  Nearly all of them begin in one of a few ways, and differ behind
 * that. */
static uint64_t cid_in_order(struct slice cid)
{
	static const struct slice begins[] = {
		SLICE_LIT("\x01\x55\x12\x20"), /* raw, dag-pb and dag-cbor with SHA-256 */
		SLICE_LIT("\x01\x70\x12\x20"), SLICE_LIT("\x01\x71\x12\x20"),
		SLICE_LIT("\x12\x20"), /* version 0 */
	};
	uint64_t kind = 0, digest = 0;

	for (size_t i = 0; i < ARRAY_LEN(begins); i++) {
		struct slice b = begins[i], head = { cid.ptr, cid.len < b.len ? cid.len : b.len };
		int c = slice_cmp(head, b);

		if (c < 0)
			break;
		kind = 2 * i + (c == 0 ? 1 : 2);
		if (c > 0)
			continue;
		for (size_t k = 0; k < 4; k++)
			digest = digest << 8 | (b.len + k < cid.len ? cid.ptr[b.len + k] : 0);
		break;
	}
	return kind << 28 | digest >> 4;
}

/* Which part of its unit a time lies in; the last one if it lies behind that. */
static uint64_t part_of(const struct placing *p, const struct column *column, const void *row,
			uint64_t unit)
{
	const uint8_t *at = (const uint8_t *)row + column->offset;
	int64_t time, part;
	struct ulid id;

	if (column->kind == COLUMN_ULID) {
		memcpy(&id, at, sizeof(id));
		time = (int64_t)ulid_ms(&id);
	} else {
		assert(column->kind == COLUMN_I64);
		memcpy(&time, at, sizeof(time));
	}
	part = time / p->part - (int64_t)(unit * p->parts);
	if (part < 0)
		return 0;
	return (uint64_t)(part < p->parts ? part : p->parts - 1);
}

/* The first and the last place among those that share a hash, in the order of the next columns. */
static void places_in_order(const struct table_schema *schema, const struct placing *p,
			    const void *row, unsigned n, uint64_t out[2])
{
	const struct column *column = &schema->columns[p->hashed];
	uint64_t most = UINT64_MAX >> (64 - p->bits), unit = in_order(column, row, p->bits);

	if (p->cid > 0) {
		struct slice cid = { NULL, 0 };

		if (n > p->cid)
			memcpy(&cid, (const uint8_t *)row + schema->columns[p->cid].offset,
			       sizeof(cid));
		out[0] = cid_in_order(cid);
		out[1] = n > p->cid ? out[0] : most;
		return;
	}
	out[0] = out[1] = unit;
	if (p->time > 0) {
		out[0] = unit * p->parts;
		out[1] = out[0] + p->parts - 1;
		if (n > p->time)
			out[0] = out[1] = out[0] + part_of(p, &schema->columns[p->time], row, unit);
	}
	for (int i = 0; i < 2; i++) /* a time beyond all that can be */
		out[i] = out[i] < most ? out[i] : most;
	if (column_descends(column)) {
		uint64_t first = most - out[1];

		out[1] = most - out[0];
		out[0] = first;
	}
}

static uint64_t hash(const struct table_schema *schema, const void *row, unsigned n)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf bytes = { 0 };

	if (n == 0)
		buf_add_str(&bytes, schema->name);
	for (unsigned i = 0; i < n; i++)
		layout_put(&schema->columns[i], row, &bytes);
	return (uint64_t)cql_token(buf_slice(&bytes));
}

static int64_t token_of(uint64_t place)
{
	assert(place >> TOKEN_BITS == 0);
	return (int64_t)((place << 1 | 1) ^ UINT64_C(1) << 63);
}

struct layout_range layout_tokens(enum table table, const void *row, unsigned n)
{
	const struct table_schema *schema = table_schema(table);
	const struct placing *p = &placings[table];
	uint64_t place = 0, ordered[2] = { 0, p->bits ? UINT64_MAX >> (64 - p->bits) : 0 };
	unsigned below = TOKEN_BITS - p->bits;

	if (n < p->hashed || (p->hashed == 0 && n == 0 && !p->together))
		return (struct layout_range){ token_of(0), token_of(UINT64_MAX >> 1) };
	if (p->hashed > 0 || p->together) {
		place = hash(schema, row, p->hashed) >> (64 - TOKEN_BITS) >> p->bits << p->bits;
		below = 0;
	}
	if (p->striping == STRIPED_BY_SHARD)
		place &= (UINT64_C(1) << STRIPE_SHIFT) - 1;
	if (n > p->hashed && p->bits > 0)
		places_in_order(schema, p, row, n, ordered);
	return (struct layout_range){ token_of(place | ordered[0] << below),
				      token_of(place | ordered[1] << below) };
}

bool layout_span(enum table table, int64_t token, void *row, struct layout_span *out)
{
	const struct table_schema *schema = table_schema(table);
	const struct placing *p = &placings[table];
	uint64_t most = p->bits ? UINT64_MAX >> (64 - p->bits) : 0;
	uint64_t place = ((uint64_t)token ^ UINT64_C(1) << 63) >> 1 & most;
	uint32_t unit;

	if (p->time == 0 || schema->columns[p->time].kind != COLUMN_ULID)
		return false;
	assert(column_descends(&schema->columns[p->hashed]));
	place = most - place;
	unit = (uint32_t)(place / p->parts);
	memcpy((uint8_t *)row + schema->columns[p->hashed].offset, &unit, sizeof(unit));
	*out = (struct layout_span){ (int64_t)place * p->part, (int64_t)(place + 1) * p->part };
	return true;
}

/* ---- stripes ----------------------------------------------------------------------------- */

enum layout_striping layout_striping(enum table table)
{
	return placings[table].striping;
}

unsigned layout_stripe_columns(enum table table)
{
	return placings[table].stripe_columns;
}

/* The hashed bits below the stripe change too: without tablets ScyllaDB picks the core by them. */
int64_t layout_in_stripe(enum table table, int64_t token, uint8_t stripe)
{
	unsigned ordered = placings[table].bits;
	uint64_t mixed = stripe * UINT64_C(0x9e3779b97f4a7c15) >> (64 - STRIPE_SHIFT);
	uint64_t place = (uint64_t)stripe << STRIPE_SHIFT | mixed >> ordered << ordered;

	return (int64_t)((uint64_t)token ^ place << 1);
}

uint8_t layout_key_stripe(enum table table, const void *row)
{
	if (table == TABLE_PINS_BY_PEER) {
		unsigned pb = ((const struct peer_pin *)row)->pb;

		return layout_shard_stripe(pb < PEER_PIN_BUCKETS ? pb / (PEER_PIN_BUCKETS / SHARDS)
								 : SHARDS - 1);
	}
	if (table == TABLE_OWNER_TOTALS)
		return layout_shard_stripe(((const struct owner_total *)row)->writer >>
					   TOTAL_WRITER_BITS);
	return 0;
}

/* ---- values ------------------------------------------------------------------------------ */

/* A kind has the narrowest type that holds all its values, and sorts as they do. */
static const char *const types[] = {
	[COLUMN_BOOL] = "boolean",
	[COLUMN_U8] = "smallint",
	[COLUMN_U16] = "int",
	[COLUMN_U32] = "bigint",
	[COLUMN_U64] = "bigint", /* from 2^63 on negative: such are no keys */
	[COLUMN_I32] = "int",
	[COLUMN_I64] = "bigint",
	[COLUMN_I128] = "blob",
	[COLUMN_ULID] = "blob",
	[COLUMN_BYTES] = "blob",
	[COLUMN_TEXT] = "text",
	[COLUMN_LIST] = "frozen<list<text>>",
	[COLUMN_MAP] = "frozen<map<text, text>>",
};

#define AS(type)                             \
	({                                   \
		type v_;                     \
		memcpy(&v_, at, sizeof(v_)); \
		v_;                          \
	})

static void put_map(const struct pair_list *map, struct buf *values)
{
	static_assert(sizeof(struct pair) == 2 * sizeof(struct slice), "pairs are slices in a row");
	cql_put_map(values, map->n ? &map->at[0].key : NULL, map->n);
}

void layout_put(const struct column *column, const void *row, struct buf *values)
{
	const uint8_t *at = (const uint8_t *)row + column->offset;

	switch (column->kind) {
	case COLUMN_BOOL:
		cql_put_bool(values, AS(bool));
		break;
	case COLUMN_U8:
		cql_put_smallint(values, *at);
		break;
	case COLUMN_U16:
		cql_put_int(values, AS(uint16_t));
		break;
	case COLUMN_U32:
		cql_put_bigint(values, AS(uint32_t));
		break;
	case COLUMN_U64:
	case COLUMN_I64:
		cql_put_bigint(values, AS(int64_t));
		break;
	case COLUMN_I32:
		cql_put_int(values, AS(int32_t));
		break;
	case COLUMN_I128: {
		uint8_t bytes[I128_BYTES];

		column_i128_encode(at, bytes);
		cql_put_bytes(values, SLICE_OF(bytes, sizeof(bytes)));
		break;
	}
	case COLUMN_ULID:
		cql_put_bytes(values, SLICE_OF(at, sizeof(struct ulid)));
		break;
	case COLUMN_BYTES:
	case COLUMN_TEXT:
		cql_put_bytes(values, AS(struct slice));
		break;
	case COLUMN_LIST:
		cql_put_list(values, AS(struct slice_list).at, AS(struct slice_list).n);
		break;
	case COLUMN_MAP:
		put_map((const struct pair_list *)(const void *)at, values);
		break;
	}
}

/* The slices of a collection, each `per_item` of them one element. */
static bool get_slices(struct slice cell, unsigned per_item, struct arena *mem, void *list,
		       size_t *n)
{
	struct cql_items items;
	struct slice *all;

	if (!cql_get_items(cell, per_item == 2, &items))
		return false;
	*n = items.left / per_item;
	all = arena_new_array(mem, struct slice, items.left);
	for (size_t i = 0; cql_next_item(&items, &all[i]); i++)
		;
	memcpy(list, &all, sizeof(all));
	return true;
}

static const struct {
	int64_t least, most;
	uint8_t size;
} numbers[] = {
	[COLUMN_U8] = { 0, UINT8_MAX, 1 },          [COLUMN_U16] = { 0, UINT16_MAX, 2 },
	[COLUMN_U32] = { 0, UINT32_MAX, 4 },        [COLUMN_I32] = { INT32_MIN, INT32_MAX, 4 },
	[COLUMN_U64] = { INT64_MIN, INT64_MAX, 8 }, [COLUMN_I64] = { INT64_MIN, INT64_MAX, 8 },
};

/* A number that fits the member. */
static bool get_number(enum column_kind kind, struct slice cell, uint8_t *at)
{
	int64_t v;

	if (!cql_get_int(cell, &v) || v < numbers[kind].least || v > numbers[kind].most)
		return false;
	v = (int64_t)htole64((uint64_t)v);
	memcpy(at, &v, numbers[kind].size); /* the low bytes, on a machine that has them first */
	return true;
}

bool layout_get(const struct column *column, struct slice cell, void *row, struct arena *mem)
{
	uint8_t *at = (uint8_t *)row + column->offset;
	struct slice_list list;
	struct pair_list map;
	bool flag;

	if (cql_is_null(cell))
		return true;
	switch (column->kind) {
	case COLUMN_BOOL:
		if (!cql_get_bool(cell, &flag))
			return false;
		memcpy(at, &flag, sizeof(flag));
		return true;
	case COLUMN_U8:
	case COLUMN_U16:
	case COLUMN_U32:
	case COLUMN_U64:
	case COLUMN_I32:
	case COLUMN_I64:
		return get_number(column->kind, cell, at) && column_allows(column, row);
	case COLUMN_I128:
		if (cell.len != I128_BYTES)
			return false;
		column_i128_decode(cell.ptr, at);
		return true;
	case COLUMN_ULID:
		if (cell.len != sizeof(struct ulid))
			return false;
		memcpy(at, cell.ptr, cell.len);
		return true;
	case COLUMN_BYTES:
	case COLUMN_TEXT:
		memcpy(at, &cell, sizeof(cell));
		return true;
	case COLUMN_LIST:
		if (!get_slices(cell, 1, mem, &list.at, &list.n))
			return false;
		memcpy(at, &list, sizeof(list));
		return true;
	case COLUMN_MAP:
		if (!get_slices(cell, 2, mem, &map.at, &map.n))
			return false;
		memcpy(at, &map, sizeof(map));
		return true;
	}
	return false;
}

/* ---- statements -------------------------------------------------------------------------- */

bool layout_has_turn(enum table table)
{
	return table == TABLE_OWNERS || table == TABLE_DOCUMENTS ||
	       (table >= TABLE_OP_DEDUP && table <= TABLE_SETTINGS);
}

bool layout_has(const struct layout_statement *s)
{
	const struct table_schema *schema = table_schema(s->table);
	uint8_t first = schema->n_groups > 1, last = first ? schema->n_groups : 0;

	if (s->verb != LAYOUT_PLACE && (s->n_equal > 0 || s->after || s->until))
		return false;
	if (s->dated && s->verb != LAYOUT_PUT && s->verb != LAYOUT_DELETE)
		return false;
	switch (s->verb) {
	case LAYOUT_PUT:
		return s->group >= first && s->group <= last;
	case LAYOUT_DELETE:
		return s->group <= last;
	case LAYOUT_SWAP:
	case LAYOUT_REMOVE:
	case LAYOUT_GET:
		return s->group == first && layout_has_turn(s->table);
	case LAYOUT_PLACE:
		return s->group == 0 && s->n_equal < schema->n_key + !(s->after || s->until);
	case LAYOUT_SWEEP:
		return s->group == 0 && layout_is_sweep(s->table, 0);
	case LAYOUT_RANGE:
	case LAYOUT_DROP:
	case LAYOUT_PLACES:
		return s->group == 0;
	}
	return false;
}

static bool is_in(const struct column *column, uint8_t group)
{
	return column->role == ROLE_VALUE && (group == 0 || column->group == group);
}

/* "a, b, c" of the key columns and those of the group. */
static void put_names(const struct table_schema *schema, bool keys, uint8_t group, struct buf *out)
{
	const char *comma = "";

	for (unsigned i = 0; i < schema->n_columns; i++) {
		const struct column *c = &schema->columns[i];

		if (c->role == ROLE_VALUE ? !is_in(c, group) : !keys)
			continue;
		buf_printf(out, "%s\"%s\"", comma, c->name);
		comma = ", ";
	}
}

void layout_create(enum table table, const char *keyspace, struct buf *out)
{
	const struct table_schema *schema = table_schema(table);
	unsigned n_key = schema->n_key;

	buf_printf(out, "CREATE TABLE IF NOT EXISTS %s.%s" LAYOUT_SUFFIX " (place blob", keyspace,
		   schema->name);
	for (unsigned i = 0; i < schema->n_columns; i++)
		buf_printf(out, ", \"%s\" %s", schema->columns[i].name,
			   types[schema->columns[i].kind]);
	buf_printf(out, "%s, PRIMARY KEY (place", layout_has_turn(table) ? ", turn bigint" : "");
	for (unsigned i = 0; i < n_key; i++)
		buf_printf(out, ", \"%s\"", schema->columns[i].name);
	buf_add_str(out, ")) WITH CLUSTERING ORDER BY (");
	for (unsigned i = 0; i < n_key; i++)
		buf_printf(out, "%s\"%s\" %s", i ? ", " : "", schema->columns[i].name,
			   column_descends(&schema->columns[i]) ? "DESC" : "ASC");
	buf_add_byte(out, ')');
}

void layout_text_among(enum table table, const char *keyspace, struct buf *out)
{
	const struct table_schema *schema = table_schema(table);

	buf_add_str(out, "SELECT ");
	put_names(schema, true, 0, out);
	buf_printf(out, " FROM %s.%s" LAYOUT_SUFFIX " WHERE place IN ?", keyspace, schema->name);
}

void layout_add(enum table table, const struct column *column, const char *keyspace,
		struct buf *out)
{
	buf_printf(out, "ALTER TABLE %s.%s" LAYOUT_SUFFIX " ADD \"%s\" %s", keyspace,
		   table_schema(table)->name, column->name, types[column->kind]);
}

static void put_where(const struct table_schema *schema, unsigned n, struct buf *out)
{
	buf_add_str(out, " WHERE place = ?");
	for (unsigned i = 0; i < n; i++)
		buf_printf(out, " AND \"%s\" = ?", schema->columns[i].name);
}

/* "a = ?, b = ?" */
static void put_set(const struct table_schema *schema, uint8_t group, struct buf *out)
{
	const char *comma = "";

	for (unsigned i = schema->n_key; i < schema->n_columns; i++) {
		if (!is_in(&schema->columns[i], group))
			continue;
		buf_printf(out, "%s\"%s\" = ?", comma, schema->columns[i].name);
		comma = ", ";
	}
}

static void put_insert(const struct layout_statement *s, const struct table_schema *schema,
		       const char *keyspace, struct buf *out)
{
	unsigned n = 0;

	buf_printf(out, "INSERT INTO %s.%s" LAYOUT_SUFFIX " (place, ", keyspace, schema->name);
	put_names(schema, true, s->group, out);
	for (unsigned i = 0; i < schema->n_columns; i++)
		n += schema->columns[i].role != ROLE_VALUE || is_in(&schema->columns[i], s->group);
	buf_add_str(out, ") VALUES (?");
	for (; n > 0; n--)
		buf_add_str(out, ", ?");
	buf_add_byte(out, ')');
}

bool layout_dates_last(const struct layout_statement *s)
{
	return s->verb == LAYOUT_PUT && table_schema(s->table)->n_groups == 1;
}

void layout_text(const struct layout_statement *s, const char *keyspace, struct buf *out)
{
	const struct table_schema *schema = table_schema(s->table);
	const char *using = s->dated ? " USING TIMESTAMP ?" : "";
	const struct column *next;

	assert(layout_has(s));
	switch (s->verb) {
	case LAYOUT_PUT:
		/* A row of one group is there although it may have no value; one of several while
		 * one of them is. */
		if (schema->n_groups == 1) {
			put_insert(s, schema, keyspace, out);
			buf_add_str(out, using);
			return;
		}
		buf_printf(out, "UPDATE %s.%s" LAYOUT_SUFFIX "%s SET ", keyspace, schema->name,
			   using);
		put_set(schema, s->group, out);
		put_where(schema, schema->n_key, out);
		return;
	case LAYOUT_DELETE:
		buf_add_str(out, "DELETE ");
		if (s->group)
			put_names(schema, false, s->group, out);
		buf_printf(out, " FROM %s.%s" LAYOUT_SUFFIX "%s", keyspace, schema->name, using);
		put_where(schema, schema->n_key, out);
		return;
	case LAYOUT_SWAP:
		buf_printf(out, "UPDATE %s.%s" LAYOUT_SUFFIX " SET ", keyspace, schema->name);
		put_set(schema, s->group, out);
		buf_add_str(out, ", turn = ?");
		put_where(schema, schema->n_key, out);
		buf_add_str(out, " IF turn = ?");
		return;
	case LAYOUT_REMOVE:
		buf_printf(out, "DELETE FROM %s.%s" LAYOUT_SUFFIX, keyspace, schema->name);
		put_where(schema, schema->n_key, out);
		buf_add_str(out, " IF turn = ?");
		return;
	case LAYOUT_GET:
		buf_add_str(out, "SELECT ");
		put_names(schema, false, s->group, out);
		buf_printf(out, ", turn FROM %s.%s" LAYOUT_SUFFIX, keyspace, schema->name);
		put_where(schema, schema->n_key, out);
		return;
	case LAYOUT_PLACE:
		buf_add_str(out, "SELECT ");
		put_names(schema, true, 0, out);
		buf_printf(out, " FROM %s.%s" LAYOUT_SUFFIX, keyspace, schema->name);
		put_where(schema, s->n_equal, out);
		next = &schema->columns[s->n_equal];
		if (s->after)
			buf_printf(out, " AND \"%s\" %c ?", next->name,
				   column_descends(next) ? '<' : '>');
		if (s->until)
			buf_printf(out, " AND \"%s\" %c= ?", next->name,
				   column_descends(next) ? '>' : '<');
		return;
	case LAYOUT_RANGE:
	case LAYOUT_SWEEP:
		buf_add_str(out, "SELECT ");
		put_names(schema, true, 0, out);
		break;
	case LAYOUT_PLACES:
		buf_add_str(out, "SELECT DISTINCT place");
		break;
	case LAYOUT_DROP:
		buf_printf(out, "DELETE FROM %s.%s" LAYOUT_SUFFIX, keyspace, schema->name);
		put_where(schema, layout_drop_columns(s->table), out);
		return;
	}
	buf_printf(out, " FROM %s.%s" LAYOUT_SUFFIX " WHERE token(place) > ? AND token(place) <= ?",
		   keyspace, schema->name);
	if (s->verb == LAYOUT_SWEEP)
		buf_add_str(out, " BYPASS CACHE");
}
