#include "interop/flag_names.h"

#include <string.h>

#include "base/attr.h"
#include "model/origin_url.h"
#include "json/json_reader.h"

json_t *flag_number(struct slice text)
{
	const size_t sign = slice_starts_with(text, "+");
	json_t *number =
		json_loadb((const char *)text.ptr + sign, text.len - sign, JSON_DECODE_ANY, NULL);

	if (json_is_number(number))
		return number;
	json_decref(number);
	return json_stringn((const char *)text.ptr, text.len);
}

json_t *flag_copies(struct slice text)
{
	struct slice max = text;
	const struct slice min = slice_cut(&max, '-');

	if (slice_eq_str(text, "all"))
		return json_integer(-1);
	if (min.len == 0 || max.len == 0)
		return flag_number(text);
	return json_pack("{s:o,s:o}", "min", flag_number(min), "max", flag_number(max));
}

static json_t *as_list(json_t *value)
{
	return json_is_string(value) ? json_pack("[O]", value) : json_incref(value);
}

static void convert_text(json_t *pin, const char *member, json_t *(*convert)(struct slice text))
{
	const json_t *value = json_object_get(pin, member);

	if (json_is_string(value))
		json_object_set_new(pin, member, convert(json_slice(value)));
}

void flag_separate_urls(json_t *pin)
{
	json_auto_t *urls = json_array();
	json_t *origins = json_object_get(pin, "origins");

	if (json_object_get(pin, ORIGIN_URLS))
		return;
	for (size_t i = json_array_size(origins); i-- > 0;) {
		if (!origin_is_url(json_slice(json_array_get(origins, i))))
			continue;
		json_array_insert(urls, 0, json_array_get(origins, i));
		json_array_remove(origins, i);
	}
	if (json_array_size(urls) > 0)
		json_object_set(pin, ORIGIN_URLS, urls);
}

void flag_names_convert(json_t *pin)
{
	static const struct {
		const char *flag, *member;
		json_t *(*convert)(json_t *value);
	} names[] = {
		{ .flag = "copies", .member = "replicas", .convert = json_incref },
		{ .flag = "tag", .member = "tags", .convert = as_list },
		{ .flag = "zone", .member = "zones", .convert = as_list },
		{ .flag = "origin", .member = "origins", .convert = as_list },
		{ .flag = "node", .member = "allocations", .convert = as_list },
		{ .flag = "node-tag", .member = "peer_tags", .convert = as_list },
		{ .flag = "node_tag", .member = "peer_tags", .convert = as_list },
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		json_t *value = json_object_get(pin, names[i].flag);

		if (!value || json_object_get(pin, names[i].member))
			continue;
		json_object_set_new(pin, names[i].member, names[i].convert(value));
		json_object_del(pin, names[i].flag);
		if (strcmp(names[i].flag, "origin") == 0)
			flag_separate_urls(pin);
	}
	convert_text(pin, "replicas", flag_copies);
	convert_text(pin, "priority", flag_number);
}
