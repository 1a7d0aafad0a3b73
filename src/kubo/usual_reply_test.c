#include "kubo/usual_reply.h"

#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/rand.h"

static const char *const usual[] = {
	"{\"Progress\":0}",
	"{\"Progress\":33,\"Bytes\":839021800000000001}\n",
	"{\"Pins\":[\"bafkqaaa\"]}",
	"{\"Message\":\"path 'bafkqaaa' is not pinned\",\"Code\":0,\"Type\":\"error\"}\n",
};

/* Returns true if the line is recognised, and fails if the parser would read it otherwise. */
static bool agrees(struct slice line)
{
	json_auto_t *parsed =
		json_loadb((const char *)line.ptr, line.len, JSON_REJECT_DUPLICATES, NULL);
	struct kubo_progress progress;
	struct slice message;

	if (usual_progress(line, &progress)) {
		assert_true(json_is_integer(json_object_get(parsed, "Progress")));
		assert_int_equal(progress.nodes,
				 json_integer_value(json_object_get(parsed, "Progress")));
		assert_int_equal(progress.bytes,
				 json_integer_value(json_object_get(parsed, "Bytes")));
	} else if (usual_pins(line)) {
		assert_true(json_is_string(json_array_get(json_object_get(parsed, "Pins"), 0)));
	} else if (usual_error(line, &message)) {
		assert_non_null(parsed);
		assert_true(slice_eq_str(message,
					 json_string_value(json_object_get(parsed, "Message"))));
	} else {
		return false;
	}
	return true;
}

static void the_replies_of_kubo_are_recognised(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(usual); i++)
		assert_true(agrees(slice_str(usual[i])));
	assert_false(agrees((struct slice){ 0 }));
}

static void damaged_replies_are_never_misread(void **state UNUSED)
{
	static const char alphabet[] = "0019\"\\,:{}[]-.e \n\t\x7f\xc3";
	struct rand_seeded seeded;
	unsigned recognised = 0;

	rand_init_seeded(&seeded, 1);
	for (unsigned round = 0; round < 20000; round++) {
		const char *start = usual[round % ARRAY_LEN(usual)];
		size_t len = strlen(start), at = rand_below(&seeded.base, len);
		char line[100];

		memcpy(line, start, len + 1);
		switch (rand_below(&seeded.base, 4)) {
		case 0:
			len = at;
			break;
		case 1:
			memmove(line + at, line + at + 1, --len - at);
			break;
		case 2:
			memmove(line + at + 1, line + at, len++ - at);
			__attribute__((fallthrough));
		default:
			line[at] = alphabet[rand_below(&seeded.base, sizeof(alphabet))];
		}
		recognised += agrees(SLICE_OF(line, len));
	}
	assert_in_range(recognised, 1000, 10000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_replies_of_kubo_are_recognised),
		cmocka_unit_test(damaged_replies_are_never_misread),
	};

	return cmocka_run_group_tests_name("kubo/usual_reply", tests, NULL, NULL);
}
