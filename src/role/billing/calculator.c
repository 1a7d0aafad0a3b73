#include "role/billing/calculator.h"

#include "base/log.h"
#include "service/billing/invoices.h"
#include "service/billing/rollups.h"
#include "service/recovery.h"

#define STEP_US (10 * US_PER_MIN)

struct run {
	const struct billing_role *role;
	struct month month;
	const char *cursor; /* the member of the metering document that records the progress */
	int64_t from, to;
	bool incomplete; /* an owner failed, and is tried again in the next step */
};

/* One owner with unreadable data or conflicting prices does not hold up the others. */
static bool go_on_after(struct run *run, bool ok, struct err *err)
{
	if (!ok && !store_unreadable(err) && err->code != ERR_INVALID)
		return false;
	if (!ok)
		log_err(LOG_ERROR, err,
			"cannot compute an owner's usage or monthly invoice; retrying");
	run->incomplete |= !ok;
	return !atomic_load(run->role->stopping) || err_set(err, ERR_CANCELED, "shutting down");
}

/* ERR_CANCELED while billing must wait.  A clock may jump in the middle of a run. */
static bool may_bill(const struct documents *docs, struct err *err)
{
	enum hold hold;

	return recovery_hold(docs, WORK_BILLING, &hold, err) &&
	       (!hold || err_set(err, ERR_CANCELED, "billing is paused"));
}

static bool invoice_owner(const struct documents *docs, struct slice owner, void *ctx,
			  struct err *err)
{
	CLEANUP(json_decref) json_t *invoice = NULL;
	struct run *run = ctx;
	LOG_FIELD("owner", "%.*s", SLICE_FMT(owner));
	bool ok =
		may_bill(docs, err) && invoices_close_month(docs, owner, run->month, &invoice, err);

	if (invoice) {
		log_info("issued invoice %s", doc_string(invoice, "number"));
		run->role->invoice_changed(run->role->ctx, invoice);
	}
	return go_on_after(run, ok, err);
}

static bool roll_up_owner(const struct documents *docs, struct slice owner, void *ctx,
			  struct err *err)
{
	struct run *run = ctx;
	bool new_month = month_of(run->from).first != month_of(run->to).first;
	LOG_FIELD("owner", "%.*s", SLICE_FMT(owner));

	return go_on_after(run, rollups_update(docs, owner, new_month, err), err);
}

static enum doc_step move_cursor(void *ctx, struct doc_edit *edit)
{
	const struct run *run = ctx;

	if (run->incomplete || doc_int(edit->body, run->cursor) != run->from)
		return DOC_KEEP;
	doc_set_int(edit->body, run->cursor, run->to);
	return DOC_PUT;
}

static bool close_months(const struct billing_role *role, const json_t *state, bool priced,
			 struct err *err)
{
	const struct documents *docs = &role->docs;
	struct run run = { role, month_of(doc_int(state, "open_month")), "open_month" };

	for (; run.month.end * US_PER_DAY + US_PER_H <= clock_wall_us(docs->clock);
	     run.month = month_of(run.month.end)) {
		run.from = run.month.first;
		run.to = run.month.end;
		if (!may_bill(docs, err) ||
		    (priced && !each_owner(docs, invoice_owner, &run, err)) ||
		    !documents_edit(docs, metering_name(), move_cursor, &run, err))
			return false;
	}
	return true;
}

static bool roll_up(const struct billing_role *role, const json_t *state, struct err *err)
{
	struct run run = { role, .cursor = "rolled_up_on", .from = doc_int(state, "rolled_up_on"),
			   .to = usage_today(&role->docs) };

	return run.from == run.to ||
	       (each_owner(&role->docs, roll_up_owner, &run, err) &&
		documents_edit(&role->docs, metering_name(), move_cursor, &run, err));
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

bool calculator_step(const struct billing_role *role, int64_t *wait_us, struct err *err)
{
	CLEANUP(json_decref) json_t *state = NULL;
	CLEANUP(json_decref) json_t *prices = NULL;
	CLEANUP(arena_free) struct arena *mem = arena_new();
	bool priced, recorded = true;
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
	priced = json_object_size(prices) > 0;
	if (priced && !prices_record_fill(&role->docs, &recorded, err))
		return false;
	if (!redate(&role->docs, &holds, state, err))
		return false;
	if (!close_months(role, state, priced, err) || !roll_up(role, state, err))
		return err->code == ERR_CANCELED;
	if (recorded)
		*wait_us = STEP_US;
	return true;
}
