#include "store/recount.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/log.h"

#define COUNTS_MAX   8    /* of totals that change while they are counted */
#define SUSPECTS_MAX 1024 /* owners who wait for their second count */

static struct slice owner_of(const struct recount *r)
{
	return SLICE_OF(r->owner, r->owner_len);
}

static bool sum_eq(const struct recount_sum *a, const struct recount_sum *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

static bool add_total(void *ctx, const void *row)
{
	const struct owner_total *total = row;
	struct recount_sum *sum = ctx;

	sum->pins[total->status] += (uint64_t)total->pins;
	sum->bytes[total->status] += (uint64_t)total->bytes;
	return true;
}

static bool read_totals(const struct recount *r, struct recount_sum *out, struct err *err)
{
	const struct owner_total key = { .owner = owner_of(r) };
	const struct store_query query = { .table = TABLE_OWNER_TOTALS,
					   .equal = &key,
					   .n_equal = 1 };

	*out = (struct recount_sum){ 0 };
	return store_read(r->store, &query, add_total, out, err);
}

struct page {
	struct recount *recount;
	size_t n;
};

static bool add_pin(void *ctx, const void *row)
{
	const struct owner_pin *pin = row;
	struct page *page = ctx;
	struct recount *r = page->recount;

	r->rows.pins[pin->status] += (uint64_t)row_pins(pin);
	r->rows.bytes[pin->status] += pin->size;
	r->last.period = pin->period;
	r->last.shard = pin->shard;
	r->last.request_id = pin->request_id;
	page->n++;
	return true;
}

/* The next one of the count that is under way, or the first of a new one. */
static bool count_page(struct recount *r, size_t limit, struct err *err)
{
	struct owner_pin key = r->last;
	struct store_query query = {
		.table = TABLE_OWNER_PINS, .equal = &key, .n_equal = 1, .limit = limit
	};
	struct page page = { .recount = r };

	key.owner = owner_of(r);
	if (r->counting) {
		query.after = &key;
		query.n_after = table_schema(TABLE_OWNER_PINS)->n_key;
	} else {
		r->rows = (struct recount_sum){ 0 };
		if (!read_totals(r, &r->totals, err))
			return false;
	}
	if (!store_read(r->store, &query, add_pin, &page, err))
		return false;
	r->counting = page.n == limit;
	return true;
}

static bool close_gap(struct recount *r, struct err *err)
{
	struct owner_total rows[STATUS_COUNT];
	struct store_write writes[STATUS_COUNT];
	size_t n = 0;

	for (unsigned s = 0; s < STATUS_COUNT; s++) {
		if (r->gap.pins[s] == 0 && r->gap.bytes[s] == 0)
			continue;
		rows[n] = (struct owner_total){ .owner = owner_of(r),
						.writer = (uint16_t)r->store->options.instance,
						.status = (uint8_t)s,
						.pins = (int64_t)r->gap.pins[s],
						.bytes = (int64_t)r->gap.bytes[s] };
		writes[n] = (struct store_write){ .table = TABLE_OWNER_TOTALS,
						  .kind = WRITE_ADD,
						  .row = &rows[n] };
		n++;
	}
	r->wrong = n;
	return !r->repair || r->store->ops->write(r->store->backend, writes, n, err);
}

static bool end_count(struct recount *r, struct err *err)
{
	struct recount_sum gap;

	for (unsigned s = 0; s < STATUS_COUNT; s++) {
		gap.pins[s] = r->rows.pins[s] - r->totals.pins[s];
		gap.bytes[s] = r->rows.bytes[s] - r->totals.bytes[s];
	}
	if (r->suspects) {
		r->done = true;
		return !sum_eq(&gap, &r->gap) || close_gap(r, err);
	}
	r->done = sum_eq(&r->rows, &r->totals);
	r->suspects = !r->done;
	r->gap = gap;
	return true;
}

bool recount_begin(struct store *store, struct slice owner, bool repair, struct recount *out,
		   struct err *err)
{
	if (owner.len == 0 || owner.len > sizeof(out->owner))
		return err_set(err, ERR_CORRUPT, "an owner name of %zu bytes is too long",
			       owner.len);
	*out = (struct recount){ .store = store, .repair = repair, .owner_len = owner.len };
	memcpy(out->owner, owner.ptr, owner.len);
	return true;
}

bool recount_step(struct recount *r, size_t limit, struct err *err)
{
	struct recount_sum now;

	assert(!r->done && limit > 0);
	if (!count_page(r, limit, err) || !read_totals(r, &now, err)) {
		r->done = true;
		return err_wrap(err, "count the pins of %.*s", SLICE_FMT(owner_of(r)));
	}
	if (sum_eq(&now, &r->totals))
		return r->counting || end_count(r, err);
	r->counting = false;
	r->done = ++r->disturbed == COUNTS_MAX;
	return true;
}

/* ---- a walk ------------------------------------------------------------------------------ */

struct suspect {
	struct recount recount;
	int64_t due_us; /* mono; of the second count */
};

struct totals_walk {
	struct store *store;
	struct recount at; /* the owner that it has come to; before the first without a name */
	bool at_end;
	uint64_t shards;
	struct suspect *suspects[SUSPECTS_MAX]; /* a ring, the oldest first */
	size_t first, n;
};

static void rewind_walk(struct totals_walk *walk)
{
	walk->at = (struct recount){ .done = true };
	walk->at_end = false;
}

static void drop_suspect(struct totals_walk *walk)
{
	xfree(walk->suspects[walk->first]);
	walk->first = (walk->first + 1) % SUSPECTS_MAX;
	walk->n--;
}

struct totals_walk *totals_walk_new(struct store *store)
{
	struct totals_walk *walk = xcalloc(1, sizeof(*walk));

	walk->store = store;
	walk->shards = SHARDS_ALL;
	rewind_walk(walk);
	return walk;
}

void totals_walk_free(struct totals_walk *walk)
{
	while (walk && walk->n > 0)
		drop_suspect(walk);
	xfree(walk);
}

void totals_walk_select(struct totals_walk *walk, uint64_t shards)
{
	while (walk->n > 0)
		drop_suspect(walk);
	rewind_walk(walk);
	walk->shards = shards;
}

static bool is_selected(const struct totals_walk *walk, struct slice owner)
{
	return walk->shards >> siphash24(walk->store->cluster_key, owner) % SHARDS & 1;
}

/* Goes to the first selected owner of the next page; if it has none, to its last, as one that is done. */
static bool next_owner(struct totals_walk *walk, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const size_t page = walk->shards == SHARDS_ALL ? 1 : SHARDS;
	struct owner_row *next;
	size_t n = 0, i = 0;
	bool ok = store_owners(walk->store, owner_of(&walk->at), page, mem, &next, &n, err);

	while (ok && i + 1 < n && !is_selected(walk, next[i].owner))
		i++;
	if (ok && n > 0) {
		ok = recount_begin(walk->store, next[i].owner, true, &walk->at, err);
		walk->at.done = !ok || !is_selected(walk, next[i].owner);
	}
	/* No second try gets past other failures. */
	walk->at_end = ok ? n == 0 : err->code != ERR_UNAVAILABLE && err->code != ERR_TIMEOUT;
	return ok;
}

static bool step_first_count(struct totals_walk *walk, size_t limit, struct err *err)
{
	const struct store_options *options = &walk->store->options;
	struct suspect *s;

	if (walk->at.done && !next_owner(walk, err))
		return false;
	if (walk->at_end || walk->at.done)
		return true;
	if (!recount_step(&walk->at, limit, err))
		return false;
	if (!walk->at.suspects)
		return true;
	s = xmalloc(sizeof(*s));
	*s = (struct suspect){ walk->at, clock_mono_us(options->clock) + options->write_us };
	walk->suspects[(walk->first + walk->n++) % SUSPECTS_MAX] = s;
	walk->at.done = true;
	return true;
}

static bool step_second_count(struct totals_walk *walk, size_t limit, size_t *mended,
			      struct err *err)
{
	struct recount *r = &walk->suspects[walk->first]->recount;
	bool ok = recount_step(r, limit, err);

	*mended = ok ? r->wrong : 0;
	if (*mended > 0)
		log_info("corrected the stored pin and byte counts of owner %.*s",
			 SLICE_FMT(owner_of(r)));
	if (r->done)
		drop_suspect(walk);
	return ok;
}

bool totals_walk_step(struct totals_walk *walk, size_t limit, struct totals_step *out,
		      struct err *err)
{
	int64_t now = clock_mono_us(walk->store->options.clock);
	int64_t due = walk->n > 0 ? walk->suspects[walk->first]->due_us : INT64_MAX;
	bool ok = true;

	*out = (struct totals_step){ 0 };
	if (store_serial(walk->store))
		return true;
	if (now >= due)
		ok = step_second_count(walk, limit, &out->mended, err);
	else if (walk->at_end || walk->n == SUSPECTS_MAX)
		out->wait_us = due - now;
	else
		ok = step_first_count(walk, limit, err);
	out->more = !walk->at_end || walk->n > 0;
	if (!out->more)
		rewind_walk(walk);
	return ok || err_wrap(err, "cannot recount owner totals");
}
