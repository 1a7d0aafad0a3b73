#include "service/access/policy_durations.h"

#include "model/duration.h"
#include "json/json_reader.h"

static void make_plain(json_t *value)
{
	char text[DURATION_TEXT_MAX];
	struct err ignored;
	int64_t us;

	if (!json_is_string(value) || !duration_parse(json_slice(value), &us, &ignored) ||
	    duration_is_plain(json_slice(value)))
		return;
	duration_text(us, text);
	json_string_set(value, text);
}

static void visit(json_t *value)
{
	const char *name;
	json_t *child;
	size_t i;

	make_plain(json_object_get(value, "max_ttl"));
	if (slice_eq_str(json_slice(json_object_get(value, "attr")), "ttl"))
		make_plain(json_object_get(value, "value"));
	json_object_foreach(value, name, child) visit(child);
	json_array_foreach(value, i, child) visit(child);
}

json_t *policy_with_plain_durations(const json_t *policy)
{
	json_t *copy = json_deep_copy(policy);

	visit(copy);
	return copy;
}
