/* lead.c -- the lease, the hints, the orders and the status. */
#include "base/log.h"
#include "role/offsite/internal.h"

#define LEASE    SLICE_LIT("offsite")
#define LEASE_US (30 * US_PER_S)
#define RENEW_US (3 * US_PER_S)
#define POLL_US  (500 * US_PER_MS)

static bool take_over(struct keeper *k, struct arena *mem, struct err *err)
{
	struct offsite_status was;

	if (!offsite_status_read(&k->options.docs, mem, &was, err))
		return false;
	pthread_mutex_lock(&k->lock);
	k->status = (struct offsite_status){ .is_searching = true,
					     .backup_at = was.backup_at,
					     .checked_at = was.checked_at,
					     .compared_at = was.compared_at,
					     .mark_serial = was.mark_serial,
					     .started_at = was.started_at,
					     .url_hash = was.url_hash,
					     .folder_hash = was.folder_hash,
					     .listed_stamp = was.listed_stamp,
					     .check_scope = was.check_scope };
	k->is_counted = k->is_probed = false;
	k->wants_scan = true;
	k->is_idle = false;
	pthread_mutex_unlock(&k->lock);
	k->lead.published.len = 0;
	k->options.wake(k->options.ctx);
	return true;
}

static bool hold_lease(struct keeper *k, struct arena *mem, struct err *err)
{
	const int64_t now_us = keeper_mono_us(k);
	struct lead *l = &k->lead;
	bool is_held = true;

	if (now_us < l->renew_us)
		return true;
	if (k->options.is_shared && now_us > l->lapses_us)
		k->is_idle = true;
	if (k->options.is_shared &&
	    !store_lease(k->options.docs.store, LEASE, slice_str(l->holder), LEASE_US, &l->watch,
			 &is_held, &(uint64_t){ 0 }, err))
		return false;
	l->renew_us = now_us + RENEW_US;
	l->lapses_us = now_us + LEASE_US / 2;
	if (!is_held)
		k->is_idle = true;
	return !is_held || !k->is_idle || take_over(k, mem, err);
}

void keeper_resign(struct keeper *k)
{
	struct err err;

	if (atomic_exchange(&k->is_idle, true) || !k->options.is_shared)
		return;
	if (!store_lease(k->options.docs.store, LEASE, slice_str(k->lead.holder), 0, NULL,
			 &(bool){ false }, &(uint64_t){ 0 }, &err))
		log_err(LOG_INFO, &err, "cannot give back the lease of the off-site copy");
}

/* False if there was none. */
static bool take_hint(struct keeper *k, struct arena *mem)
{
	struct slice cid = { 0 };
	void *hint;

	pthread_mutex_lock(&k->lock);
	hint = k->is_counted ? map_first(&k->hints) : NULL;
	if (hint) {
		cid = arena_copy(mem, map_key(hint));
		map_remove(&k->hints, hint);
	}
	pthread_mutex_unlock(&k->lock);
	if (cid.len > 0)
		keeper_consider(k, cid, 0);
	return cid.len > 0;
}

/* ---- orders; the caller of these two has the lock ---- */

static bool begin_sync(struct keeper *k, struct offsite_order order)
{
	if (order.at == k->lead.sync_order_at && k->sync != SYNC_NONE)
		return false;
	k->lead.sync_order_at = order.at;
	k->sync_takes_over = order.takes_over;
	k->sync = SYNC_ASKED;
	k->failures_in_row = 0;
	for (struct work *job = map_first(&k->queue.jobs); job; job = map_next(job)) {
		job->flags |= JOB_IS_AWAITED;
		work_hurry(&k->queue, job);
	}
	return true;
}

static bool queue_order(struct keeper *k, const struct cid *cid)
{
	struct work *job = map_get(&k->queue.jobs, cid_slice(cid));

	if (job && job->flags & JOB_HAS_ORDER)
		return false;
	job = work_add(&k->queue, cid_slice(cid), SLICE_LIT(""), 0);
	if (!job)
		return false;
	job->flags |= JOB_HAS_ORDER | JOB_IS_AWAITED;
	job->time_us = keeper_wall_us(k);
	work_hurry(&k->queue, job);
	return true;
}

static bool take_order(void *keeper, struct doc_name name, const json_t *body, bool *go_on,
		       struct err *err)
{
	struct offsite_order order = { 0 };
	struct keeper *k = keeper;
	bool is_new = true;
	struct cid cid;

	*go_on = true;
	if (!fields_read(&(struct field_context){ 0 }, offsite_order_fields, body, &order, err))
		return false;
	if (order.action == ORDER_BACKUP) /* upkeep.c reads it */
		return true;
	if (order.action == ORDER_SCAN && order.at == k->lead.scan_order_at)
		return true;
	if (order.action == ORDER_SCAN)
		k->lead.scan_order_at = order.at;
	pthread_mutex_lock(&k->lock);
	k->n_scan_orders += order.action == ORDER_SCAN;
	if (order.action == ORDER_SCAN)
		k->wants_scan = k->status.is_searching = true;
	else if (order.action == ORDER_SYNC)
		is_new = begin_sync(k, order);
	else if (order.action == ORDER_REMOVE && (keeper_deletion_hold(k) || *k->other_writer))
		is_new = false;
	else
		is_new = cid_parse(name.key, &cid, NULL, err) && queue_order(k, &cid);
	pthread_mutex_unlock(&k->lock);
	if (is_new)
		k->options.wake(k->options.ctx);
	return true;
}

/* ---- the status; likewise for the first five ---- */

static struct slice_list owners_over_quota(const struct keeper *k, struct arena *mem)
{
	struct slice_list list = { .at = arena_new_array(mem, struct slice, OFFSITE_OWNERS_SHOWN) };

	for (const struct owner_tally *owner = map_first(&k->tally.owners);
	     owner && list.n < OFFSITE_OWNERS_SHOWN; owner = map_next(owner))
		if (owner->extra_pins > 0)
			list.at[list.n++] = arena_copy(mem, map_key(owner));
	return list;
}

static struct slice_list some_cids(const struct map *cids, struct arena *mem)
{
	struct slice_list list = { .at = arena_new_array(mem, struct slice, OFFSITE_CIDS_SHOWN) };

	for (const void *cid = map_first(cids); cid && list.n < OFFSITE_CIDS_SHOWN;
	     cid = map_next(cid))
		list.at[list.n++] = arena_copy(mem, map_key(cid));
	return list;
}

static struct offsite_status current_status(const struct keeper *k, struct arena *mem)
{
	struct offsite_status s = k->status;

	s.totals = k->tally.totals;
	s.over_quota_owners = owners_over_quota(k, mem);
	s.damaged_cids = some_cids(&k->tally.damaged, mem);
	s.abandoned_cids = some_cids(&k->tally.abandoned, mem);
	s.other_writer = arena_printf(mem, "%s", k->other_writer);
	s.backlog = (int64_t)k->queue.jobs.n;
	for (const struct work *job = map_first(&k->queue.jobs); job; job = map_next(job)) {
		const int64_t since = job->time_us > s.started_at ? job->time_us : s.started_at;

		s.failing += job->attempts > 0;
		if (s.backlog_since == 0 || since < s.backlog_since)
			s.backlog_since = since;
	}
	if (k->place_error.code == ERR_NONE && s.failing > 0)
		s.error = arena_printf(mem, "%s: %s", k->failed_cid, k->work_error.text);
	else if (k->place_error.code == ERR_NONE && k->mark_error.code != ERR_NONE)
		s.error = arena_printf(mem, "cannot write the mark of the writer: %s",
				       k->mark_error.text);
	else
		s.error = arena_printf(mem, "%s", k->place_error.text);
	s.delays_deletions = keeper_deletion_hold(k) != NULL;
	s.deletions_wait_for = s.delays_deletions ? keeper_deletion_hold(k) : "";
	s.backup_error = arena_printf(mem, "%s", k->backup_error.text);
	return s;
}

static bool has_ended_writing(const struct keeper *k)
{
	if (k->sync != SYNC_SCANNING && k->sync != SYNC_WRITING)
		return false;
	if (k->failures_in_row >= FAILURES_OF_OUTAGE)
		return true;
	for (const struct work *job = map_first(&k->queue.jobs); job; job = map_next(job))
		if (job->flags & JOB_IS_AWAITED)
			return false;
	return k->sync == SYNC_WRITING;
}

/* The queue does not survive a restart, so a comparison counts only when each CID that differs has had a visit. */
static void end_comparison(struct keeper *k)
{
	if (!k->is_ending_comparison)
		return;
	for (const struct work *job = map_first(&k->queue.jobs); job; job = map_next(job))
		if (job->flags & JOB_DIFFERS && job->attempts == 0)
			return;
	k->is_ending_comparison = false;
	k->status.compared_at = keeper_wall_us(k);
	if (k->n_resolved_doubts == k->n_ending_doubts)
		return;
	k->n_resolved_doubts = k->n_ending_doubts;
	k->wants_scan |= k->has_delayed_deletions;
	if (k->has_delayed_deletions && k->sync == SYNC_WRITING)
		k->sync = SYNC_ASKED; /* so that it includes them */
	k->has_delayed_deletions = false;
}

static bool publish(struct keeper *k, const struct offsite_status *status, struct arena *mem,
		    struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();
	struct slice text;

	fields_write(&(struct field_context){ .mem = mem }, offsite_status_fields, status, body);
	text = documents_encode(body, mem);
	if (slice_eq(text, buf_slice(&k->lead.published)))
		return true;
	k->lead.published.len = 0;
	if (!documents_put(&k->options.docs, OFFSITE_STATUS_NAME, body, 0, err))
		return false;
	buf_add_slice(&k->lead.published, text);
	return true;
}

/* Callers read the status when their order is gone, so the status comes first. */
static bool report(struct keeper *k, struct arena *mem, struct err *err)
{
	struct offsite_status status;
	enum sync_phase sync;
	bool is_counted;

	pthread_mutex_lock(&k->lock);
	end_comparison(k);
	if (has_ended_writing(k))
		k->sync = SYNC_BACKING_UP;
	status = current_status(k, mem);
	is_counted = k->is_counted;
	sync = k->sync;
	pthread_mutex_unlock(&k->lock);
	if (sync == SYNC_BACKING_UP)
		k->options.wake(k->options.ctx);
	if (!is_counted)
		return true;
	if (!publish(k, &status, mem, err))
		return false;
	if (k->lead.scan_order_at != 0 &&
	    !offsite_order_done(&k->options.docs, SLICE_LIT("scan"), k->lead.scan_order_at, err))
		return false;
	k->lead.scan_order_at = 0;
	if (sync != SYNC_DONE)
		return true;
	if (!offsite_order_done(&k->options.docs, SLICE_LIT("sync"), k->lead.sync_order_at, err))
		return false;
	pthread_mutex_lock(&k->lock);
	k->sync = SYNC_NONE;
	pthread_mutex_unlock(&k->lock);
	return true;
}

bool keeper_lead(struct keeper *k, int64_t *due_us, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	int64_t until_us;

	if (!hold_lease(k, mem, err))
		return false;
	*due_us = k->is_idle ? k->lead.renew_us : keeper_mono_us(k) + POLL_US;
	if (k->is_idle)
		return true;
	/* The order that announces a move precedes the hints of its pins. */
	if (!documents_walk(&k->options.docs, offsite_order_name(SLICE_LIT("")), take_order, k,
			    err))
		return false;
	until_us = keeper_mono_us(k) + POLL_US;
	while (keeper_mono_us(k) < until_us && take_hint(k, mem))
		continue;
	return report(k, mem, err);
}
