/* POST /v1/add: uploads content and pins it. */
#include <stdlib.h>

#include "model/excerpt.h"
#include "net/url.h"
#include "role/api/pin_json.h"
#include "role/api/upload_stream.h"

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

/* Adds a query parameter to `pin`, a PinPatch. */
static bool take_pin_option(json_t *pin, const char *name, struct slice value, struct arena *mem,
			    struct err *err)
{
	if (!strcmp(name, "name") || !strcmp(name, "ttl") || !strcmp(name, "expires"))
		json_object_set_new(pin, name,
				    *name == 'e' && slice_eq_str(value, "never") ? json_null()
										 : text_of(value));
	else if (!strcmp(name, "priority"))
		json_object_set_new(pin, name, number_of(value, mem));
	else if (!strcmp(name, "replicas"))
		json_object_set_new(pin, name, replicas_of(value, mem));
	else if (!strcmp(name, "tag") || !strcmp(name, "zone") || !strcmp(name, "peer_tag"))
		json_array_append_new(container(pin, arena_printf(mem, "%ss", name), json_array),
				      text_of(value));
	else if (!strncmp(name, "meta-", 5))
		json_object_set_new_nocheck(container(pin, "meta", json_object), name + 5,
					    text_of(value));
	else
		return err_set(err, ERR_INVALID, "unknown parameter \"%s\"",
			       excerpt(slice_str(name)).text);
	return true;
}

static bool read_query(struct call *c, json_t *pin, struct upload_options *o, struct err *err)
{
	struct slice rest = c->req->query, name, value;
	struct pin_ask ask;
	enum url_next next;
	bool known;

	while ((next = url_query_next(c->mem, &rest, &name, &value, err)) == URL_PARAM) {
		if (!upload_option(o, name, value, c->mem, &known, err) ||
		    (!known && !take_pin_option(pin, (const char *)arena_copy(c->mem, name).ptr,
						value, c->mem, err)))
			return false;
	}
	if (next == URL_BAD || !v1_read_pin(pin, false, false, c->mem, &ask, err))
		return false;
	o->ask = ask;
	return true;
}

static bool create(struct call *c, const struct pins_call *call, const struct pin_ask *ask,
		   struct pins_result *result, struct err *err)
{
	uint64_t mark;

	return pins_create(c->api->options.pins, call, ask, 1, c->mem, result, &mark, err) &&
	       store_sync(c->api->options.store, mark, err);
}

static void done(void *ctx, const struct upload_entry *root UNUSED, const struct owner_pin *pin,
		 struct buf *out)
{
	struct json_writer w = json_writer(out);

	((struct call *)ctx)->res->status = 202;
	v1_write_pin(&w, pin, &(struct pin_extra){ 0 });
}

static void failed(void *ctx, enum api_error error, const char *detail, struct buf *out)
{
	struct http_response *res = ((struct call *)ctx)->res;

	res->status = api_error_status(error);
	res->content_type = api_error_body(API_SHAPE_PROBLEM, error, res->status, detail, out);
}

/* The texts of `ask` point into a JSON document that does not outlive the handler. */
static struct slice_list keep_list(struct slice_list list, struct arena *mem)
{
	for (size_t i = 0; i < list.n; i++)
		list.at[i] = arena_copy(mem, list.at[i]);
	return list;
}

static void keep_texts(struct pin_ask *ask, struct arena *mem)
{
	ask->name = arena_copy(mem, ask->name);
	ask->tags = keep_list(ask->tags, mem);
	ask->zones = keep_list(ask->zones, mem);
	ask->peer_tags = keep_list(ask->peer_tags, mem);
	for (size_t i = 0; i < ask->meta.n; i++)
		ask->meta.at[i] = (struct pair){ arena_copy(mem, ask->meta.at[i].key),
						 arena_copy(mem, ask->meta.at[i].value) };
}

bool v1_add(struct call *c, struct err *err)
{
	struct upload_options options = { 0 };
	json_t *pin = json_object();
	bool ok = read_query(c, pin, &options, err);

	keep_texts(&options.ask, c->mem);
	json_decref(pin);
	return ok &&
	       upload_stream(c, &options,
			     (struct upload_face){
				     .ctx = c, .pin = create, .done = done, .failed = failed },
			     err);
}
