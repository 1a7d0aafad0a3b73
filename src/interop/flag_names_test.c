#include "interop/flag_names.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/attr.h"

static void flags_become_members_of_the_api(void **state UNUSED)
{
	static const struct {
		const char *given, *expected; /* NULL: it stays as it is */
	} cases[] = {
		{ .given = "{\"copies\":3}", .expected = "{\"replicas\":3}" },
		{ .given = "{\"copies\":\"+3\"}", .expected = "{\"replicas\":3}" },
		{ .given = "{\"copies\":\"all\"}", .expected = "{\"replicas\":-1}" },
		{ .given = "{\"copies\":\"-1\"}", .expected = "{\"replicas\":-1}" },
		{ .given = "{\"copies\":\"2-3\"}",
		  .expected = "{\"replicas\":{\"min\":2,\"max\":3}}" },
		{ .given = "{\"copies\":\"2-\"}", .expected = "{\"replicas\":\"2-\"}" },
		{ .given = "{\"copies\":\"\"}", .expected = "{\"replicas\":\"\"}" },
		{ .given = "{\"zone\":\"eu\"}", .expected = "{\"zones\":[\"eu\"]}" },
		{ .given = "{\"tag\":[\"a\",\"b\"]}", .expected = "{\"tags\":[\"a\",\"b\"]}" },
		{ .given = "{\"node-tag\":\"ssd\"}", .expected = "{\"peer_tags\":[\"ssd\"]}" },
		{ .given = "{\"node_tag\":7}", .expected = "{\"peer_tags\":7}" },
		{ .given = "{\"replicas\":\"2\",\"priority\":\"-5\"}",
		  .expected = "{\"replicas\":2,\"priority\":-5}" },
		{ .given = "{\"node\":\"Qm\"}", .expected = "{\"allocations\":[\"Qm\"]}" },
		{ .given = "{\"origin\":[\"https://a.example\",\"/dns4/b\"]}",
		  .expected =
			  "{\"origins\":[\"/dns4/b\"],\"origin_urls\":[\"https://a.example\"]}" },
		{ .given = "{\"copies\":2,\"replicas\":3}" },
		{ .given = "{\"name\":\"copies\"}" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *pin = json_loads(cases[i].given, 0, NULL);
		json_auto_t *expected =
			json_loads(cases[i].expected ? cases[i].expected : cases[i].given, 0, NULL);

		flag_names_convert(pin);
		if (!json_equal(pin, expected))
			fail_msg("%s was converted wrongly", cases[i].given);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(flags_become_members_of_the_api),
	};

	return cmocka_run_group_tests_name("interop/flag_names", tests, NULL, NULL);
}
