/*
 * POST /v1/upload-links and /v1/uploads/{token}.
 *
 * A use is taken once the whole body has arrived, just before the nodes pin it.  So an upload that breaks off
 * costs none, even if its server is killed.
 */
#include <assert.h>

#include "content/published.h"
#include "role/api/settings.h"
#include "role/api/upload_stream.h"
#include "role/api/v1/v1_add.h"
#include "service/access/link_keys.h"
#include "service/access/upload_links.h"

#define TTL_US         (15 * US_PER_MIN)
#define USES_MAX       1000000
#define SIZE_MAX_BYTES ((int64_t)1 << 53)

static bool read_ask(const struct upload_link *link, struct arena *mem, struct pin_ask *out,
		     struct err *err)
{
	CLEANUP(json_decref)
	json_t *pin = json_loadb((const char *)link->pin.ptr, link->pin.len, 0, NULL);

	if (!v1_read_pin(pin, V1_PIN_PATCH, mem, out, err))
		return err_wrap(err, "pin");
	if (out->given & SETTING_ORIGINS)
		return err_set(err, ERR_INVALID, "pin: an upload has no origins");
	out->settings = pin_settings_copy(&out->settings, mem);
	return true;
}

static const char *audit_target(struct slice id, struct arena *mem)
{
	return arena_printf(mem, "upload link %.*s", SLICE_FMT(id));
}

/* ---- creating a link ---- */

struct link_input {
	struct slice ttl;
	int64_t max_size, uses;
	bool wrap;
	const json_t *pin;
};

#define INPUT(member, json_kind, ...)                    \
	{ .name = #member,                               \
	  .kind = (json_kind),                           \
	  .offset = offsetof(struct link_input, member), \
	  __VA_ARGS__ }

static const struct json_field input_fields[] = {
	INPUT(ttl, JSON_STR),
	INPUT(max_size, JSON_INT, .min = 1, .max = SIZE_MAX_BYTES),
	INPUT(uses, JSON_INT, .min = 1, .max = USES_MAX),
	INPUT(wrap, JSON_FLAG),
	INPUT(pin, JSON_MAP),
};

static bool plan_link(const struct call *c, const struct link_input *in, struct upload_link *out,
		      struct err *err)
{
	const uint64_t server_max = c->api->options.max_upload;
	const int64_t max = server_max < SIZE_MAX_BYTES ? (int64_t)server_max : SIZE_MAX_BYTES;
	const int64_t now = clock_wall_us(c->api->options.clock);
	int64_t ttl_us = TTL_US;

	if (in->ttl.ptr && !v1_read_duration(in->ttl, "ttl", &ttl_us, err))
		return false;
	if (ttl_us <= 0 || ttl_us > UPLOAD_LINK_MAX_US)
		return err_set(err, ERR_INVALID, "ttl must be above 0 and at most 7d");
	if (in->max_size > max)
		return err_set(err, ERR_INVALID,
			       "max_size must be at most %lld bytes (upload.max_size)",
			       (long long)max);
	*out = (struct upload_link){
		.owner = c->owner,
		.created_at = now,
		.expires_at = now + ttl_us,
		.max_bytes = in->max_size ? in->max_size : max,
		.uses = in->uses ? in->uses : 1,
		.wrap = in->wrap,
		.pin = in->pin ? documents_encode(in->pin, c->mem) : SLICE_LIT("{}"),
	};
	if (c->who.expires_at > 0 && c->who.expires_at < out->expires_at)
		out->expires_at = c->who.expires_at;
	return true;
}

static bool reply_link(struct call *c, const struct upload_link *link, const char *token)
{
	struct json_writer w = reply_writer(c);

	reply_no_store(c);
	json_begin_object(&w);
	json_key_cstr(&w, "path", arena_printf(c->mem, "/v1/uploads/%s", token));
	json_key_time(&w, "expires", link->expires_at);
	json_key_u64(&w, "max_size", (uint64_t)link->max_bytes);
	json_key_u64(&w, "uses", (uint64_t)link->uses);
	json_end_object(&w);
	return reply_json(c, 201);
}

/* The gate is asked now as well, so that the back end hears of a bad setting before its user does. */
bool v1_create_upload_link(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	const struct pins_call call = call_pins(c);
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct pins_prospect prospect = { 0 };
	struct upload_link link = { 0 };
	struct upload_link_token token;
	struct link_input in = { 0 };
	struct session_origin origin;
	struct pins_result result;
	struct pin_ask ask;

	if (!body_fields(c, input_fields, ARRAY_LEN(input_fields), &in, &doc))
		return true;
	if (!plan_link(c, &in, &link, err) || !read_ask(&link, c->mem, &ask, err) ||
	    !pins_check_create(o->pins, &call, NULL, &ask, c->mem, &result, &prospect, err))
		return false;
	if (result.outcome != PINS_DONE)
		return reply_outcome(c, &result);
	if (!call_origin(c, &origin, err) ||
	    !upload_link_create(o->access, &c->who, &origin, &link, c->mem, &token, err))
		return false;
	return call_audit_change(c, slice_str(audit_target(token.id, c->mem)), c->mem, err) &&
	       store_sync(o->store, store_mark(o->store), err) && reply_link(c, &link, token.text);
}

/* ---- uploading ---- */

struct link_upload {
	struct call *c;
	struct slice link_id;
	bool returns_use; /* it has taken a use, and has certainly made no pin */
};

static bool store_pin(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		      struct pins_result *result, struct err *err)
{
	struct link_upload *u = ctx;
	const struct api_options *o = &u->c->api->options;
	uint64_t mark;

	if (!u->returns_use && !upload_link_take_use(o->access, u->link_id, &u->returns_use, err))
		return false;
	if (!u->returns_use) {
		*result = (struct pins_result){ .outcome = PINS_NOT_FOUND,
						.why = UPLOAD_LINK_USED_UP };
		return true;
	}
	if (pins_create(o->pins, call, ask, 1, u->c->mem, result, &mark, err) &&
	    store_sync(o->store, mark, err))
		return true;
	u->returns_use = call->dry_run;
	return false;
}

static void done(void *ctx, const struct upload_root *root, size_t n, struct buf *out)
{
	struct call *c = ((struct link_upload *)ctx)->c;
	const struct owner_pin *pin = v1_await_report(
		c, root->pin, clock_mono_us(c->api->options.clock) + UPLOAD_REPORT_WAIT_US);
	CLEANUP(buf_free) struct buf url = { 0 };
	struct json_writer w = json_writer(out);

	assert(n == 1);
	published_url(c->api->published, pin, &url);
	c->res->status = 201;
	json_begin_object(&w);
	json_key_ulid(&w, "id", &pin->request_id);
	json_key_str(&w, "cid", root->entry.cid);
	json_key_u64(&w, "size", pin->size ? pin->size : root->entry.size);
	json_key_str_if(&w, "url", buf_slice(&url));
	json_end_object(&w);
}

static void failed(void *ctx, enum api_error error, const char *detail, struct buf *out)
{
	const struct link_upload *u = ctx;
	struct err err;

	if (u->returns_use && !upload_link_return_use(u->c->api->options.access, u->link_id, &err))
		log_err(LOG_WARN, &err, "cannot give a use back to an upload link");
	v1_upload_failed(u->c, error, detail, out);
}

static void wasted(void *ctx, uint64_t bytes)
{
	const struct link_upload *u = ctx;
	struct err err;

	if (!upload_link_add_waste(u->c->api->options.access, u->link_id, bytes, &err))
		log_err(LOG_WARN, &err, "cannot count a failed upload of an upload link");
}

static bool refuse_link(struct call *c, const char *why)
{
	c->decision = (struct decision){ .verdict = VERDICT_DENIED, .why = why };
	return reply_error(c, API_NOT_FOUND, why);
}

/* Admits the request as one of the link's creator, from the uploader's address.  *go false: it was replied to,
 * or it waits and comes here again. */
static bool admit(struct link_upload *u, struct upload_link *link, bool *go, struct err *err)
{
	struct call *c = u->c;
	const struct api_options *o = &c->api->options;
	struct authentication auth;
	const char *refusal;

	*go = false;
	if (!upload_link_identify(o->access, c->params[0], c->mem, &auth, &u->link_id, err))
		return false;
	if (auth.refused)
		return refuse_link(c, "this upload link is invalid, or its key was revoked");
	c->target = audit_target(u->link_id, c->mem);
	if (!upload_link_read(o->access, u->link_id, c->mem, link, err))
		return false;
	refusal = upload_link_refusal(link, clock_wall_us(o->clock));
	if (refusal)
		return refuse_link(c, refusal);
	c->who = auth.who;
	c->owner = link->owner;
	if (!call_authorize(c, c->route->action, c->owner, go, err))
		return false;
	if (*go && c->pacing == PACING_NONE && !call_within_rate(c, go, err))
		return false;
	*go = *go && !call_must_wait(c);
	return true;
}

bool v1_upload_by_link(struct call *c, struct err *err)
{
	struct link_upload *u = arena_new_of(c->mem, struct link_upload);
	const struct upload_face face = {
		.ctx = u, .pin = store_pin, .done = done, .failed = failed, .wasted = wasted
	};
	struct upload_link link = { 0 };
	struct upload_options options;
	bool go;

	u->c = c;
	if (!admit(u, &link, &go, err))
		return false;
	if (!go)
		return true;
	if (c->req->query.len > 0 || http_header_get(c->req, "Pinfold-Owner"))
		return reply_error(c, API_INVALID,
				   "an upload link takes no parameters; its settings were fixed "
				   "when it was created");
	options = (struct upload_options){ .wrap = true,
					   .unwrap_single = !link.wrap,
					   .is_from_page = true,
					   .max_file_bytes = (uint64_t)link.max_bytes,
					   .names = UPLOAD_NAMES_LITERAL,
					   .profile = c->api->options.upload_profile };
	return read_ask(&link, c->mem, &options.ask, err) && upload_stream(c, &options, face, err);
}
