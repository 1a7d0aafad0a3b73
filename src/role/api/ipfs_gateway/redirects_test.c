#include "role/api/ipfs_gateway/redirects.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/rand.h"
#include "net/url.h"

static const char *outcome(const char *file, struct slice path, struct arena *mem)
{
	struct redirect found;
	struct err err;

	if (!redirects_match(slice_str(file), path, mem, &found, &err))
		return arena_printf(mem, "%s", err.text);
	return found.status ? arena_printf(mem, "%u %.*s", found.status, SLICE_FMT(found.to))
			    : "none";
}

static void the_first_matching_rule_decides(void **state UNUSED)
{
	static const struct {
		const char *file, *path, *found;
	} rows[] = {
		{ "", "/a", "none" },
		{ "# rules\r/x /y\r/a /b\r", "/a", "301 /b" },
		{ "\xef\xbb\xbf/a\t/b\r\n", "/a", "301 /b" },
		{ " # /a /x\n\n/a/ /b 302\n/a /c", "/a", "302 /b" },
		{ "/a /b", "/a/c", "none" },
		{ "/a/c /b", "/a", "none" },
		{ "/a* /b", "/ab", "none" },
		{ "/a/* /b/:splat 200", "/a", "200 /b/" },
		{ "/* https://a.org/:splat#x", "/a b/?", "301 https://a.org/a%20b/%3F#x" },
		{ "/:id/:id2 /:id2/:id/:other", "/:id2/b", "301 /b/%3Aid2/:other" },
		{ "/:id /b", "", "none" },
		{ "/a%20b /\xc3\xa4 404", "/a b", "404 /%C3%A4" },
		{ "/a /b\n/c", "/a", "line 2: expected FROM TO [STATUS]" },
		{ "/a /b 301 x", "/a", "line 1: expected FROM TO [STATUS]" },
		{ "a /b", "/a", "line 1: the first path must start with /" },
		{ "/*/a /b", "/a", "line 1: * is allowed only" },
		{ "/a javascript:x", "/a", "line 1: the target must start" },
		{ "/a /b 200!", "/a", "line 1: forced rules" },
		{ "/a /b 500", "/a", "line 1: the status is \"500\"" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const char *found = outcome(rows[i].file, slice_str(rows[i].path), mem);

		if (*rows[i].found == 'l')
			found = arena_printf(mem, "%.*s", (int)strlen(rows[i].found), found);
		assert_string_equal(found, rows[i].found);
	}
}

static void a_target_cannot_grow_without_bound(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(outcome("/* /:splat:splat:splat:splat:splat",
				    slice_str(arena_printf(mem, "/%04000d", 0)), mem),
			    "line 1: the target exceeds 16384 bytes");
}

static void a_splat_keeps_any_path_and_stays_on_the_site(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 500; seed++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		CLEANUP(buf_free) struct buf path = { 0 };
		struct redirect found;
		struct slice decoded;
		struct rand_seeded rand;
		struct err err;

		rand_init_seeded(&rand, seed);
		for (unsigned i = 0; i < 12; i++) {
			const uint8_t c = (uint8_t)(1 + rand_u64(&rand.base) % 255);

			buf_add_str(&path, i % 3 == 0 ? "/" : "");
			buf_add_byte(&path, c == '/' ? '\\' : c);
		}
		assert_true(redirects_match(SLICE_LIT("/* /:splat"), buf_slice(&path), mem, &found,
					    &err));
		assert_true(url_decode(mem, found.to, &decoded, &err));
		assert_true(slice_eq(decoded, buf_slice(&path)));
		assert_null(strpbrk((const char *)found.to.ptr, "\\?# \r\n"));
	}
}

static void a_lone_cr_is_found(void **state UNUSED)
{
	assert_int_equal(redirects_lone_cr(SLICE_LIT("/a /b\r\n/c /d\r")), 0);
	assert_int_equal(redirects_lone_cr(SLICE_LIT("/a /b\r\n#\r/c /d")), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_first_matching_rule_decides),
		cmocka_unit_test(a_target_cannot_grow_without_bound),
		cmocka_unit_test(a_splat_keeps_any_path_and_stays_on_the_site),
		cmocka_unit_test(a_lone_cr_is_found),
	};

	return cmocka_run_group_tests_name("role/api/ipfs_gateway/redirects", tests, NULL, NULL);
}
