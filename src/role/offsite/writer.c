/* writer.c -- reads and renews the mark of mark.h, and lets the keeper write only while the mark is its own. */
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "offsite/marks.h"
#include "role/offsite/internal.h"
#include "service/offsite_folder.h"
#include "service/recovery.h"

#define MARK_SUBJECT "mark of the writer"
#define READ_US      US_PER_MIN
#define TRUST_US     (3 * US_PER_MIN) /* in a reading; it is far below MARK_LAPSE_US */

static struct archive marks_of(const struct keeper *k, const struct offsite_folder *folder)
{
	return (struct archive){ .objects = k->probes, .store_id = folder->name };
}

static bool read_view(struct keeper *k, const struct offsite_folder *folder, enum mark_need need,
		      struct arena *mem, struct mark_view *out, struct err *err)
{
	struct holds holds;

	*out = (struct mark_view){ .now_us = keeper_mono_us(k),
				   .has_lease = !k->is_idle,
				   .is_alone = !k->options.is_shared,
				   .takes_over = need == MARK_TO_TAKE };
	if (!recovery_read(&k->options.docs, mem, &holds, err) ||
	    !offsite_mark_reserved(k->options.docs.store, &out->reserved_serial, err))
		return false;
	if (!marks_read(marks_of(k, folder), mem, &out->found, err))
		return false;
	out->epoch = offsite_writer_id(k->options.docs.store, folder, holds.epoch);
	out->source = (struct writer_mark){ .epoch = folder->source_writer,
					    .serial = folder->source_serial };
	pthread_mutex_lock(&k->lock);
	out->known_serial = k->status.mark_serial;
	out->has_news = need != MARK_TO_READ &&
			(k->has_written || out->found.needs_comparison != keeper_has_doubts(k));
	out->has_news |= need == MARK_TO_RENEW;
	pthread_mutex_unlock(&k->lock);
	return true;
}

/* The mark before the new one stays, because another server may just have listed it. */
static void prune_marks(struct keeper *k, const struct offsite_folder *folder,
			const struct mark_view *view)
{
	struct err why;
	const bool ok = marks_prune(marks_of(k, folder), view->found.serial, &why);

	keeper_report(k, "deletion of old marks", ok, &why, &k->prune_error);
}

/* The mark carries the doubt until a comparison has ended, through a restart and to another server. */
static bool write_mark(struct keeper *k, const struct offsite_folder *folder,
		       const struct mark_view *view, struct mark_step step)
{
	char host[256] = "";
	struct writer_mark mark = { .epoch = view->epoch, .serial = step.serial, .host = host };
	struct err why;
	bool ok;

	(void)gethostname(host, sizeof(host) - 1);
	pthread_mutex_lock(&k->lock);
	mark.needs_comparison =
		step.doubts_files ||
		(view->has_lease ? keeper_has_doubts(k) : view->found.needs_comparison);
	pthread_mutex_unlock(&k->lock);
	k->has_written = false;
	/* A mark that the bucket drops would look newly missing each minute, and no comparison would end. */
	ok = offsite_mark_reserve(k->options.docs.store, mark.serial, &why) &&
	     marks_write(marks_of(k, folder), &mark,
			 view->found.serial + 1 != mark.serial || view->found.serial == 0, &why);
	if (view->has_lease || ok)
		keeper_report(k, MARK_SUBJECT, ok, &why, &k->mark_error);
	if (ok)
		mark_note_written(&k->writer.watch, &mark, keeper_mono_us(k));
	else
		mark_note_failure(&k->writer.watch, keeper_mono_us(k));
	if (ok && view->found.serial > 0)
		prune_marks(k, folder, view);
	return ok;
}

/* The caller has the lock. */
static void note_other_writer(struct keeper *k, const char *host)
{
	if (!*k->other_writer && *host)
		log_warn("another installation on %s writes the off-site copy, so this one only "
			 "reads it",
			 host);
	if (*k->other_writer && !*host)
		log_info("this installation writes the off-site copy from now on");
	k->wants_scan |= !*k->other_writer != !*host;
	(void)snprintf(k->other_writer, sizeof(k->other_writer), "%s", host);
}

/* Until the next probe, the serial that this store knows is that of its earlier folder. */
static bool awaits_probe(struct keeper *k, const struct offsite_folder *folder)
{
	bool has_switched;

	pthread_mutex_lock(&k->lock);
	has_switched = k->status.folder_hash != 0;
	pthread_mutex_unlock(&k->lock);
	return folder->is_inherited && !has_switched && !k->is_idle;
}

/* A full bucket refuses the renewal, and must still allow deletions.  So it is the reading that permits writes. */
static bool tend_mark(struct keeper *k, enum mark_need need, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_folder folder;
	struct mark_view view;
	struct mark_step step;
	bool is_written, is_own;

	if (!offsite_folder_read(&k->options.docs, mem, &folder, err))
		return false;
	if (folder.is_arriving || awaits_probe(k, &folder))
		return err_set(err, ERR_CANCELED, "a move into this store has not ended");
	if (!read_view(k, &folder, need, mem, &view, err)) {
		mark_note_failure(&k->writer.watch, keeper_mono_us(k));
		return false;
	}
	if (view.has_lease &&
	    !k->writer.had_lease) /* a doubt that it saw before was not for it to resolve */
		k->writer.watch.has_seen &= k->writer.watch.is_yielding;
	k->writer.had_lease = view.has_lease;
	step = mark_decide(&k->writer.watch, &view);
	is_written = step.action == MARK_WRITE && write_mark(k, &folder, &view, step);
	if (step.action != MARK_WRITE && need != MARK_TO_READ)
		keeper_report(k, MARK_SUBJECT, true, &(struct err){ 0 }, &k->mark_error);
	is_own = !k->writer.watch.is_yielding;
	pthread_mutex_lock(&k->lock);
	if (is_own && view.has_lease && step.doubts_files) {
		k->n_doubts++;
		k->wants_comparison = true;
	}
	if (is_written)
		k->status.mark_serial = step.serial;
	note_other_writer(k, is_own ? "" : view.found.host);
	k->wants_comparison |= !is_own && k->writer.watch.has_moved && !k->status.is_other_active;
	k->status.is_other_active = !is_own && k->writer.watch.has_moved;
	k->writes_until_us = is_own && view.has_lease ? view.now_us + TRUST_US : 0;
	pthread_mutex_unlock(&k->lock);
	if (need != MARK_TO_READ)
		k->writer.due_us = view.now_us + READ_US;
	/* The newest backup there may be an old one, or that of the other installation. */
	if (is_written && step.doubts_files && view.known_serial > 0)
		return keeper_order_backup(k, false, err);
	return true;
}

bool keeper_tend_mark(struct keeper *k, enum mark_need need, struct err *err)
{
	bool ok;

	pthread_mutex_lock(&k->writer.lock);
	ok = tend_mark(k, need, err);
	pthread_mutex_unlock(&k->writer.lock);
	return ok;
}

/* The probe of the server with the lease reports what keeps it from reading the mark. */
void keeper_mark(struct keeper *k, int64_t *due_us)
{
	if (k->writer.due_us ==
	    0) /* at a start the probe comes first, because it creates the marker */
		k->writer.due_us = keeper_mono_us(k) + PROBE_AGAIN_US;
	if (keeper_mono_us(k) >= k->writer.due_us &&
	    !keeper_tend_mark(k, MARK_IF_DUE, &(struct err){ 0 }))
		k->writer.due_us = keeper_mono_us(k) + PROBE_AGAIN_US;
	*due_us = k->writer.due_us;
}

bool keeper_may_write(void *keeper, struct err *err)
{
	struct keeper *k = keeper;

	if (keeper_mono_us(k) >= k->writes_until_us)
		return err_set(
			err, ERR_UNAVAILABLE,
			"the mark of the writer does not show that this installation may write");
	k->has_written = true;
	return true;
}

bool keeper_may_delete(struct keeper *k, struct err *err)
{
	const char *hold;

	if (!keeper_tend_mark(k, MARK_TO_READ, err))
		return false;
	pthread_mutex_lock(&k->lock);
	hold = *k->other_writer ? "the other installation to stop" : keeper_deletion_hold(k);
	pthread_mutex_unlock(&k->lock);
	return !hold || err_set(err, ERR_CANCELED, "deletions wait for %s", hold);
}
