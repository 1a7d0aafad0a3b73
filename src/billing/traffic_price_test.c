#include "billing/traffic_price.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rand.h"
#include "billing/money.h"

#define GIB  (INT64_C(1) << 30)
#define JUNE 20605 /* 2026-06-01; the month has 30 days */

static struct invoice charge(const char *rate, int64_t included, int64_t days, int64_t bytes,
			     struct arena *mem)
{
	struct traffic_price price = { .text = slice_str(rate), .included = included, .cap = 1 };
	const struct traffic_span span = {
		.label = "p", .first = JUNE, .days = days, .bytes = bytes
	};
	struct invoice invoice = invoice_blank();
	struct err err;

	assert_true(traffic_price_complete(&price, &err));
	assert_true(traffic_price_line(&price, span, &invoice, mem, &err));
	return invoice;
}

static void traffic_beyond_the_included_amount_is_charged(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct invoice whole = charge("0.05", 30 * GIB, 30, 100 * GIB, mem);

	assert_string_equal(amount_text(whole.net, 2, mem), "3.50");
	assert_string_equal(whole.lines[0].description,
			    "Traffic, 70.0000 GiB at 0.05, after 30.0000 GiB included");
	assert_string_equal(amount_text(charge("0.05", 30 * GIB, 10, 100 * GIB, mem).net, 2, mem),
			    "4.50");
	assert_string_equal(amount_text(charge("0.025", 0, 30, GIB, mem).net, 2, mem), "0.02");
	assert_string_equal(amount_text(charge("0.05", INT64_MAX, 30, GIB, mem).net, 2, mem),
			    "0.00");
	assert_int_equal(charge("0", 0, 30, GIB, mem).n_lines, 0);
	assert_int_equal(charge("0.05", 0, 30, 0, mem).n_lines, 0);
}

static void more_traffic_never_costs_less_and_more_days_never_more(void **state UNUSED)
{
	struct rand_seeded rand;

	rand_init_seeded(&rand, 1);
	for (unsigned i = 0; i < 2000; i++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		const int64_t included = (int64_t)rand_below(&rand.base, 1000 * GIB);
		const int64_t bytes = (int64_t)rand_below(&rand.base, 1000 * GIB);
		const int64_t days = 1 + (int64_t)rand_below(&rand.base, 29);
		const __int128 net = charge("0.013", included, days, bytes, mem).net;

		assert_true(net >= 0);
		assert_true(charge("0.013", included, days, bytes + GIB, mem).net >= net);
		assert_true(charge("0.013", included, days + 1, bytes, mem).net <= net);
	}
}

static void a_rate_needs_a_cap_and_a_cap_needs_a_rate(void **state UNUSED)
{
	struct err err;

	assert_true(traffic_price_complete(&(struct traffic_price){ 0 }, &err));
	assert_true(
		traffic_price_complete(&(struct traffic_price){ .text = SLICE_LIT("0") }, &err));
	assert_false(
		traffic_price_complete(&(struct traffic_price){ .text = SLICE_LIT("0.01") }, &err));
	assert_false(traffic_price_complete(
		&(struct traffic_price){ .text = SLICE_LIT("-1"), .cap = 1 }, &err));
	assert_false(traffic_price_complete(&(struct traffic_price){ .cap = 1 }, &err));
	assert_false(traffic_price_complete(&(struct traffic_price){ .included = 1 }, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(traffic_beyond_the_included_amount_is_charged),
		cmocka_unit_test(more_traffic_never_costs_less_and_more_days_never_more),
		cmocka_unit_test(a_rate_needs_a_cap_and_a_cap_needs_a_rate),
	};

	return cmocka_run_group_tests_name("billing/traffic_price", tests, NULL, NULL);
}
