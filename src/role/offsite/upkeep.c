/* upkeep.c -- the daily work: a backup of the store, and a check of the files. */
#include <stdlib.h>

#include "backup/sender.h"
#include "offsite/sealed_store.h"
#include "role/offsite/internal.h"
#include "service/deny.h"
#include "service/recovery.h"

#define BACKUP_AGAIN_US (10 * US_PER_MIN)
#define CHECK_PAUSE_US  US_PER_S /* after each CID */
#define SAMPLE_BYTES    0x1p30   /* that one check of all CIDs reads on average */

static bool pace(void *keeper, struct slice bytes, struct err *err)
{
	return keeper_pace(keeper, bytes.len, err);
}

static bool delete_old_backups(struct keeper *k, struct arena *mem, struct err *err)
{
	struct sealed_backups list;
	enum hold hold;

	if (!recovery_hold(&k->options.docs, WORK_RETENTION, &hold, err) ||
	    !sealed_list(k->archive, mem, &list, err))
		return false;
	for (size_t i = 0; hold == NOT_HELD && i < list.n; i++)
		if (!sealed_is_kept(list, i) &&
		    !objects_delete_all(k->archive.objects, list.at[i].folder.path, err))
			return false;
	return true;
}

static bool send_backup(struct keeper *k, bool is_forced, int64_t now_us, struct err *err)
{
	CLEANUP(backup_sender_free) struct backup_sender *sender = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct keeper_options *o = &k->options;
	struct sealed_backups list;

	if (!sealed_list(k->archive, mem, &list, err))
		return false;
	if (!is_forced && sealed_is_current(list, o->backup_key, now_us))
		return true;
	if (!backup_sender_new(o->docs.store, o->store_dir, BACKUP_FOR_OFFSITE, &sender, err))
		return false;
	if (!sealed_write(k->archive, list, o->backup_key, now_us, sender,
			  (struct byte_sink){ .put = pace, .ctx = k }, err)) {
		(void)delete_old_backups(k, mem,
					 &(struct err){ 0 }); /* the unfinished one takes room */
		return false;
	}
	backup_note_time(o->docs.store, now_us);
	pthread_mutex_lock(&k->lock);
	k->status.backup_at = now_us;
	pthread_mutex_unlock(&k->lock);
	return delete_old_backups(k, mem, err);
}

void keeper_back_up(struct keeper *k)
{
	const bool has_backups = k->options.store_dir && *k->options.backup_key;
	const int64_t now_us = keeper_wall_us(k);
	struct scan *s = &k->scan;
	const bool is_due =
		s->backup_day != now_us / US_PER_DAY && keeper_mono_us(k) >= s->backup_due_us;
	bool is_forced;
	struct err why;

	pthread_mutex_lock(&k->lock);
	is_forced = k->sync == SYNC_BACKING_UP;
	pthread_mutex_unlock(&k->lock);
	if (has_backups && (is_forced || is_due)) {
		const bool ok = send_backup(k, is_forced, now_us, &why);

		keeper_report(k, "backup of the store", ok, &why, &k->backup_error);
		s->backup_day = ok ? now_us / US_PER_DAY : 0;
		s->backup_due_us = ok ? 0 : keeper_mono_us(k) + BACKUP_AGAIN_US;
	}
	pthread_mutex_lock(&k->lock);
	if (is_forced && k->sync == SYNC_BACKING_UP && !k->is_idle)
		k->sync = SYNC_DONE;
	pthread_mutex_unlock(&k->lock);
}

/* A CID that cannot be read gets an order too, because its visit then reports the cause. */
static bool looks_sound(struct keeper *k, const struct cid *cid, const json_t *body, double share)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct offsite_record record = offsite_record_decode(body, mem);
	struct archive_survey found;
	struct index_entries index;
	const struct deny *denied;
	size_t n_indexed = 0;
	struct err why;

	if (record.files != FILES_WHOLE)
		return true;
	if (!deny_find(k->options.docs.store, cid, mem, &denied, &why) || denied)
		share = 0;
	if (!archive_survey(k->archive, cid, share, mem, &found, &why) ||
	    !archive_read_entries(k->archive, cid, mem, &index, &why)) {
		k->scan.probe_due_us = 0;
		return why.code == ERR_CANCELED;
	}
	for (size_t i = 0; i < record.n_pins; i++)
		n_indexed += record.pins[i].indexed != 0;
	return !found.problem && index.n == n_indexed;
}

bool keeper_check(struct keeper *k, struct err *err)
{
	CLEANUP(json_decref) json_t *page = NULL;
	struct scan *s = &k->scan;
	const char *key;
	struct cid cid;
	json_t *body;
	double share;
	bool is_due;

	pthread_mutex_lock(&k->lock);
	is_due = llabs(keeper_wall_us(k) - k->status.checked_at) >= US_PER_DAY;
	share = SAMPLE_BYTES / (double)(k->tally.totals.bytes + 1);
	pthread_mutex_unlock(&k->lock);
	if (!is_due || keeper_mono_us(k) < s->check_due_us)
		return true;
	s->check_due_us = keeper_mono_us(k) + CHECK_PAUSE_US;
	if (!keeper_next_records(k, &s->check, 1, &page, err))
		return false;
	json_object_foreach(page, key, body)
	{
		if (!cid_parse(slice_str(key), &cid, NULL, err) ||
		    looks_sound(k, &cid, body, share))
			continue;
		if (!offsite_order(&k->options.docs, ORDER_CHECK, &cid, err))
			return false;
	}
	pthread_mutex_lock(&k->lock);
	if (s->check.scope >= OFFSITE_SCOPES) {
		s->check = (struct record_cursor){ 0 };
		k->status.checked_at = keeper_wall_us(k);
	}
	k->status.check_scope = s->check.scope;
	pthread_mutex_unlock(&k->lock);
	return true;
}
