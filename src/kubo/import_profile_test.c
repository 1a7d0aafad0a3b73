#include "kubo/import_profile.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_profile_adds_what_the_caller_has_not_named(void **state UNUSED)
{
	static const struct {
		enum import_profile profile;
		const char *given, *has, *lacks;
	} cases[] = {
		{ IMPORT_PROFILE_NONE, "&hash=blake3", "&hash=blake3", "cid-version" },
		{ IMPORT_PROFILE_V0_2015, "", "&cid-version=0&raw-leaves=false&", "1024" },
		{ IMPORT_PROFILE_V1_2025, "",
		  "&chunker=size-1048576&trickle=false&max-file-links=1024", "174" },
		{ IMPORT_PROFILE_V0_2015, "&cid-version=1", "&raw-leaves=true", "cid-version=0" },
		{ IMPORT_PROFILE_V1_2025, "&cid-version=0", "&raw-leaves=false", "cid-version=1" },
		{ IMPORT_PROFILE_V0_2015, "&hash=blake3", "&cid-version=1", "sha2" },
		{ IMPORT_PROFILE_V0_2015, "&s=size-9&t=", "&max-file-links=174", "chunker" },
		{ IMPORT_PROFILE_V0_2015, "&s=size-9&t=", "&max-file-links=174", "trickle" },
		{ IMPORT_PROFILE_V1_2025, "&mtime=5", "&raw-leaves=false", "leaves=true" },
		{ IMPORT_PROFILE_V1_2025, "&preserve-mode=false", "&raw-leaves=true",
		  "leaves=false" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *query = import_profile_query(cases[i].profile, cases[i].given, mem);

		if (!strstr(query, cases[i].has) || strstr(query, cases[i].lacks))
			fail_msg("case %zu: %s", i, query);
	}
}

static void equal_effects_get_equal_texts(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ "null", "Kubo's defaults" },
		{ "{\"CidVersion\":0,\"BatchMaxNodes\":9,\"UnixFSChunker\":null,"
		  "\"UnixFSHAMTDirectorySizeThreshold\":262144}",
		  "Kubo's defaults" },
		{ "{\"CidVersion\":1}", "CidVersion=1 UnixFSRawLeaves=true" },
		{ "{\"CidVersion\":1,\"UnixFSRawLeaves\":true}",
		  "CidVersion=1 UnixFSRawLeaves=true" },
		{ "{\"CidVersion\":1,\"UnixFSRawLeaves\":false}", "CidVersion=1" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *import = json_loads(cases[i][0], JSON_DECODE_ANY, NULL);

		assert_string_equal(import_settings_text(import, mem), cases[i][1]);
		assert_null(import_settings_beyond(IMPORT_PROFILE_V0_2015, import, mem));
		assert_string_equal(import_settings_beyond(IMPORT_PROFILE_V1_2025, import, mem),
				    "UnixFSHAMTDirectorySizeEstimation=links");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_profile_adds_what_the_caller_has_not_named),
		cmocka_unit_test(equal_effects_get_equal_texts),
	};
	return cmocka_run_group_tests_name("kubo/import_profile", tests, NULL, NULL);
}
