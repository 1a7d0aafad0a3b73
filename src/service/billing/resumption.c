#include "service/billing/resumption.h"

#include "service/billing/accounts.h"
#include "service/billing/prices.h"
#include "service/billing/usage.h"
#include "service/recovery.h"

bool recovery_open_months(const struct documents *docs, int64_t *from, int64_t *to, struct err *err)
{
	CLEANUP(json_decref) json_t *metering = NULL;
	CLEANUP(json_decref) json_t *prices = NULL;

	if (!documents_get(docs, metering_name(), &metering, err) ||
	    !prices_list(docs, &prices, err))
		return false;
	*from = *to = month_of(usage_today(docs)).first;
	if (metering && json_object_size(prices) > 0 && doc_int(metering, "open_month") < *to)
		*from = month_of(doc_int(metering, "open_month")).first;
	return true;
}

static enum doc_step set_open_month(void *day, struct doc_edit *edit)
{
	doc_set_int(edit->body, "open_month", *(int64_t *)day);
	return DOC_PUT;
}

bool recovery_skip_months(const struct documents *docs, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;
	int64_t from, to;

	if (!recovery_read(docs, mem, &holds, err) || !recovery_open_months(docs, &from, &to, err))
		return false;
	if (!holds.billing_paused || from == to)
		return true;
	holds.billing_paused = false;
	if (holds_reason(&holds, WORK_BILLING, clock_wall_us(docs->clock)))
		return err_set(err, ERR_INVALID,
			       "months cannot be skipped while the clock is in doubt; correct it, "
			       "or run `pinfold clock confirm`");
	return documents_edit(docs, metering_name(), set_open_month, &to, err);
}

static bool restart_grace(const struct documents *docs, enum document_kind kind,
			  const struct document *row, void *debtors, struct err *err)
{
	bool in_debt = false;

	if (kind == DOCUMENT_BILLING_ACCOUNT &&
	    !accounts_restart_grace(docs, row->scope, &in_debt, err))
		return false;
	*(uint64_t *)debtors += in_debt;
	return true;
}

bool recovery_resume_billing(const struct documents *docs, uint64_t *debtors, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;

	*debtors = 0;
	if (!recovery_read(docs, mem, &holds, err))
		return false;
	return !holds.billing_paused || (documents_each(docs, restart_grace, debtors, err) &&
					 recovery_unpause_billing(docs, holds.epoch, err));
}
