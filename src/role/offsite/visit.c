/*
 * visit.c -- carries out the plan of one CID.
 *
 * The record announces each write and each deletion before it begins, so a crash leaves no file that nothing knows.
 */
#include "base/log.h"
#include "role/offsite/internal.h"

struct visit {
	struct keeper *keeper;
	const struct cid *cid;
	char text[CID_TEXT_MAX];
	struct arena *mem;
	unsigned job_flags;
	bool keeps_order;  /* a removal that must wait */
	bool has_met_lock; /* in a deletion that nobody has ordered */
	struct inspection seen;
	uint32_t stamp;             /* when the visit began */
	struct object_page present; /* the parts that need not be written */
};

static bool inspect(struct visit *v, struct err *err)
{
	if (!keeper_inspect(v->keeper, v->cid, v->mem, &v->seen, err))
		return false;
	v->seen.view.is_surplus = v->job_flags & JOB_IS_SURPLUS;
	if (!v->seen.view.is_surplus)
		return true;
	v->seen.plan = offsite_plan(&v->seen.view, v->mem);
	pthread_mutex_lock(&v->keeper->lock);
	v->keeper->has_delayed_deletions |= v->seen.view.delays_deletions;
	pthread_mutex_unlock(&v->keeper->lock);
	return true;
}

/* After an unknown outcome the tally may be wrong, so it is counted again. */
static bool save(struct visit *v, struct offsite_record record, struct err *err)
{
	struct keeper *k = v->keeper;
	const struct documents *docs = &k->options.docs;
	const struct doc_name name = offsite_record_name(docs->store, v->cid, v->mem);
	bool ok;

	if (k->is_idle)
		return err_set(err, ERR_CANCELED, "this server no longer writes the off-site copy");
	record.stamp = v->stamp;
	if (record.files == FILES_NONE && record.n_pins == 0)
		ok = documents_delete(docs, name, &(bool){ false }, err);
	else
		ok = documents_put_record(docs, name, &record, 0, err);
	pthread_mutex_lock(&k->lock);
	if (ok) {
		tally_add(&k->tally, &v->seen.view.record, -1);
		tally_add(&k->tally, &record, 1);
		tally_name(&k->tally, slice_str(v->text), &record);
		v->seen.view.record = record;
	}
	k->is_counted &= ok || err->code != ERR_TIMEOUT;
	pthread_mutex_unlock(&k->lock);
	return ok;
}

static bool save_as_partial(struct visit *v, struct offsite_record record, struct err *err)
{
	struct store *store = v->keeper->options.docs.store;

	record.files = FILES_PARTIAL;
	return save(v, record, err) && store_sync(store, store_mark(store), err);
}

static bool lacks_a_copy(const struct offsite_view *view)
{
	for (size_t i = 0; i < view->n_requests; i++)
		if (view->requests[i].is_open && view->requests[i].copied_at > 0)
			return false;
	for (size_t i = 0; i < view->n_requests; i++)
		if (view->requests[i].is_open)
			return true;
	return false;
}

/* Entries are written after the manifest, so they show that the files were whole.  Files that a new place lacks are
 * only unwritten, unless no node can supply them. */
static enum offsite_files files_found(const struct visit *v, const struct archive_survey *found,
				      const struct index_entries *index)
{
	if (!found->problem)
		return FILES_WHOLE;
	if (index->n > 0)
		return FILES_DAMAGED;
	if (v->seen.view.record.files >= FILES_WHOLE &&
	    (!v->seen.needs_survey || lacks_a_copy(&v->seen.view)))
		return FILES_DAMAGED;
	return found->good.n > 0 ? FILES_PARTIAL : FILES_NONE;
}

/* Replaces what the record says with what the files say. */
static bool survey(struct visit *v, bool reads_all, struct err *err)
{
	const struct keeper *k = v->keeper;
	struct offsite_record record = v->seen.view.record;
	struct archive_survey found;
	struct index_entries index;

	reads_all |= record.files == FILES_DAMAGED;
	if (!archive_survey(keeper_archive(k), v->cid, reads_all, v->mem, &found, err) ||
	    !archive_read_entries(keeper_archive(k), v->cid, v->mem, &index, err))
		return false;
	record.files = files_found(v, &found, &index);
	record = offsite_with_index(record, index.at, index.n, v->mem);
	if (record.files == FILES_WHOLE ||
	    (record.files == FILES_DAMAGED && v->seen.plan.is_wanted))
		record = offsite_with_malformed(record, index.malformed, index.n_malformed, v->mem);
	record.listed = found.listed;
	record.mode = found.manifest.n_parts > 0 ? found.manifest.mode : PIN_RECURSIVE;
	record.bytes = manifest_bytes(&found.manifest);
	for (size_t i = 0; found.manifest.n_parts == 0 && i < found.good.n; i++)
		record.bytes += found.good.at[i].size;
	if (record.files != FILES_DAMAGED || found.manifest.n_parts > 0)
		v->present = found.good;
	if (record.files == FILES_DAMAGED && v->seen.view.record.files != FILES_DAMAGED)
		log_warn("the off-site copy of %s is damaged: %s", v->text, found.problem);
	if (!save(v, record, err) || !inspect(v, err))
		return false;
	if (record.files >= FILES_WHOLE)
		k->options.found(k->options.ctx, &v->seen.stored);
	return true;
}

/* Their entries of lost+found stand for them from now on. */
static bool end_orphans(struct visit *v, struct err *err)
{
	const struct offsite_plan *plan = &v->seen.plan;

	if (plan->n_orphans == 0)
		return true;
	if (!keeper_explain_orphans(v->keeper, &v->seen, err))
		return false;
	for (size_t i = 0; i < plan->n_orphans; i++) {
		struct offsite_pin *pin = offsite_record_pin(&plan->record, &plan->orphans[i].id);

		if (pin && v->seen.view.trusts_clock)
			pin->ended_at = v->seen.view.now_us;
	}
	return save(v, plan->record, err) && inspect(v, err);
}

static bool supply_entries(struct visit *v, struct err *err)
{
	return !v->seen.plan.supplies_entries ||
	       (keeper_supply_entries(v->keeper, &v->seen, err) && inspect(v, err));
}

static bool write_content(struct visit *v, struct err *err)
{
	struct offsite_record record = v->seen.plan.record;

	if (!v->seen.plan.writes)
		return true;
	if (record.files >= FILES_WHOLE ? !save(v, record, err) : !save_as_partial(v, record, err))
		return false;
	record = v->seen.view.record;
	if (!keeper_export(v->keeper, &v->seen, v->present, &record, err)) {
		if (record.files == FILES_PARTIAL) /* so that it counts if the pin ends */
			(void)save(v, record, &(struct err){ 0 });
		return false;
	}
	record.files = FILES_WHOLE;
	record.mode = v->seen.plan.mode;
	return save(v, record, err) && inspect(v, err);
}

/* Returns false, for a deletion that has failed. */
static bool note_lock(struct visit *v, const struct err *err)
{
	v->has_met_lock = object_is_locked(err);
	return false;
}

static bool delete_expired(struct visit *v, struct err *err)
{
	const struct offsite_plan *plan = &v->seen.plan;
	const struct archive archive = keeper_archive(v->keeper);
	struct index_files files;

	if (plan->n_expired == 0)
		return true;
	if (!keeper_may_delete(v->keeper, err) ||
	    !archive_list_index(archive, v->cid, v->mem, &files, err))
		return false;
	for (size_t i = 0; i < plan->n_expired; i++)
		if (!archive_delete_entry(archive, v->cid, &plan->expired[i], files, err))
			return note_lock(v, err);
	return true;
}

/* Entries are the newest files.  They go first, so that a lock leaves the content whole. */
static bool delete_unless_locked(struct visit *v, struct err *err)
{
	const struct offsite_record *record = &v->seen.plan.record;
	const struct archive archive = keeper_archive(v->keeper);
	struct index_files files;

	if (!archive_list_index(archive, v->cid, v->mem, &files, err))
		return false;
	for (size_t i = 0; i < record->n_pins; i++)
		if (!archive_delete_entry(archive, v->cid, &record->pins[i].id, files, err))
			return note_lock(v, err);
	return archive_delete(archive, v->cid, err) || note_lock(v, err);
}

/* A listing for each new entry would cost a request, so only the repair of a difference is confirmed. */
static bool confirm_entries(struct visit *v, struct err *err)
{
	const struct offsite_plan *plan = &v->seen.plan;
	struct index_entries index;

	if (!(v->job_flags & JOB_DIFFERS) || plan->n_entries == 0)
		return true;
	if (!archive_read_entries(keeper_archive(v->keeper), v->cid, v->mem, &index, err))
		return false;
	for (size_t i = 0; i < plan->n_entries; i++) {
		bool is_there = !offsite_record_pin(&plan->record, &plan->entries[i].id);

		for (size_t e = 0; e < index.n; e++)
			is_there |= ulid_cmp(&index.at[e].id, &plan->entries[i].id) == 0;
		if (!is_there)
			return err_set(
				err, ERR_UNAVAILABLE,
				"the bucket accepted an entry of the index, but does not list it");
	}
	return true;
}

struct index_listing { /* made at most once for the entries of a visit */
	struct index_files files;
	bool is_made;
};

/* A first entry needs no listing, unless an earlier attempt has left a locked file. */
static bool put_entry(struct visit *v, struct index_entry *entry, bool is_first,
		      struct index_listing *listing, struct err *err)
{
	const struct archive archive = keeper_archive(v->keeper);

	if (is_first && !listing->is_made) {
		if (archive_put_entry(archive, entry, (struct index_files){ 0 }, err))
			return true;
		if (!object_is_locked(err))
			return false;
	}
	if (!listing->is_made && !archive_list_index(archive, v->cid, v->mem, &listing->files, err))
		return false;
	listing->is_made = true;
	return archive_put_entry(archive, entry, listing->files, err);
}

static bool write_index(struct visit *v, struct err *err)
{
	const struct offsite_plan *plan = &v->seen.plan;
	struct index_listing listing = { 0 };

	for (size_t i = 0; i < plan->n_entries; i++) {
		struct offsite_pin *pin = offsite_record_pin(&plan->record, &plan->entries[i].id);

		if (!pin) /* it has expired at once */
			continue;
		if (!put_entry(v, &plan->entries[i], pin->indexed == 0, &listing, err))
			return false;
		pin->indexed = index_fingerprint(&plan->entries[i]);
		pin->listed = plan->entries[i].listed;
	}
	return confirm_entries(v, err) && delete_expired(v, err) &&
	       (!offsite_plan_has_work(plan) || save(v, plan->record, err));
}

/* Whether the last backup of the store may have one of its pins as live, and so count on the files. */
static bool backup_needs_files(const struct visit *v)
{
	const struct offsite_record *record = &v->seen.plan.record;
	struct keeper *k = v->keeper;
	bool is_needed = false;

	pthread_mutex_lock(&k->lock);
	for (size_t i = 0; i < record->n_pins; i++)
		is_needed |= record->pins[i].ended_at >= k->status.backup_at;
	pthread_mutex_unlock(&k->lock);
	return is_needed;
}

static bool delete_files(struct visit *v, bool is_ordered, struct err *err)
{
	const bool wants_backup =
		is_ordered ? v->seen.view.record.files != FILES_NONE : backup_needs_files(v);
	const bool frees_limit = !v->seen.view.record.is_extra;
	struct keeper *k = v->keeper;

	if (!keeper_may_delete(k, err) ||
	    (wants_backup && !keeper_order_backup(k, is_ordered, err)))
		return false;
	if (!save_as_partial(v, v->seen.plan.record, err))
		return false;
	if (is_ordered ? !archive_delete(keeper_archive(k), v->cid, err)
		       : !delete_unless_locked(v, err))
		return false;
	if (!save(v, (struct offsite_record){ 0 }, err))
		return false;
	log_info("deleted the off-site copy of %s", v->text);
	pthread_mutex_lock(&k->lock);
	k->wants_scan |=
		frees_limit && k->tally.n_extra > 0; /* live content may stop being extra */
	pthread_mutex_unlock(&k->lock);
	keeper_hint(k, cid_slice(v->cid)); /* it may have been pinned meanwhile */
	return true;
}

/* Before a deletion the index is read, because it knows the pins that a rollback of the store has lost. */
static bool needs_survey(const struct visit *v)
{
	const struct inspection *seen = &v->seen;

	if (seen->needs_survey || seen->plan.deletes || v->job_flags & JOB_DIFFERS)
		return true;
	return seen->plan.writes && seen->view.record.files != FILES_NONE;
}

/* The order is kept meanwhile, but its job must end: a comparison that delays deletions waits for that job. */
static bool removal_waits(const struct inspection *seen)
{
	return seen->view.only_reads || seen->view.delays_deletions;
}

static bool may_remove(const struct inspection *seen)
{
	return !seen->plan.is_wanted && seen->view.may_delete && !removal_waits(seen);
}

static bool carry_out(struct visit *v, enum offsite_action order, struct err *err)
{
	const struct inspection *seen = &v->seen;

	if (!inspect(v, err))
		return false;
	v->stamp = seen->stamp;
	v->keeps_order = order == ORDER_REMOVE && removal_waits(seen);
	if (order == ORDER_REMOVE && may_remove(seen))
		return delete_files(v, true, err);
	if ((order == ORDER_CHECK || needs_survey(v)) && !survey(v, order == ORDER_CHECK, err))
		return false;
	if (seen->plan.deletes)
		return delete_files(v, false, err);
	/* The next two steps store a record without the expired pins. */
	if ((seen->plan.writes || seen->plan.n_orphans > 0) && !delete_expired(v, err))
		return false;
	if (!end_orphans(v, err) || !supply_entries(v, err))
		return false;
	return write_content(v, err) && write_index(v, err);
}

/* A lock that outlasts owner.keep_removed is no failure.  The record notes it, and what is left of the files. */
static bool postpone_deletion(struct visit *v, struct err *err)
{
	v->seen.view.record.locked_at = keeper_wall_us(v->keeper);
	return survey(v, false, err) && carry_out(v, ORDER_SCAN, err);
}

bool keeper_visit(struct keeper *k, const struct cid *cid, unsigned job_flags, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct visit v = { .keeper = k, .cid = cid, .mem = mem, .job_flags = job_flags };
	const struct slice key = SLICE_OF(v.text, cid_text(cid, 0, v.text));
	struct offsite_order order = { .action = ORDER_SCAN };

	if (job_flags & JOB_HAS_ORDER &&
	    !documents_get_record(&k->options.docs, offsite_order_name(key), mem, &order, NULL,
				  err))
		return false;
	if (!carry_out(&v, order.action, err) && !(v.has_met_lock && postpone_deletion(&v, err)))
		return false;
	return v.keeps_order || order.action == ORDER_SCAN ||
	       offsite_order_done(&k->options.docs, key, order.at, err);
}
