#include "store/recount.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/log.h"
#include "model/time_text.h"
#include "store/shares.h"

#define COUNTS_MAX     8 /* that are disturbed */
#define JOURNAL_PAGE   1024
#define CLAIM_WRITE_US US_PER_S /* for the claim to be stored, and for clocks that differ */
#define CLAIM_RENEW_US (10 * US_PER_S)
#define REST_FACTOR    2 /* the slot stays taken so many times as long as the count took */

struct slice recount_owner(const struct recount *r)
{
	return SLICE_OF(r->owner, r->owner_len);
}

static int64_t mono_us(const struct recount *r)
{
	return clock_mono_us(r->store->options.clock);
}

static void go_to(struct recount *r, enum recount_phase phase, int64_t wait_us)
{
	r->phase = phase;
	r->counting = false;
	r->due_us = mono_us(r) + wait_us;
}

/* ---- sums ---- */

static bool sum_eq(const struct recount_sum *a, const struct recount_sum *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

static void sum_add(struct recount_sum *sum, struct share share, int sign)
{
	sum->pins[share.status] += (uint64_t)sign * share.is_pin;
	sum->bytes[share.status] += (uint64_t)sign * share.bytes;
}

static struct recount_sum sum_less(struct recount_sum sum, const struct recount_sum *less)
{
	for (unsigned s = 0; s < STATUS_COUNT; s++) {
		sum.pins[s] -= less->pins[s];
		sum.bytes[s] -= less->bytes[s];
	}
	return sum;
}

struct stored_totals {
	struct recount_sum all, aside;
};

static bool add_total(void *ctx, const void *row)
{
	const struct owner_total *total = row;
	struct stored_totals *stored = ctx;
	const unsigned status = total_status(total);

	stored->all.pins[status] += (uint64_t)total->pins;
	stored->all.bytes[status] += (uint64_t)total->bytes;
	if (total->status >= TOTAL_ASIDE) {
		stored->aside.pins[status] += (uint64_t)total->pins;
		stored->aside.bytes[status] += (uint64_t)total->bytes;
	}
	return true;
}

static bool read_totals(const struct recount *r, struct stored_totals *out, struct err *err)
{
	const struct owner_total key = { .owner = recount_owner(r) };
	const struct store_query query = { .table = TABLE_OWNER_TOTALS,
					   .equal = &key,
					   .n_equal = 1 };

	*out = (struct stored_totals){ 0 };
	return store_read(r->store, &query, add_total, out, err);
}

/* The rows that have to stand still during a count. */
static bool read_still_totals(const struct recount *r, struct recount_sum *out, struct err *err)
{
	struct stored_totals stored;

	if (!read_totals(r, &stored, err))
		return false;
	*out = r->phase == RECOUNT_CLAIMED ? sum_less(stored.all, &stored.aside) : stored.all;
	return true;
}

/* ---- the claim ---- */

static struct recount_claim own_claim(const struct recount *r)
{
	struct recount_claim claim = r->claim;

	claim.owner = recount_owner(r);
	return claim;
}

static bool mark(const struct recount *r, struct err *err)
{
	const struct slice owner = recount_owner(r);

	return recount_mark(r->store, &owner, 1, err);
}

/* If somebody has taken the claim for a stale one, the recount is over. */
static bool renew(struct recount *r, bool ending, struct err *err)
{
	const struct recount_claim was = own_claim(r);
	struct recount_claim is = was;
	bool held;

	is.beat++;
	is.ending = ending;
	r->renewed_us = mono_us(r);
	if (!claim_swap(r->store, &was, &is, &held, err))
		return false;
	r->claim = is;
	if (!held)
		r->phase = RECOUNT_DONE;
	return true;
}

static bool renewal_is_due(const struct recount *r)
{
	return mono_us(r) - r->renewed_us >= CLAIM_RENEW_US;
}

/* Every change with a version from `from` on will have seen the claim. */
static bool claim(struct recount *r, struct err *err)
{
	struct stored_totals stored;
	struct recount_claim fresh;
	int64_t now, from;
	bool taken;

	if (!read_totals(r, &stored, err))
		return false;
	now = clock_wall_us(r->store->options.clock);
	from = ((now + CLAIMS_CACHE_US + CLAIM_WRITE_US) / CLAIM_FROM_UNIT + 1) * CLAIM_FROM_UNIT;
	r->aside = stored.aside;
	r->claim = (struct recount_claim){ .slot = claim_slot(r->store, recount_owner(r)),
					   .from = (uint64_t)from };
	r->renewed_us = mono_us(r);
	fresh = own_claim(r);
	if (!claim_swap(r->store, NULL, &fresh, &taken, err))
		return false;
	if (!taken) { /* a server comes back to it when the slot is free */
		r->phase = RECOUNT_DONE;
		r->gave_up = true;
		return mark(r, err);
	}
	go_to(r, RECOUNT_CLAIMED, from - now + TOTALS_WRITE_US);
	r->counted_from_us = r->due_us;
	r->disturbed = 0;
	return !r->repair || recount_unmark(r->store, recount_owner(r), err);
}

static bool end_claim(struct recount *r, struct err *err)
{
	const int64_t took_us = mono_us(r) - r->counted_from_us;
	const int64_t rest_us = r->repair && took_us > 0 ? REST_FACTOR * took_us : 0;

	if ((r->again && !mark(r, err)) || !renew(r, true, err))
		return false;
	if (r->phase == RECOUNT_DONE)
		return true;
	r->free_at_us = mono_us(r) + CLAIMS_CACHE_US + TOTALS_WRITE_US + rest_us;
	go_to(r, RECOUNT_FREE_SLOT, CLAIMS_CACHE_US + TOTALS_WRITE_US);
	return true;
}

static bool free_slot(struct recount *r, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct recount_claim ended = own_claim(r);
	const int64_t left_us = r->free_at_us - mono_us(r);
	bool freed;

	if (left_us > 0) {
		go_to(r, RECOUNT_FREE_SLOT, left_us < CLAIM_RENEW_US ? left_us : CLAIM_RENEW_US);
		return renew(r, true, err);
	}
	r->phase = RECOUNT_DONE;
	return store_trim_shard(r->store, journal_stream(&ended, mem), 0, TIME_TEXT_END, err) &&
	       claim_swap(r->store, &ended, NULL, &freed, err);
}

/* ---- counting ---- */

struct counted_pin {
	struct ulid id;
	struct share share;
};

struct page {
	struct recount *recount;
	struct counted_pin *pins; /* the newest first */
	size_t n;
};

static bool add_pin(void *ctx, const void *row)
{
	const struct owner_pin *pin = row;
	struct page *page = ctx;
	struct recount *r = page->recount;

	sum_add(&r->rows, share_of(pin), 1);
	r->last.period = pin->period;
	r->last.shard = pin->shard;
	r->last.request_id = pin->request_id;
	page->pins[page->n++] =
		(struct counted_pin){ .id = pin->request_id, .share = share_of(pin) };
	return true;
}

static int newest_first(const void *id, const void *pin)
{
	return ulid_cmp(&((const struct counted_pin *)pin)->id, id);
}

struct id_range { /* NULL: no bound */
	const struct ulid *least, *below;
};

static bool is_within(struct id_range range, const struct ulid *id)
{
	if (range.least && ulid_cmp(id, range.least) < 0)
		return false;
	return !range.below || ulid_cmp(id, range.below) < 0;
}

/* Counts a pin that has changed since the claim as it was before. */
static bool undo_change(const struct page *page, const struct event_row *record, struct err *err)
{
	const struct counted_pin *now =
		bsearch(&record->id, page->pins, page->n, sizeof(*page->pins), newest_first);
	struct share before;

	if (!journal_share(record, &before))
		return err_set(err, ERR_CORRUPT, "a record of the recount's journal is malformed");
	if (now)
		sum_add(&page->recount->rows, now->share, -1);
	sum_add(&page->recount->rows, before, 1);
	return true;
}

/* A record precedes its row, so the journal now has every change that the page shows. */
static bool undo_changes(const struct page *page, struct id_range range, struct arena *mem,
			 struct err *err)
{
	struct event_query query = {
		.stream = journal_stream(&page->recount->claim, mem),
		.from_us = range.least ? journal_time(range.least) : 0,
		.until_us = range.below ? journal_time(range.below) : TIME_TEXT_END - 1,
		.limit = JOURNAL_PAGE,
	};
	const struct event_row **records;

	for (size_t n = JOURNAL_PAGE; n == JOURNAL_PAGE;) {
		if (!store_events(page->recount->store, &query, mem, &records, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			query.after = records[i];
			if (is_within(range, &records[i]->id) &&
			    !undo_change(page, records[i], err))
				return false;
		}
	}
	return true;
}

/* The next page of the count that is under way, or the first of a new one. */
static bool count_page(struct recount *r, size_t limit, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct owner_pin key = r->last;
	struct store_query query = {
		.table = TABLE_OWNER_PINS,
		.equal = &key,
		.n_equal = 1,
		.limit = limit,
		.sweeps = true,
	};
	struct page page = { .recount = r,
			     .pins = arena_new_array(mem, struct counted_pin, limit) };
	struct id_range range = { 0 };

	key.owner = recount_owner(r);
	if (r->counting) {
		query.after = &key;
		query.n_after = table_schema(TABLE_OWNER_PINS)->n_key;
		range.below = &key.request_id;
	} else {
		r->rows = (struct recount_sum){ 0 };
		if (!read_still_totals(r, &r->totals, err))
			return false;
	}
	if (!store_read(r->store, &query, add_pin, &page, err))
		return false;
	r->counting = page.n == limit;
	if (r->counting)
		range.least = &r->last.request_id;
	return r->phase != RECOUNT_CLAIMED || undo_changes(&page, range, mem, err);
}

static bool close_gap(const struct recount *r, size_t *wrong, struct err *err)
{
	struct owner_total rows[STATUS_COUNT];
	struct store_write writes[STATUS_COUNT];
	size_t n = 0;

	for (unsigned s = 0; s < STATUS_COUNT; s++) {
		if (r->gap.pins[s] == 0 && r->gap.bytes[s] == 0)
			continue;
		rows[n] = (struct owner_total){ .owner = recount_owner(r),
						.writer = (uint16_t)r->store->options.instance,
						.status = (uint8_t)s,
						.pins = (int64_t)r->gap.pins[s],
						.bytes = (int64_t)r->gap.bytes[s] };
		writes[n] = (struct store_write){ .table = TABLE_OWNER_TOTALS,
						  .kind = WRITE_ADD,
						  .row = &rows[n] };
		n++;
	}
	if (r->repair && !r->store->ops->write(r->store->backend, writes, n, err))
		return false;
	if (r->repair && !store_serial(r->store))
		log_info("corrected the stored pin and byte counts of owner %.*s",
			 SLICE_FMT(recount_owner(r)));
	*wrong = n;
	return true;
}

/* A correction is checked by another recount, for which the mark is set before anything can fail. */
static bool end_claimed_count(struct recount *r, size_t *wrong, struct err *err)
{
	const struct recount_sum none = { 0 };

	r->gap = sum_less(sum_less(r->rows, &r->totals), &r->aside);
	go_to(r, RECOUNT_END_CLAIM, 0);
	if (sum_eq(&r->gap, &none))
		return true;
	if (!mark(r, err) || !renew(r, false, err))
		return false;
	return r->phase == RECOUNT_DONE || close_gap(r, wrong, err);
}

static bool end_count(struct recount *r, size_t *wrong, struct err *err)
{
	const struct recount_sum gap = sum_less(r->rows, &r->totals);

	if (r->phase == RECOUNT_CLAIMED)
		return end_claimed_count(r, wrong, err);
	if (r->phase == RECOUNT_SECOND) {
		r->phase = RECOUNT_DONE;
		if (sum_eq(&gap, &r->gap)) /* somebody else may close it too */
			return (!r->repair || mark(r, err)) && close_gap(r, wrong, err);
		r->gave_up = !sum_eq(&r->rows, &r->totals);
		return true;
	}
	r->gap = gap;
	if (sum_eq(&r->rows, &r->totals))
		r->phase = RECOUNT_DONE;
	else
		go_to(r, RECOUNT_SECOND, store_serial(r->store) ? 0 : r->store->options.write_us);
	return true;
}

static bool may_claim(const struct recount *r)
{
	return !store_serial(r->store) && !r->store->options.looks;
}

/* Under a claim, the totals are moved by a slow writer or one whose clock is behind. */
static void give_up_count(struct recount *r)
{
	const bool tries_again = ++r->disturbed < COUNTS_MAX;

	if (r->phase == RECOUNT_CLAIMED) {
		r->again = r->gave_up = !tries_again;
		go_to(r, tries_again ? RECOUNT_CLAIMED : RECOUNT_END_CLAIM, TOTALS_WRITE_US);
	} else if (may_claim(r)) {
		go_to(r, RECOUNT_CLAIM, 0);
	} else {
		r->gave_up = !tries_again;
		go_to(r, tries_again ? r->phase : RECOUNT_DONE, 0);
	}
}

static bool count(struct recount *r, size_t limit, size_t *wrong, struct err *err)
{
	struct recount_sum now;

	if (!count_page(r, limit, err) || !read_still_totals(r, &now, err))
		return false;
	if (sum_eq(&now, &r->totals))
		return r->counting || end_count(r, wrong, err);
	give_up_count(r);
	return true;
}

/* ---- steps ---- */

bool recount_begin(struct store *store, struct slice owner, enum recount_phase phase, bool repair,
		   struct recount *out, struct err *err)
{
	if (owner.len == 0 || owner.len > sizeof(out->owner))
		return err_set(err, ERR_CORRUPT, "an owner name of %zu bytes is too long",
			       owner.len);
	*out = (struct recount){ .store = store, .repair = repair, .owner_len = owner.len };
	memcpy(out->owner, owner.ptr, owner.len);
	go_to(out, phase, 0);
	return true;
}

bool recount_adopt(struct store *store, const struct recount_claim *claim, struct recount *out,
		   struct err *err)
{
	if (!recount_begin(store, claim->owner, RECOUNT_END_CLAIM, true, out, err))
		return false;
	out->claim = *claim;
	out->counted_from_us = out->due_us;
	out->again = true;
	return true;
}

static bool take_step(struct recount *r, size_t limit, size_t *wrong, struct err *err)
{
	if (r->phase == RECOUNT_CLAIMED && renewal_is_due(r) && !renew(r, false, err))
		return false;
	switch (r->phase) {
	case RECOUNT_FIRST:
	case RECOUNT_SECOND:
	case RECOUNT_CLAIMED:
		return count(r, limit, wrong, err);
	case RECOUNT_CLAIM:
		return claim(r, err);
	case RECOUNT_END_CLAIM:
		return end_claim(r, err);
	case RECOUNT_FREE_SLOT:
		return free_slot(r, err);
	case RECOUNT_DONE:
		break;
	}
	return true;
}

bool recount_step(struct recount *r, size_t limit, size_t *wrong, struct err *err)
{
	const bool was_counting = r->phase == RECOUNT_CLAIMED || r->phase == RECOUNT_CLAIM;

	assert(r->phase != RECOUNT_DONE && limit > 0);
	*wrong = 0;
	r->due_us = mono_us(r);
	if (take_step(r, limit, wrong, err))
		return true;
	/* A claim that cannot be ended either becomes stale. */
	if (was_counting && (r->phase == RECOUNT_CLAIMED || r->phase == RECOUNT_END_CLAIM)) {
		r->again = true;
		go_to(r, RECOUNT_END_CLAIM, TOTALS_WRITE_US);
	} else {
		r->phase = RECOUNT_DONE;
	}
	return err_wrap(err, "count the pins of %.*s", SLICE_FMT(recount_owner(r)));
}

/* ---- several at once ---- */

void recounts_add(struct recounts *all, const struct recount *r)
{
	assert(all->n < RECOUNTS_MAX);
	all->at[all->n] = xmalloc(sizeof(*r));
	*all->at[all->n++] = *r;
}

void recounts_clear(struct recounts *all)
{
	while (all->n > 0)
		xfree(all->at[--all->n]);
}

static size_t first_due(const struct recounts *all)
{
	size_t first = 0;

	for (size_t i = 1; i < all->n; i++)
		if (all->at[i]->due_us < all->at[first]->due_us)
			first = i;
	return first;
}

int64_t recounts_due(const struct recounts *all)
{
	return all->n > 0 ? all->at[first_due(all)]->due_us : INT64_MAX;
}

bool recounts_step(struct recounts *all, size_t limit, struct totals_step *out, struct err *err)
{
	const size_t i = first_due(all);
	struct recount *r = all->at[i];
	bool ok;

	assert(all->n > 0);
	ok = recount_step(r, limit, &out->wrong, err);
	out->unchecked = r->phase == RECOUNT_DONE && r->gave_up;
	if (out->wrong > 0)
		snprintf(out->owner, sizeof(out->owner), "%.*s", SLICE_FMT(recount_owner(r)));
	if (r->phase == RECOUNT_DONE) {
		xfree(r);
		all->at[i] = all->at[--all->n];
	}
	return ok;
}
