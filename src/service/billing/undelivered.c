#include "service/billing/undelivered.h"

#include "service/billing/accounts.h"
#include "service/billing/invoices.h"

#define NOTICE    "notice"
#define KEEP_US   (93 * US_PER_DAY)
#define QUEUED_US (2 * US_PER_DAY) /* a queued message gets an attempt within this time */

static struct doc_name name_of(struct slice owner, const char *topic, struct arena *mem)
{
	return (struct doc_name){
		.kind = DOCUMENT_UNDELIVERED_MAIL,
		.scope = SLICE_LIT("all"),
		.key = slice_str(
			owner.len > 0 ? arena_printf(mem, "%.*s %s", SLICE_FMT(owner), topic) : "")
	};
}

static struct slice owner_of(const struct webhook_message *m)
{
	return doc_text(json_object_get(m->payload, "data"), "owner");
}

/* The invoice's number, NOTICE, or "". */
static const char *topic_of(const struct webhook_message *m)
{
	if (webhook_selects(SLICE_LIT("debt"), m->type))
		return NOTICE;
	if (!strcmp(m->type, "invoice.failed") || !strcmp(m->type, "invoice.refund"))
		return "";
	return doc_string(json_object_get(m->payload, "data"), "number");
}

bool undelivered_clear(const struct documents *docs, const struct webhook_message *m,
		       struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return !*topic_of(m) || documents_delete(docs, name_of(owner_of(m), topic_of(m), mem),
						 &(bool){ false }, err);
}

bool undelivered_put(const struct documents *docs, const struct undelivered_mail *mail,
		     struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *body = json_object();
	const struct webhook_message *m = &mail->message;

	if (!*topic_of(m) || !strcmp(m->type, "debt.none") || !strcmp(m->type, "invoice.void"))
		return undelivered_clear(docs, m, err);
	fields_write(&(struct field_context){ .mem = mem }, undelivered_mail_fields, mail, body);
	return documents_put(docs, name_of(owner_of(m), topic_of(m), mem), body, 0, err);
}

struct walk {
	const struct documents *docs;
	struct slice owner;
	undelivered_fn *fn;
	void *ctx;
};

static bool visit(void *ctx, struct doc_name name, const json_t *body, bool *go_on, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct slice owner = slice_cut(&name.key, ' ');
	struct undelivered_mail mail = { 0 };
	const struct walk *w = ctx;
	struct account account;

	*go_on = w->owner.len == 0 || slice_eq(owner, w->owner);
	if (!*go_on)
		return true;
	if (!fields_read(&(struct field_context){ .mem = mem }, undelivered_mail_fields, body,
			 &mail, err) ||
	    !accounts_get(w->docs, owner, mem, &account, err))
		return false;
	return w->fn(w->ctx, owner, &mail, strcmp(mail.address, account.email) != 0, err);
}

bool undelivered_each(const struct documents *docs, struct slice owner, undelivered_fn *fn,
		      void *ctx, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	return documents_walk(docs, name_of(owner, "", mem), visit,
			      &(struct walk){ .docs = docs, .owner = owner, .fn = fn, .ctx = ctx },
			      err);
}

struct review {
	const struct documents *docs;
	struct webhook *endpoint;
	bool queued;
};

static bool is_still_owed(const struct documents *docs, const struct webhook_message *m, bool *out,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ledger ledger;

	if (!invoices_read(docs, owner_of(m), mem, &ledger, err))
		return false;
	*out = false;
	for (const struct invoice *inv = ledger.at; inv < ledger.at + ledger.n; inv++)
		if (!strcmp(topic_of(m), NOTICE) || !strcmp(topic_of(m), inv->number))
			*out |= inv->standing.status == INVOICE_ISSUED;
	return true;
}

static enum doc_step make_due(void *found, struct doc_edit *edit)
{
	*(bool *)found = edit->exists;
	return json_object_del(edit->body, "due") == 0 ? DOC_PUT : DOC_KEEP;
}

/* The record stays until the outcome is known.  It is marked first, so that the mail is queued once. */
static bool send_now(struct review *r, struct undelivered_mail mail, bool is_overdue,
		     struct err *err)
{
	const struct doc_name name = { .kind = DOCUMENT_WEBHOOK_QUEUE,
				       .scope = mail.queue_scope,
				       .key = mail.queue_key };
	bool found = false;

	r->queued = true;
	if (mail.is_queued && name.key.len > 0 &&
	    !documents_edit(r->docs, name, make_due, &found, err))
		return false;
	if (found || (mail.is_queued && !is_overdue))
		return true;
	mail.is_queued = true;
	mail.queue_scope = mail.queue_key = SLICE_LIT("");
	mail.at_us = clock_wall_us(r->docs->clock);
	return undelivered_put(r->docs, &mail, err) &&
	       webhook_requeue(r->docs, r->endpoint, mail.message, err);
}

static bool review(void *ctx, struct slice owner UNUSED, const struct undelivered_mail *mail,
		   bool has_moved, struct err *err)
{
	struct review *r = ctx;
	const int64_t age_us = clock_wall_us(r->docs->clock) - mail->at_us;
	const bool is_overdue = mail->is_queued && age_us > QUEUED_US;
	bool is_owed = true;

	if ((is_overdue || age_us > KEEP_US) &&
	    !is_still_owed(r->docs, &mail->message, &is_owed, err))
		return false;
	if (!is_owed)
		return undelivered_clear(r->docs, &mail->message, err);
	return !(has_moved || is_overdue) || send_now(r, *mail, is_overdue, err);
}

bool undelivered_review(const struct documents *docs, struct slice owner, bool *queued,
			struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct review r = { .docs = docs };

	if (!endpoints_get(docs, SLICE_LIT(WEBHOOK_MAIL), mem, &r.endpoint, err) ||
	    (r.endpoint && !undelivered_each(docs, owner, review, &r, err)))
		return false;
	*queued = r.queued;
	return true;
}
