/* sample.c -- reads a daily sample of the files, because a listing does not show damage that keeps the size. */
#include <math.h>
#include <stdlib.h>

#include "base/backoff.h"
#include "role/offsite/internal.h"
#include "service/deny.h"

#define PAUSE_US     US_PER_S /* after each page of records */
#define SAMPLE_BYTES 0x1p30   /* that one round reads on average */
#define SAMPLE_CIDS  200.0    /* likewise, in a bucket, where each request has a price */

struct sample {
	double cids, parts; /* the probability for a CID, and then for each of its parts */
};

static struct sample sample_of(const struct keeper *k, struct offsite_totals totals)
{
	const bool is_free = slice_starts_with(slice_str(k->options.place.url), "file:");
	const double cids = is_free ? 1 : fmin(1, SAMPLE_CIDS / (double)(totals.cids + 1));

	return (struct sample){ .cids = cids,
				.parts = SAMPLE_BYTES / (cids * (double)totals.bytes + 1) };
}

/* Orders a closer check if the files are damaged.  A failed request says nothing about them. */
static bool read_cid(struct keeper *k, const struct cid *cid, const json_t *body, double share,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct offsite_record record = offsite_record_decode(body, mem);
	struct archive_survey found;
	struct index_entries index;
	const struct deny *denied;
	size_t n_indexed = 0;

	if (record.files != FILES_WHOLE)
		return true;
	if (!deny_find(k->options.docs.store, cid, mem, &denied, err))
		return false;
	if (!archive_survey(keeper_archive(k), cid, denied ? 0 : share, mem, &found, err) ||
	    !archive_read_entries(keeper_archive(k), cid, mem, &index, err))
		return false;
	for (size_t i = 0; i < record.n_pins; i++)
		n_indexed += record.pins[i].indexed != 0;
	if (!found.problem && index.n == n_indexed)
		return true;
	return offsite_order(&k->options.docs, ORDER_CHECK, cid, err);
}

static bool read_page(struct keeper *k, json_t *page, struct sample sample, struct err *err)
{
	struct rand rand;
	const char *key;
	struct cid cid;
	json_t *body;

	rand_init_system(&rand);
	json_object_foreach(page, key, body)
	{
		if ((double)(uint32_t)rand_u64(&rand) >= sample.cids * 0x1p32 ||
		    !cid_parse(slice_str(key), &cid, NULL, err))
			continue;
		if (!read_cid(k, &cid, body, sample.parts, err))
			return false;
	}
	return true;
}

bool keeper_check(struct keeper *k, struct err *err)
{
	static const struct backoff pauses = { .first = 5 * US_PER_S,
					       .max = 30 * US_PER_MIN,
					       .factor = 2 };
	CLEANUP(json_decref) json_t *page = NULL;
	struct record_cursor next = k->scan.check;
	struct scan *s = &k->scan;
	struct sample sample;
	bool is_due, ok;
	struct err why;

	pthread_mutex_lock(&k->lock);
	is_due = llabs(keeper_wall_us(k) - k->status.checked_at) >= US_PER_DAY;
	sample = sample_of(k, k->tally.totals);
	pthread_mutex_unlock(&k->lock);
	if (!is_due || keeper_mono_us(k) < s->check_due_us)
		return true;
	s->check_due_us = keeper_mono_us(k) + PAUSE_US;
	if (!keeper_next_records(k, &next, (size_t)fmin(SCAN_PAGE, 1 / sample.cids), &page, err))
		return false;
	ok = read_page(k, page, sample, &why);
	keeper_report(k, "daily check", ok, &why, &k->check_error);
	if (!ok) {
		s->check_due_us = keeper_mono_us(k) + backoff_delay(pauses, s->check_failures++);
		return true;
	}
	s->check_failures = 0;
	s->check = next;
	pthread_mutex_lock(&k->lock);
	if (s->check.scope >= OFFSITE_SCOPES) {
		s->check = (struct record_cursor){ 0 };
		k->status.checked_at = keeper_wall_us(k);
	}
	k->status.check_scope = s->check.scope;
	pthread_mutex_unlock(&k->lock);
	return true;
}
