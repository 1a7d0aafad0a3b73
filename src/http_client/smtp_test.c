#include "http_client/smtp.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void a_header_stays_one_header(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	assert_string_equal(smtp_header_text("Invoice 17", mem), "Invoice 17");
	assert_string_equal(smtp_header_text("a\r\nB:", mem), "=?utf-8?Q?=61=20=20=42=3A?=");
	assert_string_equal(smtp_header_text("=?", mem), "=?utf-8?Q?=3D=3F?=");
	assert_string_equal(smtp_header_text("00000000000000\xc3\xa4z", mem),
			    "=?utf-8?Q?=30=30=30=30=30=30=30=30=30=30=30=30=30=30=C3=A4?=\r\n"
			    " =?utf-8?Q?=7A?=");
}

static void only_a_wrong_address_is_the_recipients_fault(void **state UNUSED)
{
	static const char *const theirs[] = { "550 5.1.1 User unknown", "552 5.2.2 Mailbox full",
					      "550-5.1.10 Not found" };
	static const char *const ours[] = { "554 5.7.1 Relay access denied",
					    "550 5.7.1 Relaying denied",
					    "550 relay not permitted",
					    "550 No such user",
					    "553",
					    "504 5.5.2 need fully-qualified address",
					    "501 5.1.7 Bad sender",
					    "450 5.1.1 odd",
					    "553 5.1.8 Sender address rejected",
					    "530 Authentication required",
					    "450 4.2.0 Greylisted",
					    "" };

	for (size_t i = 0; i < ARRAY_LEN(theirs); i++)
		assert_true(smtp_blames_recipient(slice_str(theirs[i])));
	for (size_t i = 0; i < ARRAY_LEN(ours); i++)
		assert_false(smtp_blames_recipient(slice_str(ours[i])));
}

static void a_server_is_named_without_its_user(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct smtp_server server = { .url = "smtps://me%40example.org@mail.example.org" };

	assert_string_equal(smtp_server_name(&server, mem), "smtps://mail.example.org");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_header_stays_one_header),
		cmocka_unit_test(only_a_wrong_address_is_the_recipients_fault),
		cmocka_unit_test(a_server_is_named_without_its_user),
	};

	return cmocka_run_group_tests_name("http_client/smtp", tests, NULL, NULL);
}
