#include "json/field_table.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct part {
	const char *label;
	int32_t level;
};

struct sample {
	const char *text;
	struct slice slice;
	char chars[4];
	int64_t number;
	uint8_t small;
	bool flag;
	unsigned colour;
	struct part part;
	struct part *grown;
	size_t n_grown;
	struct part rotated[2];
	size_t n_rotated;
	int64_t pair[2];
};

static const char *colour_name(unsigned n)
{
	static const char *const names[] = { "red", "green" };

	return n < ARRAY_LEN(names) ? names[n] : NULL;
}

#define RECORD struct part
static const struct field part_fields[] = {
	FIELD("label", field_text, label, NULL),
	FIELD("level", field_int, level, NULL, .min = -5, .max = 5),
	{ NULL },
};
#undef RECORD

#define RECORD struct sample
static const struct field fields[] = {
	FIELD("text", field_text, text, NULL),
	FIELD("slice", field_slice, slice, NULL, .flags = FIELD_PRIVATE),
	FIELD("chars", field_chars, chars, NULL),
	FIELD("number", field_int, number, NULL, .flags = FIELD_REQUIRED),
	FIELD("small", field_int, small, NULL, .max = UINT8_MAX),
	FIELD("flag", field_flag, flag, NULL),
	FIELD("colour", field_enum, colour, NULL, .name_of = colour_name),
	FIELD("part", field_object, part, NULL, .fields = part_fields),
	FIELD("grown", field_list, grown, NULL,
	      FIELD_ITEMS(n_grown, struct part, field_object, .fields = part_fields)),
	FIELD("rotated", field_inline_list, rotated, NULL, .flags = FIELD_REPLACED,
	      FIELD_ITEMS(n_rotated, struct part, field_object, .fields = part_fields)),
	FIELD("pair", field_array, pair, NULL, FIELD_ITEM(int64_t, field_int)),
	{ "described", "It has no member." },
	{ NULL },
};
#undef RECORD

static void assert_rewritten(const char *stored, unsigned hide, const char *expected)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *body = json_loads(stored, 0, NULL), *wanted = json_loads(expected, 0, NULL);
	const struct field_context c = { .mem = mem, .hide = hide };
	struct sample sample = { 0 };
	struct err err;

	assert_true(fields_read(&c, fields, body, &sample, &err));
	fields_write(&c, fields, &sample, body);
	assert_true(json_equal(body, wanted));
}

static void every_type_is_written_as_it_was_read(void **state UNUSED)
{
	const char *all =
		"{\"text\":\"a\",\"slice\":\"b\",\"chars\":\"abc\",\"number\":-1,"
		"\"small\":255,\"flag\":true,\"colour\":\"green\",\"part\":{\"level\":-5},"
		"\"grown\":[{},{\"label\":\"x\"}],\"rotated\":[{\"level\":1}],"
		"\"pair\":[0,7],\"described\":1}";

	assert_rewritten(all, 0, all);
}

static void zeros_and_hidden_fields_are_left_out(void **state UNUSED)
{
	assert_rewritten("{\"text\":\"\",\"slice\":\"b\",\"number\":0,\"flag\":false,\"part\":{},"
			 "\"grown\":[]}",
			 FIELD_PRIVATE, "{\"number\":0,\"pair\":[0,0]}");
}

static void unknown_fields_survive_unless_their_value_is_replaced(void **state UNUSED)
{
	assert_rewritten("{\"number\":1,\"new\":1,\"part\":{\"new\":2},\"grown\":[{\"new\":3}],"
			 "\"rotated\":[{\"new\":4}]}",
			 0,
			 "{\"number\":1,\"new\":1,\"part\":{\"new\":2},\"grown\":[{\"new\":3}],"
			 "\"rotated\":[{}],\"pair\":[0,0]}");
}

static void absent_texts_are_empty(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *body = json_pack("{si s[{}]}", "number", 1, "grown");
	struct sample sample = { 0 };
	struct err err;

	assert_true(
		fields_read(&(struct field_context){ .mem = mem }, fields, body, &sample, &err));
	assert_string_equal(sample.text, "");
	assert_string_equal(sample.part.label, "");
	assert_string_equal(sample.grown[0].label, "");
}

static void a_malformed_field_is_named(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "{}", "number is missing" },
		{ "{\"number\":-2}", "number is malformed" },
		{ "{\"number\":\"1\"}", "number is malformed" },
		{ "{\"text\":1}", "text is malformed" },
		{ "{\"chars\":\"abcd\"}", "chars is malformed" },
		{ "{\"number\":1,\"small\":256}", "small is malformed" },
		{ "{\"number\":1,\"colour\":\"blue\"}", "colour is malformed" },
		{ "{\"number\":1,\"part\":[]}", "part is malformed" },
		{ "{\"number\":1,\"grown\":{}}", "grown is malformed" },
		{ "{\"number\":1,\"grown\":[{\"level\":6}]}", "level is malformed" },
		{ "{\"number\":1,\"rotated\":[{},{},{}]}", "rotated is malformed" },
		{ "{\"number\":1,\"pair\":[1]}", "pair is malformed" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		json_auto_t *body = json_loads(cases[i][0], 0, NULL);
		struct sample sample = { 0 };
		struct err err;

		assert_false(fields_read(&(struct field_context){ .mem = mem }, fields, body,
					 &sample, &err));
		assert_int_equal(err.code, ERR_CORRUPT);
		assert_non_null(strstr(err.text, cases[i][1]));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_type_is_written_as_it_was_read),
		cmocka_unit_test(zeros_and_hidden_fields_are_left_out),
		cmocka_unit_test(unknown_fields_survive_unless_their_value_is_replaced),
		cmocka_unit_test(absent_texts_are_empty),
		cmocka_unit_test(a_malformed_field_is_named),
	};

	return cmocka_run_group_tests_name("json/field_table", tests, NULL, NULL);
}
