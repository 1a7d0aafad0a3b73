#include "role/api/psa/psa_count.h"

#include <openssl/sha.h>

#include "base/alloc.h"
#include "role/api/call.h"

#define CACHE_SLOTS  256
#define CACHE_MIN    1000 /* smaller counts are cheap to repeat */
#define CACHE_US     (60 * US_PER_S)
#define COUNT_ROWS   1000 /* read at a time */
#define COUNT_MAX_US (10 * US_PER_S)
/* Counting past the limit lets the following pages reuse the result for as many rows again. */
#define COUNT_AHEAD ((size_t)2 * PSA_COUNT_EXACT)

struct tally {
	size_t rows;
	bool complete; /* else `rows` is a lower bound */
	bool slow;     /* a long search that ended before COUNT_AHEAD rows */
};

struct cached_count {
	uint8_t listing[SHA256_DIGEST_LENGTH]; /* owner and filter, without `before` */
	int64_t before;                        /* the `before` of the following page */
	int64_t expires_at;                    /* mono */
	struct tally rest;                     /* rows from there on */
};

struct psa_counts {
	pthread_mutex_t lock;
	struct cached_count slots[CACHE_SLOTS];
};

struct psa_counts *psa_counts_new(void)
{
	struct psa_counts *counts = xcalloc(1, sizeof(*counts));

	pthread_mutex_init(&counts->lock, NULL);
	return counts;
}

void psa_counts_free(struct psa_counts *counts)
{
	if (!counts)
		return;
	pthread_mutex_destroy(&counts->lock);
	xfree(counts);
}

bool psa_may_search(struct call *c, int64_t until, bool *alone)
{
	if (!*alone && clock_mono_us(c->api->options.clock) >= until) {
		*alone = search_slot_take(&c->api->searches, c->owner);
		return *alone;
	}
	return call_wanted(c);
}

static bool has_totals(const struct pin_filter *f)
{
	return f->n_cids == 0 && !f->name.ptr && f->before == 0 && f->after == 0 && f->meta.n == 0;
}

static bool read_totals(struct call *c, unsigned statuses, struct tally *out, struct err *err)
{
	struct owner_usage usage;

	if (!store_usage(c->api->options.store, c->owner, &usage, err))
		return false;
	*out = (struct tally){ .complete = true };
	for (unsigned s = 0; s < STATUS_COUNT; s++)
		if (statuses == 0 || statuses & 1U << s)
			out->rows += usage.pins[s];
	return true;
}

/* Counts `page` and the rows after it, as far as the limits on rows and time allow. */
static bool count_rows(struct call *c, const struct query *q, const struct pin_page *page,
		       struct tally *out, struct err *err)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf cursor = { 0 };
	int64_t began = clock_mono_us(o->clock);
	bool alone = false, ok = true;

	*out = (struct tally){ .rows = page->n };
	buf_add_slice(&cursor, page->next);
	do {
		struct pin_page next;

		arena_reset(mem);
		ok = store_list(o->store, c->owner, &q->filter, buf_slice(&cursor), COUNT_ROWS, mem,
				&next, err);
		if (!ok)
			break;
		out->rows += next.n;
		out->complete = next.next.len == 0;
		cursor.len = 0;
		buf_add_slice(&cursor, next.next);
	} while (!out->complete && out->rows < COUNT_AHEAD &&
		 clock_mono_us(o->clock) - began < COUNT_MAX_US &&
		 psa_may_search(c, began + o->search_us, &alone));
	out->slow = out->rows < COUNT_AHEAD && clock_mono_us(o->clock) - began >= o->search_us;
	if (alone)
		search_slot_release(&c->api->searches, c->owner);
	return ok;
}

static void name_listing(const struct call *c, uint8_t out[SHA256_DIGEST_LENGTH])
{
	CLEANUP(buf_free) struct buf text = { 0 };
	struct slice rest = c->req->query;

	buf_add_slice(&text, c->owner);
	while (rest.len > 0) {
		struct slice parameter = slice_cut(&rest, '&');

		if (slice_starts_with(parameter, "before=") ||
		    slice_starts_with(parameter, "limit="))
			continue;
		buf_add_byte(&text, ' ');
		buf_add_slice(&text, parameter);
	}
	SHA256(text.ptr, text.len, out);
}

/* Some clients keep only the milliseconds of `before`. */
static bool continues(const struct cached_count *entry, int64_t before)
{
	return before == entry->before || before == entry->before - entry->before % US_PER_MS;
}

/* A lower bound stands in for a count while it is over the limit.  One from a slow search does so
 * until the pages have passed the rows that it counted, so that no row is counted twice. */
static bool recall(struct call *c, const uint8_t *listing, int64_t before, size_t page_rows,
		   struct tally *out)
{
	struct psa_counts *counts = c->api->psa_counts;
	const struct cached_count *entry = &counts->slots[listing[0] % CACHE_SLOTS];
	bool found;

	pthread_mutex_lock(&counts->lock);
	found = memcmp(entry->listing, listing, sizeof(entry->listing)) == 0 &&
		continues(entry, before) &&
		clock_mono_us(c->api->options.clock) < entry->expires_at &&
		(entry->rest.complete || entry->rest.rows > PSA_COUNT_EXACT ||
		 (entry->rest.slow && entry->rest.rows >= page_rows));
	if (found)
		*out = entry->rest;
	pthread_mutex_unlock(&counts->lock);
	return found;
}

static void remember(struct call *c, const uint8_t *listing, const struct pin_page *page,
		     struct tally all)
{
	struct psa_counts *counts = c->api->psa_counts;
	struct cached_count entry = { .before = page->rows[page->n - 1].created_at,
				      .expires_at = clock_mono_us(c->api->options.clock) + CACHE_US,
				      .rest = { all.rows - page->n, all.complete, all.slow } };

	memcpy(entry.listing, listing, sizeof(entry.listing));
	pthread_mutex_lock(&counts->lock);
	counts->slots[listing[0] % CACHE_SLOTS] = entry;
	pthread_mutex_unlock(&counts->lock);
}

bool psa_count(struct call *c, const struct query *q, const struct pin_page *page, size_t *out,
	       struct err *err)
{
	bool totals = has_totals(&q->filter);
	uint8_t listing[SHA256_DIGEST_LENGTH];
	struct tally tally;

	*out = page->n;
	if (!page->more && !page->cut)
		return true;
	name_listing(c, listing);
	if (totals ? !read_totals(c, q->filter.statuses, &tally, err)
		   : !recall(c, listing, q->filter.before, page->n, &tally) &&
			     !count_rows(c, q, page, &tally, err))
		return false;
	if (page->n > 0 && tally.rows >= page->n &&
	    (tally.slow || tally.rows > page->n + CACHE_MIN))
		remember(c, listing, page, tally);
	*out = tally.rows + !tally.complete;
	if (!totals && *out > PSA_COUNT_EXACT)
		*out = PSA_COUNT_EXACT + 1;
	if (*out <= page->n && (page->more || totals)) /* pins changed, or the totals lag */
		*out = page->n + page->more;
	return true;
}
