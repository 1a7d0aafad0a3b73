#include "cli/server_protocol.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/protocol_number.h"

#define EXPOSED "Retry-After, Link, ETag, Idempotency-Replayed"

static void only_a_lower_number_is_too_old(void **state UNUSED)
{
	for (unsigned long number = 0; number < PINFOLD_PROTOCOL + 2; number++) {
		char text[24];
		const struct reply_head head = { 503, text, "", "" };

		(void)snprintf(text, sizeof(text), "%lu", number);
		assert_int_equal(server_protocol_of(head).number, number);
		assert_int_equal(server_protocol_of(head).verdict,
				 number < PINFOLD_PROTOCOL ? SERVER_TOO_OLD : SERVER_USABLE);
	}
}

static void a_reply_without_a_number_counts_only_if_pinfold_sent_it(void **state UNUSED)
{
	static const struct {
		struct reply_head head;
		enum server_verdict verdict;
	} cases[] = {
		{ { 200, "", "application/x-tar", EXPOSED }, SERVER_TOO_OLD },
		{ { 404, "", "application/problem+json", EXPOSED }, SERVER_TOO_OLD },
		{ { 200, "", "application/json", "*" }, SERVER_TOO_OLD },
		{ { 200, "", "application/x-ndjson", "" }, SERVER_TOO_OLD },
		{ { 200, "", "text/html", "" }, SERVER_UNKNOWN },
		{ { 302, "", "", "" }, SERVER_UNKNOWN },
		{ { 401, "", "application/json", "*" }, SERVER_UNKNOWN },
		{ { 502, "", "text/html", "" }, SERVER_UNKNOWN },
		{ { 503, "", "application/problem+json", "" }, SERVER_UNKNOWN },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_int_equal(server_protocol_of(cases[i].head).verdict, cases[i].verdict);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_lower_number_is_too_old),
		cmocka_unit_test(a_reply_without_a_number_counts_only_if_pinfold_sent_it),
	};

	return cmocka_run_group_tests_name("cli/server_protocol", tests, NULL, NULL);
}
