/* POST /v1/add: uploads content and pins it. */
#include "role/api/v1/v1_add.h"

#include <stdlib.h>
#include <unistd.h>

#include "model/excerpt.h"
#include "net/url.h"
#include "role/api/pin_json.h"
#include "role/api/query.h"
#include "role/api/upload_stream.h"
#include "role/api/v1/v1_sites.h"

#define FINE_PAUSE_US 16000U

static json_t *text_of(struct slice text)
{
	return json_stringn_nocheck((const char *)text.ptr, text.len);
}

/* A number if it is one.  Other text is left for v1_read_pin() to refuse. */
static json_t *number_of(struct slice text, struct arena *mem)
{
	const char *digits = (const char *)arena_copy(mem, text).ptr;
	char *end;
	long long n = strtoll(digits, &end, 10);

	return end > digits && !*end ? json_integer(n) : text_of(text);
}

/* "2", "2-3" or "all". */
static json_t *replicas_of(struct slice text, struct arena *mem)
{
	const uint8_t *dash = text.len > 1 ? memchr(text.ptr + 1, '-', text.len - 1) : NULL;
	size_t at = dash ? (size_t)(dash - text.ptr) : 0;

	if (slice_eq_str(text, "all"))
		return json_integer(REPLICAS_EVERYWHERE);
	if (!dash)
		return number_of(text, mem);
	return json_pack("{so,so}", "min", number_of(SLICE_OF(text.ptr, at), mem), "max",
			 number_of(SLICE_OF(dash + 1, text.len - at - 1), mem));
}

static json_t *container(json_t *pin, const char *name, json_t *(*make)(void))
{
	if (!json_object_get(pin, name))
		json_object_set_new(pin, name, make());
	return json_object_get(pin, name);
}

static void take_setting(json_t *pin, const struct pin_setting *s, struct slice value,
			 struct arena *mem)
{
	if (s->kind == KIND_WORDS)
		json_array_append_new(container(pin, s->name, json_array), text_of(value));
	else if (s->kind == KIND_RANGE)
		json_object_set_new(pin, s->name, replicas_of(value, mem));
	else if (s->kind == KIND_NUMBER)
		json_object_set_new(pin, s->name, number_of(value, mem));
	else if (s->kind == KIND_TIME && slice_eq_str(value, "never"))
		json_object_set_new(pin, s->name, json_null());
	else
		json_object_set_new(pin, s->name, text_of(value));
}

/* Adds a query parameter to `pin`, a PinPatch. */
static bool take_pin_option(json_t *pin, const char *name, struct slice value, struct arena *mem,
			    struct err *err)
{
	FOR_EACH_SETTING (s, ~(unsigned)(SETTING_META | SETTING_ORIGINS)) {
		if (strcmp(name, s->option) == 0) {
			take_setting(pin, s, value, mem);
			return true;
		}
	}
	if (!strcmp(name, "ttl"))
		json_object_set_new(pin, name, text_of(value));
	else if (!strncmp(name, "meta-", 5))
		json_object_set_new_nocheck(container(pin, "meta", json_object), name + 5,
					    text_of(value));
	else
		return err_set(err, ERR_INVALID, "unknown parameter \"%s\"",
			       excerpt(slice_str(name)).text);
	return true;
}

static bool read_flag(struct slice name, struct slice value, bool *out, struct err *err)
{
	*out = slice_eq_str(value, "true");
	return *out || slice_eq_str(value, "false") ||
	       err_set(err, ERR_INVALID, "%.*s must be true or false", SLICE_FMT(name));
}

/* As upload_option(), for the parameters that ipfs-cluster's API does not have. */
static bool own_option(struct upload_options *o, struct slice name, struct slice value,
		       struct arena *mem, bool *known, struct err *err)
{
	*known = true;
	if (slice_eq_str(name, "only-hash"))
		return read_flag(name, value, &o->only_hash, err);
	if (slice_eq_str(name, "name-roots"))
		return read_flag(name, value, &o->name_roots, err);
	if (slice_eq_str(name, "delta"))
		return read_flag(name, value, &o->delta, err);
	if (slice_eq_str(name, "inherit"))
		return read_flag(name, value, &o->ask.inherit, err);
	if (slice_eq_str(name, "profile"))
		return import_profile_parse(value, &o->profile, err);
	if (slice_eq_str(name, "names")) {
		o->names = slice_eq_str(value, "literal") ? UPLOAD_NAMES_LITERAL
							  : UPLOAD_NAMES_ESCAPED;
		return o->names == UPLOAD_NAMES_LITERAL || slice_eq_str(value, "escaped") ||
		       err_set(err, ERR_INVALID, "names must be literal or escaped");
	}
	if (slice_eq_str(name, "root")) {
		struct cid *root = arena_new_of(mem, struct cid);

		if (o->root)
			return err_set(err, ERR_INVALID, "root may be given only once");
		o->root = root;
		return cid_parse(value, root, NULL, err) || err_wrap(err, "root");
	}
	if (slice_eq_str(name, "replace")) {
		struct ulid *id = arena_new_of(mem, struct ulid);

		o->replaced = id;
		return ulid_parse(value, id, err) || err_wrap(err, "replace");
	}
	return upload_option(o, name, value, mem, known, err);
}

struct site_query {
	struct slice label; /* its pointer is NULL without `publish` */
	json_t *settings;   /* as v1_site_begin() takes them */
};

/* False if the parameter is not about a site. */
static bool take_site_option(struct site_query *site, struct slice name, struct slice value,
			     struct arena *mem)
{
	if (slice_eq_str(name, "publish"))
		site->label = arena_copy(mem, value);
	else if (slice_eq_str(name, "keep") || slice_eq_str(name, "base"))
		json_object_setn_new(site->settings, (const char *)name.ptr, name.len,
				     number_of(value, mem));
	else if (!slice_eq_str(name, "domain"))
		return false;
	else if (slice_eq_str(value, "none"))
		container(site->settings, "domains", json_array);
	else
		json_array_append_new(container(site->settings, "domains", json_array),
				      text_of(value));
	return true;
}

static bool read_query(struct call *c, json_t *pin, struct site_query *site,
		       struct upload_options *o, struct err *err)
{
	struct slice rest = c->req->query, name, value;
	struct pin_ask ask;
	enum url_next next;
	bool known;

	while ((next = url_query_next(c->mem, &rest, &name, &value, err)) == URL_PARAM) {
		if (take_site_option(site, name, value, c->mem))
			continue;
		if (!own_option(o, name, value, c->mem, &known, err) ||
		    (!known && !take_pin_option(pin, (const char *)arena_copy(c->mem, name).ptr,
						value, c->mem, err)))
			return false;
	}
	if (next == URL_BAD || !v1_read_pin(pin, V1_PIN_PATCH, c->mem, &ask, err))
		return false;
	if (o->ask.inherit && !o->replaced)
		return err_set(err, ERR_INVALID, "inherit requires replace, the id of a pin");
	ask.inherit = o->ask.inherit;
	ask.settings = pin_settings_copy(&ask.settings, c->mem); /* they point into `pin` */
	o->ask = ask;
	return true;
}

struct adding {
	struct call *c;
	const struct ulid *replaced; /* may be NULL */
	struct publishing *site;     /* that gets the upload as a version; may be NULL */
};

static bool publish_upload(const struct adding *a, const struct pins_call *call,
			   const struct pin_ask *ask, struct pins_result *result, struct err *err)
{
	struct store *store = a->c->api->options.store;

	if (!publish_version(a->site, call, ask, result, err))
		return false;
	if (call->dry_run || result->outcome != PINS_DONE)
		return true;
	return v1_site_end(a->c, a->site, err) && store_sync(store, store_mark(store), err);
}

static bool store_pin(void *ctx, const struct pins_call *call, const struct pin_ask *ask,
		      struct pins_result *result, struct err *err)
{
	const struct adding *a = ctx;
	const struct api_options *o = &a->c->api->options;
	uint64_t mark;

	if (a->site)
		return publish_upload(a, call, ask, result, err);
	return (a->replaced ? pins_replace(o->pins, call, *a->replaced, ask, a->c->mem, result,
					   &mark, err)
			    : pins_create(o->pins, call, ask, 1, a->c->mem, result, &mark, err)) &&
	       store_sync(o->store, mark, err);
}

const struct owner_pin *v1_await_report(struct call *c, const struct owner_pin *pin,
					int64_t until_us)
{
	const struct api_options *o = &c->api->options;
	const struct owner_pin *read;
	struct err ignored;

	for (unsigned pause_us = 1000; pin->copies == 0;
	     pause_us += pause_us < FINE_PAUSE_US ? pause_us : pause_us / 4) {
		if (!store_find(o->store, c->owner, pin->request_id, c->mem, &read, &ignored) ||
		    !read)
			break;
		pin = read;
		if (pin->copies > 0 || clock_mono_us(o->clock) >= until_us || !call_wanted(c))
			break;
		usleep(pause_us);
	}
	return pin;
}

static void done(void *ctx, const struct upload_root *roots, size_t n, struct buf *out)
{
	struct call *c = ((struct adding *)ctx)->c;
	const int64_t until_us = clock_mono_us(c->api->options.clock) + UPLOAD_REPORT_WAIT_US;
	struct json_writer w = json_writer(out);
	const struct owner_pin **pins;

	if (!roots->pin) {
		json_begin_object(&w);
		json_key_str(&w, "cid", roots->entry.cid);
		json_end_object(&w);
		return;
	}
	pins = arena_new_array(c->mem, const struct owner_pin *, n);
	for (size_t i = 0; i < n; i++)
		pins[i] = v1_await_report(c, roots[i].pin, until_us);
	c->res->status = 202;
	if (roots[n - 1].is_replay)
		reply_header(c, "Idempotency-Replayed", "true");
	v1_write_pin(&w, pins[0],
		     &(struct pin_extra){ .others = pins + 1,
					  .n_others = n - 1,
					  .published = ((struct adding *)ctx)->c->api->published });
}

void v1_upload_failed(struct call *c, enum api_error error, const char *detail, struct buf *out)
{
	c->res->status = api_error_status(error);
	c->res->content_type =
		api_error_body(API_SHAPE_PROBLEM, error, c->res->status, detail, out);
	if (error == API_UNAVAILABLE || error == API_KEY_IN_USE)
		reply_header(c, "Retry-After", api_error_retry(error));
}

static void failed(void *ctx, enum api_error error, const char *detail, struct buf *out)
{
	v1_upload_failed(((struct adding *)ctx)->c, error, detail, out);
}

static bool has_car_type(const struct call *c)
{
	const struct slice *type = http_header_get(c->req, "Content-Type");

	return type && (media_type_is(*type, "application/vnd.ipld.car") ||
			media_type_is(*type, "application/car"));
}

/* If out->is_version is set and *site is NULL, the call was replied to. */
static bool read_options(struct call *c, struct upload_options *out, struct publishing **site,
			 struct err *err)
{
	CLEANUP(json_decref) json_t *settings = json_object();
	CLEANUP(json_decref) json_t *pin = json_object();
	struct site_query query = { .settings = settings };

	*site = NULL;
	*out = (struct upload_options){ .car = has_car_type(c),
					.profile = c->api->options.upload_profile };
	if (!read_query(c, pin, &query, out, err))
		return false;
	if (!query.label.ptr)
		return json_object_size(settings) == 0 ||
		       err_set(err, ERR_INVALID,
			       "keep, base and domain require publish, the name of a site");
	out->is_version = true;
	if (!v1_site_begin(c, query.label, settings, &out->ask, site, err))
		return false;
	if (*site) {
		out->ask = (*site)->ask;
		out->leaving = (*site)->leaving;
	}
	return true;
}

bool v1_add(struct call *c, struct err *err)
{
	struct adding *a = arena_new_of(c->mem, struct adding);
	const struct upload_face face = {
		.ctx = a, .pin = store_pin, .done = done, .failed = failed
	};
	struct upload_options options;
	struct publishing *site;
	struct slice key;

	if (!read_options(c, &options, &site, err))
		return false;
	if ((options.is_version && !site) || !call_key(c, &key))
		return true;
	if (!site) /* a site knows a repetition by its content */
		options.ask.key = arena_copy(c->mem, key);
	*a = (struct adding){ .c = c, .replaced = options.replaced, .site = site };
	return upload_stream(c, &options, face, err);
}

static bool check_flag(struct call *c, const char *name, struct err *err)
{
	struct slice value;
	bool is_set;

	return query_one(c->req->query, name, c->mem, &value, err) &&
	       (!value.ptr || read_flag(slice_str(name), value, &is_set, err));
}

/* An upload leaves the types of these to Kubo, which never sees a request for the settings. */
static bool check_kubo_options(struct call *c, struct err *err)
{
	CLEANUP(json_decref) json_t *number = NULL;
	struct slice version;

	if (!check_flag(c, "raw-leaves", err) || !check_flag(c, "trickle", err) ||
	    !query_one(c->req->query, "cid-version", c->mem, &version, err))
		return false;
	if (!version.ptr)
		return true;
	number = number_of(version, c->mem);
	return json_is_integer(number) || err_set(err, ERR_INVALID, "cid-version must be a number");
}

bool v1_add_settings(struct call *c, struct err *err)
{
	struct upload_options options;
	struct publishing *site;

	if (!check_kubo_options(c, err) || !read_options(c, &options, &site, err))
		return false;
	return (options.is_version && !site) || upload_reply_settings(c, &options, err);
}
