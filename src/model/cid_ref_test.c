#include "model/cid_ref.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void only_a_url_has_a_query_and_escapes(void **state UNUSED)
{
	static const struct {
		const char *text, *path;
		bool is_url;
	} rows[] = {
		{ .text = "bafkqaaa/C#", .path = "C#" },
		{ .text = "/ipfs/bafkqaaa/a: b?/%41", .path = "a: b?/%41" },
		{ .text = "/ipfs/bafkqaaa?filename=a/b", .path = "" },
		{ .text = "ipfs://bafkqaaa/%41#top", .path = "%41", .is_url = true },
		{ .text = "dweb:/ipfs/bafkqaaa/a?b", .path = "a", .is_url = true },
		{ .text = "https://bafkqaaa.ipfs.example.org/a?b/c", .path = "a", .is_url = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct cid_ref ref = cid_ref_split(slice_str(rows[i].text));

		assert_true(slice_eq_str(ref.cid, "bafkqaaa"));
		assert_true(slice_eq_str(ref.path, rows[i].path));
		assert_int_equal(ref.is_url, rows[i].is_url);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_url_has_a_query_and_escapes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
