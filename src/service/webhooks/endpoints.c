#include "service/webhooks/endpoints.h"

#define URL_MAX     2000
#define EVERY_OWNER "all owners" /* no owner's name has a space */
#define COMPLETE    "complete"   /* the key, beside their ids, that marks the index as whole */

static const char *const event_types[] = {
	"invoice.issued",   "invoice.sent",     "invoice.failed",   "invoice.past_due",
	"invoice.paid",     "invoice.void",     "invoice.payment",  "invoice.undone",
	"invoice.reopened", "invoice.credited", "invoice.deferred", "invoice.written_off",
	"invoice.refund",   "invoice.refunded", "invoice.error",    "debt.final_notice",
	"debt.none",        "debt.notice",      "debt.restricted",  "debt.dry_run",
	"debt.unpinning",   "pin.pinned",       "pin.failed",       "pin.expiring",
	"follow.failed",
};

struct doc_name endpoint_name(struct slice id)
{
	return (struct doc_name){ .kind = slice_eq_str(id, WEBHOOK_MAIL) ? DOCUMENT_MAIL
									 : DOCUMENT_WEBHOOK,
				  .scope = SLICE_LIT("all"),
				  .key = id };
}

static struct doc_name index_name(struct slice owner, const char *id)
{
	return (struct doc_name){ .kind = DOCUMENT_WEBHOOK_INDEX,
				  .scope = owner.len > 0 ? owner : SLICE_LIT(EVERY_OWNER),
				  .key = slice_str(id) };
}

/* ---- reading ---- */

bool endpoints_get(const struct documents *docs, struct slice id, struct arena *mem,
		   struct webhook **out, struct err *err)
{
	CLEANUP(json_decref) json_t *body = NULL;

	if (!documents_get(docs, endpoint_name(id), &body, err))
		return false;
	*out = body ? arena_new_of(mem, struct webhook) : NULL;
	return !body || webhook_decode(body, mem, *out, err);
}

struct listing {
	const struct documents *docs;
	struct arena *mem;
	struct endpoints *out;
	bool complete; /* the index is */
};

static void append(const struct listing *l, const struct webhook *endpoint)
{
	struct endpoints *e = l->out;

	e->at = arena_grow(l->mem, e->at, e->n, &e->room, sizeof(*e->at));
	e->at[e->n++] = *endpoint;
}

static bool add_stored(void *ctx, struct doc_name name UNUSED, const json_t *body,
		       bool *go_on UNUSED, struct err *err)
{
	const struct listing *l = ctx;
	struct webhook endpoint;

	if (!webhook_decode(body, l->mem, &endpoint, err))
		return false;
	append(l, &endpoint);
	return true;
}

/* An entry is written before its endpoint and deleted after it, so it may have none. */
static bool add_indexed(void *ctx, struct doc_name name, const json_t *body UNUSED,
			bool *go_on UNUSED, struct err *err)
{
	struct listing *l = ctx;
	struct webhook *endpoint = NULL;

	if (slice_eq_str(name.key, COMPLETE))
		l->complete = true;
	else if (!endpoints_get(l->docs, name.key, l->mem, &endpoint, err))
		return false;
	if (endpoint)
		append(l, endpoint);
	return true;
}

bool endpoints_list(const struct documents *docs, struct arena *mem, struct endpoints *out,
		    struct err *err)
{
	struct listing l = { .docs = docs, .mem = mem, .out = out };
	struct webhook *mail;

	*out = (struct endpoints){ 0 };
	if (!documents_walk(docs, endpoint_name(SLICE_LIT("")), add_stored, &l, err) ||
	    !endpoints_get(docs, SLICE_LIT(WEBHOOK_MAIL), mem, &mail, err))
		return false;
	if (mail)
		append(&l, mail);
	return true;
}

bool endpoints_for(const struct documents *docs, struct slice owner, struct arena *mem,
		   struct endpoints *out, struct err *err)
{
	struct listing l = { .docs = docs, .mem = mem, .out = out };
	size_t kept = 0;

	*out = (struct endpoints){ 0 };
	if (!documents_walk(docs, index_name(SLICE_LIT(""), ""), add_indexed, &l, err))
		return false;
	if (l.complete)
		return owner.len == 0 ||
		       documents_walk(docs, index_name(owner, ""), add_indexed, &l, err);
	if (!endpoints_list(docs, mem, out, err))
		return false;
	for (size_t i = 0; i < out->n; i++)
		if (!*out->at[i].owner || slice_eq_str(owner, out->at[i].owner))
			out->at[kept++] = out->at[i];
	out->n = kept;
	return true;
}

bool endpoints_want(const struct endpoints *endpoints, struct slice owner, const char *type)
{
	for (size_t i = 0; i < endpoints->n; i++)
		if (webhook_wants(&endpoints->at[i], owner, type))
			return true;
	return false;
}

/* ---- changing ---- */

static bool add_to_index(const struct documents *docs, struct doc_name name, struct err *err)
{
	CLEANUP(json_decref) json_t *empty = json_object();

	return documents_create(docs, name, empty, 0, &(bool){ false }, err);
}

bool endpoints_index(const struct documents *docs, const struct webhook *endpoint, struct err *err)
{
	return add_to_index(docs, index_name(slice_str(endpoint->owner), endpoint->id), err);
}

bool endpoints_index_complete(const struct documents *docs, struct err *err)
{
	return add_to_index(docs, index_name(SLICE_LIT(""), COMPLETE), err);
}

struct editing {
	endpoint_edit_fn *fn;
	void *ctx;
	struct err *err;
	bool ok;
};

static enum doc_step edit_endpoint(void *ctx, struct doc_edit *edit)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *before = json_deep_copy(edit->body);
	struct editing *e = ctx;
	struct webhook endpoint;

	e->ok = true;
	if (!edit->exists)
		return DOC_KEEP;
	e->ok = webhook_decode(edit->body, mem, &endpoint, e->err) &&
		e->fn(e->ctx, &endpoint, mem, e->err);
	if (!e->ok)
		return DOC_KEEP;
	webhook_encode(&endpoint, edit->body);
	return json_equal(before, edit->body) ? DOC_KEEP : DOC_PUT;
}

bool endpoints_edit(const struct documents *docs, const char *id, endpoint_edit_fn *fn, void *ctx,
		    struct err *err)
{
	struct editing e = { .fn = fn, .ctx = ctx, .err = err };

	return documents_edit(docs, endpoint_name(slice_str(id)), edit_endpoint, &e, err) && e.ok;
}

static bool set_disabled(void *disabled, struct webhook *endpoint, struct arena *mem UNUSED,
			 struct err *err UNUSED)
{
	endpoint->disabled = *(bool *)disabled;
	return true;
}

bool endpoints_set_disabled(const struct documents *docs, const struct webhook *endpoint,
			    bool disabled, struct err *err)
{
	return endpoints_edit(docs, endpoint->id, set_disabled, &disabled, err);
}

bool endpoints_remove(const struct documents *docs, const struct webhook *endpoint, struct err *err)
{
	bool found;

	return documents_delete(docs, endpoint_name(slice_str(endpoint->id)), &found, err) &&
	       documents_delete(docs, index_name(slice_str(endpoint->owner), endpoint->id), &found,
				err);
}

static bool check_events(const json_t *events, struct err *err)
{
	if (json_array_size(events) > ARRAY_LEN(event_types))
		return err_set(err, ERR_INVALID, "events must have at most %zu items",
			       ARRAY_LEN(event_types));
	for (size_t i = 0; i < json_array_size(events); i++) {
		const json_t *item = json_array_get(events, i);
		char shown[JSON_SHOWN_MAX];
		bool known = false;

		for (size_t k = 0; k < ARRAY_LEN(event_types); k++)
			known |= webhook_selects(json_slice(item), event_types[k]);
		if (!known)
			return err_set(err, ERR_INVALID,
				       "unknown event %s; use invoice, debt, pin, follow, or one "
				       "type such "
				       "as pin.failed",
				       json_shown(item, shown));
	}
	return true;
}

static bool check_room(const struct documents *docs, struct slice owner, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct endpoints all;
	size_t n = 0;

	if (!endpoints_list(docs, mem, &all, err))
		return false;
	for (size_t i = 0; i < all.n; i++)
		n += slice_eq_str(owner, all.at[i].owner);
	if (n >= WEBHOOKS_PER_OWNER || all.n >= WEBHOOKS_MAX)
		return err_set(err, ERR_INVALID,
			       "too many webhooks: the limits are %d per owner and %d in total",
			       WEBHOOKS_PER_OWNER, WEBHOOKS_MAX);
	return true;
}

/* Stores a new endpoint, whose queue starts now, unless one with its id exists. */
static bool create(const struct documents *docs, struct webhook *endpoint, struct arena *mem,
		   struct err *err)
{
	CLEANUP(json_decref) json_t *body = json_object();
	const int64_t now_us = clock_wall_us(docs->clock);
	char *created = arena_alloc(mem, TIME_TEXT_MAX);

	time_text_ms(now_us, created);
	endpoint->created = created;
	endpoint->first_hour = now_us / US_PER_H;
	webhook_encode(endpoint, body);
	return endpoints_index(docs, endpoint, err) &&
	       documents_create(docs, endpoint_name(slice_str(endpoint->id)), body, 0,
				&(bool){ false }, err);
}

bool endpoints_add(const struct signing *signing, const struct endpoint_request *r,
		   struct arena *mem, struct webhook *out, struct err *err)
{
	static const char *const defaults[] = { "invoice", "debt", "pin" };
	const size_t n = json_array_size(r->events);
	const char **events = (const char **)arena_new_array(mem, const char *, n);
	struct webhook endpoint = { .id = hex_random(signing->rand, 8, mem),
				    .owner = (const char *)arena_copy(mem, r->owner).ptr,
				    .url = (const char *)arena_copy(mem, r->url).ptr,
				    .events = defaults,
				    .n_events = ARRAY_LEN(defaults) };
	const char *secret;

	if (r->url.len > URL_MAX)
		return err_set(err, ERR_INVALID, "url is longer than %d bytes", URL_MAX);
	if (!destination_check_url(r->destinations, endpoint.url, err) ||
	    !check_events(r->events, err) || !check_room(&signing->docs, r->owner, err))
		return false;
	if (n > 0) {
		endpoint.events = events;
		endpoint.n_events = n;
	}
	for (size_t i = 0; i < n; i++)
		events[i] =
			(const char *)arena_copy(mem, json_slice(json_array_get(r->events, i))).ptr;
	secret = signing_init(signing, &endpoint, mem);
	if (!create(&signing->docs, &endpoint, mem, err))
		return false;
	*out = endpoint;
	out->secret = secret;
	return true;
}

static bool take_mail_settings(void *ours, struct webhook *endpoint, struct arena *mem UNUSED,
			       struct err *err UNUSED)
{
	const struct webhook *mail = ours;

	endpoint->url = mail->url;
	endpoint->events = mail->events;
	endpoint->n_events = mail->n_events;
	return true;
}

bool endpoints_add_mail(const struct documents *docs, const char *server, struct err *err)
{
	static const char *const events[] = { "invoice.issued", "invoice.sent",   "invoice.void",
					      "invoice.failed", "invoice.refund", "debt",
					      "account" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct webhook mail = { .id = WEBHOOK_MAIL,
				.owner = "",
				.url = server,
				.events = events,
				.n_events = ARRAY_LEN(events) };

	return create(docs, &mail, mem, err) &&
	       endpoints_edit(docs, WEBHOOK_MAIL, take_mail_settings, &mail, err);
}
