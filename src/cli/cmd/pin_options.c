/* The options of a pin, as the body of a request. */
#include <string.h>

#include "cli/ask.h"
#include "cli/cmd/cmd_pin.h"
#include "model/origin_url.h"
#include "model/pin.h"
#include "model/pin_settings.h"
#include "json/json_reader.h"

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

void pin_separate_urls(json_t *body)
{
	json_auto_t *urls = json_array();
	json_t *origins = json_object_get(body, "origins");

	for (size_t i = json_array_size(origins); i-- > 0;) {
		if (!origin_is_url(json_slice(json_array_get(origins, i))))
			continue;
		json_array_insert(urls, 0, json_array_get(origins, i));
		json_array_remove(origins, i);
	}
	if (json_array_size(urls) > 0)
		json_object_set(body, ORIGIN_URLS, urls);
}

enum exit_code pin_body(const struct invocation *in, json_t *body)
{
	FOR_EACH_SETTING (s, SETTINGS_ALL) {
		const struct ask_member member = member_of(s);
		enum exit_code code = ask_build(in, &member, 1, body);

		if (code)
			return code;
	}
	pin_separate_urls(body);
	return ask_build(in, other_members, ARRAY_LEN(other_members), body);
}
