#include "server/billing_metrics.h"

#include "service/billing/open_invoices.h"

struct counts {
	int64_t issued, past_due, failing, debtors[DEBT_UNPINNING + 1];
	char last_debtor[OWNER_MAX + 1]; /* an owner's entries follow each other */
};

static bool count(void *ctx, const struct open_invoice *entry, struct err *err UNUSED)
{
	const struct open_invoice_summary *s = &entry->summary;
	struct counts *c = ctx;

	c->issued += s->owed && !s->overdue;
	c->past_due += s->overdue;
	c->failing += s->failing;
	if (s->overdue && !slice_eq_str(entry->ref.owner, c->last_debtor)) {
		snprintf(c->last_debtor, sizeof(c->last_debtor), "%.*s",
			 SLICE_FMT(entry->ref.owner));
		c->debtors[s->stage]++;
	}
	return true;
}

static bool list(const struct documents *docs, enum document_kind kind, json_t **out,
		 struct err *err)
{
	return documents_all(docs, (struct doc_name){ kind, SLICE_LIT("all"), SLICE_LIT("") }, out,
			     err);
}

bool billing_metrics_update(const struct documents *docs, struct metrics *m, struct err *err)
{
	CLEANUP(json_decref) json_t *unclosed = NULL, *scans = NULL;
	struct counts c = { 0 };
	int64_t unmatched = 0;

	if (!open_invoices_each(docs, count, &c, err) ||
	    !list(docs, DOCUMENT_UNCLOSED_MONTH, &unclosed, err) ||
	    !list(docs, DOCUMENT_EVM_SCAN, &scans, err))
		return false;
	for (void *it = json_object_iter(scans); it; it = json_object_iter_next(scans, it))
		unmatched += doc_int(json_object_iter_value(it), "unmatched");
	metrics_set(m, METRIC_INVOICES_OPEN, 0, 0, c.issued);
	metrics_set(m, METRIC_INVOICES_OPEN, 1, 0, c.past_due);
	metrics_set(m, METRIC_INVOICES_BLOCKED, 0, 0, c.failing);
	metrics_set(m, METRIC_INVOICES_BLOCKED, 1, 0, (int64_t)json_object_size(unclosed));
	metrics_set(m, METRIC_UNMATCHED_TRANSFERS, 0, 0, unmatched);
	for (enum debt_stage stage = DEBT_NOTICE; stage <= DEBT_UNPINNING; stage++)
		metrics_set(m, METRIC_DEBTORS, stage - DEBT_NOTICE, 0, c.debtors[stage]);
	return true;
}
