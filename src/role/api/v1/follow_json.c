#include "role/api/v1/follow_json.h"

#include "content/published.h"
#include "model/duration.h"
#include "role/api/ipfs_gateway/target.h"
#include "role/api/pin_reply.h"
#include "role/api/v1/v1_billing.h"
#include "service/pins/pin_ask.h"
#include "service/recovery.h"

/* ---- reading ---- */

/* The options are those of a PinCreate, so they are read as one, for the empty block. */
bool follow_read_pin(const json_t *options, struct arena *mem, struct pin_ask *out, struct err *err)
{
	CLEANUP(json_decref) json_t *create = options ? json_deep_copy(options) : json_object();
	struct pin_ask ask;

	if (!json_is_object(create))
		return err_set(err, ERR_INVALID, "pin must be an object");
	if (json_object_get(create, "cid"))
		return err_set(err, ERR_INVALID, "pin.cid cannot be set; the name decides it");
	json_object_set_new(create, "cid", json_string("bafkqaaa"));
	if (!v1_read_pin(create, V1_PIN_CREATE, mem, &ask, err) ||
	    !pin_ask_check(&ask, true, mem, out, err))
		return err_wrap(err, "pin");
	out->cid = SLICE_LIT("");
	return true;
}

static bool read_every(struct slice text, int64_t least_us, int64_t *out, struct err *err)
{
	char least[DURATION_TEXT_MAX];

	*out = FOLLOW_EVERY_US > least_us ? FOLLOW_EVERY_US : least_us;
	if (text.ptr && !v1_read_duration(text, "every", out, err))
		return false;
	duration_text(least_us, least);
	return (*out > 0 && *out >= least_us && *out <= FOLLOW_EVERY_MAX_US) ||
	       err_set(err, ERR_INVALID, "every must be from %s (follows.min_interval) to 30d",
		       least);
}

bool follow_read(const json_t *body, int64_t min_interval_us, struct arena *mem, struct follow *out,
		 struct err *err)
{
	struct members {
		struct slice name, every;
		int64_t keep, max_size;
		const json_t *pin;
	} m = { .keep = 1 };
	static const struct json_field fields[] = {
		{ "name", JSON_STR, .required = true, .offset = offsetof(struct members, name) },
		{ "every", JSON_STR, .offset = offsetof(struct members, every) },
		{ "keep", JSON_INT, .offset = offsetof(struct members, keep), .min = 1,
		  .max = FOLLOW_KEEP_MAX },
		{ "max_size", JSON_INT, .offset = offsetof(struct members, max_size), .min = 0,
		  .max = INT64_MAX },
		{ "pin", JSON_MAP, .offset = offsetof(struct members, pin) },
	};

	if (!json_fields(body, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &m,
			 &(uint64_t){ 0 }, err))
		return false;
	out->keep = m.keep;
	out->max_size = (uint64_t)m.max_size;
	return ipns_name_parse(m.name, &out->name, err) &&
	       read_every(m.every, min_interval_us, &out->every_us, err) &&
	       follow_read_pin(m.pin, mem, &out->pin, err);
}

/* ---- writing ---- */

static void key_duration(struct json_writer *w, const char *name, int64_t us)
{
	char text[DURATION_TEXT_MAX];

	duration_text(us, text);
	json_key_cstr(w, name, text);
}

static void write_options(struct json_writer *w, const struct pin_ask *ask)
{
	unsigned shown = ask->given & ~(unsigned)(SETTING_META | SETTING_GATEWAY);

	shown |= settings_json_shown(&ask->settings) & (SETTING_META | SETTING_ORIGINS);
	if (ask->ttl_us)
		shown &= ~(unsigned)SETTING_EXPIRY;
	json_key(w, "pin");
	json_begin_object(w);
	settings_json_write(w, &ask->settings, shown);
	if (ask->ttl_us)
		key_duration(w, "ttl", ask->ttl_us);
	if (ask->direct)
		json_key_cstr(w, "mode", "direct");
	if (ask->allocations.n > 0)
		json_key_strings(w, "allocations", ask->allocations);
	json_end_object(w);
}

static void write_versions(struct json_writer *w, const struct follow *f,
			   const struct owner_pin *const *pins)
{
	json_key(w, "versions");
	json_begin_array(w);
	for (size_t i = f->n_versions; i-- > 0;) {
		char id[ULID_TEXT_MAX];

		if (!pins[i] || f->versions[i].is_dropped)
			continue;
		ulid_text(&pins[i]->request_id, id);
		json_begin_object(w);
		json_key_cstr(w, "id", id);
		if (follow_is_site(f))
			json_key_i64(w, "number", f->versions[i].number);
		json_key_cid(w, pins[i]->cid, 0);
		json_key_cstr(w, "status", pin_status_name((enum pin_status)pins[i]->status));
		json_key_time(w, "found", f->versions[i].found_at);
		json_key_time_if(w, "expires", pins[i]->expires_at);
		json_end_object(w);
	}
	json_end_array(w);
}

static void write_domains(const struct call *c, struct json_writer *w, const struct site *site)
{
	json_key(w, "domains");
	json_begin_array(w);
	for (const struct site_domain *d = site->domains; d < site->domains + site->n_domains;
	     d++) {
		json_begin_object(w);
		json_key_cstr(w, "name", d->name.text);
		json_key_cstr(w, "url",
			      gateway_url_of_host(d->name.text, c->api->options.gateway.public_url,
						  c->mem));
		json_key_bool(w, "verified", d->verified_at > 0);
		json_key_str_if(w, "error", slice_str(d->error));
		json_end_object(w);
	}
	json_end_array(w);
}

/* `pin` is that of the served version, or NULL. */
static bool write_site(struct call *c, struct json_writer *w, const struct follow *f,
		       const struct owner_pin *pin, struct err *err)
{
	const struct api_gateway *gateway = &c->api->options.gateway;
	bool is_allowed;

	if (!published_owner(c->api->published, f->owner, &is_allowed, err))
		return false;
	json_key(w, "site");
	json_begin_object(w);
	json_key_cstr(w, "label", f->site.label.text);
	json_key_i64(w, "serial", f->serial);
	if (pin)
		json_key_i64(w, "version", f->site.served);
	json_key_cstr(w, "url",
		      gateway_url_of_key(&f->name, gateway->domain, gateway->public_url, c->mem));
	json_key_str_if(w, "gateway_host",
			*gateway->domain ? slice_str(gateway->domain)
					 : gateway_url_host(gateway->public_url));
	if (!is_allowed ||
	    (pin && (pin_meta_opts_out(pin->meta) || published_withholds(c->api->published, pin))))
		json_key_cstr(w, "hidden_by", is_allowed ? "opt_out" : "ban");
	json_key_time_if(w, "valid_until", f->site.record.valid_until);
	json_key_time_if(w, "announced", f->site.announced_at);
	write_domains(c, w, &f->site);
	json_end_object(w);
	return true;
}

/* Of a site, it is the version that all gateways are known to serve. */
static const struct follow_version *shown_version(const struct follow *f)
{
	if (!follow_is_site(f))
		return follow_newest_pinned(f);
	for (size_t i = 0; i < f->n_versions; i++)
		if (f->versions[i].number == f->site.served && f->versions[i].state != VERSION_GONE)
			return &f->versions[i];
	return NULL;
}

struct status {
	const char *name, *error;
};

/* Why the last attempt to fetch a pin failed; "" if none has. */
static bool fetch_error(struct call *c, const struct owner_pin *pin, const char **out,
			struct err *err)
{
	struct pin_extra extra = { 0 };

	if (!pin_reply_look(c, pin, &extra, err))
		return false;
	*out = extra.shortage.missing > 0 ? "too few nodes can take the newest version" : "";
	for (size_t i = 0; extra.view && i < extra.view->n_copies; i++) {
		const struct copy *copy = &extra.view->copies[i];
		const struct copy_text error = copy_error_shown(copy, &extra);

		if (copy->desired && *error.text)
			*out = arena_printf(c->mem, "cannot fetch the newest version: %s",
					    error.text);
	}
	return true;
}

static bool status_of(struct call *c, const struct follow *f, const struct follow_schedule *s,
		      const struct owner_pin *newest, struct arena *mem, struct status *out,
		      struct err *err)
{
	const int64_t now_us = clock_wall_us(c->api->options.clock);
	enum follow_status status;
	struct holds holds;
	bool clock_held;

	if (!recovery_read(DOCS(c), mem, &holds, err))
		return false;
	clock_held = holds_doubt_clock(&holds, now_us);
	status = follow_status_of(f, s->problem, clock_held,
				  holds_reason(&holds, WORK_RETENTION, now_us));
	*out = (struct status){ follow_status_name(status), s->error };
	if (status == FOLLOW_IS_HELD)
		out->error = clock_held ? "the server's clock is in doubt; see `pinfold status`"
					: "old versions stay for now; see `pinfold status`";
	return (status != FOLLOW_IS_PINNING && status != FOLLOW_IS_FAILED) ||
	       fetch_error(c, newest, &out->error, err);
}

bool follow_write(struct call *c, struct json_writer *w, struct follow *f, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct owner_pin *pins[FOLLOW_VERSIONS_MAX] = { 0 };
	const struct follow_version *current;
	struct follow_schedule s;
	struct status status;

	if (!follows_read_states(DOCS(c), f, mem, pins, err) ||
	    !schedule_get(DOCS(c), follow_ref_of(f), mem, &s, err) ||
	    !status_of(c, f, &s, follow_newest(f) ? pins[follow_newest(f) - f->versions] : NULL,
		       mem, &status, err))
		return false;
	current = shown_version(f);
	json_begin_object(w);
	json_key_cstr(w, "name", f->name.text);
	json_key_cstr(w, "status", status.name);
	json_key_str_if(w, "error", slice_str(status.error));
	if (call_is_operator(c))
		json_key_str_if(w, "error_detail", slice_str(s.detail));
	if (current)
		json_key_cid(w, cid_slice(&current->cid), 0);
	key_duration(w, "every", f->every_us);
	json_key_i64(w, "keep", f->keep);
	if (f->max_size > 0)
		json_key_u64(w, "max_size", f->max_size);
	json_key_time(w, "created", f->created_at);
	json_key_time_if(w, "checked", s.checked_at);
	json_key_time_if(w, "resolved", s.resolved_at);
	write_options(w, &f->pin);
	write_versions(w, f, pins);
	if (follow_is_site(f) &&
	    !write_site(c, w, f, current ? pins[current - f->versions] : NULL, err))
		return false;
	json_end_object(w);
	return true;
}
