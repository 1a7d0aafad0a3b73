#include "store/scylla/among.h"

#include <assert.h>

#include "cql/token.h"
#include "cql/value.h"

static void add_places(struct values *v, struct stripes *stripes, const struct store_query *q)
{
	uint8_t bytes[AMONG_MAX][CQL_PLACE_BYTES];
	struct slice places[AMONG_MAX];

	assert(q->n_among > 0 && q->n_among <= AMONG_MAX);
	for (size_t i = 0; i < q->n_among; i++) {
		cql_place(stripes_token(stripes, q->table, q->among[i]), bytes[i]);
		places[i] = SLICE_OF(bytes[i], sizeof(bytes[i]));
	}
	cql_put_list(&v->bytes, places, q->n_among);
	v->n++;
}

bool among_read(struct reading_source *source, const struct store_reading *what, struct err *err)
{
	const struct statements *s = source->statements;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf text = { 0 };
	struct cql_call call = { .idempotent = true, .page_size = (int32_t)what->query->limit };
	struct reading r = reading(source, what);
	struct cql_rows rows;
	VALUES v = { 0 };

	layout_text_among(what->query->table, s->keyspace, &text);
	add_places(&v, s->stripes, what->query);
	call.values = buf_slice(&v.bytes);
	call.n_values = v.n;
	return cql_prepare(s->db, arena_printf(mem, "%.*s", SLICE_FMT(buf_slice(&text))),
			   &call.statement, err) &&
	       cql_run(s->db, &call, mem, &rows, err) && reading_end(&r, &call, &rows, err);
}
