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

static bool reply_with_secret(struct call *c, const struct webhook *endpoint, const char *secret)
{
	json_t *view = webhook_view(endpoint);

	doc_set_text(view, "secret", secret);
	reply_no_store(c);
	return reply_new(c, view);
}

/* *out stays NULL if the request was replied to. */
static bool find_endpoint(struct call *c, struct webhook **out, struct err *err)
{
	struct slice owner;

	if (!scope_of(c, &owner))
		return true;
	if (owner_valid(c->params[0]) && !endpoints_get(DOCS(c), c->params[0], c->mem, out, err))
		return false;
	if (*out && slice_eq_str(owner, (*out)->owner))
		return true;
	*out = NULL;
	return reply_missing(c, "webhook");
}

bool v1_list_webhooks(struct call *c, struct err *err)
{
	struct endpoints all;
	struct slice owner;
	json_t *list;

	if (!scope_of(c, &owner))
		return true;
	if (!endpoints_for(DOCS(c), owner, c->mem, &all, err))
		return false;
	list = json_array();
	for (size_t i = 0; i < all.n; i++)
		if (slice_eq_str(owner, all.at[i].owner))
			json_array_append_new(list, webhook_view(&all.at[i]));
	return reply_new(c, json_pack("{so}", "webhooks", list));
}

/* For the audit log.  The rest of the URL may hold a credential. */
static const char *endpoint_text(const struct webhook *endpoint, struct arena *mem)
{
	CLEANUP(json_decref) json_t *view = webhook_view(endpoint);
	struct host_port to;

	if (!fetch_url_host(endpoint->url, mem, &to))
		to = (struct host_port){ "an unknown host" };
	return arena_printf(mem, "webhook %s to %s port %u for %.*s", endpoint->id, to.host,
			    to.port,
			    SLICE_FMT(documents_encode(json_object_get(view, "events"), mem)));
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
	struct webhook endpoint;

	if (!scope_of(c, &request.owner) ||
	    !body_fields(c, fields, ARRAY_LEN(fields), &request, &doc))
		return true;
	if (!endpoints_add(&signing, &request, c->mem, &endpoint, err))
		return false;
	c->target = endpoint_text(&endpoint, c->mem);
	return reply_with_secret(c, &endpoint, endpoint.secret);
}

bool v1_rotate_webhook(struct call *c, struct err *err)
{
	struct webhook *endpoint = NULL;
	const struct signing signing = signing_of(c);
	const char *secret;
	int64_t until;

	if (!find_endpoint(c, &endpoint, err))
		return false;
	if (!endpoint || !overlap_read(c, &until))
		return true;
	if (webhook_is_mail(endpoint))
		return err_set(err, ERR_INVALID, "e-mail has no signing secret");
	c->target = arena_printf(c->mem, "webhook %s overlap %llds", endpoint->id,
				 (long long)(until / US_PER_S));
	until += clock_wall_us(c->api->options.clock);
	if (!signing_rotate(&signing, endpoint->id, until, c->mem, &secret, err))
		return false;
	if (!secret)
		return reply_missing(c, "webhook");
	endpoint->previous_until = until;
	return reply_with_secret(c, endpoint, secret);
}

bool v1_remove_webhook(struct call *c, struct err *err)
{
	struct webhook *endpoint = NULL;

	return find_endpoint(c, &endpoint, err) &&
	       (!endpoint ||
		(endpoints_remove(DOCS(c), endpoint, err) &&
		 webhook_log_trim(DOCS(c), endpoint,
				  clock_wall_us(c->api->options.clock) + US_PER_H, err) &&
		 reply_new(c, json_object())));
}

static bool reply_queued(struct call *c, json_t *value)
{
	call_webhooks_queued(c);
	return reply_new(c, value);
}

bool v1_test_webhook(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *data = json_object();
	struct webhook *endpoint = NULL;
	struct webhook_event event = { .type = "webhook.test", .data = data };
	const int64_t now_us = clock_wall_us(c->api->options.clock);

	if (!find_endpoint(c, &endpoint, err))
		return false;
	if (!endpoint)
		return true;
	doc_set_text(data, "webhook", endpoint->id);
	event.cause = arena_printf(c->mem, "%s %lld", endpoint->id, (long long)now_us);
	if (!endpoints_set_disabled(DOCS(c), endpoint, false, err) ||
	    !webhook_enqueue(DOCS(c), endpoint, &event, err))
		return false;
	return reply_queued(c, json_pack("{ss ss s{ss so sO}}", "id",
					 webhook_message_id(DOCS(c), &event, c->mem), "type",
					 event.type, "payload", "type", event.type, "timestamp",
					 doc_time(now_us), "data", data));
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
	struct webhook *endpoint = NULL;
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
		const json_t *data = json_object_get(json_object_get(entry, "payload"), "data");

		doc_set_text(entry, "owner", doc_string(data, "owner"));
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
	struct webhook *endpoint = NULL;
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
