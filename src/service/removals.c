#include "service/removals.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "model/time_text.h"
#include "store/event_log.h"
#include "store/filter.h"

#define PAGE       500 /* records of each shard that are read at once */
#define ROUNDS_MAX 20  /* such reads for one page of a listing */
#define LAST_US    (TIME_TEXT_END - 1)

static struct event_row record_end(const struct ended_pin *ended, struct arena *mem)
{
	const struct removal removal = removal_of(ended, mem);

	return removal_encode(&removal, mem);
}

void removals_keep(struct store *store)
{
	store_record_ends(store, record_end);
}

const char *removal_ref_text(struct removal_ref ref, struct arena *mem)
{
	char id[ULID_TEXT_MAX];

	ulid_text(&ref.id, id);
	return arena_printf(mem, "%" PRId64 "-%s", ref.at_us, id);
}

bool removal_ref_parse(struct slice text, struct removal_ref *out)
{
	const struct slice time = slice_cut(&text, '-');
	struct err ignored;

	out->at_us = 0;
	for (size_t i = 0; i < time.len; i++) {
		if (time.ptr[i] < '0' || time.ptr[i] > '9' || out->at_us > LAST_US / 10)
			return false;
		out->at_us = 10 * out->at_us + (time.ptr[i] - '0');
	}
	return time.len > 0 && out->at_us <= LAST_US && ulid_parse(text, &out->id, &ignored);
}

/* ---- listing ---- */

static struct event_row key_of(struct slice stream, uint8_t shard, struct removal_ref ref)
{
	return (struct event_row){ .stream = stream,
				   .shard = shard,
				   .hour = (uint32_t)(ref.at_us / US_PER_H),
				   .at = ref.at_us,
				   .id = ref.id };
}

static int compare_rows(const void *a, const void *b)
{
	const struct event_row *x = *(const struct event_row *const *)a;
	const struct event_row *y = *(const struct event_row *const *)b;

	if (x->at != y->at)
		return x->at < y->at ? -1 : 1;
	return ulid_cmp(&x->id, &y->id);
}

struct merged {
	const struct event_row *at[REMOVAL_SHARDS * PAGE];
	size_t n;
	bool more;
};

/* The next records of all shards, in order.  Beyond the first PAGE, a shard may have others between. */
static bool read_merged(struct store *store, const struct removal_query *q,
			const struct removal_ref *after, struct arena *mem, struct merged *out,
			struct err *err)
{
	const struct slice stream = removal_stream(q->owner, mem);

	out->n = 0;
	for (uint8_t shard = 0; shard < REMOVAL_SHARDS; shard++) {
		const struct event_row key =
			key_of(stream, shard, after ? *after : (struct removal_ref){ 0 });
		const struct event_query query = { .stream = stream,
						   .shard = shard,
						   .from_us = q->since_us,
						   .until_us = LAST_US,
						   .after = after ? &key : NULL,
						   .limit = PAGE };
		const struct event_row **rows;
		size_t n;

		if (q->id && removal_shard(q->id) != shard)
			continue;
		if (!store_events(store, &query, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++)
			out->at[out->n++] = rows[i];
	}
	qsort(out->at, out->n, sizeof(const struct event_row *), compare_rows);
	out->more = out->n >= PAGE;
	out->n = out->more ? PAGE : out->n;
	return true;
}

static bool matches(const struct removal_query *q, const struct removal *r, struct arena *mem)
{
	const struct slice_list cids = { .at = (struct slice *)(uintptr_t)q->filter->cids,
					 .n = q->filter->n_cids };
	const struct row_filter filter = row_filter(q->filter, mem);

	return (cids.n == 0 || slice_list_has(cids, r->pin.cid)) &&
	       row_matches(&filter, &r->pin, mem);
}

/* A damaged record is logged, so that it does not hide the others. */
static void offer(const struct removal_query *q, const struct event_row *row, struct arena *scratch,
		  struct arena *mem, struct removal_page *page)
{
	struct removal r;
	struct err err;

	if (row->at < q->since_us || (q->id && ulid_cmp(q->id, &row->id) != 0))
		return;
	if (!removal_decode(row, scratch, &r, &err))
		log_err(LOG_ERROR, &err, "skipping a removed pin");
	else if (matches(q, &r, scratch))
		page->n += removal_decode(row, mem, &page->at[page->n], &err);
}

bool removals_list(struct store *store, const struct removal_query *q, struct arena *mem,
		   struct removal_page *out, struct err *err)
{
	const struct removal_ref *after = q->after;

	*out = (struct removal_page){ .at = arena_new_array(mem, struct removal, q->limit),
				      .more = true };
	for (unsigned round = 0; out->more && round < ROUNDS_MAX; round++) {
		CLEANUP(arena_free) struct arena *scratch = arena_new();
		struct merged *rows = arena_new_of(scratch, struct merged);

		if (!read_merged(store, q, after, scratch, rows, err))
			return false;
		for (size_t i = 0; i < rows->n; i++) {
			if (out->n == q->limit)
				return true;
			offer(q, rows->at[i], scratch, mem, out);
			out->next = (struct removal_ref){ .at_us = rows->at[i]->at,
							  .id = rows->at[i]->id };
		}
		after = &out->next;
		out->more = rows->more;
	}
	return true;
}

bool removals_find(struct store *store, struct slice owner, struct removal_ref ref,
		   struct arena *mem, struct removal **out, struct err *err)
{
	const struct event_row key =
		key_of(removal_stream(owner, mem), removal_shard(&ref.id), ref);
	const void *row;

	*out = NULL;
	if (!store_row(store, TABLE_EVENT_LOG, &key, mem, &row, err))
		return false;
	if (!row)
		return true;
	*out = arena_new_of(mem, struct removal);
	return removal_decode(row, mem, *out, err);
}

/* ---- trimming ---- */

struct hour {
	int64_t from_us;
	size_t records;
};

struct hours {
	struct hour *at; /* oldest first */
	size_t n, cap;
	struct arena *mem;
};

static void count_record(struct hours *hours, int64_t at_us)
{
	const int64_t from_us = at_us - at_us % US_PER_H;

	if (hours->n == 0 || hours->at[hours->n - 1].from_us != from_us) {
		hours->at = arena_grow(hours->mem, hours->at, hours->n, &hours->cap,
				       sizeof(*hours->at));
		hours->at[hours->n++] = (struct hour){ .from_us = from_us };
	}
	hours->at[hours->n - 1].records++;
}

/* An hour is counted only up to `most` records, which is all that the trim needs to know. */
static bool count_hours(struct store *store, struct slice stream, uint8_t shard, size_t most,
			struct hours *hours, struct err *err)
{
	struct event_query query = {
		.stream = stream, .shard = shard, .until_us = LAST_US, .limit = PAGE
	};
	struct event_row last;

	for (size_t n = PAGE; n == PAGE;) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct event_row **rows;

		if (!store_events(store, &query, mem, &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			count_record(hours, rows[i]->at);
			last = key_of(stream, shard,
				      (struct removal_ref){ .at_us = rows[i]->at,
							    .id = rows[i]->id });
		}
		query.after = &last;
		if (n > 0 && hours->at[hours->n - 1].records >= most) {
			query.after = NULL;
			query.from_us = hours->at[hours->n - 1].from_us + US_PER_H;
		}
	}
	return true;
}

/* The hour that reaches the bound stays whole, so one large removal can be undone in full. */
static int64_t first_kept(const struct hours *hours, int64_t before_us, size_t most)
{
	size_t newer = 0;

	for (size_t i = hours->n; i-- > 0 && hours->at[i].from_us > before_us;) {
		newer += hours->at[i].records;
		if (newer >= most)
			return hours->at[i].from_us;
	}
	return before_us;
}

bool removals_trim(struct store *store, struct slice owner, int64_t before_us, size_t most,
		   struct err *err)
{
	for (uint8_t shard = 0; shard < REMOVAL_SHARDS; shard++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const struct slice stream = removal_stream(owner, mem);
		struct hours hours = { .mem = mem };
		int64_t keep_us;

		if (!count_hours(store, stream, shard, most / REMOVAL_SHARDS, &hours, err))
			return false;
		keep_us = first_kept(&hours, before_us, most / REMOVAL_SHARDS);
		if (hours.n > 0 && hours.at[0].from_us + US_PER_H <= keep_us &&
		    !store_trim_shard(store, stream, shard, keep_us, err))
			return false;
	}
	return true;
}

bool removals_drop(struct store *store, struct slice owner, bool *found, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct removal_query any = { .owner = owner,
					   .filter = &(struct pin_filter){ 0 },
					   .limit = 1 };
	struct removal_page page;

	if (!removals_list(store, &any, mem, &page, err))
		return false;
	*found = page.n > 0;
	return removals_trim(store, owner, LAST_US, SIZE_MAX, err);
}
