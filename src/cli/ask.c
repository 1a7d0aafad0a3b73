#include "cli/ask.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/table.h"
#include "config/option_value.h"
#include "model/pin.h"

static json_t *number(const char *text)
{
	char *end;
	long long n;

	errno = 0;
	n = strtoll(text, &end, 10);
	return errno || end == text || *end ? NULL : json_integer(n);
}

static json_t *bytes(const char *text)
{
	uint64_t n;

	return size_parse(text, &n) ? json_integer((json_int_t)n) : NULL;
}

static json_t *yes_no(const char *text)
{
	if (strcmp(text, "true") != 0 && strcmp(text, "false") != 0)
		return NULL;
	return json_boolean(!strcmp(text, "true"));
}

static json_t *replicas(const char *text)
{
	long min, max;
	char *end;

	if (!strcmp(text, "all") || !strcmp(text, "-1"))
		return json_integer(-1);
	min = max = strtol(text, &end, 10);
	if (end == text)
		return NULL;
	if (*end == '-') {
		text = end + 1;
		max = strtol(text, &end, 10);
		if (end == text)
			return NULL;
	}
	if (*end || min < 1 || !pin_replicas_ok(min, max))
		return NULL;
	return min == max ? json_integer(min)
			  : json_pack("{s:i,s:i}", "min", (int)min, "max", (int)max);
}

static json_t *expires(const char *text)
{
	return !strcmp(text, "never") ? json_null() : json_string(text);
}

static json_t *array(struct texts texts)
{
	json_t *out = json_array();

	for (size_t i = 0; i < texts.n; i++) {
		if (json_array_append_new(out, json_string(texts.items[i])) != 0) {
			json_decref(out);
			return NULL;
		}
	}
	return out;
}

static bool is_pair(const char *text)
{
	return *text != '=' && strchr(text, '=');
}

/* Values may hold commas here, so each occurrence is one pair. */
static json_t *pairs(const struct invocation *in, const char *option)
{
	json_t *out = json_object();

	for (size_t i = 0; i < in->n_given; i++) {
		const char *text = in->given[i].value, *equals;

		if (strcmp(in->given[i].name, option) != 0)
			continue;
		equals = strchr(text, '=');
		if (!is_pair(text) ||
		    json_object_set_new(out,
					arena_printf(in->mem, "%.*s", (int)(equals - text), text),
					json_string(equals + 1)) != 0) {
			json_decref(out);
			return NULL;
		}
	}
	return out;
}

static json_t *value_of(const struct invocation *in, const struct ask_member *m)
{
	const char *text = given(in, m->option);

	if (m->or_default && !strcmp(text, "default"))
		return json_null();
	switch (m->kind) {
	case ASK_TEXT:
		return json_string(text);
	case ASK_NUMBER:
		return number(text);
	case ASK_BYTES:
		return bytes(text);
	case ASK_LIMIT:
		return size_is_unlimited(text) ? json_integer(0) : number(text);
	case ASK_BYTE_LIMIT:
		return size_is_unlimited(text) ? json_integer(0) : bytes(text);
	case ASK_YES_NO:
		return yes_no(text);
	case ASK_TEXTS:
		return array(given_all(in, m->option));
	case ASK_REPLICAS:
		return replicas(text);
	case ASK_ON_OFF:
		return json_boolean(!strcmp(text, "on"));
	case ASK_PAIRS:
		return pairs(in, m->option);
	case ASK_EXPIRES:
		return expires(text);
	}
	return NULL;
}

static const char *allowed(enum ask_kind kind)
{
	static const char *const words[] = {
		[ASK_TEXT] = "valid UTF-8 text",
		[ASK_NUMBER] = "a number",
		[ASK_BYTES] = "a size such as 1048576 or 1.5GiB",
		[ASK_LIMIT] = "a number",
		[ASK_BYTE_LIMIT] = "a size such as 1048576 or 1.5GiB",
		[ASK_YES_NO] = "true or false",
		[ASK_TEXTS] = "valid UTF-8 text values",
		[ASK_REPLICAS] = "a number up to 100, a range such as 2-3, or all",
		[ASK_ON_OFF] = "on or off",
		[ASK_PAIRS] = "NAME=VALUE in UTF-8",
		[ASK_EXPIRES] = "a time such as 2027-01-31T12:00:00Z, or never",
	};

	return words[kind];
}

/* The value that is wrong: of several pairs the first that is none. */
static const char *at_fault(const struct invocation *in, const struct ask_member *m)
{
	for (size_t i = 0; m->kind == ASK_PAIRS && i < in->n_given; i++)
		if (!strcmp(in->given[i].name, m->option) && !is_pair(in->given[i].value))
			return in->given[i].value;
	return given(in, m->option);
}

enum exit_code ask_build(const struct invocation *in, const struct ask_member *members, size_t n,
			 json_t *body)
{
	for (size_t i = 0; i < n; i++) {
		json_t *value;

		if (!is_given(in, members[i].option))
			continue;
		value = value_of(in, &members[i]);
		if (!value)
			return usage_error(in, "--%s: invalid value \"%s\"; expected %s%s",
					   members[i].option,
					   text_cleaned(at_fault(in, &members[i]), in->mem),
					   allowed(members[i].kind),
					   members[i].or_default ? ", or default" : "");
		json_object_set_new(body, members[i].name, value);
	}
	return EXIT_DONE;
}

enum exit_code ask_replicas(const struct invocation *in, bool *is_set, int32_t *min, int32_t *max)
{
	static const struct ask_member members[] = { { "copies", "replicas", ASK_REPLICAS } };
	json_t *body = json_object(), *value;
	enum exit_code code = ask_build(in, members, ARRAY_LEN(members), body);

	value = json_object_get(body, "replicas");
	*is_set = value;
	*min = *max = (int32_t)json_integer_value(value);
	if (json_is_object(value)) {
		*min = (int32_t)json_integer_value(json_object_get(value, "min"));
		*max = (int32_t)json_integer_value(json_object_get(value, "max"));
	}
	json_decref(body);
	return code;
}
