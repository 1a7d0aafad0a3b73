#include "store/scylla/statements.h"

#include <assert.h>

#include "cql/token.h"
#include "store/row_pack.h"

void values_add_column(struct values *v, const struct column *column, const void *row)
{
	layout_put(column, row, &v->bytes);
	v->n++;
}

void values_add_number(struct values *v, int64_t number)
{
	cql_put_bigint(&v->bytes, number);
	v->n++;
}

void values_add_place(struct values *v, int64_t token)
{
	uint8_t place[CQL_PLACE_BYTES];

	cql_place(token, place);
	cql_put_bytes(&v->bytes, SLICE_OF(place, sizeof(place)));
	v->n++;
}

/* Place and all key columns of a row. */
void values_add_key(struct values *v, struct stripes *stripes, enum table table, const void *row)
{
	const struct table_schema *schema = table_schema(table);

	values_add_place(v, stripes_token(stripes, table, row));
	for (unsigned i = 0; i < schema->n_key; i++)
		values_add_column(v, &schema->columns[i], row);
}

void values_add_group(struct values *v, enum table table, uint8_t group, const void *row)
{
	const struct table_schema *schema = table_schema(table);

	for (unsigned i = schema->n_key; i < schema->n_columns; i++)
		if (group == 0 || schema->columns[i].group == group)
			values_add_column(v, &schema->columns[i], row);
}

void values_add_sparse(struct values *v, enum table table, const void *row)
{
	const struct table_schema *schema = table_schema(table);

	for (unsigned i = schema->n_key; i < schema->n_columns; i++) {
		if (column_is_zero(&schema->columns[i], row))
			cql_put_unset(&v->bytes);
		else
			layout_put(&schema->columns[i], row, &v->bytes);
		v->n++;
	}
}

static size_t place_of(const struct layout_statement *s)
{
	size_t i = ((s->verb * TABLE_COUNT + s->table) * GROUPS + s->group) * EQUALS + s->n_equal;

	i = i * FLAGS + 4 * s->dated + 2 * s->until + s->after;
	assert(s->group < GROUPS && s->n_equal < EQUALS && i < STATEMENTS);
	return i;
}

bool statement_at(size_t i, struct layout_statement *out)
{
	size_t table = i / FLAGS / EQUALS / GROUPS;

	assert(i < STATEMENTS);
	*out = (struct layout_statement){
		.verb = (enum layout_verb)(table / TABLE_COUNT),
		.table = (enum table)(table % TABLE_COUNT),
		.group = i / FLAGS / EQUALS % GROUPS,
		.n_equal = i / FLAGS % EQUALS,
		.after = i % 2,
		.until = i / 2 % 2,
		.dated = i / 4 % 2,
	};
	return layout_has(out);
}

bool statement_of(struct statements *s, const struct layout_statement *what,
		  struct cql_statement **out, struct err *err)
{
	__attribute__((cleanup(buf_free_at_scope_end))) struct buf text = { 0 };
	size_t i = place_of(what);

	*out = s->prepared[i];
	if (*out && !cql_statement_is_outdated(*out))
		return true;
	layout_text(what, s->keyspace, &text);
	buf_add_byte(&text, 0);
	if (!cql_prepare(s->db, (const char *)text.ptr, out, err))
		return false;
	s->prepared[i] = *out;
	return true;
}

bool statement_run(struct statements *s, const struct layout_statement *what,
		   const struct values *v, struct cql_call call, struct arena *mem,
		   struct cql_rows *rows, struct err *err)
{
	if (!statement_of(s, what, &call.statement, err))
		return false;
	call.values = buf_slice(&v->bytes);
	call.n_values = v->n;
	return cql_run(s->db, &call, mem, rows, err);
}
