/* upkeep.c -- the backups of the store. */
#include "backup/sender.h"
#include "offsite/sealed_store.h"
#include "role/offsite/internal.h"
#include "service/recovery.h"

#define BACKUP_AGAIN_US (10 * US_PER_MIN)

static bool pace(void *keeper, struct slice bytes, struct err *err)
{
	return keeper_pace(keeper, bytes.len, err);
}

static bool delete_old_backups(struct keeper *k, struct arena *mem, struct err *err)
{
	struct sealed_backups list;
	enum hold hold;

	if (!recovery_hold(&k->options.docs, WORK_RETENTION, &hold, err) ||
	    !sealed_list(keeper_archive(k), mem, &list, err))
		return false;
	for (size_t i = 0; hold == NOT_HELD && i < list.n; i++) {
		if (sealed_is_kept(list, i))
			continue;
		if (!keeper_may_delete(k, err))
			return err->code == ERR_CANCELED; /* the next backup deletes it */
		if (!objects_delete_all(k->objects, list.at[i].folder.path, err) &&
		    !object_is_locked(err)) /* likewise, once its lock has ended */
			return false;
	}
	return true;
}

static bool send_backup(struct keeper *k, bool is_forced, int64_t now_us, struct err *err)
{
	CLEANUP(backup_sender_free) struct backup_sender *sender = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct keeper_options *o = &k->options;
	struct sealed_backups list;

	if (!sealed_list(keeper_archive(k), mem, &list, err))
		return false;
	if (!is_forced && sealed_is_current(list, o->backup_key, now_us))
		return true;
	if (!backup_sender_new(o->docs.store, o->store_dir, BACKUP_FOR_OFFSITE, &sender, err))
		return false;
	if (!sealed_write(keeper_archive(k), list, o->backup_key, now_us, sender,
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

static bool has_backups(const struct keeper *k)
{
	return k->options.store_dir && *k->options.backup_key;
}

bool keeper_order_backup(struct keeper *k, bool is_awaited, struct err *err)
{
	const struct offsite_order order = { .action = ORDER_BACKUP, .is_awaited = is_awaited };

	return !has_backups(k) || offsite_order_give(&k->options.docs, order, NULL, err);
}

static bool run_backup(struct keeper *k, bool is_forced)
{
	const int64_t now_us = keeper_wall_us(k), began_us = keeper_mono_us(k);
	struct scan *s = &k->scan;
	struct err why;
	const bool ok = send_backup(k, is_forced, now_us, &why);
	const int64_t ended_us = keeper_mono_us(k);

	keeper_report(k, "backup of the store", ok, &why, &k->backup_error);
	s->backup_day = ok ? now_us / US_PER_DAY : 0;
	s->backup_due_us = ok ? 0 : ended_us + BACKUP_AGAIN_US;
	s->backup_rest_us = ended_us + BACKUP_AGAIN_US + REST_FACTOR * (ended_us - began_us);
	return ok;
}

static bool back_up(struct keeper *k, bool is_for_sync, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice key = slice_str(offsite_action_name(ORDER_BACKUP));
	const int64_t now_us = keeper_mono_us(k);
	const struct scan *s = &k->scan;
	struct offsite_order order = { 0 };
	bool is_ordered, is_due;

	if (!is_for_sync && now_us < s->backup_due_us)
		return true;
	if (!documents_get_record(&k->options.docs, offsite_order_name(key), mem, &order, NULL,
				  err))
		return false;
	is_ordered = order.action == ORDER_BACKUP;
	is_due = s->backup_day != keeper_wall_us(k) / US_PER_DAY;
	if (is_ordered)
		is_due |= order.is_awaited || now_us >= s->backup_rest_us;
	if (!is_due && !is_for_sync)
		return true;
	if (!run_backup(k, is_for_sync || is_ordered) || !is_ordered)
		return true;
	return offsite_order_done(&k->options.docs, key, order.at, err);
}

bool keeper_back_up(struct keeper *k, struct err *err)
{
	bool is_for_sync;

	pthread_mutex_lock(&k->lock);
	is_for_sync = k->sync == SYNC_BACKING_UP;
	pthread_mutex_unlock(&k->lock);
	if (has_backups(k) && !back_up(k, is_for_sync, err))
		return false;
	pthread_mutex_lock(&k->lock);
	if (is_for_sync && k->sync == SYNC_BACKING_UP && !k->is_idle)
		k->sync = SYNC_DONE;
	pthread_mutex_unlock(&k->lock);
	return true;
}
