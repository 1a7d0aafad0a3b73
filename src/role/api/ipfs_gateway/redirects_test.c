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

static void a_published_site_skips_what_cannot_be_followed(void **state UNUSED)
{
	static const struct {
		const char *file, *path;
		bool accepts_html;
		const char *found;
	} rows[] = {
		{ .file = "/a /b 301!\n/a /c", .path = "/a", .found = "301 /c" },
		{ .file = "/a/* https://b.org/:splat 200", .path = "/a/x", .found = "0 " },
		{ .file = "/a //b.org 404\n/a https://b.org",
		  .path = "/a",
		  .found = "301 https://b.org" },
		{ .file = "/* /i 200\n/* /e 404", .path = "/a/b.JS", .found = "404 /e" },
		{ .file = "/app/* /i 200", .path = "/app/b.css", .found = "0 " },
		{ .file = "/* /i 200", .path = "/vue.js", .accepts_html = true, .found = "200 /i" },
		{ .file = "/* /i 200", .path = "/a.json", .found = "200 /i" },
		{ .file = "/* /v2/:splat 200", .path = "/a.mjs", .found = "200 /v2/a.mjs" },
		{ .file = "/a.js /b.js 200", .path = "/a.js", .found = "200 /b.js" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct redirect found =
			redirects_match_published(slice_str(rows[i].file), slice_str(rows[i].path),
						  rows[i].accepts_html, mem);

		assert_string_equal(arena_printf(mem, "%u %.*s", found.status, SLICE_FMT(found.to)),
				    rows[i].found);
	}
}

static void add_line_number(void *lines, unsigned line, const char *why UNUSED)
{
	buf_printf(lines, "%u ", line);
}

static void skipped_lines_are_listed_and_a_cut_line_is_no_rule(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	CLEANUP(buf_free) struct buf lines = { 0 };
	const struct slice file = slice_str(arena_printf(
		mem, "/a /b 301!\r\n/c /d\r\n/e https://f 200\r\n/g /%0*d", REDIRECTS_MAX, 0));

	redirects_list_skipped(file, add_line_number, &lines);
	assert_true(slice_eq_str(buf_slice(&lines), "1 3 4 "));
	assert_int_equal(redirects_match_published(file, SLICE_LIT("/c"), false, mem).status, 301);
	assert_int_equal(redirects_match_published(file, SLICE_LIT("/g"), false, mem).status, 0);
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
		cmocka_unit_test(a_published_site_skips_what_cannot_be_followed),
		cmocka_unit_test(skipped_lines_are_listed_and_a_cut_line_is_no_rule),
		cmocka_unit_test(a_lone_cr_is_found),
	};

	return cmocka_run_group_tests_name("role/api/ipfs_gateway/redirects", tests, NULL, NULL);
}
