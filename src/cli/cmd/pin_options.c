/* The options of a pin, as the body of a request. */
#include <string.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_pin.h"
#include "interop/flag_names.h"
#include "model/pin.h"
#include "model/pin_settings.h"

static const struct ask_member other_members[] = {
	{ .option = "ttl", .name = "ttl", .kind = ASK_TEXT },
	{ .option = "node", .name = "allocations", .kind = ASK_TEXTS },
	{ .option = "mode", .name = "mode", .kind = ASK_TEXT },
};

static const char *flag_of(const struct pin_setting *s)
{
	if (s->bit == SETTING_REPLICAS)
		return "copies";
	return s->bit == SETTING_PEER_TAGS ? "node-tag" : s->option;
}

static struct ask_member member_of(const struct pin_setting *s)
{
	static const enum ask_kind kinds[] = {
		[KIND_TEXT] = ASK_TEXT,       [KIND_PAIRS] = ASK_PAIRS,   [KIND_WORDS] = ASK_TEXTS,
		[KIND_RANGE] = ASK_REPLICAS,  [KIND_NUMBER] = ASK_NUMBER, [KIND_TIME] = ASK_EXPIRES,
		[KIND_ADDRESSES] = ASK_TEXTS, [KIND_SWITCH] = ASK_TEXT,
	};

	return (struct ask_member){ .option = flag_of(s), .name = s->name, .kind = kinds[s->kind] };
}

void pin_add_defaults(json_t *entry, const json_t *defaults)
{
	bool ttl = json_object_get(entry, "ttl"), expires = json_object_get(entry, "expires");
	const bool has_gateway = json_object_get(entry, "gateway");
	const bool has_gateway_in_meta =
		json_object_get(json_object_get(entry, "meta"), PIN_META_GATEWAY);

	json_object_update_missing(entry, (json_t *)defaults);
	if (has_gateway_in_meta && !has_gateway)
		json_object_del(entry, "gateway");
	if (ttl != expires)
		json_object_del(entry, ttl ? "expires" : "ttl");
}

enum exit_code pin_body(const struct invocation *in, json_t *body)
{
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		const struct ask_member member = member_of(s);
		enum exit_code code = ask_build(in, &member, 1, body);

		if (code)
			return code;
	}
	flag_separate_urls(body);
	return ask_build(in, other_members, ARRAY_LEN(other_members), body);
}
