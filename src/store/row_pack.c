#include "store/row_pack.h"

#include <assert.h>

#include "base/leb128.h"

#define END UINT8_MAX /* in place of a column's index */

/* Of the members that hold no pointer; 0 for the others. */
static const uint8_t widths[COLUMN_MAP + 1] = {
	[COLUMN_BOOL] = 1, [COLUMN_U8] = 1,    [COLUMN_U16] = 2,
	[COLUMN_U32] = 4,  [COLUMN_U64] = 8,   [COLUMN_I32] = 4,
	[COLUMN_I64] = 8,  [COLUMN_I128] = 16, [COLUMN_ULID] = sizeof(struct ulid),
};

static size_t length_of(enum column_kind kind, const void *member)
{
	if (kind == COLUMN_LIST)
		return ((const struct slice_list *)member)->n;
	if (kind == COLUMN_MAP)
		return ((const struct pair_list *)member)->n;
	return ((const struct slice *)member)->len;
}

bool column_is_zero(const struct column *column, const void *row)
{
	static const uint8_t zeros[16];
	const void *member = (const uint8_t *)row + column->offset;
	const enum column_kind kind = column->kind;

	return widths[kind] > 0 ? memcmp(member, zeros, widths[kind]) == 0
				: length_of(kind, member) == 0;
}

static void put_length(size_t n, struct buf *out)
{
	leb128_put(buf_reserve(out, leb128_len(n)), n);
	out->len += leb128_len(n);
}

static void put_text(struct slice text, struct buf *out)
{
	put_length(text.len, out);
	buf_add_slice(out, text);
	buf_add_byte(out, 0);
}

static void put_member(enum column_kind kind, const void *member, struct buf *out)
{
	const struct slice_list *list = member;
	const struct pair_list *map = member;

	if (widths[kind] > 0) {
		buf_add(out, member, widths[kind]);
	} else if (kind == COLUMN_LIST) {
		put_length(list->n, out);
		for (size_t i = 0; i < list->n; i++)
			put_text(list->at[i], out);
	} else if (kind == COLUMN_MAP) {
		put_length(map->n, out);
		for (size_t i = 0; i < map->n; i++) {
			put_text(map->at[i].key, out);
			put_text(map->at[i].value, out);
		}
	} else {
		put_text(*(const struct slice *)member, out);
	}
}

void row_pack(enum table table, const void *row, struct buf *out)
{
	const struct table_schema *schema = table_schema(table);

	assert(schema->n_columns < END);
	for (unsigned i = 0; i < schema->n_columns; i++) {
		const struct column *column = &schema->columns[i];
		const void *member = (const uint8_t *)row + column->offset;

		if (column_is_zero(column, row))
			continue;
		buf_add_byte(out, (uint8_t)i);
		put_member(column->kind, member, out);
	}
	buf_add_byte(out, END);
}

static const uint8_t *take(struct slice *packed, size_t n)
{
	assert(n <= packed->len);
	*packed = SLICE_OF(packed->ptr + n, packed->len - n);
	return packed->ptr - n;
}

static size_t take_length(struct slice *packed)
{
	uint64_t n = 0;
	const size_t bytes = leb128_take(packed, LEB128_MAX, &n);

	assert(bytes > 0);
	return n;
}

static struct slice take_text(struct slice *packed)
{
	const size_t len = take_length(packed);

	return SLICE_OF(take(packed, len + 1), len);
}

static void take_member(enum column_kind kind, struct slice *packed, struct arena *mem,
			void *member)
{
	struct slice_list *list = member;
	struct pair_list *map = member;

	if (widths[kind] > 0) {
		memcpy(member, take(packed, widths[kind]), widths[kind]);
	} else if (kind == COLUMN_LIST) {
		list->n = take_length(packed);
		list->at = arena_new_array(mem, struct slice, list->n);
		for (size_t i = 0; i < list->n; i++)
			list->at[i] = take_text(packed);
	} else if (kind == COLUMN_MAP) {
		map->n = take_length(packed);
		map->at = arena_new_array(mem, struct pair, map->n);
		for (size_t i = 0; i < map->n; i++) {
			map->at[i].key = take_text(packed);
			map->at[i].value = take_text(packed);
		}
	} else {
		*(struct slice *)member = take_text(packed);
	}
}

void row_unpack(enum table table, struct slice *packed, struct arena *mem, void *row)
{
	const struct table_schema *schema = table_schema(table);
	uint8_t next = *take(packed, 1);

	for (unsigned i = 0; i < schema->n_columns; i++) {
		const enum column_kind kind = schema->columns[i].kind;
		void *member = (uint8_t *)row + schema->columns[i].offset;

		if (i == next) {
			take_member(kind, packed, mem, member);
			next = *take(packed, 1);
		} else if (kind == COLUMN_BYTES || kind == COLUMN_TEXT) {
			*(struct slice *)member = SLICE_LIT("");
		}
	}
	assert(next == END);
}
