#include "service/billing/undelivered.h"

#include "service/billing/accounts.h"
#include "service/billing/invoices.h"

#define NOTICE    "notice"
#define KEEP_US   (93 * US_PER_DAY)
#define QUEUED_US (2 * US_PER_DAY) /* a message without an attempt for so long has expired */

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
	if (!strcmp(m->type, "invoice.failed"))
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

static bool forget_if_settled(const struct documents *docs, const struct webhook_message *m,
			      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ledger ledger;

	if (!invoices_read(docs, owner_of(m), mem, &ledger, err))
		return false;
	for (const struct invoice *inv = ledger.at; inv < ledger.at + ledger.n; inv++) {
		const bool is_its_topic =
			!strcmp(topic_of(m), NOTICE) || !strcmp(topic_of(m), inv->number);

		if (is_its_topic && inv->standing.status == INVOICE_ISSUED)
			return true;
	}
	return undelivered_clear(docs, m, err);
}

/* The record stays until the outcome is known.  It is marked first, so that the mail is queued once. */
static bool review(void *ctx, struct slice owner UNUSED, const struct undelivered_mail *mail,
		   bool has_moved, struct err *err)
{
	struct review *r = ctx;
	const int64_t now_us = clock_wall_us(r->docs->clock), age_us = now_us - mail->at_us;
	struct undelivered_mail marked = *mail;

	if (!has_moved)
		return age_us < KEEP_US || forget_if_settled(r->docs, &mail->message, err);
	if (mail->is_queued && age_us < QUEUED_US)
		return true;
	marked.is_queued = r->queued = true;
	marked.at_us = now_us;
	return undelivered_put(r->docs, &marked, err) &&
	       webhook_requeue(r->docs, r->endpoint, mail->message, err);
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
