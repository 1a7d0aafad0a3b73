#include "content/upload.h"

#include <assert.h>
#include <stdlib.h>

#include "base/percent.h"
#include "interop/car_root.h"
#include "model/excerpt.h"
#include "role/worker/pin_name.h"

#define IDLE_US (5 * US_PER_MIN)

struct upload {
	struct upload_request request;
	struct arena *mem;
	struct upload_status status;
	struct pins_reservation reservation;
	struct node_loan loan;
	struct node_call *call;
	struct kubo_objects entries;
	uint64_t received, quota_left;
	struct buf car_prefix;
	struct buf name, cid; /* of the newest entry, which is the root in the end */
	uint64_t size;
	size_t n_top_level;
	const char *listed_name; /* of the root's pin on the node; NULL: none was found */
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
					     passed_on[i], percent_encode(value, mem));
		return true;
	}
	*known = false;
	return true;
}

/* ---- the body --------------------------------------------------------------------------- */

static bool is_running(const struct upload *u)
{
	return u->status.state == UPLOAD_RUNNING;
}

static bool refuse(struct upload *u, enum upload_state state, const char *why)
{
	u->status.state = state;
	u->status.result.why = why;
	return true;
}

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
	if (previous.cid.len > 0 && u->request.entry && is_running(u) &&
	    !u->request.entry(u->request.ctx, &previous))
		refuse(u, UPLOAD_TOO_LARGE, "the upload has too many files for a buffered reply");
	u->name.len = u->cid.len = 0;
	buf_add_str(&u->name, name);
	buf_add_str(&u->cid, cid);
	u->size = size ? strtoull(size, NULL, 10) : 0;
	u->n_top_level += !strchr(name, '/');
}

/* Refuses the upload unless it may have this many bytes. */
static bool fits(struct upload *u, uint64_t bytes)
{
	if (bytes > u->request.max_bytes) {
		refuse(u, UPLOAD_TOO_LARGE,
		       arena_printf(u->mem,
				    "the upload is larger than %llu bytes (upload.max_size)",
				    (unsigned long long)u->request.max_bytes));
	} else if (bytes > u->quota_left) {
		u->status.result.outcome = PINS_QUOTA;
		refuse(u, UPLOAD_REFUSED,
		       arena_printf(u->mem,
				    "the upload is larger than the %llu bytes left in the quota",
				    (unsigned long long)u->quota_left));
	}
	return is_running(u);
}

static bool find_root(struct upload *u, struct pin_ask *ask, struct err *err)
{
	struct cid *root = arena_new_of(u->mem, struct cid);
	char text[CID_TEXT_MAX];

	if (u->request.options.car) {
		if (!car_root_of_upload(buf_slice(&u->car_prefix), root, err))
			return false;
		buf_add(&u->cid, text, cid_text(root, 0, text));
	} else if (u->cid.len == 0) {
		return err_set(err, ERR_INVALID, "the upload contains no file");
	} else if (u->n_top_level > 1 && !u->request.options.wrap) {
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
		u->listed_name = arena_printf(u->mem, "%s", name ? name : "");
}

static bool call_with_root(struct upload *u, const char *command, const char *options,
			   struct err *err)
{
	return node_ask(u->loan.link,
			arena_printf(u->mem, "%s?arg=%.*s&%s", command,
				     SLICE_FMT(buf_slice(&u->cid)), options),
			IDLE_US, take_pin_name, u, err);
}

/* Sets u->listed_name if the root has a pin of that type. */
static bool list_pin(struct upload *u, const char *type, struct err *err)
{
	return call_with_root(u, "pin/ls", arena_printf(u->mem, "names=true&type=%s", type), err) ||
	       strstr(err->text, "not pinned");
}

/* Names the pin as the worker would: a recursive pin stays as it is, and a foreign direct pin is
 * remembered in the new name. */
static bool pin_on_node(struct upload *u, struct err *err)
{
	const char *name = node_link_pin_name(u->loan.link);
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
		arena_printf(u->mem, "name=%s", percent_encode(slice_str(name), u->mem)), err);
}

/* pin/add would wait for missing blocks even with offline=true. */
static bool check_complete(struct upload *u, struct err *err)
{
	return call_with_root(u, "dag/stat", "offline=true&progress=true", err) ||
	       err_wrap(err, "the uploaded content is incomplete");
}

/* The node that has the content is the first to be asked for a copy. */
static void prefer_node(const struct upload *u, struct slice_list *allocations)
{
	struct slice *peers;

	if (slice_list_has(*allocations, u->loan.peer_id))
		return;
	peers = arena_new_array(u->mem, struct slice, allocations->n + 1);
	peers[0] = u->loan.peer_id;
	for (size_t i = 0; i < allocations->n; i++)
		peers[i + 1] = allocations->at[i];
	*allocations = (struct slice_list){ peers, allocations->n + 1 };
}

static bool request_pin(struct upload *u, const struct pin_ask *ask, bool dry_run, struct err *err)
{
	struct pins_call call = u->request.call;

	call.dry_run = dry_run;
	call.reservation = &u->reservation;
	if (!u->request.pin(u->request.ctx, &call, ask, &u->status.result, err))
		return false;
	if (u->status.result.outcome != PINS_DONE)
		u->status.state = UPLOAD_REFUSED;
	else if (!dry_run)
		u->status.state = UPLOAD_DONE;
	return true;
}

static bool finish(struct upload *u, struct err *err)
{
	struct pin_ask ask = u->request.options.ask;

	prefer_node(u, &ask.allocations);
	if (!find_root(u, &ask, err) || !check_complete(u, err) || !request_pin(u, &ask, true, err))
		return false;
	u->status.root = newest(u);
	return !is_running(u) || (pin_on_node(u, err) && request_pin(u, &ask, false, err));
}

bool upload_write(struct upload *u, struct slice bytes, bool last, struct err *err)
{
	size_t room = u->request.options.car ? CAR_PREFIX_MAX - u->car_prefix.len : 0;

	assert(is_running(u));
	u->received += bytes.len;
	if (!fits(u, u->received))
		return true;
	buf_add(&u->car_prefix, bytes.ptr, bytes.len < room ? bytes.len : room);
	return node_call_send(u->call, bytes, last, &u->entries, err) &&
	       (!last || !is_running(u) || finish(u, err));
}

const struct upload_status *upload_status(const struct upload *u)
{
	return &u->status;
}

void upload_close(struct upload *u)
{
	node_call_free(u->call);
	node_loan_return(&u->loan);
	pins_release(u->request.pins, u->request.call.owner, &u->reservation);
	kubo_objects_free(&u->entries);
	buf_free(&u->car_prefix);
	buf_free(&u->name);
	buf_free(&u->cid);
}

/* ---- before the body -------------------------------------------------------------------- */

static const char *command_of(const struct upload_options *o, struct arena *mem)
{
	if (o->car)
		return "dag/import?pin-roots=false";
	return arena_printf(mem, "add?pin=false&progress=false&wrap-with-directory=%s%s",
			    o->wrap ? "true" : "false", o->add_query ? o->add_query : "");
}

static bool start(struct upload *u, struct err *err)
{
	const struct upload_request *r = &u->request;
	struct pins_prospect prospect;

	if (r->options.car && r->options.wrap)
		return err_set(err, ERR_INVALID, "a CAR cannot be wrapped in a directory");
	if (!pins_check_create(r->pins, &r->call, &r->options.ask, u->mem, &u->status.result,
			       &prospect, err))
		return false;
	if (u->status.result.outcome != PINS_DONE)
		return refuse(u, UPLOAD_REFUSED, u->status.result.why);
	u->quota_left = prospect.bytes_left;
	if (!fits(u, r->announced_bytes))
		return true;
	if (!node_pool_take(r->pool, r->call.owner,
			    &(struct node_needs){ .zones = prospect.settings.zones,
						  .tags = prospect.settings.peer_tags,
						  .preferred = r->options.ask.allocations,
						  .bytes = r->announced_bytes + 1 },
			    u->mem, &u->loan, err))
		return false;
	if (!u->loan.link)
		return refuse(u, UPLOAD_NO_NODE, u->loan.refusal);
	return node_call_open(u->loan.link,
			      &(struct kubo_request){ command_of(&r->options, u->mem),
						      r->content_type, IDLE_US },
			      &u->call, err);
}

bool upload_open(const struct upload_request *request, struct arena *mem, struct upload **out,
		 struct err *err)
{
	struct upload *u = arena_new_of(mem, struct upload);

	*u = (struct upload){ .request = *request, .mem = mem, .entries = { take_entry, u } };
	if (!start(u, err)) {
		upload_close(u);
		return false;
	}
	*out = u;
	return true;
}
