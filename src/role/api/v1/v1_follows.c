/* /v1/follows: the names that an owner follows.  Pins are made and pruned by service/follows/visit.h. */
#include <inttypes.h>

#include "model/duration.h"
#include "model/pin_settings.h"
#include "role/api/settings.h"
#include "role/api/v1/follow_json.h"
#include "role/api/v1/v1_billing.h"
#include "service/follows/author.h"
#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"
#include "service/removal.h"

#define PAGE_MAX 100

/* The canonical form of the name in the path.  False: replied to. */
static bool ref_in_path(struct call *c, struct follow_ref *out)
{
	struct ipns_name *name = arena_new_of(c->mem, struct ipns_name);
	struct err why;

	if (!ipns_name_parse(c->params[0], name, &why))
		return reply_error(c, API_INVALID, why.text), false;
	*out = (struct follow_ref){ c->owner, slice_str(name->text) };
	return true;
}

static bool reply_follow(struct call *c, struct follow_ref ref, unsigned status, struct err *err)
{
	struct json_writer w = reply_writer(c);
	bool found;

	if (!follow_write(c, &w, ref, &found, err))
		return false;
	return found ? reply_json(c, status) : reply_missing(c, "follow");
}

bool v1_get_follow(struct call *c, struct err *err)
{
	struct follow_ref ref;

	return !ref_in_path(c, &ref) || reply_follow(c, ref, 200, err);
}

bool v1_list_follows(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct slice_list names;
	struct slice cursor;

	if (!query_one(c->req->query, "cursor", c->mem, &cursor, err) ||
	    (cursor.len > 0 && !ipns_name_parse(cursor, &(struct ipns_name){ 0 }, err) &&
	     !err_wrap(err, "cursor")) ||
	    !follows_list(DOCS(c), (struct follow_ref){ c->owner, cursor }, PAGE_MAX, c->mem,
			  &names, err))
		return false;
	json_begin_object(&w);
	json_key(&w, "follows");
	json_begin_array(&w);
	for (size_t i = 0; i < names.n; i++)
		if (!follow_write(c, &w, (struct follow_ref){ c->owner, names.at[i] },
				  &(bool){ false }, err))
			return false;
	json_end_array(&w);
	if (names.n == PAGE_MAX)
		json_key_str(&w, "next", names.at[names.n - 1]);
	json_end_object(&w);
	return reply_json(c, 200);
}

/* Asks the gate whether the caller could make such a pin now.  A full quota does not prevent a change,
 * which may lower `keep`.  *go false: replied to. */
static bool admit(struct call *c, const struct follow *f, bool *go, struct err *err)
{
	const struct pins_call call = call_pins(c);
	const struct pin_ask ask = follow_pin_ask(f);
	struct pins_prospect unused;
	struct pins_result result;
	struct follow *old = NULL;

	if (!pins_check_create(c->api->options.pins, &call, NULL, &ask, c->mem, &result, &unused,
			       err) ||
	    (result.outcome == PINS_QUOTA &&
	     !follows_get(DOCS(c), follow_ref_of(f), c->mem, &old, err)))
		return false;
	*go = result.outcome == PINS_DONE || old;
	return *go || reply_outcome(c, &result);
}

/* A follow takes the default once, so that a later change does not take its site off the gateway. */
static bool take_gateway_default(struct call *c, struct follow *f, struct err *err)
{
	struct follow *old = NULL;

	if (!follows_get(DOCS(c), follow_ref_of(f), c->mem, &old, err) && err->code != ERR_CORRUPT)
		return false;
	return old || gateway_default_apply(c->api->options.pins, f->owner, &f->pin, c->mem, err);
}

static void wake_follower(const struct call *c)
{
	const struct api_follows *follows = &c->api->options.follows;

	if (follows->changed)
		follows->changed(follows->ctx);
}

/* call_audit() leaves the changes of routes for pins to their handlers. */
static bool record(struct call *c, struct err *err)
{
	if (call_audit_change(c, slice_str(c->target), c->mem, err))
		return true;
	err->code = ERR_TIMEOUT; /* the change stands, but is not acknowledged without its record */
	return false;
}

/* *go false: replied to. */
static bool set_gateway(struct call *c, const struct owner_pin *pin, struct slice value, bool *go,
			struct err *err)
{
	const struct pins_call call = call_pins(c);
	const struct pin_ask ask = { .given = SETTING_GATEWAY,
				     .meta = pin_meta_with_gateway((struct pair_list){ 0 }, &value,
								   c->mem) };
	struct pins_result result;

	if (!pins_revise(c->api->options.pins, &call, pin->request_id, 0, &ask, c->mem, &result,
			 &(uint64_t){ 0 }, err))
		return false;
	if (result.outcome != PINS_DONE && result.outcome != PINS_NOT_FOUND)
		*go = !reply_outcome(c, &result);
	return true;
}

/* Unlike the other pin options, pinfold.gateway also applies to the versions that exist.  Otherwise
 * the gateway would go on serving the name from them.  *go false: replied to. */
static bool set_gateway_of_versions(struct call *c, const struct follow *asked, bool *go,
				    struct err *err)
{
	const struct slice *value = pin_meta_gateway(asked->pin.meta);
	const struct owner_pin *pins[FOLLOW_VERSIONS_MAX];
	struct follow *f = NULL;

	if ((value && !follows_get(DOCS(c), follow_ref_of(asked), c->mem, &f, err)) ||
	    (f && !follows_read_states(DOCS(c), f, c->mem, pins, err)))
		return false;
	for (size_t i = 0; f && i < f->n_versions && *go; i++)
		if (pins[i] && pin_meta_opts_out(pins[i]->meta) != slice_eq_str(*value, "off") &&
		    !set_gateway(c, pins[i], *value, go, err))
			return false;
	return true;
}

bool v1_add_follow(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct follow *f = arena_new_of(c->mem, struct follow);
	char every[DURATION_TEXT_MAX];
	enum follow_put outcome;
	bool go;

	if (!doc)
		return true;
	if (!follow_read(json_root(doc), o->follows.min_interval_us, c->mem, f, err))
		return false;
	f->owner = c->owner;
	f->id = (int64_t)(rand_u64(o->access->options.rand) >> 2);
	f->created_at = clock_wall_us(o->clock);
	f->author = follow_author_of(&c->who, c->address, f->created_at);
	duration_text(f->every_us, every);
	c->target = arena_printf(c->mem, "%s every %s keep %" PRId64, f->name.text, every, f->keep);
	if (!take_gateway_default(c, f, err) || !admit(c, f, &go, err) ||
	    (go && !follows_put(DOCS(c), f, o->follows.max, &outcome, err)))
		return false;
	if (!go)
		return true;
	if (outcome == FOLLOW_TOO_MANY)
		return reply_error(c, API_QUOTA,
				   arena_printf(c->mem,
						"an owner can follow at most %zu names "
						"(owner.max_follows); remove one first",
						o->follows.max));
	if (!record(c, err) || !set_gateway_of_versions(c, f, &go, err) ||
	    (go && !reply_follow(c, follow_ref_of(f), outcome == FOLLOW_CREATED ? 201 : 200, err)))
		return false;
	reply_when_durable(c, store_mark(o->store));
	wake_follower(c);
	return true;
}

/* With `dry_run` it only asks the gate.  *go false: replied to. */
static bool remove_versions(struct call *c, const struct follow *f, bool dry_run, bool *go,
			    struct err *err)
{
	struct pins_result *results = arena_new_array(c->mem, struct pins_result, f->n_versions);
	struct pin_target *targets = arena_new_array(c->mem, struct pin_target, f->n_versions);
	struct pins_call call = call_pins(c);

	call.dry_run = dry_run;
	call.reason = SLICE_LIT(REASON_FOLLOW);
	for (size_t i = 0; i < f->n_versions; i++)
		targets[i].id = f->versions[i].pin;
	if (f->n_versions > 0 && !pins_remove(c->api->options.pins, &call, targets, f->n_versions,
					      c->mem, results, &(uint64_t){ 0 }, err))
		return false;
	for (size_t i = 0; i < f->n_versions && *go; i++)
		if (results[i].outcome != PINS_DONE && results[i].outcome != PINS_NOT_FOUND)
			*go = !reply_outcome(c, &results[i]);
	return true;
}

static bool read_unpin(struct call *c, bool *out, struct err *err)
{
	struct slice text;

	if (!query_one(c->req->query, "unpin", c->mem, &text, err))
		return false;
	*out = slice_eq_str(text, "true");
	return !text.ptr || *out || slice_eq_str(text, "false") ||
	       err_set(err, ERR_INVALID, "unpin must be true or false");
}

static bool has_newer_version(const struct follow *f, const struct follow *before)
{
	return f->n_versions > 0 && (before->wanted.len > 0 || f->serial != before->serial);
}

/* The pins go first, so that an interrupted call can be repeated.  A visit may add a version in the
 * meantime, and the follow as it was deleted shows that. */
bool v1_remove_follow(struct call *c, struct err *err)
{
	struct follow *f = NULL, *last;
	bool unpin, found, go = true;
	struct follow_ref ref;

	if (!ref_in_path(c, &ref))
		return true;
	if (!read_unpin(c, &unpin, err) || (unpin && !follows_get(DOCS(c), ref, c->mem, &f, err)) ||
	    (f && !remove_versions(c, f, true, &go, err)) ||
	    (f && go && !remove_versions(c, f, false, &go, err)))
		return false;
	if (!go)
		return true;
	if (!follows_remove(DOCS(c), ref, c->mem, &found, &last, err))
		return false;
	if (!found)
		return reply_missing(c, "follow");
	wake_follower(c);
	c->target = (const char *)ref.name.ptr;
	if (!record(c, err) ||
	    (f && last && has_newer_version(last, f) && !remove_versions(c, last, false, &go, err)))
		return false;
	if (go)
		reply_when_durable(c, store_mark(c->api->options.store));
	return !go || reply_empty(c, 204);
}
