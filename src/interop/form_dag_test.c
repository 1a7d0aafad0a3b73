#include "interop/form_dag.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define PART(name, type)                                          \
	"--b\r\nContent-Disposition: form-data; filename=\"" name \
	"\"\r\nContent-Type: application/" type "\r\n\r\n"
#define FILE_PART(name) PART(name, "octet-stream") "abc\r\n"

static void list_entry(void *out, struct slice path, const struct built *built)
{
	buf_printf(out, "%.*s:%d ", SLICE_FMT(path), (int)built->dag_size);
}

static void entries_come_as_from_kubo(void **state UNUSED)
{
	static const struct {
		const char *form, *entries;
		bool wrap;
	} cases[] = {
		{ .form = FILE_PART("a+b%2B"), .entries = "a b+:3 " },
		{ .form = FILE_PART("a"), .entries = "a:3 :52 ", .wrap = true },
		{ .form = FILE_PART("/x/../d//./f") FILE_PART("g"), .entries = "d/f:3 d:52 g:3 " },
		{ .form = PART("", "x-directory") "\r\n" FILE_PART("f"), .entries = "f:3 :52 " },
		{ .form = PART("q",
			       "x\r\nContent-Transfer-Encoding: quoted-printable") "=41=\r\nb \r\n",
		  .entries = "q:2 " },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct build_options shape = { .raw_leaves = true,
						     .chunk_bytes = 9,
						     .file_links = 2,
						     .shard_bytes = 999,
						     .fanout = 8 };
		CLEANUP(form_dag_free) struct form_dag *dag = NULL;
		CLEANUP(buf_free) struct buf listed = { 0 };
		const struct form_dag_options options = {
			.content_type = SLICE_LIT("multipart/form-data; boundary=b"),
			.wrap = cases[i].wrap,
			.builder = { .options = shape, .ctx = &listed },
			.entry = list_entry
		};
		struct err err;

		assert_true(form_dag_new(&options, &dag, &err));
		for (const char *c = cases[i].form; *c; c++)
			assert_true(form_dag_feed(dag, SLICE_OF(c, 1), false, &err));
		assert_true(form_dag_feed(dag, SLICE_LIT("--b--"), true, &err));
		buf_add_byte(&listed, 0);
		assert_string_equal((const char *)listed.ptr, cases[i].entries);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(entries_come_as_from_kubo),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
