/*
 * scan.c -- finds the work that no hint has announced.
 *
 * A scan goes through all CIDs of the store and then through all records.  Once a day, for a sync, with a new
 * place and after a restore, it first compares the records with a listing of the files (compare.c).
 */
#include <stdio.h>
#include <stdlib.h>

#include "role/offsite/internal.h"

#define SCOPES_AT_ONCE 64
#define REST_MIN_US    US_PER_H

static void skip_empty_scopes(struct keeper *k, struct record_cursor *cursor, struct arena *mem)
{
	struct doc_name names[SCOPES_AT_ONCE];
	uint64_t used = 0;

	while (used == 0 && cursor->scope < OFFSITE_SCOPES) {
		for (uint32_t i = 0; i < SCOPES_AT_ONCE; i++)
			names[i] = offsite_scope_name(cursor->scope + i, mem);
		used = documents_used_scopes(&k->options.docs, names, SCOPES_AT_ONCE);
		cursor->scope += used ? (uint32_t)__builtin_ctzll(used) : SCOPES_AT_ONCE;
	}
}

bool keeper_next_records(struct keeper *k, struct record_cursor *cursor, size_t limit, json_t **out,
			 struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct doc_name after;
	const char *key;
	json_t *body;

	for (*out = NULL; json_object_size(*out) == 0 && cursor->scope < OFFSITE_SCOPES;) {
		json_decref(TAKE(*out));
		if (!*cursor->after && !store_is_atomic(k->options.docs.store))
			skip_empty_scopes(k, cursor, mem);
		after = offsite_scope_name(cursor->scope, mem);
		after.key = slice_str(cursor->after);
		if (!documents_list(&k->options.docs, after, limit, out, err))
			return false;
		json_object_foreach(*out, key, body)
		{
			(void)snprintf(cursor->after, sizeof(cursor->after), "%s", key);
		}
		if (json_object_size(*out) < limit)
			*cursor = (struct record_cursor){ .scope = cursor->scope + 1 };
	}
	return true;
}

/* No visit runs meanwhile. */
static bool count_records(struct keeper *k, struct err *err)
{
	struct record_cursor cursor = { 0 };
	struct offsite_tally tally = { 0 };
	bool ok = true;

	while (ok && !k->is_idle && cursor.scope < OFFSITE_SCOPES) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		CLEANUP(json_decref) json_t *page = NULL;
		const char *key;
		json_t *body;

		ok = keeper_next_records(k, &cursor, SCAN_PAGE, &page, err);
		json_object_foreach(page, key, body)
		{
			const struct offsite_record record = offsite_record_decode(body, mem);

			tally_add(&tally, &record, 1);
			tally_name(&tally, slice_str(key), &record);
		}
	}
	pthread_mutex_lock(&k->lock);
	tally_free(&k->tally);
	k->tally = tally;
	k->is_counted = ok && cursor.scope >= OFFSITE_SCOPES;
	k->scan.check = (struct record_cursor){ .scope = k->status.check_scope };
	pthread_mutex_unlock(&k->lock);
	if (ok)
		k->options.wake(k->options.ctx);
	return ok;
}

void keeper_begin_scan(struct keeper *k)
{
	struct scan *s = &k->scan;
	const bool was_comparing = s->phase == SCAN_FILES || s->census.cells;

	k->wants_comparison |= was_comparing || k->status.listed_stamp != s->stamp;
	s->phase = k->wants_comparison ? SCAN_FILES : SCAN_PINS;
	s->started_us = s->due_us = keeper_mono_us(k);
	s->n_doubts = k->n_doubts;
	s->n_orders = k->n_scan_orders;
	surplus_begin(&s->surplus, keeper_wall_us(k));
	s->pins.len = 0;
	s->records = (struct record_cursor){ 0 };
	keeper_drop_comparison(k);
	k->status.is_searching |= k->wants_scan;
	k->wants_scan = k->wants_comparison = false;
}

struct cid_page {
	struct arena *mem;
	struct slice at[SCAN_PAGE], position;
	size_t n;
};

static bool add_cid(void *cid_page, const struct cid_view *view, struct slice position,
		    bool read_ends UNUSED)
{
	struct cid_page *page = cid_page;

	page->at[page->n++] = arena_copy(page->mem, view->cid);
	page->position = arena_copy(page->mem, position);
	return page->n < SCAN_PAGE;
}

static bool scan_pins(struct keeper *k, struct arena *mem, struct err *err)
{
	struct cid_page page = { .mem = mem };
	struct scan *s = &k->scan;

	if (!store_scan_readable(k->options.docs.store, buf_slice(&s->pins), add_cid, &page, err))
		return false;
	for (size_t i = 0; i < page.n && !k->is_idle; i++)
		keeper_consider_pins(k, page.at[i]);
	s->pins.len = 0;
	buf_add_slice(&s->pins, page.position);
	if (page.n < SCAN_PAGE)
		s->phase = SCAN_RECORDS;
	return true;
}

static bool scan_records(struct keeper *k, struct arena *mem, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	struct scan *s = &k->scan;
	const char *key;
	struct cid cid;
	json_t *body;

	if (!keeper_next_records(k, &s->records, SCAN_PAGE, &page, err))
		return false;
	json_object_foreach(page, key, body)
	{
		const struct offsite_record record = offsite_record_decode(body, mem);

		if (k->is_idle || !cid_parse(slice_str(key), &cid, NULL, err))
			continue;
		keeper_consider(k, cid_slice(&cid),
				keeper_doubts(k, cid_slice(&cid), &record) ? JOB_DIFFERS : 0);
		if (!surplus_see_record(k, &cid, &record, err))
			s->surplus.written_until = 0; /* the next scan tries again */
	}
	if (s->records.scope < OFFSITE_SCOPES)
		return true;
	if (!k->is_idle)
		surplus_end(k);
	s->phase = SCAN_RESTING;
	return true;
}

/* The caller has the lock. */
static void end_scan(struct keeper *k)
{
	struct scan *s = &k->scan;

	s->due_us += REST_MIN_US + REST_FACTOR * (s->due_us - s->started_us);
	if (k->is_idle) /* CIDs were skipped, so the next scan repeats the comparison */
		return;
	if (s->census.cells) {
		k->is_ending_comparison = true;
		k->n_ending_doubts = s->n_doubts;
	}
	keeper_drop_comparison(k);
	k->status.is_searching = k->n_scan_orders != s->n_orders;
	k->sync = k->sync == SYNC_SCANNING ? SYNC_WRITING : k->sync;
}

static bool scan_page(struct keeper *k, struct err *err)
{
	static typeof(scan_pins) *const steps[] = {
		[SCAN_FILES] = keeper_list_files,
		[SCAN_SUMS] = keeper_sum_records,
		[SCAN_PINS] = scan_pins,
		[SCAN_RECORDS] = scan_records,
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t began_us = keeper_mono_us(k);
	struct scan *s = &k->scan;

	if (!steps[s->phase](k, mem, err))
		return false;
	pthread_mutex_lock(&k->lock);
	s->due_us = keeper_mono_us(k);
	if (s->phase == SCAN_RESTING)
		end_scan(k);
	else if (k->sync != SYNC_SCANNING)
		s->due_us += REST_FACTOR * (s->due_us - began_us);
	pthread_mutex_unlock(&k->lock);
	return true;
}

enum scan_task {
	TASK_WAIT,
	TASK_PROBE,

	TASK_COUNT,
	TASK_PAGE,
	TASK_UPKEEP,
	TASK_REST
};

/* The caller of these two has the lock. */
static bool is_scan_due(struct keeper *k, int64_t now_us)
{
	if (k->status.is_other_active &&
	    now_us >= k->scan.due_us) /* it may have deleted anything */
		k->wants_comparison = true;
	if (!k->is_ending_comparison && !*k->other_writer)
		k->wants_comparison |=
			llabs(keeper_wall_us(k) - k->status.compared_at) >= US_PER_DAY;
	return k->wants_scan || k->wants_comparison || now_us >= k->scan.due_us;
}

static enum scan_task next_task(struct keeper *k, int64_t now_us)
{
	struct scan *s = &k->scan;

	if (k->sync == SYNC_ASKED) {
		k->sync = SYNC_SCANNING;
		k->wants_comparison = true;
		keeper_begin_scan(k);
		s->mark_need = k->sync_takes_over ? MARK_TO_TAKE : MARK_TO_RENEW;
		return TASK_PROBE;
	}
	if (!k->is_probed &&
	    s->phase != SCAN_RESTING) /* it has skipped CIDs while it had no lease */
		keeper_begin_scan(k);
	if (now_us >= s->probe_due_us || !k->is_probed || k->n_probed_orders != k->n_scan_orders)
		return TASK_PROBE;
	if (!k->is_counted)
		return k->n_working == 0 ? TASK_COUNT : TASK_WAIT;
	if (k->place_error.code != ERR_NONE) {
		if (k->sync != SYNC_NONE && !objects_are_pausing(k->probes))
			k->sync = SYNC_DONE;
		return TASK_WAIT;
	}
	if (s->phase == SCAN_RESTING ? is_scan_due(k, now_us) : s->n_doubts != k->n_doubts)
		keeper_begin_scan(k);
	if (work_queue_is_full(&k->queue))
		s->due_us = now_us + US_PER_S;
	if (now_us >= s->due_us)
		return TASK_PAGE;
	if (!*k->other_writer)
		return TASK_UPKEEP;
	k->sync = k->sync == SYNC_BACKING_UP ? SYNC_DONE : k->sync;
	return TASK_REST;
}

bool keeper_scan(struct keeper *k, int64_t *due_us, struct err *err)
{
	enum scan_task task;

	*due_us = keeper_mono_us(k);
	pthread_mutex_lock(&k->lock);
	task = k->is_idle ? TASK_WAIT : next_task(k, *due_us);
	pthread_mutex_unlock(&k->lock);
	if (task == TASK_PROBE)
		return keeper_probe(k, err);
	if (task == TASK_COUNT)
		return count_records(k, err);
	if (task == TASK_PAGE)
		return scan_page(k, err);
	*due_us += US_PER_S;
	if (task == TASK_WAIT)
		return true;
	if (k->scan.due_us < *due_us)
		*due_us = k->scan.due_us;
	return task == TASK_REST || (keeper_back_up(k, err) && keeper_check(k, err));
}
