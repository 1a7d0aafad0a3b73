#include "cli/call_retry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/clock.h"

static struct call_attempt reply(long status, const char *code, enum call_effect effect)
{
	return (struct call_attempt){ .http.status = status,
				      .code = code,
				      .detail = "",
				      .has_key = effect == CALL_KEYED,
				      .was_sent_whole = true };
}

static void a_change_without_a_key_is_repeated_only_after_429(void **state UNUSED)
{
	static const struct {
		long status;
		const char *code;
		CURLcode curl;
		bool with_key, without_key, is_unknown, is_unknown_without_key;
	} cases[] = {
		{ .status = 429,
		  .code = "too_many_requests",
		  .with_key = true,
		  .without_key = true },
		{ .status = 503,
		  .code = "unavailable",
		  .with_key = true,
		  .is_unknown_without_key = true },
		{ .status = 503, .code = "", .with_key = true, .is_unknown = true },
		{ .status = 504, .code = "outcome_unknown", .with_key = true, .is_unknown = true },
		{ .status = 409, .code = "idempotency_key_in_use", .with_key = true },
		{ .curl = CURLE_RECV_ERROR, .code = "", .with_key = true, .is_unknown = true },
		{ .curl = CURLE_OPERATION_TIMEDOUT, .code = "", .is_unknown = true },
		{ .status = 503, .code = "no_node" },
		{ .status = 409, .code = "conflict" },
		{ .status = 404, .code = "not_found" },
		{ .status = 202, .code = "" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		for (enum call_effect effect = CALL_KEYED; effect <= CALL_ONCE; effect++) {
			struct call_attempt last = reply(cases[i].status, cases[i].code, effect);
			struct call_history history = { .effect = effect };

			last.http.code = cases[i].curl;
			assert_int_equal(call_retry_decide(&history, &last) == CALL_AGAIN,
					 effect == CALL_ONCE ? cases[i].without_key
							     : cases[i].with_key);
			if (effect == CALL_ONCE && cases[i].is_unknown_without_key)
				assert_true(history.may_be_done);
			else
				assert_int_equal(history.may_be_done,
						 cases[i].is_unknown && effect != CALL_READS);
		}
	}
}

static void a_key_is_dropped_only_while_nothing_can_have_happened(void **state UNUSED)
{
	struct call_attempt refusals[] = { reply(400, "invalid", CALL_KEYED),
					   reply(507, "no_space", CALL_KEYED) };
	const struct call_attempt lost = reply(503, "", CALL_ONCE);

	refusals[0].subcode = "idempotency_key_unsupported";
	for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
		struct call_history fresh = { .effect = CALL_KEYED };
		struct call_history unsure = { .effect = CALL_KEYED, .may_be_done = true };

		assert_int_equal(call_retry_decide(&fresh, &refusals[i]), CALL_AGAIN_WITHOUT_KEY);
		assert_int_equal(call_retry_decide(&fresh, &lost), CALL_ENDS);
		assert_int_equal(call_retry_decide(&unsure, &refusals[i]), CALL_ENDS);
	}
}

static void a_server_that_never_replies_gets_few_attempts(void **state UNUSED)
{
	const struct call_attempt broken = { .http.code = CURLE_GOT_NOTHING,
					     .code = "",
					     .detail = "" };
	const struct call_attempt absent = { .http.code = CURLE_COULDNT_CONNECT,
					     .code = "",
					     .detail = "" };
	struct call_history history = { .effect = CALL_READS };

	assert_int_equal(call_retry_decide(&(struct call_history){ 0 }, &absent), CALL_ENDS);
	assert_int_equal(call_retry_decide(&history, &broken), CALL_AGAIN);
	assert_int_equal(call_retry_decide(&history, &absent), CALL_AGAIN);
	assert_int_equal(call_retry_decide(&history, &broken), CALL_ENDS);
}

static void a_server_that_was_there_is_waited_for(void **state UNUSED)
{
	const struct call_attempt attempts[] = {
		{ .http.code = CURLE_COULDNT_CONNECT,
		  .code = "",
		  .detail = "",
		  .server_has_replied = true },
		{ .http.code = CURLE_RECV_ERROR,
		  .code = "",
		  .detail = "",
		  .server_has_replied = true },
		{ .http.code = CURLE_COULDNT_CONNECT,
		  .code = "",
		  .detail = "",
		  .was_sent_whole = true },
	};

	for (size_t i = 0; i < ARRAY_LEN(attempts); i++)
		for (struct call_history history = { .effect = CALL_KEYED }; history.made < 9;)
			assert_int_equal(call_retry_decide(&history, &attempts[i]), CALL_AGAIN);
}

static void a_secret_that_is_not_replayed_shows_that_the_change_was_made(void **state UNUSED)
{
	struct call_attempt last = reply(409, "conflict", CALL_KEYED);
	struct call_history history = { .effect = CALL_KEYED };

	last.subcode = "secret_not_replayed";
	assert_int_equal(call_retry_decide(&history, &last), CALL_ENDS);
	assert_true(history.may_be_done);
}

static void a_failure_is_no_refusal(void **state UNUSED)
{
	static const long refusals[] = { 400, 401, 403, 404, 405, 409, 501 };
	static const long others[] = { 0, 200, 302, 408, 429, 500, 503, 507 };

	for (size_t i = 0; i < ARRAY_LEN(refusals); i++) {
		const struct call_attempt last = reply(refusals[i], "", CALL_READS);

		assert_true(call_is_refusal(&last));
	}
	for (size_t i = 0; i < ARRAY_LEN(others); i++) {
		const struct call_attempt last = reply(others[i], "", CALL_READS);

		assert_false(call_is_refusal(&last));
	}
}

static void retries_end_within_the_timeouts(void **state UNUSED)
{
	const int64_t start = 100 * US_PER_S;
	const struct {
		struct call_limits limits;
		long status;
		int64_t seconds;
	} cases[] = {
		{ .limits = { .timeout_us = -1, .request_timeout_us = US_PER_MIN }, .seconds = 20 },
		{ .limits = { .timeout_us = -1 }, .seconds = 20 },
		{ .limits = { .timeout_us = -1, .wait_until_us = INT64_MAX }, .seconds = 20 },
		{ .limits = { .timeout_us = -1, .request_timeout_us = US_PER_S }, .seconds = 1 },
		{ .limits = { .timeout_us = US_PER_MIN, .request_timeout_us = US_PER_S },
		  .seconds = 60 },
		{ .limits = { .timeout_us = US_PER_MIN, .wait_until_us = start + US_PER_S },
		  .seconds = 1 },
		{ .limits = { .timeout_us = 0 }, .seconds = 0 },
		{ .limits = { .timeout_us = -1, .is_for_note = true },
		  .status = 503,
		  .seconds = 2 },
		{ .limits = { .timeout_us = -1, .is_for_note = true },
		  .status = 429,
		  .seconds = 20 },
	};
	const struct call_limits endless = { .started_us = start, .timeout_us = INT64_MAX };

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct call_limits limits = cases[i].limits;

		limits.started_us = start;
		assert_int_equal(call_retry_deadline(&limits, cases[i].status),
				 start + cases[i].seconds * US_PER_S);
	}
	assert_int_equal(call_retry_deadline(&endless, 503), INT64_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_change_without_a_key_is_repeated_only_after_429),
		cmocka_unit_test(a_key_is_dropped_only_while_nothing_can_have_happened),
		cmocka_unit_test(a_server_that_never_replies_gets_few_attempts),
		cmocka_unit_test(a_server_that_was_there_is_waited_for),
		cmocka_unit_test(a_secret_that_is_not_replayed_shows_that_the_change_was_made),
		cmocka_unit_test(a_failure_is_no_refusal),
		cmocka_unit_test(retries_end_within_the_timeouts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
