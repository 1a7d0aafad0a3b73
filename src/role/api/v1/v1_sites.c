/* /v1/sites: publishes versions of a name, and moves its key.  /v1/follows shows and removes sites. */
#include "role/api/v1/v1_sites.h"

#include <inttypes.h>
#include <unistd.h>

#include "content/published.h"
#include "model/excerpt.h"
#include "role/api/ipfs_gateway/target.h"
#include "role/api/v1/follow_json.h"
#include "service/follows/author.h"
#include "service/follows/ipns_key_import.h"

/* ---- reading ---- */

static bool read_domain(const struct call *c, struct slice text, struct ipns_name *out,
			struct err *err)
{
	const struct api_gateway *gateway = &c->api->options.gateway;

	if (!ipns_name_parse(text, out, err) || out->is_key ||
	    !strpbrk(out->text, "abcdefghijklmnopqrstuvwxyz"))
		return err_set(err, ERR_INVALID,
			       "\"%s\" is not a domain in ASCII, such as www.example.org",
			       excerpt(text).text);
	return gateway_host_kind(out->text, gateway->domain, gateway->public_url) ==
		       GATEWAY_HOST_FOREIGN ||
	       err_set(err, ERR_INVALID,
		       "%s belongs to the gateway, and cannot be the domain of a site", out->text);
}

static bool read_settings(const struct call *c, const json_t *settings, struct publish_options *out,
			  struct err *err)
{
	struct members {
		int64_t keep, base;
		const json_t *domains;
	} m = { .base = PUBLISH_ANY_BASE };
	static const struct json_field fields[] = {
		{ .name = "keep",
		  .kind = JSON_INT,
		  .offset = offsetof(struct members, keep),
		  .min = 1,
		  .max = FOLLOW_KEEP_MAX },
		{ .name = "base",
		  .kind = JSON_INT,
		  .offset = offsetof(struct members, base),
		  .max = INT64_MAX },
		{ .name = "domains",
		  .kind = JSON_LIST,
		  .offset = offsetof(struct members, domains) },
	};

	if (!json_fields(settings, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &m,
			 &(uint64_t){ 0 }, err))
		return false;
	*out = (struct publish_options){ .base = m.base,
					 .keep = m.keep,
					 .names_domains = m.domains != NULL,
					 .n_domains = json_array_size(m.domains) };
	if (out->n_domains > SITE_DOMAINS_MAX)
		return err_set(err, ERR_INVALID, "a site can have at most %d domains",
			       SITE_DOMAINS_MAX);
	for (size_t i = 0; i < out->n_domains; i++)
		if (!read_domain(c, json_slice(json_array_get(m.domains, i)), &out->domains[i],
				 err))
			return false;
	return true;
}

/* NULL if the label is invalid. */
static struct publishing *publishing_of(struct call *c, struct slice label, struct err *err)
{
	struct publishing *p = arena_new_of(c->mem, struct publishing);
	const struct api_options *o = &c->api->options;

	*p = (struct publishing){ .vault = site_vault(o->access),
				  .pins = o->pins,
				  .max_follows = o->follows.max,
				  .ref.owner = c->owner,
				  .author = follow_author_of(&c->who, c->address,
							     clock_wall_us(o->clock)),
				  .mem = c->mem };
	return site_label_parse(label, &p->ref.label, err) ? p : NULL;
}

bool v1_site_begin(struct call *c, struct slice label, const json_t *settings,
		   const struct pin_ask *pin, struct publishing **out, struct err *err)
{
	struct publishing *p = publishing_of(c, label, err);
	struct pins_result result;

	*out = NULL;
	if (!p || !read_settings(c, settings, &p->options, err))
		return false;
	p->options.pin = *pin;
	if (!publish_begin(p, &result, err))
		return false;
	if (result.outcome == PINS_DONE)
		*out = p;
	return *out || reply_outcome(c, &result);
}

/* ---- after a change ---- */

bool v1_site_end(struct call *c, const struct publishing *p, struct err *err)
{
	const struct follow_version *newest = follow_newest(p->f);
	const struct site *site = &p->f->site;

	published_forget(c->api->published, p->f);
	follow_wake(c);
	c->target =
		arena_printf(c->mem, "%s %s version %" PRId64 " keep %" PRId64, site->label.text,
			     p->f->name.text, newest ? newest->number : 0, p->f->keep);
	for (size_t i = 0; i < site->n_domains; i++)
		c->target = arena_printf(c->mem, "%s %s", c->target, site->domains[i].name.text);
	return follow_audit(c, err);
}

bool v1_site_settle(struct call *c, struct follow *f, struct err *err)
{
	const struct api_options *o = &c->api->options;
	struct site_upkeep u = { .vault = site_vault(o->access), .f = f, .mem = c->mem };
	int64_t cached_us;

	if (!site_settle(&u, err))
		return false;
	if (u.has_news) {
		if (!schedule_wake(&u.vault.docs, follow_ref_of(f), err))
			return false;
		follow_wake(c);
	}
	published_forget(c->api->published, f);
	cached_us = f->site.switched_at + PUBLISHED_CACHE_US - clock_wall_us(o->clock);
	if (pins_options_of(o->pins)->shared && cached_us > 0 &&
	    cached_us <= 2 * PUBLISHED_CACHE_US)
		usleep((useconds_t)cached_us);
	return true;
}

static bool reply_site(struct call *c, const struct publishing *p, const struct pins_result *result,
		       struct err *err)
{
	struct json_writer w = reply_writer(c);

	if (result->outcome != PINS_DONE)
		return reply_outcome(c, result);
	if (!v1_site_end(c, p, err) || !v1_site_settle(c, p->f, err) ||
	    !follow_write(c, &w, p->f, err))
		return false;
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_json(
		c, !follow_newest(p->f) || follow_newest(p->f)->number == p->f->site.served ? 200
											    : 202);
}

/* ---- versions ---- */

static bool publish_cid(struct call *c, struct publishing *p, const struct cid *cid,
			struct pins_result *result, struct err *err)
{
	struct pins_call call = call_pins(c);
	struct pin_ask ask = p->ask;

	ask.cid = cid_slice(cid);
	call.leaving = p->leaving;
	call.dry_run = true;
	if (!publish_version(p, &call, &ask, result, err))
		return false;
	call.dry_run = false;
	return result->outcome != PINS_DONE || publish_version(p, &call, &ask, result, err);
}

bool v1_publish_site(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	const struct pins_call call = call_pins(c);
	struct pins_result result;
	struct cid cid = { 0 };
	struct publishing *p;
	struct pin_ask pin;
	json_t *body;

	if (!doc)
		return true;
	body = json_root_to_change(doc);
	if (json_object_get(body, "cid") &&
	    !cid_parse(json_slice(json_object_get(body, "cid")), &cid, NULL, err))
		return err_wrap(err, "cid");
	if (!follow_read_pin(json_object_get(body, "pin"), c->mem, &pin, err))
		return false;
	json_object_del(body, "cid");
	json_object_del(body, "pin");
	if (!v1_site_begin(c, c->params[0], body, &pin, &p, err))
		return false;
	if (!p)
		return true;
	if (cid.len == 0 && !p->f)
		return reply_missing(c, "site");
	return (cid.len > 0 ? publish_cid(c, p, &cid, &result, err)
			    : publish_settings(p, &call, &result, err)) &&
	       reply_site(c, p, &result, err);
}

bool v1_roll_back_site(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	const struct pins_call call = call_pins(c);
	struct pins_result result;
	struct publishing *p;

	if (!doc)
		return true;
	if (!v1_site_begin(c, c->params[0], json_root(doc), &(struct pin_ask){ 0 }, &p, err))
		return false;
	if (!p)
		return true;
	if (p->options.keep > 0 || p->options.names_domains)
		return err_set(err, ERR_INVALID, "a rollback changes no settings");
	if (!p->f)
		return reply_missing(c, "site");
	return publish_rollback(p, &call, &result, err) && reply_site(c, p, &result, err);
}

/* ---- keys ---- */

static bool reply_key(struct call *c, const struct publishing *p, const struct ipns_key *key,
		      bool with_secret)
{
	const struct ipns_name name = ipns_key_name(key);
	struct json_writer w = reply_writer(c);

	c->target = arena_printf(c->mem, "%s %s", p->ref.label.text, name.text);
	json_begin_object(&w);
	json_key_cstr(&w, "name", name.text);
	if (with_secret)
		json_key_cstr(&w, "key", hex_text(ipns_key_export(key, c->mem), c->mem));
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_export_site_key(struct call *c, struct err *err)
{
	const struct publishing *p = publishing_of(c, c->params[0], err);
	const struct site_key *stored;
	struct ipns_key key;

	if (!p || !site_key_get(&p->vault.docs, &p->ref, c->mem, &stored, err))
		return false;
	if (!stored)
		return reply_missing(c, "site");
	return site_key_open(&p->vault, &p->ref, &key, err) && reply_key(c, p, &key, true);
}

static bool read_key(const json_t *body, struct arena *mem, struct ipns_key *out, struct err *err)
{
	static const struct json_field field = { .name = "key",
						 .kind = JSON_STR,
						 .required = true };
	struct slice hex;
	uint8_t *file;

	if (!json_fields(body, "", &field, 1, JSON_UNKNOWN_REFUSED, &hex, &(uint64_t){ 0 }, err))
		return false;
	file = arena_alloc(mem, hex.len / 2 + 1);
	if (!hex_parse(hex, file, hex.len / 2))
		return err_set(err, ERR_INVALID, "key must be the bytes of the key file in hex");
	return ipns_key_import(SLICE_OF(file, hex.len / 2), out, err);
}

bool v1_import_site_key(struct call *c, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct publishing *p = publishing_of(c, c->params[0], err);
	struct pins_result result;
	struct ipns_key key;

	if (!doc)
		return true;
	if (!p || !read_key(json_root(doc), c->mem, &key, err) ||
	    !publish_import_key(p, &key, &result, err))
		return false;
	return result.outcome == PINS_DONE ? reply_key(c, p, &key, false)
					   : reply_outcome(c, &result);
}
