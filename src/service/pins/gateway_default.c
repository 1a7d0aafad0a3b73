#include "service/pins/gateway_default.h"

#include "service/document_cache.h"
#include "service/pins/pin_verb.h"

#define CACHE_US US_PER_S /* what owners_outwait_caches() waits */

struct doc_name gateway_ban_name(struct slice owner)
{
	return (struct doc_name){ .kind = DOCUMENT_GATEWAY_OPT_OUT,
				  .scope = owner,
				  .key = SLICE_LIT("gateway") };
}

const char *gateway_default_name(unsigned value)
{
	static const char *const names[] = {
		[GATEWAY_AS_SERVER] = "server",
		[GATEWAY_DEFAULT_ON] = "on",
		[GATEWAY_DEFAULT_OFF] = "off",
	};

	return value < ARRAY_LEN(names) ? names[value] : NULL;
}

static struct doc_name name_of(struct slice owner)
{
	return (struct doc_name){ .kind = DOCUMENT_GATEWAY_DEFAULT,
				  .scope = owner,
				  .key = SLICE_LIT("default") };
}

static struct documents documents_of(const struct pins *pins)
{
	return (struct documents){ .store = pins->options.store, .clock = pins->options.clock };
}

/* A malformed document publishes nothing. */
static bool decode(const json_t *body, struct arena *mem, const void **out, struct err *err UNUSED)
{
	enum gateway_default *value = arena_new_of(mem, enum gateway_default);

	*value = json_is_true(json_object_get(body, "published")) ? GATEWAY_DEFAULT_ON
								  : GATEWAY_DEFAULT_OFF;
	if (!body)
		*value = GATEWAY_AS_SERVER;
	*out = value;
	return true;
}

bool gateway_default_of(struct pins *pins, struct slice owner, enum gateway_default *out,
			struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;
	const struct documents docs = documents_of(pins);

	if (!cache_document(pins->gateway_defaults, &docs, name_of(owner), CACHE_US, decode, &entry,
			    err))
		return false;
	*out = *(const enum gateway_default *)entry->value;
	return true;
}

bool gateway_default_is_off(struct pins *pins, struct slice owner, bool *off, struct err *err)
{
	enum gateway_default own;

	if (!gateway_default_of(pins, owner, &own, err))
		return false;
	*off = own == GATEWAY_AS_SERVER ? pins->options.gateway_off : own == GATEWAY_DEFAULT_OFF;
	return true;
}

bool gateway_default_set(struct pins *pins, struct slice owner, enum gateway_default value,
			 struct err *err)
{
	CLEANUP(json_decref)
	json_t *body = json_pack("{sb}", "published", value == GATEWAY_DEFAULT_ON);
	const struct documents docs = documents_of(pins);
	const bool ok = value == GATEWAY_AS_SERVER
				? documents_delete(&docs, name_of(owner), &(bool){ false }, err)
				: documents_put(&docs, name_of(owner), body, 0, err);

	cache_forget_document(pins->gateway_defaults, name_of(owner));
	if (ok && pins->options.shared)
		owners_outwait_caches();
	return ok;
}

bool gateway_default_apply(struct pins *pins, struct slice owner, struct pin_ask *ask,
			   struct arena *mem, struct err *err)
{
	bool off;

	if (ask->has_gateway_history || pin_meta_gateway(ask->meta))
		return true;
	if (!gateway_default_is_off(pins, owner, &off, err))
		return false;
	if (off) {
		ask->meta = pin_meta_with_gateway(ask->meta, &SLICE_LIT("off"), mem);
		ask->given |= SETTING_GATEWAY;
	}
	return true;
}

bool gateway_withholds(const struct pins *pins, const struct owner_pin *pin)
{
	return gateway_gaps_withhold(&pins->options.gateway_gaps, pin->created_at, pin->meta);
}

static bool says_on(struct pair_list meta)
{
	return pin_meta_gateway(meta) && !pin_meta_opts_out(meta);
}

/* "on" and no entry are the same value of SETTING_GATEWAY, so only SETTING_META stores the entry. */
static void store_on(struct pin_ask *ask, struct pair_list meta, struct arena *mem)
{
	ask->meta = pin_meta_with_gateway(meta, &SLICE_LIT("on"), mem);
	ask->given |= SETTING_META;
}

bool gateway_gaps_apply_new(struct pins *pins, const struct owner_pin *earlier, struct pin_ask *ask,
			    struct arena *mem, struct err *err)
{
	struct gateway_gaps gaps = pins->options.gateway_gaps;

	if (pin_meta_opts_out(ask->meta))
		return true;
	if (says_on(ask->meta) || ask->is_site) {
		if (gateway_gaps_last_is_open(&gaps))
			store_on(ask, ask->meta, mem);
		return true;
	}
	if (!earlier || !gateway_withholds(pins, earlier))
		return true;
	/* Another server may have started a gateway since this one did not. */
	if (pins->options.shared && gateway_gaps_last_is_open(&gaps) &&
	    !gateway_gaps_read(pins->options.store, &gaps, err))
		return false;
	if (gateway_gaps_last_is_open(&gaps) ||
	    !gateway_gaps_withhold(&gaps, earlier->created_at, earlier->meta))
		return true;
	ask->meta = pin_meta_with_gateway(ask->meta, &SLICE_LIT("off"), mem);
	ask->given |= SETTING_GATEWAY;
	return true;
}

void gateway_gaps_apply_change(const struct pins *pins, const struct owner_pin *pin,
			       struct pin_ask *ask, struct arena *mem)
{
	if (!gateway_gaps_withhold(&pins->options.gateway_gaps, pin->created_at,
				   (struct pair_list){ 0 }))
		return;
	if (!(ask->given & SETTING_META)) {
		if (says_on(ask->meta) && !pin_meta_gateway(pin->meta))
			store_on(ask, pin->meta, mem);
	} else if (says_on(pin->meta) && !pin_meta_gateway(ask->meta)) {
		store_on(ask, ask->meta, mem);
	}
}
