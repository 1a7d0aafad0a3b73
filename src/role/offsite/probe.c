/* probe.c -- looks each minute whether the place and the folder are still the same, and can be used. */
#include <stdio.h>

#include "role/offsite/internal.h"
#include "service/offsite_folder.h"
#include "service/recovery.h"

#define PROBE_US US_PER_MIN

struct findings {
	struct offsite_folder folder;
	const char *move_hold;
	uint32_t url_hash, marker;
	uint64_t epoch;
};

static bool read_store(struct keeper *k, struct arena *mem, struct findings *out, struct err *err)
{
	const struct keeper_options *o = &k->options;
	struct holds holds;
	bool awaits_finish;

	*out = (struct findings){ .url_hash = slice_hash(slice_str(o->place.url)) };
	if (!recovery_read(&o->docs, mem, &holds, err) ||
	    !offsite_folder_read(&o->docs, mem, &out->folder, err) ||
	    !offsite_folder_awaits_finish(&o->docs, &out->folder, &awaits_finish, err))
		return false;
	out->epoch = holds.epoch;
	if (awaits_finish)
		out->move_hold = "`pinfold migrate finish`";
	return true;
}

/* The caller has the lock.  A store inherits a folder only once.  True if the records were of another folder. */
static bool use_folder(struct keeper *k, const struct offsite_folder *folder)
{
	const uint32_t hash = folder->is_inherited ? slice_hash(slice_str(folder->name)) | 1 : 0;
	const bool has_changed = k->status.folder_hash != hash;

	if (folder->is_inherited && k->folder != k->inherited_folder) {
		(void)snprintf(k->inherited_folder, sizeof(k->inherited_folder), "%s",
			       folder->name);
		k->folder = k->inherited_folder;
	}
	k->status.folder_hash = hash;
	return has_changed;
}

/* True if the folder is new to this store. */
static bool use_place(struct keeper *k, const struct findings *found)
{
	struct scan *s = &k->scan;
	bool has_moved;

	pthread_mutex_lock(&k->lock);
	has_moved = use_folder(k, &found->folder);
	if (k->status.url_hash != found->url_hash || has_moved) {
		k->status.url_hash = found->url_hash;
		k->status.started_at = k->status.checked_at = keeper_wall_us(k);
		k->status.backup_at = 0;
		k->status.mark_serial = 0;
	}
	k->place = found->url_hash ^ found->marker ^ k->status.folder_hash;
	k->wants_scan |= k->move_hold && !found->move_hold; /* for the deletions that have waited */
	k->move_hold = found->move_hold;
	if (s->stamp != keeper_stamp(k->place, found->epoch)) {
		s->stamp = keeper_stamp(k->place, found->epoch);
		s->backup_day = 0;
		k->wants_scan = true;
		keeper_begin_scan(k);
	}
	pthread_mutex_unlock(&k->lock);
	return has_moved;
}

static bool look_at_place(struct keeper *k, struct findings *found, struct err *why)
{
	bool was_used;

	pthread_mutex_lock(&k->lock);
	was_used = k->status.url_hash == found->url_hash;
	pthread_mutex_unlock(&k->lock);
	if (!objects_identify(k->probes, was_used, &found->marker, why))
		return false;
	/* Today's backup in a folder that is new to this store is that of the source. */
	if (use_place(k, found) && !keeper_order_backup(k, true, why))
		return false;
	return keeper_tend_mark(k, k->scan.mark_need, why);
}

/* Until all pins are here, a comparison would take their files for those of lost pins.  A move is no failure for a day. */
static void await_move(struct keeper *k, const struct offsite_folder *folder)
{
	struct err why;

	err_set(&why, ERR_UNAVAILABLE,
		"it waits for the end of `pinfold migrate --from-store`; repeat that command if it "
		"was interrupted");
	if (keeper_wall_us(k) - folder->moved_at > US_PER_DAY)
		keeper_report(k, "access", false, &why, &k->place_error);
	pthread_mutex_lock(&k->lock);
	k->place_error = why;
	k->status.is_searching = true;
	pthread_mutex_unlock(&k->lock);
}

bool keeper_probe(struct keeper *k, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct findings found;
	unsigned n_orders;
	struct err why;
	bool ok = false;

	pthread_mutex_lock(&k->lock);
	n_orders = k->n_scan_orders;
	pthread_mutex_unlock(&k->lock);
	if (!read_store(k, mem, &found, err))
		return false;
	if (found.folder.is_arriving) {
		await_move(k, &found.folder);
	} else {
		ok = look_at_place(k, &found, &why);
		keeper_report(k, "access", ok, &why, &k->place_error);
	}
	if (ok || !objects_are_pausing(k->probes))
		k->scan.mark_need = MARK_TO_READ;
	pthread_mutex_lock(&k->lock);
	k->is_probed = true;
	k->n_probed_orders = n_orders;
	pthread_mutex_unlock(&k->lock);
	k->scan.probe_due_us = keeper_mono_us(k) + (ok ? PROBE_US : PROBE_AGAIN_US);
	k->options.wake(k->options.ctx);
	return true;
}

/* A running scan may meet the first pins of a move before the order for that probe is read. */
bool keeper_check_folder(struct keeper *k, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	struct offsite_folder folder;

	if (k->folder == k->inherited_folder)
		return true;
	mem = arena_new();
	if (!offsite_folder_read(&k->options.docs, mem, &folder, err))
		return false;
	return !folder.is_inherited || err_set(err, ERR_CANCELED, "a move brings another folder");
}
