#include "role/billing/calculator.h"

#include "base/log.h"
#include "service/billing/accounts.h"
#include "service/billing/balances.h"
#include "service/billing/issuing.h"
#include "service/billing/prices.h"
#include "service/billing/rollups.h"
#include "service/recovery.h"

#define STEP_US (10 * US_PER_MIN)
#define PAGE    1000

struct run {
	const struct billing_role *role;
	json_t *expiring; /* as keys: the owners with a pin whose expiry is not yet metered */
	bool priced;
	struct month month;
	const char *cursor; /* the member of the metering document that records the progress */
	int64_t from, to;
};

/* After downtime, expired pins end a moment later, with events that are dated at their expiry.
 * *many: there are too many to tell whose they are. */
static bool find_expiring(const struct documents *docs, int64_t from_day, json_t *owners,
			  bool *many, struct err *err)
{
	const int64_t until_us = usage_today(docs) * US_PER_DAY - 1;
	CLEANUP(arena_free) struct arena *mem = NULL;
	const struct ttl_row *after = NULL;
	size_t n = PAGE, live = 0;

	while (n == PAGE && live < PAGE && from_day * US_PER_DAY <= until_us) {
		CLEANUP(arena_free) struct arena *previous UNUSED = mem; /* holds `after` */
		struct ttl_row *rows;

		mem = arena_new();
		if (!store_expiries(docs->store, from_day * US_PER_DAY, until_us, after, PAGE, mem,
				    &rows, &n, err))
			return false;
		for (size_t i = 0; i < n; i++) {
			const struct owner_pin *pin = NULL;

			after = &rows[i];
			if (!store_find(docs->store, after->owner, after->request_id, mem, &pin,
					err) &&
			    !store_unreadable(err))
				return false;
			if (!pin || pin->expires_at != after->expires_at)
				continue;
			live++;
			json_object_setn_new(owners, (const char *)pin->owner.ptr, pin->owner.len,
					     json_true());
		}
	}
	*many = live >= PAGE;
	return true;
}

static bool is_expiring(const struct run *run, struct slice owner)
{
	return json_object_getn(run->expiring, (const char *)owner.ptr, owner.len) != NULL;
}

/* One owner with unreadable data or conflicting prices does not hold up the others. */
static bool go_on_after(struct run *run, struct job_run job, bool ok, struct err *err)
{
	if (!ok && !store_unreadable(err) && err->code != ERR_INVALID)
		return false;
	job.at_once = true;
	if (!jobs_report(store_jobs(run->role->docs.store), job, ok, err))
		log_err(LOG_ERROR, err,
			"cannot compute an owner's usage or monthly invoice; retrying");
	return !atomic_load(run->role->stopping) || err_set(err, ERR_CANCELED, "shutting down");
}

/* ERR_CANCELED while billing must wait.  A clock may jump in the middle of a run. */
static bool may_bill(const struct documents *docs, struct err *err)
{
	enum hold hold;

	return recovery_hold(docs, WORK_BILLING, &hold, err) &&
	       (!hold || err_set(err, ERR_CANCELED, "billing is paused"));
}

static struct doc_name unclosed_name(const char *key)
{
	return (struct doc_name){ DOCUMENT_UNCLOSED_MONTH, SLICE_LIT("all"), slice_str(key) };
}

static bool close_month(struct run *run, struct slice owner, bool *closed, struct err *err)
{
	const struct documents *docs = &run->role->docs;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct issuing is = { owner, run->month, ISSUE_AT_CLOSE };
	const char *subject =
		arena_printf(mem, "%.*s %.7s", SLICE_FMT(owner), day_text(run->month.first, mem));
	LOG_FIELD("owner", "%.*s", SLICE_FMT(owner));

	*closed = false;
	if (is_expiring(run, owner))
		return true;
	*closed = may_bill(docs, err) && balances_close(docs, owner, run->month, err) &&
		  issuing_next(docs, &is, mem, err);
	if (is.invoice) {
		log_info("issued invoice %s", is.invoice->number);
		run->role->invoice_changed(run->role->ctx, is.invoice);
	}
	return go_on_after(run,
			   (struct job_run){ .job = JOB_CLOSING,
					     .subject = slice_str(subject),
					     .keep_us = 2 * STEP_US },
			   *closed, err);
}

static bool invoice_owner(const struct documents *docs, struct slice owner, void *ctx,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *empty = json_object();
	struct run *run = ctx;
	const char *key =
		arena_printf(mem, "%.*s %s", SLICE_FMT(owner), day_text(run->month.first, mem));
	bool closed;

	return close_month(run, owner, &closed, err) &&
	       (closed || documents_put(docs, unclosed_name(key), empty, 0, err));
}

static bool retry_unclosed(struct run run, struct err *err)
{
	const struct documents *docs = &run.role->docs;
	CLEANUP(json_decref) json_t *all = NULL;

	if (!documents_all(docs, unclosed_name(""), &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		const struct doc_name name = unclosed_name(json_object_iter_key(it));
		struct slice date = name.key, owner = slice_cut(&date, ' ');
		int64_t day;
		bool closed;

		if (!day_parse(date, "month", &day, err))
			return false;
		run.month = month_of(day);
		if (!close_month(&run, owner, &closed, err) ||
		    (closed && !documents_delete(docs, name, &(bool){ false }, err)))
			return false;
	}
	return true;
}

/* An owner that fails catches up on the next day. */
static bool roll_up_owner(const struct documents *docs, struct slice owner, void *ctx,
			  struct err *err)
{
	struct run *run = ctx;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct account account;
	const bool new_month = run->from < run->month.end;
	LOG_FIELD("owner", "%.*s", SLICE_FMT(owner));

	return go_on_after(
		run,
		(struct job_run){
			.job = JOB_USAGE, .subject = owner, .keep_us = US_PER_DAY + 2 * STEP_US },
		(!run->priced || accounts_open(docs, owner, true, mem, &account, err)) &&
			(!new_month || balances_close(docs, owner, run->month, err)) &&
			rollups_update(docs, owner, new_month ? ROLLUP_LAST_MONTH : ROLLUP_NEW_DAYS,
				       err),
		err);
}

static enum doc_step move_cursor(void *ctx, struct doc_edit *edit)
{
	const struct run *run = ctx;

	if (doc_int(edit->body, run->cursor) != run->from)
		return DOC_KEEP;
	doc_set_int(edit->body, run->cursor, run->to);
	return DOC_PUT;
}

/* Writes that are under way at midnight get an hour to arrive. */
static bool has_begun(const struct documents *docs, int64_t day)
{
	return day * US_PER_DAY + US_PER_H <= clock_wall_us(docs->clock);
}

static bool close_months(struct run run, const json_t *state, struct err *err)
{
	const struct documents *docs = &run.role->docs;

	run.cursor = "open_month";
	for (run.month = month_of(doc_int(state, "open_month"));
	     has_begun(docs, run.month.end + run.role->providers.settings->review_days);
	     run.month = month_of(run.month.end)) {
		run.from = run.month.first;
		run.to = run.month.end;
		if (!may_bill(docs, err) ||
		    (run.priced && !each_owner(docs, invoice_owner, &run, err)) ||
		    !documents_edit(docs, metering_name(), move_cursor, &run, err))
			return false;
	}
	return true;
}

static bool roll_up(struct run run, const json_t *state, struct err *err)
{
	const struct documents *docs = &run.role->docs;

	run.cursor = "rolled_up_on";
	run.from = doc_int(state, "rolled_up_on");
	run.to = usage_today(docs);
	run.month = month_of(month_of(run.to).first - 1);
	return run.from == run.to || !has_begun(docs, run.month.end) ||
	       (each_owner(docs, roll_up_owner, &run, err) &&
		documents_edit(docs, metering_name(), move_cursor, &run, err));
}

static bool redate_owner(const struct documents *docs, struct slice owner, void *after_us,
			 struct err *err UNUSED)
{
	LOG_FIELD("owner", "%.*s", SLICE_FMT(owner));
	struct err why;
	size_t n;

	if (!rollups_redate(docs, owner, *(int64_t *)after_us, &n, &why))
		log_err(LOG_ERROR, &why, "cannot correct usage events that lie in the future");
	else if (n > 0)
		log_info("moved %zu usage events, which a wrong clock had dated in the future, to "
			 "the present",
			 n);
	return true;
}

static enum doc_step set_doubted(void *doubted, struct doc_edit *edit)
{
	if (!edit->exists ||
	    json_is_true(json_object_get(edit->body, "clock_doubted")) == *(bool *)doubted)
		return DOC_KEEP;
	json_object_set_new(edit->body, "clock_doubted", json_boolean(*(bool *)doubted));
	return DOC_PUT;
}

/* A start far in the future looks like real downtime, so events keep the clock's time.  If that proves
 * wrong, they are corrected at once, and those of other servers with the daily run. */
static bool redate(const struct documents *docs, const struct holds *holds, const json_t *state,
		   struct err *err)
{
	int64_t after_us = clock_wall_us(docs->clock) + holds_tolerance_us(holds);

	if (holds->max_gap_us == 0 || (!json_is_true(json_object_get(state, "clock_doubted")) &&
				       doc_int(state, "rolled_up_on") == usage_today(docs)))
		return true;
	return each_owner(docs, redate_owner, &after_us, err) &&
	       documents_edit(docs, metering_name(), set_doubted, &(bool){ false }, err);
}

/* From this day on the effective date decides among the versions that an earlier release added. */
static enum doc_step date_prices(void *today, struct doc_edit *edit)
{
	if (!edit->exists || json_object_get(edit->body, "prices_dated_from"))
		return DOC_KEEP;
	doc_set_int(edit->body, "prices_dated_from", *(int64_t *)today);
	return DOC_PUT;
}

bool calculator_step(const struct billing_role *role, int64_t *wait_us, struct err *err)
{
	CLEANUP(json_decref) json_t *state = NULL;
	CLEANUP(json_decref) json_t *prices = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *expiring = json_object();
	struct run run = { role, expiring };
	bool many, recorded = true;
	struct holds holds;
	enum hold hold;

	*wait_us = role->providers.settings->poll_us;
	if (!recovery_read(&role->docs, mem, &holds, err))
		return false;
	hold = holds_reason(&holds, WORK_BILLING, clock_wall_us(role->docs.clock));
	if (hold)
		return hold != HELD_BY_CLOCK || documents_edit(&role->docs, metering_name(),
							       set_doubted, &(bool){ true }, err);
	/* A server that could not open the metering at its start left that to be retried here. */
	if (!usage_open(&role->docs, err) ||
	    !documents_get(&role->docs, metering_name(), &state, err) ||
	    !prices_list(&role->docs, &prices, err))
		return false;
	run.priced = json_object_size(prices) > 0;
	if (run.priced && !documents_edit(&role->docs, metering_name(), date_prices,
					  &(int64_t){ usage_today(&role->docs) }, err))
		return false;
	if (run.priced && !prices_record_fill(&role->docs, &recorded, err))
		return false;
	if (!redate(&role->docs, &holds, state, err) ||
	    !find_expiring(&role->docs, metering_last_run(state), expiring, &many, err))
		return false;
	if (many)
		return true;
	if (!retry_unclosed(run, err) || !close_months(run, state, err) ||
	    (json_object_size(expiring) == 0 && !roll_up(run, state, err)))
		return err->code == ERR_CANCELED;
	if (recorded && json_object_size(expiring) == 0)
		*wait_us = STEP_US;
	return true;
}
