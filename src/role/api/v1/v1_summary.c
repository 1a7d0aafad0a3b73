/* The totals of pins, and GET /v1/billing/overdue. */
#include "role/api/pin_json.h"
#include "role/api/v1/v1_billing.h"
#include "role/api/v1/v1_risks.h"
#include "service/billing/open_invoices.h"

void v1_write_totals(struct json_writer *w, const struct owner_usage *usage)
{
	json_key(w, "pins");
	json_begin_object(w);
	for (unsigned i = 0; i < STATUS_COUNT; i++)
		json_key_u64(w, pin_status_name((enum pin_status)i), usage->pins[i]);
	json_end_object(w);
	json_key_u64(w, "bytes", usage->bytes);
}

static bool count_overdue(void *count, const struct open_invoice *entry, struct err *err UNUSED)
{
	*(json_int_t *)count += entry->summary.overdue;
	return true;
}

/* Reads the queue of unsettled invoices, as the metric does, instead of each owner's ledger. */
bool v1_count_overdue(struct call *c, struct err *err)
{
	json_int_t count = 0;

	if (!is_seller(c))
		return true;
	c->target_owner = ALL_OWNERS;
	return open_invoices_each(DOCS(c), count_overdue, &count, err) &&
	       reply_new(c, json_pack("{sI}", "invoices", count));
}
