/* /v1/webhooks: an owner's endpoints, or with all_owners=true those that get every owner's events. */
#include "model/duration.h"
#include "role/api/settings.h"
#include "role/api/v1/v1_billing.h"
#include "service/webhooks/queue.h"

#define LOG_PAGE 200

/* Empty for all owners.  False: replied to. */
static bool scope_of(struct call *c, struct slice *out)
{
	if (!owner_or_all(c, out))
		return false;
	if (slice_eq(*out, ALL_OWNERS))
		*out = SLICE_LIT("");
	return true;
}

static struct signing signing_of(const struct call *c)
{
	const struct access_options *o = &c->api->options.access->options;

	return (struct signing){ *DOCS(c), o->keys, o->secrets, o->rand };
}

static json_t *shown(json_t *endpoint)
{
	const int64_t previous_until = doc_int(endpoint, "previous_until");

	json_object_del(endpoint, "first_hour");
	if (previous_until)
		json_object_set_new(endpoint, "previous_until", doc_time(previous_until));
	return endpoint;
}

/* *out stays NULL if the request was replied to. */
static bool find_endpoint(struct call *c, json_t **out, struct err *err)
{
	struct slice owner;

	if (!scope_of(c, &owner))
		return true;
	if (owner_valid(c->params[0]) &&
	    !documents_get(DOCS(c), endpoint_name(c->params[0]), out, err))
		return false;
	if (*out && slice_eq(doc_text(*out, "owner"), owner))
		return true;
	json_decref(TAKE(*out));
	return reply_missing(c, "webhook");
}

bool v1_list_webhooks(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *all = NULL;
	struct slice owner;
	json_t *list;

	if (!scope_of(c, &owner))
		return true;
	if (!endpoints_list(DOCS(c), &all, err))
		return false;
	list = json_array();
	for (void *it = json_object_iter(all); it; it = json_object_iter_next(all, it)) {
		json_t *endpoint = json_object_iter_value(it);

		signing_hide(endpoint);
		if (slice_eq(doc_text(endpoint, "owner"), owner))
			json_array_append(list, shown(endpoint));
	}
	return reply_new(c, json_pack("{so}", "webhooks", list));
}

/* For the audit log.  The rest of the URL may hold a credential. */
static const char *endpoint_text(const json_t *endpoint, struct arena *mem)
{
	struct host_port to;

	if (!fetch_url_host(doc_string(endpoint, "url"), mem, &to))
		to = (struct host_port){ "an unknown host" };
	return arena_printf(mem, "webhook %s to %s port %u for %.*s", doc_string(endpoint, "id"),
			    to.host, to.port,
			    SLICE_FMT(documents_encode(json_object_get(endpoint, "events"), mem)));
}

bool v1_add_webhook(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ "url", JSON_STR, true, .offset = offsetof(struct endpoint_request, url) },
		{ "events", JSON_LIST, .offset = offsetof(struct endpoint_request, events) },
	};
	struct endpoint_request request = { .destinations = &c->api->options.webhook_destinations };
	const struct signing signing = signing_of(c);
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	json_t *endpoint;

	if (!scope_of(c, &request.owner) ||
	    !body_fields(c, fields, ARRAY_LEN(fields), &request, &doc))
		return true;
	if (!endpoints_add(&signing, &request, &endpoint, err))
		return false;
	c->target = endpoint_text(endpoint, c->mem);
	reply_no_store(c);
	return reply_new(c, shown(endpoint));
}

bool v1_rotate_webhook(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *endpoint = NULL;
	const struct signing signing = signing_of(c);
	const char *secret;
	int64_t until;

	if (!find_endpoint(c, &endpoint, err))
		return false;
	if (!endpoint || !overlap_read(c, &until))
		return true;
	c->target = arena_printf(c->mem, "webhook %s overlap %llds", doc_string(endpoint, "id"),
				 (long long)(until / US_PER_S));
	until += clock_wall_us(c->api->options.clock);
	if (!signing_rotate(&signing, endpoint_name(c->params[0]), until, c->mem, &secret, err))
		return false;
	if (!secret)
		return reply_missing(c, "webhook");
	signing_hide(endpoint);
	doc_set_text(endpoint, "secret", secret);
	doc_set_int(endpoint, "previous_until", until);
	reply_no_store(c);
	return reply_new(c, json_incref(shown(endpoint)));
}

bool v1_remove_webhook(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *endpoint = NULL;

	return find_endpoint(c, &endpoint, err) &&
	       (!endpoint ||
		(documents_delete(DOCS(c), endpoint_name(c->params[0]), &(bool){ false }, err) &&
		 webhook_log_trim(DOCS(c), endpoint,
				  clock_wall_us(c->api->options.clock) + US_PER_H, err) &&
		 reply_new(c, json_object())));
}

static bool reply_queued(struct call *c, json_t *value)
{
	const struct api_billing *billing = &c->api->options.billing;

	if (billing->settings)
		billing->webhooks_queued(billing->ctx);
	return reply_new(c, value);
}

bool v1_test_webhook(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *data = json_object();
	CLEANUP(json_decref) json_t *endpoint = NULL;
	CLEANUP(json_decref) json_t *message = NULL;
	const int64_t now_us = clock_wall_us(c->api->options.clock);

	if (!find_endpoint(c, &endpoint, err))
		return false;
	if (!endpoint)
		return true;
	doc_set_text(data, "webhook", doc_string(endpoint, "id"));
	message = webhook_message(DOCS(c), "webhook.test",
				  arena_printf(c->mem, "%s %lld", doc_string(endpoint, "id"),
					       (long long)now_us),
				  data);
	return endpoints_set_disabled(DOCS(c), endpoint, false, err) &&
	       webhook_enqueue(DOCS(c), endpoint, message, err) &&
	       reply_queued(c, json_incref(message));
}

/* `cursor` or else `since`: a time, or a duration before now; *out stays as it is without one. */
static bool read_since(struct call *c, int64_t *out, struct err *err)
{
	struct slice text;
	int64_t us;

	if (!query_one(c->req->query, "cursor", c->mem, &text, err) ||
	    (!text.ptr && !query_one(c->req->query, "since", c->mem, &text, err)))
		return false;
	if (!text.ptr || time_text_parse(text, out, err))
		return true;
	if (!duration_parse(text, &us, err) || us < 0)
		return err_set(err, ERR_INVALID,
			       "since must be an RFC 3339 time or a duration such as 2h");
	*out = clock_wall_us(c->api->options.clock) - us;
	return true;
}

bool v1_webhook_log(struct call *c, struct err *err)
{
	int64_t from_us = clock_wall_us(c->api->options.clock) - US_PER_DAY;
	CLEANUP(json_decref) json_t *endpoint = NULL;
	char next[TIME_TEXT_MAX];
	json_t *entries;

	if (!find_endpoint(c, &endpoint, err))
		return false;
	if (!endpoint)
		return true;
	if (!read_since(c, &from_us, err) ||
	    !webhook_log_read(DOCS(c), endpoint, &from_us, LOG_PAGE, &entries, err))
		return false;
	for (size_t i = 0; i < json_array_size(entries); i++) {
		json_t *entry = json_array_get(entries, i);

		doc_set_text(entry, "error",
			     destination_shown_error(
				     arena_printf(c->mem, "%s", doc_string(entry, "error"))));
	}
	time_text_us(from_us, next);
	return reply_new(c,
			 json_pack("{soss*}", "attempts", entries, "next", from_us ? next : NULL));
}

bool v1_replay_webhook(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *endpoint = NULL;
	int64_t from_us = -1;
	struct slice id;
	size_t n;

	if (!find_endpoint(c, &endpoint, err))
		return false;
	if (!endpoint)
		return true;
	if (!read_since(c, &from_us, err) || !query_one(c->req->query, "message", c->mem, &id, err))
		return false;
	if (id.len == 0 && from_us == -1)
		return err_set(
			err, ERR_INVALID,
			"a replay needs the parameter message (one id) or since (a start time)");
	if (!endpoints_set_disabled(DOCS(c), endpoint, false, err) ||
	    !webhook_replay(DOCS(c), endpoint, id, from_us, &n, err))
		return false;
	if (n == 0 && id.len > 0)
		return reply_error(c, API_NOT_FOUND,
				   "the webhook's log has no message with that id");
	return reply_queued(c, json_pack("{sI}", "queued", (json_int_t)n));
}
