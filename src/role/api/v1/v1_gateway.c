/* /v1/gateway: whether the gateway serves the new pins of the owner that is acted for. */
#include "content/published.h"
#include "role/api/settings.h"
#include "service/pins/gateway_default.h"

bool v1_get_gateway(struct call *c, struct err *err)
{
	struct json_writer w = reply_writer(c);
	struct pins *pins = c->api->options.pins;
	const struct api_gateway *gateway = &c->api->options.gateway;
	enum gateway_default own;
	bool off, served;

	if (!gateway_default_of(pins, c->owner, &own, err) ||
	    !gateway_default_is_off(pins, c->owner, &off, err) ||
	    !published_owner(c->api->published, c->owner, &served, err))
		return false;
	json_begin_object(&w);
	json_key_str(&w, "owner", c->owner);
	json_key_cstr(&w, "default", off ? "off" : "on");
	json_key_bool(&w, "inherited", own == GATEWAY_AS_SERVER);
	json_key_bool(&w, "banned", !served);
	json_key_bool(&w, "serves_stored", gateway->serves_stored);
	json_key_bool(&w, "enabled",
		      gateway->listens || (gateway->public_url && *gateway->public_url));
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_put_gateway(struct call *c, struct err *err)
{
	static const struct json_field fields[] = {
		{ .name = "default", .kind = JSON_STR, .required = true },
	};
	CLEANUP(json_doc_free) struct json_doc *doc = call_json(c);
	struct slice text;

	if (!doc)
		return true;
	if (!json_fields(json_root(doc), "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &text,
			 &(uint64_t){ 0 }, err))
		return false;
	for (unsigned value = 0; gateway_default_name(value); value++) {
		if (!slice_eq_str(text, gateway_default_name(value)))
			continue;
		c->target =
			arena_printf(c->mem, "gateway default now %s", gateway_default_name(value));
		if (!gateway_default_set(c->api->options.pins, c->owner,
					 (enum gateway_default)value, err))
			return false;
		reply_when_durable(c, store_mark(c->api->options.store));
		return v1_get_gateway(c, err);
	}
	return reply_error(c, API_INVALID, "default must be \"on\", \"off\" or \"server\".");
}
