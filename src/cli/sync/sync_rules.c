#include "cli/sync/sync_rules.h"

#include <stdlib.h>

#include "model/time_text.h"
#include "role/api/pin_json.h"
#include "service/pins/pin_ask.h"

bool sync_check_entry(const json_t *request, struct arena *mem, struct pin_ask *out,
		      struct err *err)
{
	struct pin_ask ask;

	if (!v1_read_pin(request, V1_PIN_CREATE, mem, &ask, err) ||
	    !pin_ask_check(&ask, true, mem, out, err))
		return false;
	return !(out->in_meta & SETTING_TAGS) ||
	       err_set(err, ERR_INVALID,
		       "Give the tags as the field \"tags\", not as meta.pinfold.tags.");
}

bool sync_check_tag(struct slice tag, struct arena *mem, struct err *err)
{
	struct pin_ask checked;

	return pin_ask_check(&(struct pin_ask){ .tags = { .at = &tag, .n = 1 } }, false, mem,
			     &checked, err);
}

unsigned sync_differences(const struct pin_ask *entry, const struct pin_settings *pin,
			  int64_t now_us, struct arena *mem)
{
	const unsigned differ = pin_ask_differences(entry, pin, mem);
	const int64_t ttl_us = entry->ttl_us;

	/* The server ignores a ttl in the metadata that it has seen before. */
	if (ttl_us == 0 || !(entry->given & SETTING_EXPIRY))
		return differ;
	if (pin->expires_at != 0 &&
	    llabs(pin->expires_at - now_us - ttl_us) <= ttl_us / SYNC_TTL_PARTS)
		return differ;
	return differ | SETTING_EXPIRY;
}

bool sync_entries_agree(const struct pin_ask *a, const struct pin_ask *b, struct arena *mem)
{
	if (a->direct != b->direct || a->ttl_us != b->ttl_us)
		return false;
	return (pin_ask_sets(a) | SETTING_NAME) == (pin_ask_sets(b) | SETTING_NAME) &&
	       pin_ask_differences(a, &b->settings, mem) == 0;
}

uint64_t sync_rank(const struct pin_settings *pin)
{
	const int64_t end_us = pin->expires_at ? pin->expires_at : TIME_TEXT_END;
	const uint8_t min = pin->rf_min == REPLICAS_EVERYWHERE ? UINT8_MAX : (uint8_t)pin->rf_min;
	const uint8_t max = pin->rf_max == REPLICAS_EVERYWHERE ? UINT8_MAX : (uint8_t)pin->rf_max;

	return (uint64_t)(end_us / US_PER_S) << 16 | (uint64_t)min << 8 | max;
}

bool sync_needs_force(struct sync_removal removal)
{
	return removal.has_yes && !removal.has_force && 2 * removal.removals > removal.pins;
}
