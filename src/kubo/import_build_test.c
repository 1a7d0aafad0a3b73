#include "kubo/import_build.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool options_of(const char *import, const char *given, struct build_options *out)
{
	json_t *parsed = json_loads(import, 0, NULL);
	const bool ok = import_build_options(parsed, given, out);

	json_decref(parsed);
	return ok;
}

static void a_call_overrides_the_node(void **state UNUSED)
{
	struct build_options o;

	assert_true(options_of("{\"UnixFSChunker\":\"buzhash\",\"New\":null,\"BatchMaxNodes\":5}",
			       "&cid-version=1&chunker=size-7", &o));
	assert_true(o.raw_leaves);
	assert_int_equal(o.chunk_bytes, 7);
	assert_int_equal(o.shard_bytes, 256 << 10);
	assert_true(options_of("{\"UnixFSRawLeaves\":false}", "&cid-version=1", &o));
	assert_false(o.raw_leaves);
}

static void anything_unknown_is_left_to_kubo(void **state UNUSED)
{
	static const char *const given[] = {
		"&cid-version=2",      "&max-file-links=010", "&chunker=size-0",
		"&raw-leaves=",        "&raw-leaves=yes",     "&hash=sha2-256&hash=sha2-256",
		"&max-hamt-fanout=24", "&trickle=balanced",   "&mode=1"
	};
	static const char *const imports[] = {
		"[]", "{\"New\":1}", "{\"CidVersion\":[]}",
		"{\"UnixFSHAMTDirectorySizeThreshold\":\"4097MiB\"}",
		"{\"UnixFSHAMTDirectorySizeEstimation\":\"other\"}"
	};
	struct build_options o;

	for (size_t i = 0; i < ARRAY_LEN(given); i++)
		assert_false(options_of("{}", given[i], &o));
	for (size_t i = 0; i < ARRAY_LEN(imports); i++)
		assert_false(options_of(imports[i], "", &o));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_call_overrides_the_node),
		cmocka_unit_test(anything_unknown_is_left_to_kubo),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
