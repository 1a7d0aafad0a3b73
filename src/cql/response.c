#include "cql/response.h"

#define TYPE_DEPTH 32 /* of types within types */

/* Of the metadata of columns. */
enum {
	GLOBAL_TABLE = 0x01,
	HAS_MORE_PAGES = 0x02,
	NO_METADATA = 0x04,
	METADATA_CHANGED = 0x08,
};

bool cql_read_supported(struct slice body, cql_supported_fn *each, void *ctx)
{
	struct wire in = wire_of(body);
	unsigned keys = wire_short(&in);

	for (unsigned i = 0; i < keys && !in.bad; i++) {
		struct slice key = wire_string(&in);
		unsigned values = wire_short(&in);

		if (values == 0 && !in.bad)
			each(ctx, key, SLICE_LIT(""));
		for (unsigned v = 0; v < values; v++) {
			struct slice value = wire_string(&in);

			if (in.bad)
				break;
			each(ctx, key, value);
		}
	}
	return !in.bad;
}

bool cql_read_authenticate(struct slice body, struct slice *class)
{
	struct wire in = wire_of(body);

	*class = wire_string(&in);
	return !in.bad;
}

/* ---- ERROR ------------------------------------------------------------------------------- */

bool cql_read_error(struct slice body, struct cql_error *out)
{
	struct wire in = wire_of(body);
	struct cql_error e = { .code = wire_int(&in) };

	e.message = wire_string(&in);
	switch (e.code) {
	case CQL_UNAVAILABLE:
		e.consistency = wire_short(&in);
		e.required = wire_int(&in);
		e.received = wire_int(&in);
		break;
	case CQL_WRITE_TIMEOUT:
	case CQL_WRITE_FAILURE:
	case CQL_READ_TIMEOUT:
	case CQL_READ_FAILURE:
		e.consistency = wire_short(&in);
		e.received = wire_int(&in);
		e.required = wire_int(&in);
		if (e.code == CQL_WRITE_FAILURE || e.code == CQL_READ_FAILURE)
			e.failed = wire_int(&in);
		if (e.code == CQL_READ_TIMEOUT || e.code == CQL_READ_FAILURE)
			e.data_present = wire_byte(&in) != 0;
		else
			e.write_type = wire_string(&in);
		break;
	case CQL_UNPREPARED:
		e.unprepared = wire_string(&in);
		break;
	default:
		e.rest = wire_slice(&in, wire_left(&in));
		break;
	}
	if (in.bad)
		return false;
	*out = e;
	return true;
}

/* ---- columns ----------------------------------------------------------------------------- */

/* Passes over what follows the number of a type. */
static void skip_options(struct wire *in, uint16_t type, unsigned depth);

static void skip_type(struct wire *in, unsigned depth)
{
	skip_options(in, wire_short(in), depth);
}

static void skip_options(struct wire *in, uint16_t type, unsigned depth)
{
	unsigned parts = 0;

	if (depth == 0) {
		in->bad = true;
		return;
	}
	switch (type) {
	case CQL_CUSTOM:
		wire_string(in);
		break;
	case CQL_LIST:
	case CQL_SET:
		parts = 1;
		break;
	case CQL_MAP:
		parts = 2;
		break;
	case CQL_TUPLE:
		parts = wire_short(in);
		break;
	case CQL_UDT:
		wire_string(in); /* keyspace */
		wire_string(in); /* its name */
		for (unsigned fields = wire_short(in); fields > 0 && !in->bad; fields--) {
			wire_string(in);
			skip_type(in, depth - 1);
		}
		break;
	default:
		break; /* also one of a later version, which is a plain one, or names itself */
	}
	for (; parts > 0 && !in->bad; parts--)
		skip_type(in, depth - 1);
}

void cql_skip_options(struct wire *in, uint16_t type)
{
	skip_options(in, type, TYPE_DEPTH);
}

static struct cql_column read_column(struct wire *in, const struct cql_columns *of)
{
	struct cql_column c = { .keyspace = of->keyspace, .table = of->table };
	const uint8_t *options;

	if (!of->global) {
		c.keyspace = wire_string(in);
		c.table = wire_string(in);
	}
	c.name = wire_string(in);
	c.type = wire_short(in);
	options = in->at;
	cql_skip_options(in, c.type);
	c.options = SLICE_OF(options, (size_t)(in->at - options));
	return c;
}

/* All rows come with their columns, so this is worth a function of its own. */
static void skip_column(struct wire *in, bool global)
{
	if (!global) {
		wire_string(in); /* keyspace */
		wire_string(in); /* table */
	}
	wire_string(in);
	skip_type(in, TYPE_DEPTH);
}

/* The specs of columns->n columns. */
static void read_columns(struct wire *in, uint32_t flags, struct cql_columns *columns)
{
	const uint8_t *specs;

	columns->told = true;
	columns->global = flags & GLOBAL_TABLE;
	if (columns->global) {
		columns->keyspace = wire_string(in);
		columns->table = wire_string(in);
	}
	specs = in->at;
	for (uint32_t i = 0; i < columns->n && !in->bad; i++)
		skip_column(in, columns->global);
	columns->specs = SLICE_OF(specs, (size_t)(in->at - specs));
}

bool cql_next_column(struct cql_columns *columns, struct cql_column *out)
{
	struct wire in = wire_of(columns->specs);

	if (columns->n == 0 || !columns->told)
		return false;
	columns->n--;
	*out = read_column(&in, columns);
	columns->specs = SLICE_OF(in.at, wire_left(&in));
	return true;
}

static uint32_t column_count(struct wire *in)
{
	int32_t n = wire_int(in);

	if (n < 0 || n > CQL_COLUMNS_MAX)
		in->bad = true;
	return in->bad ? 0 : (uint32_t)n;
}

/* ---- RESULT ------------------------------------------------------------------------------ */

/* All of a result but its rows. */
static void read_rows_metadata(struct wire *in, struct cql_rows *rows)
{
	uint32_t flags = (uint32_t)wire_int(in);

	rows->columns.n = column_count(in);
	if (flags & HAS_MORE_PAGES)
		rows->paging_state = wire_bytes(in);
	if (flags & METADATA_CHANGED)
		rows->metadata_id = wire_string(in);
	if (!(flags & NO_METADATA))
		read_columns(in, flags, &rows->columns);
}

static void read_rows(struct wire *in, struct cql_rows *rows)
{
	struct wire cells; /* in registers, as scans are long */

	read_rows_metadata(in, rows);
	if (in->bad || rows->columns.n == 0)
		return;
	rows->n = wire_count(in, rows->columns.n * sizeof(int32_t));
	rows->cells = cells = *in;
	/* Once here, so that whoever reads them need not ask whether they are there. */
	for (uint64_t i = (uint64_t)rows->n * rows->columns.n; i > 0 && !cells.bad; i--)
		wire_bytes(&cells);
	*in = cells;
}

bool cql_next_row(struct cql_rows *rows, struct slice *cells, size_t n)
{
	struct wire in = rows->cells;

	if (rows->n == 0)
		return false;
	rows->n--;
	for (uint32_t c = 0; c < rows->columns.n; c++) {
		struct slice cell = wire_bytes(&in);

		if (c < n)
			cells[c] = cell;
	}
	rows->cells = in;
	for (size_t c = rows->columns.n; c < n; c++)
		cells[c] = (struct slice){ 0 };
	return true;
}

static void read_prepared(struct wire *in, bool metadata_id, struct cql_prepared *p)
{
	struct cql_rows rows = { 0 };
	int32_t n_key;

	p->id = wire_string(in);
	if (metadata_id)
		p->metadata_id = wire_string(in);
	p->flags = (uint32_t)wire_int(in);
	p->markers.n = column_count(in);
	n_key = wire_int(in);
	if (n_key < 0 || n_key > CQL_COLUMNS_MAX)
		in->bad = true;
	for (int32_t i = 0; i < n_key && !in->bad; i++) {
		uint16_t marker = wire_short(in);

		if (marker >= p->markers.n)
			in->bad = true;
		else if (i < CQL_KEY_COLUMNS)
			p->key[i] = marker;
	}
	p->n_key = n_key <= CQL_KEY_COLUMNS ? (unsigned)n_key : 0;
	if (!(p->flags & NO_METADATA))
		read_columns(in, p->flags, &p->markers);
	read_rows_metadata(in, &rows);
	p->columns = rows.columns;
}

bool cql_read_result(struct slice body, bool metadata_id, struct cql_result *out)
{
	struct wire in = wire_of(body);

	*out = (struct cql_result){ .kind = wire_int(&in) };
	switch (out->kind) {
	case CQL_ROWS:
		read_rows(&in, &out->rows);
		break;
	case CQL_SET_KEYSPACE:
		out->keyspace = wire_string(&in);
		break;
	case CQL_PREPARED:
		read_prepared(&in, metadata_id, &out->prepared);
		break;
	case CQL_VOID:
	case CQL_SCHEMA_CHANGE:
		break;
	default: /* else a read of it would seem to have found nothing */
		return false;
	}
	return !in.bad;
}

/* ---- EVENT ------------------------------------------------------------------------------- */

static void read_schema_change(struct wire *in, struct cql_event *out)
{
	bool dropped = slice_eq_str(wire_string(in), "DROPPED");
	bool table = slice_eq_str(wire_string(in), "TABLE");

	out->kind = CQL_SCHEMA_CHANGED;
	out->keyspace = wire_string(in);
	if (!table)
		return;
	out->table = wire_string(in);
	if (dropped)
		out->kind = CQL_TABLE_DROPPED;
}

bool cql_read_event(struct slice body, struct cql_event *out)
{
	struct wire in = wire_of(body);
	struct slice type = wire_string(&in);

	*out = (struct cql_event){ .kind = CQL_OTHER_EVENT };
	if (slice_eq_str(type, "TOPOLOGY_CHANGE") || slice_eq_str(type, "STATUS_CHANGE"))
		out->kind = CQL_NODES_CHANGED;
	else if (slice_eq_str(type, "SCHEMA_CHANGE"))
		read_schema_change(&in, out);
	return !in.bad;
}
