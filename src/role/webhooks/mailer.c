#include "role/webhooks/mailer.h"

#include <inttypes.h>

#include "billing/invoice_page.h"
#include "billing/letters.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/usage.h"

#define DEFERRALS_MAX \
	12 /* attempts, after which an address that is always deferred counts as refused */

bool mailer_open(const struct courier *courier, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (!*courier->mail.url)
		return true;
	if (!*courier->mail.from)
		return err_set(err, ERR_INVALID, "mail.url is set, so mail.from must be set too");
	return endpoints_add_mail(&courier->docs, smtp_server_name(&courier->mail, mem), err);
}

static int64_t day_in(const json_t *data, const char *name)
{
	struct err absent;
	int64_t day;

	return day_parse(doc_text(data, name), name, &day, &absent) ? day : 0;
}

/* An invoice is mailed once it can be paid: at once, or when its provider has it. */
static bool write_invoice(const struct documents *docs, const struct webhook_message *message,
			  const json_t *data, struct arena *mem, struct smtp_message *mail,
			  struct err *err)
{
	const bool sent = strcmp(message->type, "invoice.sent") == 0;
	CLEANUP(buf_free) struct buf page = { 0 };
	const struct invoice *inv;
	struct letter letter;
	struct ledger ledger;

	if (!invoices_read(docs, doc_text(data, "owner"), mem, &ledger, err))
		return false;
	inv = ledger_find(&ledger, doc_text(data, "number"));
	if (!inv || inv->standing.status == INVOICE_VOID)
		return true;
	if (sent != (inv->provider != PROVIDER_MANUAL && invoice_has_request(inv)))
		return true;
	letter = letter_of_invoice(inv, mem);
	invoice_page_write(inv, usage_today(docs), &page);
	mail->subject = letter.subject;
	mail->text = letter.text;
	mail->html = arena_copy(mem, buf_slice(&page));
	mail->html_name =
		arena_printf(mem, "%s-%" PRId64 ".html",
			     inv->kind == KIND_INVOICE ? "invoice" : "credit-note", inv->serial);
	return true;
}

static bool is_about_debt(const char *type)
{
	return slice_starts_with(slice_str(type), "debt.") && strcmp(type, "debt.none") != 0;
}

/* Leaves the subject NULL if the event needs no mail. */
static bool write_mail(const struct courier *courier, const struct webhook_message *message,
		       struct arena *mem, struct smtp_message *mail, struct err *err)
{
	const struct documents *docs = &courier->docs;
	const json_t *data = json_object_get(message->payload, "data");
	const struct letter_facts facts = { .type = message->type,
					    .owner = doc_string(data, "owner"),
					    .pins = doc_int(data, "pins"),
					    .percent = doc_int(data, "percent"),
					    .removal_day = day_in(data, "removal_date"),
					    .code = doc_string(data, "code") };
	struct account account = { .email = courier->mail.from, /* gets the test message */
				   .confirmation = { .email = "", .code = "" } };
	struct letter letter;
	struct seller seller;

	if (!accounts_seller(docs, NULL, mem, &seller, err) ||
	    (*facts.owner && !accounts_get(docs, slice_str(facts.owner), mem, &account, err)))
		return false;
	mail->from_name = *seller.party.name ? seller.party.name : "Pinfold";
	mail->to = account.email;
	if (*facts.code && strcmp(facts.code, account.confirmation.code) != 0)
		return true; /* the owner has named another address since */
	if (*facts.code)
		mail->to = account.confirmation.email;
	if (is_about_debt(message->type) && account.debt.stage == DEBT_NONE)
		return true; /* it was paid while the message waited */
	if (slice_starts_with(slice_str(message->type), "invoice."))
		return write_invoice(docs, message, data, mem, mail, err);
	letter = letter_of_event(&facts, mem);
	mail->subject = letter.subject;
	mail->text = letter.text;
	return true;
}

struct send_result mailer_send(const struct courier *courier, const struct webhook_message *message)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct smtp_message mail = { .id = message->id };
	struct send_result r = { .outcome = SEND_FAILED };
	int64_t accepted_us = 0;

	if (!*courier->mail.url) {
		err_set(&r.why, ERR_INVALID,
			"mail.url is not set; set it, or turn e-mail off with `pinfold webhook rm "
			"mail --all-owners`");
		return r;
	}
	/* A final notice is queued again while it waits, and a person should get it once. */
	if (*message->receipt &&
	    !webhook_accepted(&courier->docs, &(struct webhook){ .id = WEBHOOK_MAIL },
			      slice_str(message->receipt), message->id, &accepted_us, &r.why))
		return r;
	if (accepted_us == 0 && !write_mail(courier, message, mem, &mail, &r.why))
		return r;
	if (!mail.subject)
		return (struct send_result){ .outcome = SEND_NOT_NEEDED };
	if (!*mail.to) {
		r.outcome = SEND_SKIPPED;
		err_set(&r.why, ERR_INVALID, "the account has no e-mail address");
		return r;
	}
	switch (smtp_send(&courier->mail, &mail, courier->timeout_us, &r.status, &r.why)) {
	case SMTP_ACCEPTED:
		r.outcome = SEND_ACCEPTED;
		break;
	case SMTP_REFUSED:
		r.outcome = SEND_REFUSED;
		break;
	case SMTP_DEFERRED: /* a 5xx reply may be due to our setup, which must not end a notice */
		if (r.status < 500 && message->attempt >= DEFERRALS_MAX)
			r.outcome = SEND_REFUSED;
		break;
	case SMTP_FAILED:
		r.pause_us = courier->retry_us; /* the other messages would fail too */
		break;
	}
	return r;
}
