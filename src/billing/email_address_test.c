#include "billing/email_address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void an_address_is_kept_or_converted(void **state UNUSED)
{
	static const char *const rows[][2] = {
		{ "O'Neil+ap.1@Example.org", "O'Neil+ap.1@Example.org" },
		{ "ap@Müller.example", "ap@xn--mller-kva.example" },
		{ "ap@straße.example", "ap@xn--strae-oqa.example" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *address;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_true(email_address_parse(rows[i][0], mem, &address, &err));
		assert_string_equal(address, rows[i][1]);
	}
}

static void what_cannot_be_sent_is_refused(void **state UNUSED)
{
	static const char *const rows[] = { "",       "a",           "@b",     "a@",     "a@b@c",
					    "<a@b>",  "a@b,c",       "a b@c",  "a..b@c", "a@b.",
					    "jörg@b", "a@b\r\nRSET", "a@\xff", "a;b@c" };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *address;
	struct err err;

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_false(email_address_parse(rows[i], mem, &address, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_address_is_kept_or_converted),
		cmocka_unit_test(what_cannot_be_sent_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
