#include "cli/upload_retry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"

static void an_unknown_outcome_is_repeated_only_with_a_key(void **state UNUSED)
{
	static const struct {
		struct http_attempt http;
		const char *code;
		bool is_whole, with_key, without_key;
	} cases[] = {
		{ .http.code = CURLE_RECV_ERROR, .with_key = true, .without_key = true },
		{ .http.code = CURLE_RECV_ERROR, .is_whole = true, .with_key = true },
		{ .http = { .code = CURLE_PARTIAL_FILE, .status = 202 },
		  .is_whole = true,
		  .with_key = true },
		{ .http.status = 502, .is_whole = true, .with_key = true },
		{ .http.status = 503,
		  .code = "unavailable",
		  .is_whole = true,
		  .with_key = true,
		  .without_key = true },
		{ .http.status = 503, .code = "no_node" },
		{ .http.status = 500, .code = "node_refused" },
		{ .http.status = 202, .is_whole = true },
		{ .http.code = CURLE_COULDNT_CONNECT },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct call_attempt a = { .http = cases[i].http,
					  .code = cases[i].code ? cases[i].code : "",
					  .detail = "",
					  .was_sent_whole = cases[i].is_whole };

		assert_int_equal(upload_retry_decide(&(struct upload_history){ 0 }, &a) ==
					 UPLOAD_AGAIN,
				 cases[i].without_key);
		a.has_key = true;
		assert_int_equal(upload_retry_decide(&(struct upload_history){ 0 }, &a) ==
					 UPLOAD_AGAIN,
				 cases[i].with_key);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_unknown_outcome_is_repeated_only_with_a_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
