#include "interop/upload_body.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define FORM       "multipart/form-data; charset=utf-8; boundary=\"b\""
#define FILE(name) "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=" name "\r\n\r\n"
#define FIELD      "--b\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\nx\r\n"
#define END        "\r\n--b--\r\n"

/* The CID is bafkqaaly, which has the content "x" inline. */
#define CID      "\x01\x55\x00\x01x"
#define CAR_ROOT "\x1a\xa2\x65roots\x81\xd8\x2a\x46\x00" CID "\x67version\x01"
#define CAR_BARE "\x11\xa2\x65roots\x80\x67version\x01"
#define BLOCK    "\x06" CID "x"
#define ZEROS    "\0\0\0\0\0\0\0"
#define V2(offset, size) \
	"\x0a\xa1\x67version\x02" ZEROS ZEROS "\0\0" offset ZEROS size ZEROS "\0" ZEROS

/* Each of these appends to a summary of what was read. */
static bool add_root(void *ctx, const struct cid *cid UNUSED, struct slice filename,
		     struct err *err UNUSED)
{
	buf_printf(ctx, "root of %.*s;", SLICE_FMT(filename));
	return true;
}

static bool add_block(void *ctx, const struct cid *cid, struct err *err UNUSED)
{
	assert_true(slice_eq(cid_slice(cid), SLICE_LIT(CID)));
	buf_add_str(ctx, "block;");
	return true;
}

static bool add_name(void *ctx, const struct multipart_part *part, struct err *err UNUSED)
{
	buf_printf(ctx, "%.*s=", SLICE_FMT(part->filename));
	return true;
}

static bool add_data(void *ctx, struct slice bytes, struct err *err UNUSED)
{
	buf_add_slice(ctx, bytes);
	return true;
}

static bool add_end(void *ctx, struct err *err UNUSED)
{
	buf_add_byte(ctx, ';');
	return true;
}

/* The parts that are sent on, or the roots and blocks of CARs, or the error. */
static void summarize(struct upload_body_options options, struct slice in, size_t piece,
		      struct buf *summary)
{
	const struct multipart_handler handler = { summary, add_name, add_data, add_end };
	CLEANUP(upload_body_free) struct upload_body *body = NULL;
	struct rand_seeded rand;
	struct multipart sent;
	struct slice out;
	struct err err;

	rand_init_seeded(&rand, 1);
	options.ctx = summary;
	options.root = add_root;
	options.block = add_block;
	assert_true(upload_body_new(&options, &rand.base, &body, &err));
	assert_true(multipart_init(&sent, slice_str(upload_body_type(body)), &handler, &err));
	for (size_t at = 0; at < in.len; at += piece) {
		bool last = at + piece >= in.len;

		if (!upload_body_feed(body, SLICE_OF(in.ptr + at, last ? in.len - at : piece), last,
				      &out, &err)) {
			summary->len = 0;
			buf_add_str(summary, err.text);
			break;
		}
		assert_true(options.car || multipart_feed(&sent, out, last, &err));
	}
	multipart_free(&sent);
	buf_add_byte(summary, 0);
}

/* However the body is cut into pieces. */
static void expect(struct upload_body_options options, struct slice in, const char *start)
{
	for (size_t piece = 1; piece <= in.len; piece++) {
		CLEANUP(buf_free) struct buf summary = { 0 };

		summarize(options, in, piece, &summary);
		if (slice_ends_with(slice_str(start), ";")
			    ? strcmp((const char *)summary.ptr, start) != 0
			    : !slice_starts_with(buf_slice(&summary), start))
			fail_msg("\"%s\" instead of \"%s\"", (const char *)summary.ptr, start);
	}
}

static void forms(void **state UNUSED)
{
	static const struct {
		const char *in, *out;
		enum upload_names names;
	} cases[] = {
		{ FILE("\"a+b %41\"") "1" END, "a%2Bb%20A=1;" },
		{ FILE("\"a+b %41\"") "1" END, "a%2Bb%20%2541=1;", UPLOAD_NAMES_LITERAL },
		{ FILE("\"a+b %41\"") "1" END, "a%20b%20A=1;", UPLOAD_NAMES_ESCAPED },
		{ FILE("\"5% + %41\"") END, "5%25%20%2B%20%2541=;" },
		{ FILE("\"a\\\"; b\\c\\\"") END, "a%22%3B%20b%5Cc%5C=;" },
		{ FILE("plain; filename*=UTF-8''%C3%A4%2541") END, "%C3%A4%2541=;" },
		{ FILE("\r\n folded") "--b--", "folded=;" },
		{ "preamble\r\n" FILE("a") "\r\n--bb\r\n--b-\n\r\n" FILE("b") "2" END "epilogue",
		  "a=\r\n--bb\r\n--b-\n;b=2;" },
		{ "--b \ncontent-disposition: form-data; FILENAME=a\n\n1\r\n--b--", "a=1\r;" },
		{ FILE("\"\"") "\r\n" FILE("a") "1\r\n" FILE("\"\"") END, "a=1;" },
		{ FILE("\"\"") "1\r\n" FILE("a") END, "=1;a=;" },
		{ FILE("\"\"") END, "=;" },
		{ FIELD "--b--", "=x;" },
		{ FIELD FILE("a") END, "the form field \"title\" is not a file" },
		{ FILE("a") "\r\n" FIELD "--b--", "the form field \"title\" is not a file" },
		{ FILE("a") "1\r\n--b", "the multipart form ends before" },
		{ "--b\r\nno colon\r\n\r\n" END, "a part of the form has a malformed header" },
		{ "--b--\r\n", "the upload contains no file" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		expect((struct upload_body_options){ SLICE_LIT(FORM), cases[i].names },
		       slice_str(cases[i].in), cases[i].out);
}

static void cars(void **state UNUSED)
{
	const struct upload_body_options raw = { .car = true };
	const struct upload_body_options form = { SLICE_LIT(FORM), .car = true };

	expect(raw, SLICE_LIT(CAR_ROOT BLOCK BLOCK), "root of ;block;block;");
	expect(raw, SLICE_LIT(V2("\x35", "\x22") "\0\0" CAR_ROOT BLOCK "index"), "root of ;block;");
	expect(form, SLICE_LIT(FILE("a") CAR_BARE BLOCK "\r\n" FILE("b") CAR_ROOT END),
	       "block;root of b;");
	expect(form, SLICE_LIT(FILE("a") CAR_ROOT "\r\n" FILE("\"\"") END), "root of a;");
	expect(form, SLICE_LIT(FILE("\"\"") END), "the file does not start with a CAR header");
	expect(form, SLICE_LIT(FILE("a") CAR_ROOT "\x07" CID "x" END), "a: the CAR is truncated");
	expect(raw, SLICE_LIT(V2("\x33", "\x29") CAR_ROOT BLOCK), "the CAR is truncated");
	expect(raw, SLICE_LIT(CAR_ROOT "\x02xy"), "the CAR has no valid block at byte 27");
	expect(raw, SLICE_LIT("some text"), "the file does not start with a CAR header");
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(forms), cmocka_unit_test(cars) };

	return cmocka_run_group_tests_name("interop/upload_body", tests, NULL, NULL);
}
