#include "written_ranges.h"

#include "cql/token.h"
#include "real_nodes.h"
#include "store/event_weeks.h"
#include "store/scylla/raw.h"
#include "store/scylla/store_scylla.h"

#define RANGE_BITS 16

unsigned written_ranges(struct fixture *fx, const char *name)
{
	const char *keyspace = fx->data ? fx->data : REAL_KEYSPACE;
	bool *used = arena_new_array(fx->mem, bool, 1 << RANGE_BITS);
	struct slice prefix = slice_str(name), cells[2];
	const struct slice table = slice_cut(&prefix, '/');
	const bool is_log = prefix.len > 0;
	struct cql_rows rows;
	struct err err;
	unsigned n = 0;

	MUST(raw_run(store_scylla_session(fx->backend), (struct cql_call){ 0 }, NULL, fx->mem,
		     &rows, &err, "SELECT place%s FROM %s.%.*s" LAYOUT_SUFFIX,
		     is_log ? ", stream" : "", keyspace, SLICE_FMT(table)));
	assert_null(rows.paging_state.ptr);
	while (cql_next_row(&rows, cells, 1 + is_log)) {
		const uint64_t range = (uint64_t)cql_token(cells[0]) >> (64 - RANGE_BITS);

		if (is_log && !slice_starts_with(cells[1], (const char *)prefix.ptr))
			continue;
		if (is_log && slice_eq(cells[1], EVENT_WEEKS_INDEX))
			continue;
		n += !used[range];
		used[range] = true;
	}
	return n;
}
