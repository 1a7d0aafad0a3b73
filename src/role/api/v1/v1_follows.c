/* /v1/follows: the names that an owner follows.  Pins are made and pruned by service/follows/visit.h. */
#include <inttypes.h>

#include "content/published.h"
#include "model/duration.h"
#include "model/pin_settings.h"
#include "role/api/settings.h"
#include "role/api/v1/follow_json.h"
#include "role/api/v1/v1_billing.h"
#include "role/api/v1/v1_sites.h"
#include "service/deny.h"
#include "service/follows/author.h"
#include "service/pins/gateway_default.h"
#include "service/pins/pin_ask.h"
#include "service/removal.h"

#define PAGE_MAX 100

/* The canonical form of the name in the path, which may be the label of a site.  out->name is empty for an unknown label. */
static bool ref_in_path(struct call *c, struct follow_ref *out, struct err *err)
{
	struct ipns_name *name = arena_new_of(c->mem, struct ipns_name);
	struct site_ref site = { .owner = c->owner };
	const struct site_key *key = NULL;

	if (!ipns_name_parse(c->params[0], name, err)) {
		if (!site_label_parse(c->params[0], &site.label, &(struct err){ 0 }) ||
		    !site_key_get(DOCS(c), &site, c->mem, &key, err))
			return false;
	}
	*out = (struct follow_ref){ .owner = c->owner,
				    .name = slice_str(key ? key->name.text : name->text) };
	return true;
}

static bool reply_follow(struct call *c, struct follow_ref ref, unsigned status, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct follow *f = NULL;

	if (ref.name.len > 0 && !follows_get(DOCS(c), ref, c->mem, &f, err))
		return false;
	if (!f)
		return reply_missing(c, "follow");
	if (follow_is_site(f) && !v1_site_settle(c, f, err))
		return false;
	return follow_write(c, &w, f, err) && reply_json(c, status);
}

bool v1_get_follow(struct call *c, struct err *err)
{
	struct follow_ref ref;

	return ref_in_path(c, &ref, err) && reply_follow(c, ref, 200, err);
}

bool v1_check_follow(struct call *c, struct err *err)
{
	struct follow *f = NULL;
	struct follow_ref ref;

	if (!ref_in_path(c, &ref, err) ||
	    (ref.name.len > 0 && !follows_get(DOCS(c), ref, c->mem, &f, err)))
		return false;
	if (!f)
		return reply_missing(c, "follow");
	if (!schedule_wake(DOCS(c), ref, err))
		return false;
	follow_wake(c);
	return reply_follow(c, ref, 202, err);
}

static bool write_listed(struct call *c, struct json_writer *w, struct slice name, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct follow *f;

	return follows_get(DOCS(c), (struct follow_ref){ .owner = c->owner, .name = name }, mem, &f,
			   err) &&
	       (!f || follow_write(c, w, f, err));
}

/* The keys of removed sites, and those that were imported and not used yet. */
static bool write_unused_keys(struct call *c, struct json_writer *w, struct err *err)
{
	struct slice_list unused = { 0 };
	struct pair_list keys;

	if (!site_keys_list(DOCS(c), c->owner, c->mem, &keys, err))
		return false;
	unused.at = arena_new_array(c->mem, struct slice, keys.n);
	for (size_t i = 0; i < keys.n; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct follow *f;

		if (!follows_get(DOCS(c),
				 (struct follow_ref){ .owner = c->owner, .name = keys.at[i].value },
				 mem, &f, err))
			return false;
		if (!f || !follow_is_site(f))
			unused.at[unused.n++] = keys.at[i].key;
	}
	if (unused.n > 0)
		json_key_strings(w, "unused_keys", unused);
	return true;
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
		if (!write_listed(c, &w, names.at[i], err))
			return false;
	json_end_array(&w);
	if (cursor.len == 0 && !write_unused_keys(c, &w, err))
		return false;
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

void follow_wake(const struct call *c)
{
	const struct api_follows *follows = &c->api->options.follows;

	if (follows->changed)
		follows->changed(follows->ctx);
}

bool follow_audit(struct call *c, struct err *err)
{
	if (call_audit_change(c, slice_str(c->target), c->mem, err))
		return true;
	err->code = ERR_TIMEOUT; /* the change stands, but is not acknowledged without its record */
	return false;
}

/* Unlike the other pin options, pinfold.gateway also applies to the versions that exist.  Otherwise
 * the gateway would go on serving the name from them.  *go false: replied to. */
static bool set_gateway_of_versions(struct call *c, const struct follow *asked, bool *go,
				    struct err *err)
{
	const struct slice *value = pin_meta_gateway(asked->pin.meta);
	struct pins_result result = { .outcome = PINS_DONE };
	const struct pins_call call = call_pins(c);
	struct follow *f = NULL;

	if (value && !follows_get(DOCS(c), follow_ref_of(asked), c->mem, &f, err))
		return false;
	if (f && !follows_set_gateway(c->api->options.pins, &call, f, *value, c->mem, &result, err))
		return false;
	*go = result.outcome == PINS_DONE || !reply_outcome(c, &result);
	return true;
}

bool v1_add_follow(struct call *c, struct err *err)
{
	const struct api_options *o = &c->api->options;
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct follow *f = arena_new_of(c->mem, struct follow);
	char every[DURATION_TEXT_MAX];
	enum follow_put outcome;
	bool go, is_denied;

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
	if (!deny_has_name(o->store, &f->name, &is_denied, err))
		return false;
	if (is_denied)
		return reply_error(c, API_DENIED, FOLLOW_NAME_DENIED);
	if (!take_gateway_default(c, f, err) || !admit(c, f, &go, err) ||
	    (go && !follows_put(DOCS(c), f, o->follows.max, &outcome, err)))
		return false;
	if (!go)
		return true;
	if (outcome == FOLLOW_KEPT)
		return reply_error(
			c, API_CONFLICT,
			"this owner publishes that name; change it with `pinfold publish`");
	if (outcome == FOLLOW_TOO_MANY)
		return reply_error(c, API_QUOTA,
				   arena_printf(c->mem,
						"an owner can follow at most %zu names "
						"(owner.max_follows); remove one first",
						o->follows.max));
	if (!follow_audit(c, err) || !set_gateway_of_versions(c, f, &go, err) ||
	    (go && !reply_follow(c, follow_ref_of(f), outcome == FOLLOW_CREATED ? 201 : 200, err)))
		return false;
	reply_when_durable(c, store_mark(o->store));
	follow_wake(c);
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

static bool read_switch(struct call *c, const char *name, bool *out, struct err *err)
{
	struct slice text;

	if (!query_one(c->req->query, name, c->mem, &text, err))
		return false;
	*out = slice_eq_str(text, "true");
	return !text.ptr || *out || slice_eq_str(text, "false") ||
	       err_set(err, ERR_INVALID, "%s must be true or false", name);
}

static bool has_newer_version(const struct follow *f, const struct follow *before)
{
	return f->n_versions > 0 && (before->wanted.len > 0 || f->serial != before->serial);
}

/* The pins go first, so that an interrupted call can be repeated.  A visit may add a version in the
 * meantime, and the follow as it was deleted shows that.  *go false: replied to. */
static bool remove_follow(struct call *c, struct follow_ref ref, bool unpin, bool *found, bool *go,
			  struct err *err)
{
	struct follow *f = NULL, *last;

	if (unpin && !follows_get(DOCS(c), ref, c->mem, &f, err))
		return false;
	if (f && !remove_versions(c, f, true, go, err))
		return false;
	if (f && *go && !remove_versions(c, f, false, go, err))
		return false;
	if (*go && !follows_remove(DOCS(c), ref, c->mem, found, &last, err))
		return false;
	if (!*go || !*found)
		return true;
	follow_wake(c);
	c->target = (const char *)ref.name.ptr;
	if (!follow_audit(c, err))
		return false;
	if (!last)
		return true;
	if (follow_is_site(last) && !site_withdraw(DOCS(c), last, err))
		return false;
	published_forget(c->api->published, last);
	return !f || !has_newer_version(last, f) || remove_versions(c, last, false, go, err);
}

static bool delete_key(struct call *c, const struct site_ref *site, struct slice name,
		       struct err *err)
{
	const char *target = arena_printf(c->mem, "%s %.*s", site->label.text, SLICE_FMT(name));

	return site_key_delete(DOCS(c), site, &(bool){ false }, err) &&
	       call_audit_effect(c, ACTION_KEYS_WRITE, c->owner, slice_str(target), err);
}

bool v1_remove_follow(struct call *c, struct err *err)
{
	bool unpin, deletes_key, found = false, go = true;
	struct site_ref site = { .owner = c->owner };
	struct follow_ref ref;

	if (!ref_in_path(c, &ref, err) || !read_switch(c, "unpin", &unpin, err) ||
	    !read_switch(c, "delete_key", &deletes_key, err))
		return false;
	if (ref.name.len == 0)
		return reply_missing(c, "follow");
	if (deletes_key && (!site_label_parse(c->params[0], &site.label, err) ||
			    !call_authorize(c, ACTION_KEYS_WRITE, c->owner, &go, err)))
		return false;
	if (go && !remove_follow(c, ref, unpin, &found, &go, err))
		return false;
	if (!go)
		return true;
	if (!found && !deletes_key)
		return reply_missing(c, "follow");
	if (deletes_key && !delete_key(c, &site, ref.name, err))
		return false;
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 204);
}
