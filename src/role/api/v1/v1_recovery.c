/* The operator's commands that begin or end a wait after a restore or a clock jump. */
#include "role/api/v1/v1_recovery.h"

#include <stdlib.h>

#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/billing/invoices.h"

bool v1_read_holds(struct call *c, struct holds *out, struct err *err)
{
	return recovery_read(DOCS(c), c->mem, out, err);
}

void v1_write_holds(struct call *c, struct json_writer *w, const struct holds *holds)
{
	const int64_t now = clock_wall_us(c->api->options.clock);

	json_key(w, "waiting");
	json_begin_array(w);
	for (enum held_work work = 0; work < WORK_KINDS; work++) {
		const enum hold hold = holds_reason(holds, work, now);

		if (!hold)
			continue;
		json_begin_object(w);
		json_key_cstr(w, "work", held_work_name(work));
		json_key_cstr(w, "reason", hold == HELD_BY_RESTORE ? "restore" : "clock");
		json_end_object(w);
	}
	json_end_array(w);
	json_key_time_if(w, "last_trusted_time", holds->seen_at);
}

size_t v1_write_outstanding(struct json_writer *w, const struct holds *holds,
			    const struct peer_row *peers, size_t n)
{
	size_t outstanding = 0;

	json_key(w, "outstanding");
	json_begin_array(w);
	for (size_t i = 0; i < n; i++) {
		if (peers[i].wish == PEER_FORGOTTEN ||
		    holds_node_is_checked(holds, peers[i].peer_no))
			continue;
		outstanding++;
		json_begin_object(w);
		json_key_u64(w, "peer_number", peers[i].peer_no);
		json_key_peer(w, &peers[i]);
		json_end_object(w);
	}
	json_end_array(w);
	return outstanding;
}

bool v1_mark_restored(struct call *c, struct err *err)
{
	if (!recovery_mark_restored(DOCS(c), 0, err))
		return false;
	order_log(c, "mark-restored", "", "", "");
	return reply_new(c, json_object());
}

bool v1_confirm_clock(struct call *c, struct err *err)
{
	static const struct json_field fields[] = { { "time", JSON_STR } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	const int64_t now = clock_wall_us(c->api->options.clock);
	struct slice text = { 0 };
	char shown[TIME_TEXT_MAX];
	int64_t theirs = now;

	if (!body_fields(c, fields, ARRAY_LEN(fields), &text, &doc))
		return true;
	if (text.ptr && !time_text_parse(text, &theirs, err))
		return err_wrap(err, "time");
	time_text_ms(now, shown);
	if (llabs(now - theirs) >= CLOCKS_AGREE_US)
		return reply_error(
			c, API_CONFLICT,
			arena_printf(c->mem,
				     "The server's clock shows %s, which differs from yours. "
				     "Correct it, or add --force if it is right.",
				     shown));
	if (!recovery_confirm_time(DOCS(c), err))
		return false;
	order_log(c, "clock confirm", "", "", shown);
	call_invoice_changed(c, NULL);
	return reply_new(c, json_pack("{ss}", "time", shown));
}

/* An owner without pins can have invoices, but is not among the store's owners. */
static bool add_open_invoice(const struct documents *docs, enum document_kind kind,
			     const struct document *row, void *list, struct err *err)
{
	CLEANUP(json_decref) json_t *invoice = NULL;

	if (kind != DOCUMENT_INVOICE)
		return true;
	if (!invoices_get(docs, (struct invoice_ref){ row->scope, row->key }, NULL, &invoice, err))
		return false;
	if (doc_is(invoice, "kind", "invoice") &&
	    (doc_is(invoice, "status", "issued") || doc_is(invoice, "status", "past_due")))
		json_array_append(list, invoice);
	return true;
}

bool v1_list_open_invoices(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *list = json_array();
	struct holds holds;

	c->target_owner = ALL_OWNERS;
	return !is_seller(c) || (v1_read_holds(c, &holds, err) &&
				 documents_each(DOCS(c), add_open_invoice, list, err) &&
				 reply_new(c, json_pack("{sbsO}", "paused", holds.billing_paused,
							"invoices", list)));
}

bool v1_resume_billing(struct call *c, struct err *err)
{
	uint64_t debtors;

	if (!is_seller(c))
		return true;
	c->target_owner = ALL_OWNERS;
	if (!recovery_resume_billing(DOCS(c), &debtors, err))
		return false;
	order_log(c, "billing resume", "", "", "");
	call_invoice_changed(c, NULL);
	return reply_new(c, json_pack("{sI}", "debtors", (json_int_t)debtors));
}
