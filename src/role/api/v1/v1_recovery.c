/* The operator's commands that begin or end a wait after a restore or a clock jump. */
#include "role/api/v1/v1_recovery.h"

#include <stdlib.h>

#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/billing/invoices.h"
#include "service/billing/reconciliation.h"
#include "service/billing/resumption.h"
#include "service/billing/serials.h"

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
	json_key_bool(w, "clock_in_doubt", holds_need_clock_confirmed(holds, now));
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
		json_key_peer(w, &peers[i]);
		json_end_object(w);
	}
	json_end_array(w);
	return outstanding;
}

bool v1_mark_restored(struct call *c, struct err *err)
{
	if (!recovery_mark_and_close(DOCS(c), err))
		return false;
	closed_watch_raise(c->api->options.closed);
	order_log(c, "mark-restored", "", "", "");
	return reply_new(c, json_object());
}

bool v1_open_store(struct call *c, struct err *err)
{
	if (!restored_open(c->api->options.store, err))
		return false;
	order_log(c, "open", "", "", "");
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
				     "Correct it, or run `pinfold clock confirm --force` if it is "
				     "right.",
				     shown));
	if (!recovery_confirm_time(DOCS(c), err))
		return false;
	order_log(c, "clock confirm", "", "", shown);
	call_invoice_changed(c, NULL);
	return reply_new(c, json_pack("{ss}", "time", shown));
}

struct open_list {
	const struct documents *docs;
	json_t *invoices;
};

static bool add_open_invoice(void *ctx, const struct open_invoice *entry, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct open_list *list = ctx;
	const struct invoice *invoice;
	struct ledger ledger;

	if (!invoices_read(list->docs, entry->ref.owner, mem, &ledger, err))
		return false;
	invoice = ledger_find(&ledger, entry->ref.number);
	if (invoice && invoice->kind == KIND_INVOICE && invoice->standing.status == INVOICE_ISSUED)
		json_array_append_new(list->invoices,
				      invoice_view(invoice, usage_today(list->docs), true));
	return true;
}

bool v1_list_open_invoices(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *list = json_array();
	CLEANUP(json_decref) json_t *months = json_array();
	struct holds holds;
	int64_t from, to, serial;
	json_t *view;

	if (!is_seller(c))
		return true;
	c->target_owner = ALL_OWNERS;
	if (!v1_read_holds(c, &holds, err) ||
	    !open_invoices_each(DOCS(c), add_open_invoice, &(struct open_list){ DOCS(c), list },
				err) ||
	    !recovery_open_months(DOCS(c), &from, &to, err))
		return false;
	if (!reconciliation_lowest_serial(DOCS(c), &serial, err))
		return false;
	for (; from < to; from = month_of(from).end)
		json_array_append_new(months,
				      json_stringn(day_text(from, c->mem), strlen("2031-01")));
	view = json_pack("{sbsOsO}", "paused", holds.billing_paused, "invoices", list, "months",
			 months);
	if (holds.billing_paused && serial >= 0)
		json_object_set_new(view, "lowest_last_serial", json_integer(serial));
	return reply_new(c, view);
}

bool v1_reconcile(struct call *c, struct err *err)
{
	struct reconciliation state;
	int64_t last_serial;
	json_t *view;

	if (!is_seller(c))
		return true;
	c->target_owner = ALL_OWNERS;
	if (c->route->method == METHOD_POST) {
		if (!reconciliation_start(DOCS(c), err))
			return false;
		order_log(c, "invoice reconcile", "", "", "");
		call_invoice_changed(c, NULL);
	}
	if (!reconciliation_read(DOCS(c), c->mem, &state, err) ||
	    !serials_last(DOCS(c), &last_serial, err))
		return false;
	view = reconciliation_view(&state);
	doc_set_int(view, "last_serial", last_serial);
	return reply_new(c, view);
}

bool v1_resume_billing(struct call *c, struct err *err)
{
	struct given {
		bool skip_months, force;
		int64_t last_serial;
	} in = { .last_serial = -1 };
	static const struct json_field fields[] = {
		{ "skip_months", JSON_FLAG, .offset = offsetof(struct given, skip_months) },
		{ "force", JSON_FLAG, .offset = offsetof(struct given, force) },
		{ "last_serial", JSON_INT, .offset = offsetof(struct given, last_serial),
		  .max = SERIAL_MAX / 2 },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	uint64_t debtors;

	if (!is_seller(c))
		return true;
	c->target_owner = ALL_OWNERS;
	if (!body_fields(c, fields, ARRAY_LEN(fields), &in, &doc))
		return true;
	if (!reconciliation_confirm(DOCS(c), in.last_serial, in.force, err) ||
	    (in.skip_months && !recovery_skip_months(DOCS(c), err)) ||
	    !recovery_resume_billing(DOCS(c), &debtors, err) || !reconciliation_end(DOCS(c), err))
		return false;
	order_log(c, "billing resume", "", "",
		  doc ? (const char *)documents_encode(json_root(doc), c->mem).ptr : "");
	call_invoice_changed(c, NULL);
	return reply_new(c, json_pack("{sI}", "debtors", (json_int_t)debtors));
}
