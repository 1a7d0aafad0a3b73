#include "service/webhooks/endpoints.h"

#define URL_MAX 2000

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
	return (struct doc_name){ DOCUMENT_WEBHOOK, SLICE_LIT("all"), id };
}

bool endpoints_list(const struct documents *docs, json_t **out, struct err *err)
{
	/* Concurrent callers can pass the limit together. */
	return documents_list(docs, endpoint_name(SLICE_LIT("")), (size_t)2 * WEBHOOKS_MAX, out,
			      err);
}

bool endpoint_is_disabled(const json_t *endpoint)
{
	return json_is_true(json_object_get(endpoint, "disabled"));
}

static enum doc_step set_disabled(void *disabled, struct doc_edit *edit)
{
	if (!edit->exists || endpoint_is_disabled(edit->body) == *(bool *)disabled)
		return DOC_KEEP;
	if (*(bool *)disabled)
		json_object_set_new(edit->body, "disabled", json_true());
	else
		json_object_del(edit->body, "disabled");
	return DOC_PUT;
}

bool endpoints_set_disabled(const struct documents *docs, const json_t *endpoint, bool disabled,
			    struct err *err)
{
	return documents_edit(docs, endpoint_name(doc_text(endpoint, "id")), set_disabled,
			      &disabled, err);
}

struct slice endpoint_failure(const json_t *endpoint)
{
	return doc_text(endpoint, "failure");
}

static enum doc_step set_failure(void *ctx, struct doc_edit *edit)
{
	const char *why = *(const char **)ctx;

	if (!edit->exists || slice_eq_str(endpoint_failure(edit->body), why))
		return DOC_KEEP;
	json_object_del(edit->body, "failure");
	if (*why)
		doc_set_text(edit->body, "failure", why);
	return DOC_PUT;
}

bool endpoints_set_failure(const struct documents *docs, const json_t *endpoint, const char *why,
			   struct err *err)
{
	return documents_edit(docs, endpoint_name(doc_text(endpoint, "id")), set_failure,
			      (void *)&why, err);
}

static bool selects(const json_t *item, const char *type)
{
	struct slice rest = slice_str(type);

	return slice_eq(json_slice(item), rest) ||
	       slice_eq(json_slice(item), slice_cut(&rest, '.'));
}

bool endpoint_wants(const json_t *endpoint, struct slice owner, const char *type)
{
	const json_t *events = json_object_get(endpoint, "events");
	const struct slice its_owner = doc_text(endpoint, "owner");

	if (its_owner.len > 0 && !slice_eq(its_owner, owner))
		return false;
	for (size_t i = 0; i < json_array_size(events); i++)
		if (selects(json_array_get(events, i), type))
			return true;
	return false;
}

bool endpoints_want(json_t *endpoints, struct slice owner, const char *type)
{
	for (void *it = json_object_iter(endpoints); it; it = json_object_iter_next(endpoints, it))
		if (endpoint_wants(json_object_iter_value(it), owner, type))
			return true;
	return false;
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
			known |= selects(item, event_types[k]);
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
	CLEANUP(json_decref) json_t *all = NULL;
	size_t n = 0;

	if (!endpoints_list(docs, &all, err))
		return false;
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it))
		n += slice_eq(doc_text(json_object_iter_value(it), "owner"), owner);
	if (n >= WEBHOOKS_PER_OWNER || json_object_size(all) >= WEBHOOKS_MAX)
		return err_set(err, ERR_INVALID,
			       "too many webhooks: the limits are %d per owner and %d in total",
			       WEBHOOKS_PER_OWNER, WEBHOOKS_MAX);
	return true;
}

bool endpoints_add(const struct signing *signing, const struct endpoint_request *r, json_t **out,
		   struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(json_decref) json_t *endpoint = NULL;
	const char *url = (const char *)arena_copy(mem, r->url).ptr, *id, *secret;
	const struct documents *docs = &signing->docs;
	const int64_t now_us = clock_wall_us(docs->clock);

	if (r->url.len > URL_MAX)
		return err_set(err, ERR_INVALID, "url is longer than %d bytes", URL_MAX);
	if (!destination_check_url(r->destinations, url, err) || !check_events(r->events, err) ||
	    !check_room(docs, r->owner, err))
		return false;
	id = hex_random(signing->rand, 8, mem);
	endpoint = json_pack("{sssssososI}", "id", id, "url", url, "events",
			     json_array_size(r->events) > 0
				     ? json_deep_copy(r->events)
				     : json_pack("[sss]", "invoice", "debt", "pin"),
			     "created", doc_time(now_us), "first_hour",
			     (json_int_t)(now_us / US_PER_H));
	doc_set_text(endpoint, "owner", (const char *)arena_copy(mem, r->owner).ptr);
	secret = signing_init(signing, endpoint, mem);
	if (!documents_put(docs, endpoint_name(slice_str(id)), endpoint, 0, err))
		return false;
	signing_hide(endpoint);
	doc_set_text(endpoint, "secret", secret);
	*out = TAKE(endpoint);
	return true;
}
