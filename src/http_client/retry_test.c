#include "http_client/retry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/clock.h"
#include "base/rand.h"

#define NEVER HTTP_RETRY_NEVER

static const struct http_retry_policy policy = { { 100, 1000, 2 }, 8, 5000 };

static void only_transient_failures_are_repeated(void **state UNUSED)
{
	static const struct http_attempt transient[] = {
		{ CURLE_OK, 429 },
		{ CURLE_OK, 502 },
		{ CURLE_OK, 503 },
		{ CURLE_OK, 504 },
		{ CURLE_OK, 520 },
		{ CURLE_OK, 524 },
		{ CURLE_WRITE_ERROR, 503 },
		{ CURLE_RECV_ERROR },
		{ CURLE_SEND_ERROR },
		{ CURLE_GOT_NOTHING },
		{ CURLE_PARTIAL_FILE, 200 },
		{ CURLE_RECV_ERROR, 200 },
		{ CURLE_HTTP2 },
		{ CURLE_HTTP2_STREAM, 200 },
	};
	static const struct http_attempt final[] = {
		{ CURLE_OK, 200, 10 },
		{ CURLE_OK, 301, 10 },
		{ CURLE_OK, 400 },
		{ CURLE_OK, 404 },
		{ CURLE_OK, 500 },
		{ CURLE_OK, 501 },
		{ CURLE_OK, 505 },
		{ CURLE_RECV_ERROR, 403 },
		{ CURLE_WRITE_ERROR, 200 },
		{ CURLE_COULDNT_CONNECT },
		{ CURLE_OPERATION_TIMEDOUT },
		{ CURLE_COULDNT_RESOLVE_HOST },
		{ CURLE_PEER_FAILED_VERIFICATION },
	};

	for (size_t i = 0; i < ARRAY_LEN(transient); i++)
		assert_int_equal(http_retry_next_us(&policy, transient[i], 1, INT64_MAX, 0), 50);
	for (size_t i = 0; i < ARRAY_LEN(final); i++)
		assert_int_equal(http_retry_next_us(&policy, final[i], 1, INT64_MAX, 0), NEVER);
}

static void waits_follow_the_schedule_the_server_and_the_deadline(void **state UNUSED)
{
	static const struct {
		unsigned made;
		int64_t retry_after_us, left_us;
		uint64_t random;
		int64_t want;
	} cases[] = {
		{ 1, 0, 9999, 50, 100 },     { 2, 0, 9999, 0, 100 },
		{ 2, 0, 9999, 100, 200 },    { 7, 0, 9999, 500, 1000 },
		{ 8, 0, 9999, 0, NEVER },    { 1, 3000, 9999, 0, 3000 },
		{ 1, 3000, 9999, 50, 3050 }, { 7, 10, 9999, 0, 500 },
		{ 1, 5000, 9999, 0, 5000 },  { 1, 5001, 9999, 0, NEVER },
		{ 1, 3000, 2000, 0, NEVER }, { 1, 0, 51, 0, 50 },
		{ 1, 0, 50, 0, NEVER },      { 1, 0, -1, 0, NEVER },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct http_attempt last = { CURLE_OK, 503, cases[i].retry_after_us };

		assert_int_equal(http_retry_next_us(&policy, last, cases[i].made, cases[i].left_us,
						    cases[i].random),
				 cases[i].want);
	}
}

/* The three date formats are the examples of RFC 9110 section 5.6.7. */
static void retry_after_is_seconds_or_a_date(void **state UNUSED)
{
	const int64_t now_us = (784111777 - 30) * US_PER_S, year_s = 365 * 86400;
	const struct {
		const char *value, *date;
		int64_t want_s;
	} cases[] = {
		{ "120", "", 120 },
		{ "0", "", 0 },
		{ "20270101", "", 20270101 },
		{ "99999999999999999999999", "", year_s },
		{ "Sun, 06 Nov 1994 08:49:37 GMT", "", 30 },
		{ "Sunday, 06-Nov-94 08:49:37 GMT", "", 30 },
		{ "Sun Nov  6 08:49:37 1994", "soon", 30 },
		{ "Mon, 06 Nov 1995 08:49:37 GMT", "Mon, 06 Nov 1995 08:49:30 GMT", 7 },
		{ "Sun, 06 Nov 1994 08:00:00 GMT", "", 0 },
		{ "Fri, 31 Dec 9999 23:59:59 GMT", "", year_s },
		{ "", "", 0 },
		{ "-5", "", 0 },
		{ "-20270101", "", 0 },
		{ "1.5", "", 0 },
		{ "a:b", "", 0 },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_int_equal(http_retry_after_us(cases[i].value, cases[i].date, now_us),
				 cases[i].want_s * US_PER_S);
}

static void random_calls_end_in_time_and_never_retry_early(void **state UNUSED)
{
	struct rand_seeded seeded;
	struct rand *rand = &seeded.base;
	unsigned exhausted = 0;

	rand_init_seeded(&seeded, 1);
	for (int round = 0; round < 5000; round++) {
		int64_t left_us = (int64_t)rand_below(rand, 20000);

		for (unsigned made = 1;; made++) {
			const struct http_attempt last = { CURLE_OK, 429,
							   (int64_t)rand_below(rand, 2000) };
			const int64_t wait_us =
				http_retry_next_us(&policy, last, made, left_us, rand_u64(rand));

			exhausted += made == policy.attempts;
			if (wait_us == NEVER)
				break;
			assert_true(made < policy.attempts && wait_us >= 50);
			assert_in_range(wait_us, last.retry_after_us, left_us - 1);
			left_us -= wait_us;
		}
	}
	assert_in_range(exhausted, 1, 4999);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_transient_failures_are_repeated),
		cmocka_unit_test(waits_follow_the_schedule_the_server_and_the_deadline),
		cmocka_unit_test(retry_after_is_seconds_or_a_date),
		cmocka_unit_test(random_calls_end_in_time_and_never_retry_early),
	};

	return cmocka_run_group_tests_name("http_client/retry", tests, NULL, NULL);
}
