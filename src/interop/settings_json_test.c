#include "interop/settings_json.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/setting_samples_test.h"

/* *out is a copy in `mem`. */
static bool read_text(struct slice text, struct arena *mem, struct pin_settings *out,
		      unsigned *given, struct err *err)
{
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_field fields[SETTINGS_JSON_MAX];
	const size_t n = settings_json_fields(SETTINGS_ALL, 0, fields);
	struct settings_json members = { 0 };
	uint64_t found;

	*out = (struct pin_settings){ .name = { 0 } };
	assert_true(json_parse(text, &(struct json_limits){ .max_depth = 4 }, &doc, err));
	if (!json_fields(json_root(doc), "", fields, n, JSON_UNKNOWN_REFUSED, &members, &found,
			 err))
		return false;
	if (!settings_json_read(&members, SETTINGS_ALL, found, mem, out, given, err))
		return false;
	*out = pin_settings_copy(out, mem);
	return true;
}

static void any_set_of_settings_is_read_as_it_was_written(void **state UNUSED)
{
	for (unsigned which = 0; which < SETTINGS_END; which++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		CLEANUP(buf_free) struct buf text = { 0 };
		const struct pin_settings sample = sample_settings(1, mem);
		struct json_writer w = json_writer(&text);
		struct pin_settings read;
		unsigned given = 0;
		struct err err;

		json_begin_object(&w);
		settings_json_write(&w, &sample, which);
		json_end_object(&w);
		assert_true(read_text(buf_slice(&text), mem, &read, &given, &err));
		assert_int_equal(given, which & SETTINGS_ALL);
		assert_int_equal(pin_settings_diff(&read, &sample) & which, 0);
	}
}

static void a_bad_value_is_named(void **state UNUSED)
{
	static const struct {
		const char *text, *error;
	} cases[] = {
		{ .text = "{\"gateway\":\"no\"}", .error = "gateway must be" },
		{ .text = "{\"gateway\":\"on\",\"meta\":{\"pinfold.gateway\":\"off\"}}",
		  .error = "differ" },
		{ .text = "{\"expires\":\"1969-01-01\"}", .error = "expires" },
		{ .text = "{\"priority\":101}", .error = "priority" },
		{ .text = "{\"replicas\":0}", .error = "replicas" },
		{ .text = "{\"zones\":[1]}", .error = "zones" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct pin_settings read;
		struct err err = { 0 };
		unsigned given;

		assert_false(read_text(slice_str(cases[i].text), mem, &read, &given, &err));
		assert_non_null(strstr(err.text, cases[i].error));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_set_of_settings_is_read_as_it_was_written),
		cmocka_unit_test(a_bad_value_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
