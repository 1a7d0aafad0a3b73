#include "cql/compress.h"
#include "cql/response.h"
#include "cql/ring.h"
#include "cql/text.h"
#include "cql/value.h"
#include "fuzz_target.h"

static void on_supported(void *ctx, struct slice key, struct slice value)
{
	assert(key.len + value.len <= *(const size_t *)ctx);
}

static void check_columns(struct cql_columns columns)
{
	struct cql_column column;
	uint32_t n = columns.n;

	while (cql_next_column(&columns, &column))
		n--;
	assert(n == (columns.told ? 0 : columns.n));
}

static void check_items(struct cql_items items, struct slice cell)
{
	struct slice item;
	size_t bytes = 0;

	while (cql_next_item(&items, &item))
		bytes += item.len;
	assert(bytes <= cell.len);
}

/* A cell that held a number holds it again when it is written: in as few bytes, or fewer. */
static void check_written(struct slice cell, bool (*put)(struct slice, struct buf *))
{
	CLEANUP(buf_free) struct buf value = { 0 }, again = { 0 };
	struct slice written;

	if (cell.len == 0 || !put(cell, &value))
		return;
	written = SLICE_OF(value.ptr + 4, value.len - 4);
	assert(written.len > 0 && written.len <= cell.len);
	assert(put(written, &again) && slice_eq(buf_slice(&again), buf_slice(&value)));
}

static bool put_varint(struct slice cell, struct buf *out)
{
	int64_t v;

	if (!cql_get_varint(cell, &v))
		return false;
	cql_put_varint(out, v);
	return true;
}

static bool put_decimal(struct slice cell, struct buf *out)
{
	int32_t scale;
	int64_t v;

	if (!cql_get_decimal(cell, &v, &scale))
		return false;
	cql_put_decimal(out, v, scale);
	return true;
}

static bool put_duration(struct slice cell, struct buf *out)
{
	struct cql_duration v;

	if (!cql_get_duration(cell, &v))
		return false;
	cql_put_duration(out, v);
	return true;
}

/* Cells as every type, for any column may hold anything. */
static void check_cell(struct slice cell)
{
	struct cql_items items;
	int32_t days;
	int64_t n;
	double d;
	bool b;

	(void)!(cql_get_int(cell, &n) && cql_get_bool(cell, &b));
	(void)!(cql_get_double(cell, &d) && cql_get_date(cell, &days));
	(void)!cql_get_timeuuid(cell, &n);
	check_written(cell, put_varint);
	check_written(cell, put_decimal);
	check_written(cell, put_duration);
	for (unsigned map = 0; map < 2; map++)
		if (cql_get_items(cell, map, &items))
			check_items(items, cell);
	if (cql_get_fields(cell, &items))
		check_items(items, cell);
}

/* As their own type: whatever it is, there is a text. */
static void check_texts(struct cql_columns columns, const struct slice *cells)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct cql_column column;

	for (uint32_t c = 0; cql_next_column(&columns, &column); c++) {
		text.len = 0;
		cql_put_cell_text(&column, cells[c], &text);
		assert(text.len > 0 || cells[c].len == 0);
	}
}

static void check_rows(struct cql_rows *rows)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct slice *cells = arena_new_array(mem, struct slice, rows->columns.n);
	struct cql_ring ring = { .mem = mem };

	check_columns(rows->columns);
	while (cql_next_row(rows, cells, rows->columns.n)) {
		for (uint32_t c = 0; c < rows->columns.n; c++)
			check_cell(cells[c]);
		check_texts(rows->columns, cells);
		if (rows->columns.n == CQL_NODE_CELLS)
			cql_ring_add(&ring, cells);
	}
	assert(!rows->cells.bad);
	cql_ring_close(&ring);
}

static void check_result(struct slice body, bool metadata_id)
{
	struct cql_result result;

	if (!cql_read_result(body, metadata_id, &result))
		return;
	if (result.kind == CQL_ROWS)
		check_rows(&result.rows);
	if (result.kind == CQL_PREPARED) {
		check_columns(result.prepared.markers);
		check_columns(result.prepared.columns);
		assert(result.prepared.n_key <= CQL_KEY_COLUMNS);
	}
}

/* A stream of answers: each frame is read by its opcode. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice in = SLICE_OF(data, size), class;
	CLEANUP(buf_free) struct buf raw = { 0 };
	struct cql_frame frame;
	struct cql_error error;
	struct cql_event event;
	size_t missing = 0;

	while (cql_frame_take(&in, 1 << 20, &frame, &missing) == CQL_FRAME_DONE) {
		if (frame.flags & CQL_FLAG_COMPRESSED && !cql_decompress(frame.body, 1 << 20, &raw))
			continue;
		if (frame.flags & CQL_FLAG_COMPRESSED)
			frame.body = buf_slice(&raw);
		frame.flags &= (uint8_t)~CQL_FLAG_COMPRESSED;
		if (!cql_frame_skip_notes(&frame))
			continue;
		assert(cql_frame_told(&frame, "").len <= frame.payload.len);
		if (frame.opcode == CQL_ERROR && cql_read_error(frame.body, &error))
			assert(error.message.len <= frame.body.len);
		if (frame.opcode == CQL_SUPPORTED)
			(void)!cql_read_supported(frame.body, on_supported, &frame.body.len);
		if (frame.opcode == CQL_EVENT && cql_read_event(frame.body, &event))
			assert(event.kind <= CQL_OTHER_EVENT);
		if (frame.opcode == CQL_AUTHENTICATE && cql_read_authenticate(frame.body, &class))
			assert(class.len <= frame.body.len);
		if (frame.opcode == CQL_RESULT) {
			check_result(frame.body, false);
			check_result(frame.body, true);
		}
	}
	return 0;
}
