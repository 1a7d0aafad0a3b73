#include "role/webhooks/mailer.h"

#include <inttypes.h>

#include "base/log.h"
#include "billing/email_address.h"
#include "billing/invoice_page.h"
#include "billing/letters.h"
#include "service/billing/accounts.h"
#include "service/billing/invoices.h"
#include "service/billing/undelivered.h"
#include "service/billing/usage.h"

#define UNCONFIRMED_MAX 3 /* copies of one message that a customer may get */
#define DEFERRALS_USUAL 5 /* attempts that greylisting may take */

bool mailer_open(const struct courier *courier, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	if (!*courier->mail.url)
		return true;
	if (!*courier->mail.from)
		return err_set(err, ERR_INVALID, "mail.url is set, so mail.from must be set too");
	return endpoints_add_mail(&courier->docs, smtp_server_name(&courier->mail, mem), err);
}

/* Of a date or a time; 0 if there is none. */
static int64_t day_in(const json_t *object, const char *name)
{
	struct slice text = doc_text(object, name);
	struct err absent;
	int64_t day;

	return day_parse(slice_cut(&text, 'T'), name, &day, &absent) ? day : 0;
}

static bool read_facts(const struct courier *courier, const struct webhook_message *message,
		       struct arena *mem, struct letter_facts *f, struct err *err)
{
	const json_t *data = json_object_get(message->payload, "data");
	const struct documents *docs = &courier->docs;

	*f = (struct letter_facts){
		.owner = doc_string(data, "owner"),
		.account.email = courier->mail.from, /* gets the test message */
		.policy = { .restrict_days = courier->billing->debt.restrict_days,
			    .unpin = (enum debt_unpin)courier->billing->debt.unpin },
		.today = usage_today(docs),
		.type = message->type,
		.number = doc_string(data, "number"),
		.code = doc_string(data, "code"),
		.day = day_in(message->payload, "timestamp"),
		.pins = doc_int(data, "pins"),
		.percent = doc_int(data, "percent"),
		.cap = doc_int(data, "cap"),
		.removal_day = day_in(data, "removal_date"),
	};
	if (!accounts_seller(docs, NULL, mem, &f->seller, err))
		return false;
	return !*f->owner || (accounts_get(docs, slice_str(f->owner), mem, &f->account, err) &&
			      invoices_read(docs, slice_str(f->owner), mem, &f->ledger, err));
}

/* Leaves the subject NULL if the event needs no mail. */
static bool write_mail(const struct courier *courier, const struct webhook_message *message,
		       struct arena *mem, struct smtp_message *mail, struct err *err)
{
	CLEANUP(buf_free) struct buf page = { 0 };
	struct letter_facts facts;
	struct letter letter;

	if (!read_facts(courier, message, mem, &facts, err))
		return false;
	letter = letter_of(&facts, mem);
	mail->from_name = *facts.seller.party.name ? facts.seller.party.name : "Pinfold";
	mail->to = *facts.code ? facts.account.confirmation.email : facts.account.email;
	mail->subject = letter.subject;
	mail->text = letter.text;
	if (!letter.attachment)
		return true;
	invoice_page_write(letter.attachment, facts.today, &page);
	mail->html = arena_copy(mem, buf_slice(&page));
	mail->html_name =
		arena_printf(mem, "%s-%" PRId64 ".html",
			     letter.attachment->kind == KIND_INVOICE ? "invoice" : "credit-note",
			     letter.attachment->serial);
	return true;
}

static struct send_result send_mail(const struct courier *courier, struct smtp_message mail,
				    const struct smtp_patience *patience, struct arena *mem)
{
	struct send_result r = { .outcome = SEND_FAILED };

	if (!*mail.to) {
		r.outcome = SEND_SKIPPED;
		err_set(&r.why, ERR_INVALID, "the account has no e-mail address");
		return r;
	}
	if (!email_address_parse(mail.to, mem, &mail.to, &r.why)) { /* an earlier release took it */
		r.outcome = SEND_REFUSED;
		return r;
	}
	/* Mail programs drop a repeated id, so another text needs another id. */
	mail.id = doc_id_of(&courier->docs,
			    arena_printf(mem, "%s %s %s", mail.id, mail.subject, mail.text), mem);
	switch (smtp_send(&courier->mail, &mail, patience, &r.status, &r.why)) {
	case SMTP_ACCEPTED:
		r.outcome = SEND_ACCEPTED;
		break;
	case SMTP_REFUSED:
		r.outcome = SEND_REFUSED;
		break;
	case SMTP_DEFERRED: /* it may be due to our setup, which must not end a notice */
		break;
	case SMTP_UNCONFIRMED:
		r.is_unconfirmed = true;
		break;
	case SMTP_FAILED:
		r.pause_us = courier->retry_us; /* the other messages would fail too */
		break;
	}
	return r;
}

/* A message does not end undelivered without its record. */
static void record_outcome(const struct documents *docs, struct doc_name name,
			   const struct webhook_message *message, const struct smtp_message *mail,
			   struct send_result *r)
{
	const struct undelivered_mail record = { .message = *message,
						 .queue_scope = name.scope,
						 .queue_key = name.key,
						 .address = mail->to,
						 .subject = mail->subject,
						 .reason = r->why.text,
						 .at_us = clock_wall_us(docs->clock),
						 .is_queued =
							 r->outcome == SEND_FAILED && !r->is_last };
	const bool may_pass = r->status < 500 && message->attempt <= DEFERRALS_USUAL;
	struct err err;

	if (r->outcome == SEND_ACCEPTED) {
		if (!undelivered_clear(docs, message, &err))
			log_err(LOG_WARN, &err, "a delivered e-mail stays listed as undelivered");
	} else if (!(record.is_queued && may_pass) && !undelivered_put(docs, &record, &err)) {
		*r = (struct send_result){ .outcome = SEND_FAILED, .why = err };
	}
}

struct send_result mailer_send(const struct courier *courier, struct doc_name name,
			       const struct webhook_message *message,
			       const struct smtp_patience *patience)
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
	if (!strcmp(message->type,
		    "debt.final_notice")) /* a late one already has the text of the next */
		mail.id = "";
	r = send_mail(courier, mail, patience, mem);
	r.is_last = r.is_unconfirmed && message->unconfirmed + 1 >= UNCONFIRMED_MAX;
	/* A tenant may enter any address, so its refusal says nothing about the mail server. */
	if (!strcmp(message->type, "account.confirm_email") && r.outcome == SEND_FAILED &&
	    r.pause_us == 0) {
		r.is_tenants = true;
		r.is_last |= r.status >= 500 || message->attempt > DEFERRALS_USUAL;
	}
	record_outcome(&courier->docs, name, message, &mail, &r);
	return r;
}
