#include "role/api/upload.h"

#include <stdlib.h>

#include "interop/car_root.h"
#include "kubo/exchange.h"
#include "model/excerpt.h"
#include "role/api/node_loan.h"
#include "role/worker/pin_name.h"
#include "service/deny.h"
#include "service/pins/gate.h"
#include "service/pins/pin_ask.h"

#define IDLE_US (5 * US_PER_MIN)

struct upload {
	struct call *c;
	struct span_ref span;
	struct upload_options options;
	struct pin_attributes attributes; /* of the pin that it will make */
	struct upload_face face;
	struct node_loan loan;
	struct kubo_exchange *kubo;
	uint64_t received, quota_left;
	struct buf car_prefix;
	struct buf name, cid; /* of the newest entry, which is the root in the end */
	uint64_t size;
	size_t n_top_level;
	const char *listed_name; /* of the root's pin on the node; NULL: none was found */
	struct buf *out;         /* of the running chunk() */
	bool too_many;
};

bool upload_option(struct upload_options *o, struct slice name, struct slice value,
		   struct arena *mem, bool *known, struct err *err)
{
	static const char *const passed_on[] = { "cid-version", "raw-leaves", "hash", "chunker",
						 "trickle" };

	*known = true;
	if (slice_eq_str(name, "format")) {
		o->car = slice_eq_str(value, "car");
		return o->car || value.len == 0 || slice_eq_str(value, "unixfs") ||
		       err_set(err, ERR_INVALID, "format is \"%s\"; it must be unixfs or car",
			       excerpt(value).text);
	}
	if (slice_eq_str(name, "wrap-with-directory")) {
		o->wrap = slice_eq_str(value, "true");
		return o->wrap || slice_eq_str(value, "false") ||
		       err_set(err, ERR_INVALID, "wrap-with-directory must be true or false");
	}
	for (size_t i = 0; i < ARRAY_LEN(passed_on); i++) {
		if (!slice_eq_str(name, passed_on[i]))
			continue;
		if (value.len > 0)
			o->add_query =
				arena_printf(mem, "%s&%s=%s", o->add_query ? o->add_query : "",
					     passed_on[i], kubo_escape(value, mem));
		return true;
	}
	*known = false;
	return true;
}

/* ---- the body --------------------------------------------------------------------------- */

static struct upload_entry newest(const struct upload *u)
{
	return (struct upload_entry){ buf_slice(&u->name), buf_slice(&u->cid), u->size };
}

static void take_entry(void *ctx, const json_t *object)
{
	struct upload *u = ctx;
	const struct upload_entry previous = newest(u);
	const char *name = json_string_value(json_object_get(object, "Name"));
	const char *cid = json_string_value(json_object_get(object, "Hash"));
	const char *size = json_string_value(json_object_get(object, "Size"));

	if (!name || !cid)
		return;
	if (previous.cid.len > 0 && u->face.entry && !u->too_many)
		u->too_many = !u->face.entry(u->face.ctx, &previous, u->out);
	u->name.len = u->cid.len = 0;
	buf_add_str(&u->name, name);
	buf_add_str(&u->cid, cid);
	u->size = size ? strtoull(size, NULL, 10) : 0;
	u->n_top_level += !strchr(name, '/');
}

static bool refuse(struct upload *u, enum api_error error, const char *detail)
{
	u->c->res->ends_early = true;
	u->face.failed(u->face.ctx, error, detail, u->out);
	return true;
}

/* NULL if an upload of this many bytes is allowed. */
static const char *over_limit(const struct upload *u, uint64_t bytes, enum api_error *error)
{
	uint64_t max = u->c->api->options.max_upload;

	*error = bytes > max ? API_TOO_LARGE : API_QUOTA;
	if (bytes > max)
		return arena_printf(u->c->mem,
				    "the upload is larger than %llu bytes (upload.max_size)",
				    (unsigned long long)max);
	if (bytes > u->quota_left)
		return arena_printf(u->c->mem,
				    "the upload is larger than the %llu bytes left in the quota",
				    (unsigned long long)u->quota_left);
	return NULL;
}

static bool find_root(struct upload *u, struct pin_ask *ask, struct err *err)
{
	struct cid *root = arena_new_of(u->c->mem, struct cid);
	char text[CID_TEXT_MAX];

	if (u->options.car) {
		if (!car_root_of_upload(buf_slice(&u->car_prefix), root, err))
			return false;
		buf_add(&u->cid, text, cid_text(root, 0, text));
	} else if (u->cid.len == 0) {
		return err_set(err, ERR_INVALID, "the upload contains no file");
	} else if (u->n_top_level > 1 && !u->options.wrap) {
		return err_set(err, ERR_INVALID,
			       "the upload has several top-level entries; send one, or set "
			       "wrap-with-directory=true");
	}
	if (!cid_parse(buf_slice(&u->cid), root, &ask->cid_base, err))
		return false;
	ask->cid = cid_slice(root);
	return true;
}

static void take_pin_name(void *ctx, const json_t *object)
{
	struct upload *u = ctx;
	const json_t *pin = json_object_getn(json_object_get(object, "Keys"),
					     (const char *)u->cid.ptr, u->cid.len);
	const char *name = json_string_value(json_object_get(pin, "Name"));

	if (pin)
		u->listed_name = arena_printf(u->c->mem, "%s", name ? name : "");
}

static bool call_with_root(struct upload *u, const char *command, const char *options,
			   struct err *err)
{
	return kubo_exchange_call(
		&(struct kubo_request){
			.node = &u->loan.worker.kubo,
			.command = arena_printf(u->c->mem, "%s?arg=%.*s&%s", command,
						SLICE_FMT(buf_slice(&u->cid)), options),
			.idle_us = IDLE_US,
			.each = take_pin_name,
			.ctx = u },
		err);
}

/* Sets u->listed_name if the root has a pin of that type. */
static bool list_pin(struct upload *u, const char *type, struct err *err)
{
	return call_with_root(u, "pin/ls", arena_printf(u->c->mem, "names=true&type=%s", type),
			      err) ||
	       strstr(err->text, "not pinned");
}

/* Names the pin as the worker would: a recursive pin stays as it is, and a foreign direct pin is
 * remembered in the new name. */
static bool pin_on_node(struct upload *u, struct err *err)
{
	const char *name = u->loan.worker.pin_name;
	char over[KUBO_NAME_MAX + 1];

	if (!list_pin(u, "recursive", err))
		return false;
	if (u->listed_name)
		return true;
	if (!list_pin(u, "direct", err))
		return false;
	if (u->listed_name && !pin_name_is_ours(name, u->listed_name)) {
		pin_name_over(name, u->listed_name, over);
		name = over;
	}
	return call_with_root(
		u, "pin/add",
		arena_printf(u->c->mem, "name=%s", kubo_escape(slice_str(name), u->c->mem)), err);
}

/* pin/add would wait for missing blocks even with offline=true. */
static bool check_complete(struct upload *u, struct err *err)
{
	return call_with_root(u, "dag/stat", "offline=true&progress=true", err) ||
	       err_wrap(err, "the uploaded content is incomplete");
}

/* `cid` is empty until the content has arrived. */
static bool check_policy(struct upload *u, struct slice cid, const char **denied, struct err *err)
{
	const struct pins_guard guard = call_guard(u->c);

	u->attributes.cid = cid;
	return guard.permit(guard.ctx, ACTION_PINS_WRITE, &u->attributes, u->c->mem, denied, err);
}

static bool finish(struct upload *u, struct err *err)
{
	struct pin_ask ask = u->options.ask;
	struct upload_entry root;
	const struct deny *denied;
	struct pins_result result;
	const char *forbidden;
	struct cid cid;

	if (!find_root(u, &ask, err) || !call_goes_on(u->c, err) ||
	    !cid_decode(ask.cid, &cid, err) ||
	    !deny_find(u->c->api->options.store, &cid, u->c->mem, &denied, err))
		return false;
	if (denied)
		return refuse(u, API_DENIED, "");
	if (!check_policy(u, ask.cid, &forbidden, err))
		return false;
	if (forbidden)
		return refuse(u, API_FORBIDDEN, forbidden);
	if (!check_complete(u, err) || !pin_on_node(u, err))
		return false;
	if (!slice_list_has(ask.allocations, u->loan.peer_id)) {
		struct slice *peers =
			arena_new_array(u->c->mem, struct slice, ask.allocations.n + 1);

		peers[0] = u->loan.peer_id;
		for (size_t i = 0; i < ask.allocations.n; i++)
			peers[i + 1] = ask.allocations.at[i];
		ask.allocations = (struct slice_list){ peers, ask.allocations.n + 1 };
	}
	if (!u->face.pin(u->c, &ask, &result, err))
		return false;
	if (result.outcome != PINS_DONE)
		return refuse(u, api_error_outcome(result.outcome), result.why);
	root = newest(u);
	u->face.done(u->face.ctx, &root, result.pin, u->out);
	return true;
}

static bool take_bytes(struct upload *u, struct slice bytes, bool last, struct err *err)
{
	size_t room = u->options.car ? CAR_PREFIX_MAX - u->car_prefix.len : 0;
	enum api_error error;
	const char *why;

	u->received += bytes.len;
	why = over_limit(u, u->received, &error);
	if (why)
		return refuse(u, error, why);
	buf_add(&u->car_prefix, bytes.ptr, bytes.len < room ? bytes.len : room);
	if (!kubo_exchange_write(u->kubo, bytes, err) ||
	    (last && !kubo_exchange_finish(u->kubo, err)))
		return false;
	if (u->too_many)
		return refuse(u, API_TOO_LARGE,
			      "the upload has too many files for a buffered reply");
	return !last || finish(u, err);
}

static bool chunk(void *arg, struct slice bytes, bool last, struct buf *out, struct err *err UNUSED)
{
	struct upload *u = arg;
	struct err fault = { 0 };
	enum api_error error;
	SPAN_REF_SCOPE(u->span);

	u->out = out;
	if (take_bytes(u, bytes, last, &fault))
		return true;
	error = api_error_fault(fault.code);
	if (error != API_INVALID)
		log_err(LOG_WARN, &fault, "upload failed");
	return refuse(u, error, api_error_detail(error, &fault));
}

static void close_upload(void *arg)
{
	struct upload *u = arg;

	kubo_exchange_free(u->kubo);
	node_loan_return(&u->loan);
	buf_free(&u->car_prefix);
	buf_free(&u->name);
	buf_free(&u->cid);
}

/* ---- before the body -------------------------------------------------------------------- */

/* Checks what can be known without the content, and fills in the owner's defaults. */
static bool check_owner(struct upload *u, struct fact *wanted, bool *go, struct err *err)
{
	struct call *c = u->c;
	int64_t now = clock_wall_us(c->api->options.clock);
	const struct pins_options *defaults = pins_options_of(c->api->options.pins);
	const struct owner_row *owner;
	struct owner_usage usage;
	struct pin_ask checked;
	struct owner_bounds bounds;
	const char *forbidden;
	uint64_t pins = 0;

	*go = false;
	if (!pins_owner(c->api->options.pins, c->owner, c->mem, &owner, err) ||
	    !store_usage(c->api->options.store, c->owner, &usage, err) ||
	    !pin_ask_check(&u->options.ask, false, c->mem, &checked, err) ||
	    !pin_ask_apply(&checked, NULL, owner, defaults->rf_min, defaults->rf_max, now, now,
			   wanted, err))
		return false;
	if (owner->disabled)
		return reply_error(c, API_DISABLED, "");
	u->attributes = gate_attributes((struct slice){ 0 }, wanted, now);
	if (!check_policy(u, u->attributes.cid, &forbidden, err))
		return false;
	if (forbidden)
		return reply_error(c, API_FORBIDDEN, forbidden);
	bounds = pins_bounds(c->api->options.pins, owner);
	for (size_t i = 0; i < STATUS_COUNT; i++)
		pins += usage.pins[i];
	if (bounds.max_pins > 0 && pins >= bounds.max_pins)
		return reply_error(c, API_QUOTA, "");
	u->quota_left = bounds.max_bytes == 0            ? UINT64_MAX
			: usage.bytes < bounds.max_bytes ? bounds.max_bytes - usage.bytes
							 : 0;
	*go = true;
	return true;
}

static uint64_t announced_length(const struct call *c)
{
	const struct slice *value = http_header_get(c->req, "Content-Length");

	return value ? strtoull((const char *)arena_copy(c->mem, *value).ptr, NULL, 10) : 0;
}

static const char *command_of(const struct upload_options *o, struct arena *mem)
{
	if (o->car)
		return "dag/import?pin-roots=false";
	return arena_printf(mem, "add?pin=false&progress=false&wrap-with-directory=%s%s",
			    o->wrap ? "true" : "false", o->add_query ? o->add_query : "");
}

bool upload_start(struct call *c, const struct upload_options *options, struct upload_face face,
		  struct err *err)
{
	static const struct http_consume_ops ops = { .chunk = chunk, .close = close_upload };
	static const char multipart[] = "multipart/form-data";
	const struct slice *type = http_header_get(c->req, "Content-Type");
	struct upload *u = arena_new_of(c->mem, struct upload);
	struct fact wanted = { .kind = FACT_REVISION };
	enum api_error error;
	const char *why;
	bool go;

	*u = (struct upload){ .c = c, .span = span_current(), .options = *options, .face = face };
	if (!type || type->len < strlen(multipart) ||
	    !http_name_is(SLICE_OF(type->ptr, strlen(multipart)), multipart))
		return reply_error(c, API_MEDIA_TYPE, "Content-Type must be multipart/form-data");
	if (options->car && options->wrap)
		return reply_error(c, API_INVALID, "a CAR cannot be wrapped in a directory");
	if (!check_owner(u, &wanted, &go, err))
		return false;
	if (!go)
		return true;
	why = over_limit(u, announced_length(c), &error);
	if (why)
		return reply_error(c, error, why);
	if (!node_loan_take(c,
			    &(struct node_wish){ .zones = wanted.zones,
						 .tags = wanted.peer_tags,
						 .preferred = options->ask.allocations,
						 .bytes = announced_length(c) + 1 },
			    &u->loan, err))
		return false;
	if (!u->loan.api)
		return true;
	if (!kubo_exchange_open(
		    &(struct kubo_request){ .node = &u->loan.worker.kubo,
					    .command = command_of(options, c->mem),
					    .content_type =
						    (const char *)arena_copy(c->mem, *type).ptr,
					    .idle_us = IDLE_US,
					    .each = take_entry,
					    .ctx = u },
		    &u->kubo, err)) {
		close_upload(u);
		return false;
	}
	c->res->status = 200;
	c->res->content_type = "application/json";
	http_response_consume(c->res, &ops, u);
	return true;
}
