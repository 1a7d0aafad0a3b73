#include "model/pin_settings.h"

#include <assert.h>
#include <string.h>

#define ZONES_MAX 32

#define AT(member) offsetof(struct pin_settings, member)

/* clang-format off */
const struct pin_setting pin_setting_table[] = {
	{ .bit = SETTING_NAME, .kind = KIND_TEXT, .offset = AT(name), .max = PIN_NAME_MAX,
	  .name = "name", .option = "name", .label = "name" },
	{ .bit = SETTING_META, .kind = KIND_PAIRS, .offset = AT(meta), .max = PIN_META_MAX,
	  .name = "meta", .option = "meta", .label = "metadata" },
	{ .bit = SETTING_TAGS, .kind = KIND_WORDS, .offset = AT(tags), .max = PIN_TAGS_MAX,
	  .name = "tags", .option = "tag", .label = "tags" },
	{ .bit = SETTING_ZONES, .kind = KIND_WORDS, .offset = AT(zones), .max = ZONES_MAX,
	  .name = "zones", .option = "zone", .label = "zones" },
	{ .bit = SETTING_PEER_TAGS, .kind = KIND_WORDS, .offset = AT(peer_tags), .max = PIN_TAGS_MAX,
	  .name = "peer_tags", .option = "peer_tag", .label = "node tags" },
	{ .bit = SETTING_ORIGINS, .kind = KIND_ADDRESSES, .offset = AT(origins), .max = PIN_ORIGINS_MAX,
	  .name = "origins", .option = "origin", .label = "origins" },
	{ .bit = SETTING_REPLICAS, .kind = KIND_RANGE, .offset = AT(rf_min), .max = PIN_REPLICAS_MAX,
	  .name = "replicas", .option = "replicas", .label = "replicas" },
	{ .bit = SETTING_PRIORITY, .kind = KIND_NUMBER, .offset = AT(priority), .max = PIN_PRIORITY_MAX,
	  .name = "priority", .option = "priority", .label = "priority" },
	{ .bit = SETTING_EXPIRY, .kind = KIND_TIME, .offset = AT(expires_at),
	  .name = "expires", .option = "expires", .label = "expiry" },
	{ .bit = SETTING_GATEWAY, .kind = KIND_SWITCH, .offset = AT(meta),
	  .name = "gateway", .option = "gateway", .label = "gateway" },
	{ .bit = 0 },
};
/* clang-format on */

static_assert(AT(rf_max) == AT(rf_min) + sizeof(int32_t), "a range is two adjacent numbers");

const void *pin_setting_in(const struct pin_setting *setting, const struct pin_settings *settings)
{
	return (const char *)settings + setting->offset;
}

void *pin_setting_at(const struct pin_setting *setting, struct pin_settings *settings)
{
	return (char *)settings + setting->offset;
}

/* ---- the gateway setting ---- */

static bool is_gateway(const struct pair *pair)
{
	return slice_eq_str(pair->key, PIN_META_GATEWAY);
}

const struct slice *pin_meta_gateway(struct pair_list meta)
{
	for (size_t i = 0; i < meta.n; i++)
		if (is_gateway(&meta.at[i]))
			return &meta.at[i].value;
	return NULL;
}

bool pin_meta_opts_out(struct pair_list meta)
{
	const struct slice *value = pin_meta_gateway(meta);

	return value && slice_eq_str(*value, "off");
}

struct pair_list pin_meta_with_gateway(struct pair_list meta, const struct slice *value,
				       struct arena *mem)
{
	const struct slice key = SLICE_LIT(PIN_META_GATEWAY);
	struct pair_list out = { .at = arena_new_array(mem, struct pair, meta.n + 1) };
	size_t i = 0;

	for (; i < meta.n && slice_cmp(meta.at[i].key, key) < 0; i++)
		out.at[out.n++] = meta.at[i];
	if (value)
		out.at[out.n++] = (struct pair){ .key = key, .value = *value };
	for (; i < meta.n; i++)
		if (!is_gateway(&meta.at[i]))
			out.at[out.n++] = meta.at[i];
	return out;
}

/* A key that says "on" and no key mean the same to the gateway, so that difference is one of the
 * metadata. */
static bool same_meta(struct pair_list a, struct pair_list b)
{
	size_t i = 0, k = 0;

	if (pin_meta_opts_out(a) == pin_meta_opts_out(b))
		return pair_list_eq(a, b);
	for (;; i++, k++) {
		i += i < a.n && is_gateway(&a.at[i]);
		k += k < b.n && is_gateway(&b.at[k]);
		if (i == a.n || k == b.n)
			return i == a.n && k == b.n;
		if (!slice_eq(a.at[i].key, b.at[k].key) || !slice_eq(a.at[i].value, b.at[k].value))
			return false;
	}
}

/* ---- all settings ---- */

static size_t size_of(enum pin_setting_kind kind)
{
	switch (kind) {
	case KIND_TEXT:
		return sizeof(struct slice);
	case KIND_PAIRS:
		return sizeof(struct pair_list);
	case KIND_WORDS:
	case KIND_ADDRESSES:
		return sizeof(struct slice_list);
	case KIND_RANGE:
		return 2 * sizeof(int32_t);
	case KIND_NUMBER:
		return sizeof(int32_t);
	case KIND_TIME:
		return sizeof(int64_t);
	case KIND_SWITCH: /* it has no member of its own */
		break;
	}
	return 0;
}

static bool same_value(enum pin_setting_kind kind, const void *a, const void *b)
{
	switch (kind) {
	case KIND_TEXT:
		return slice_eq(*(const struct slice *)a, *(const struct slice *)b);
	case KIND_PAIRS:
		return same_meta(*(const struct pair_list *)a, *(const struct pair_list *)b);
	case KIND_WORDS:
	case KIND_ADDRESSES:
		return slice_list_eq(*(const struct slice_list *)a, *(const struct slice_list *)b);
	case KIND_SWITCH:
		return pin_meta_opts_out(*(const struct pair_list *)a) ==
		       pin_meta_opts_out(*(const struct pair_list *)b);
	case KIND_RANGE:
	case KIND_NUMBER:
	case KIND_TIME:
		break;
	}
	return memcmp(a, b, size_of(kind)) == 0;
}

unsigned pin_settings_diff(const struct pin_settings *a, const struct pin_settings *b)
{
	unsigned differ = 0;

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		if (!same_value(s->kind, pin_setting_in(s, a), pin_setting_in(s, b)))
			differ |= s->bit;
	}
	return differ;
}

bool pin_settings_equal(const struct pin_settings *a, const struct pin_settings *b)
{
	return pin_settings_diff(a, b) == 0;
}

unsigned pin_settings_used(const struct pin_settings *settings)
{
	static const struct pin_settings none;

	return pin_settings_diff(settings, &none);
}

struct pin_settings pin_settings_merge(const struct pin_settings *base,
				       const struct pin_settings *from, unsigned which,
				       struct arena *mem)
{
	const struct pair_list gateway = which & SETTING_GATEWAY ? from->meta : base->meta;
	struct pin_settings out = *base;

	FOR_EACH_SETTING (s, which) {
		memcpy(pin_setting_at(s, &out), pin_setting_in(s, from), size_of(s->kind));
	}
	if (pin_meta_opts_out(out.meta) != pin_meta_opts_out(gateway))
		out.meta = pin_meta_with_gateway(out.meta, pin_meta_gateway(gateway), mem);
	return out;
}

struct pin_settings pin_settings_copy(const struct pin_settings *settings, struct arena *mem)
{
	struct pin_settings out = *settings;

	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		void *value = pin_setting_at(s, &out);

		if (s->kind == KIND_TEXT)
			*(struct slice *)value = arena_copy(mem, *(struct slice *)value);
		else if (s->kind == KIND_PAIRS)
			*(struct pair_list *)value =
				pair_list_copy(mem, *(struct pair_list *)value);
		else if (s->kind == KIND_WORDS || s->kind == KIND_ADDRESSES)
			*(struct slice_list *)value =
				slice_list_copy(mem, *(struct slice_list *)value);
	}
	return out;
}
