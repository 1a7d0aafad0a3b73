#include "billing/price.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "billing/price_history.h"
#include "json/json_test.h"

#define GIB ((int64_t)1 << 30)
/* The example of docs.stripe.com/subscriptions/pricing-models/tiered-pricing, with a GiB for each
 * font: 7 up to 5, 6.5 up to 10, and then 6. */
#define TIERS                                                                          \
	"'tiers':[{'up_to':5368709120,'rate':'7'},{'up_to':10737418240,'rate':'6.5'}," \
	"{'rate':'6'}]"
#define FLAT(rate) "'tiers':[{'rate':'" rate "'}]"
#define FILL       "'fill':[{'from_percent':0,'multiplier':'0.5'},{'from_percent':80,'multiplier':'2'}]"

/* A valid price in which `members` are replaced.  The caller releases it. */
static json_t *price_with(const char *members, struct arena *mem)
{
	json_t *json = test_json(
		"{'name':'p','currency':'USD','effective':'2026-01-01'," FLAT("1") "}", mem);

	json_object_update_new(json, test_json(arena_printf(mem, "{%s}", members), mem));
	return json;
}

struct usage {
	int64_t gib, days; /* from the first of June, which has 30 days */
	int64_t fill[2];   /* percent on even and on odd days */
};

/* The amounts of the lines and their total, such as "35.00 6.50 = 41.50". */
static const char *charge(const char *members, struct usage usage, struct arena *mem)
{
	json_auto_t *json = price_with(members, mem);
	struct invoice invoice = invoice_blank();
	struct priced_span span = { .label = "p" };
	const char *text = "";
	struct price price;
	struct err err;

	assert_true(price_read(json, &price, &err));
	assert_true(day_parse(SLICE_LIT("2026-06-01"), "first", &span.first, &err));
	for (int64_t day = 0; day < usage.days; day++)
		price_add_day(&price, &span, (__int128)usage.gib * GIB * 86400,
			      usage.fill[day % 2]);
	invoice.decimals = price.decimals;
	if (!price_lines(&price, &span, &invoice, mem, &err))
		return arena_printf(mem, "%s", err.text);
	for (size_t i = 0; i < invoice.n_lines; i++)
		text = arena_printf(mem, "%s%s ", text,
				    amount_text(invoice.lines[i].amount, price.decimals, mem));
	return arena_printf(mem, "%s= %s", text, amount_text(invoice.net, price.decimals, mem));
}

static void usage_is_charged_as_the_price_says(void **state UNUSED)
{
	static const struct {
		const char *price;
		struct usage usage;
		const char *charge;
	} cases[] = {
		/* The published totals for volume pricing. */
		{ TIERS ",'volume':true", { 1, 30 }, "7.00 = 7.00" },
		{ TIERS ",'volume':true", { 5, 30 }, "35.00 = 35.00" },
		{ TIERS ",'volume':true", { 6, 30 }, "39.00 = 39.00" },
		{ TIERS ",'volume':true", { 20, 30 }, "120.00 = 120.00" },
		{ TIERS ",'volume':true", { 25, 30 }, "150.00 = 150.00" },
		/* Graduated pricing with the same tiers. */
		{ TIERS, { 0, 30 }, "= 0.00" },
		{ TIERS, { 5, 30 }, "35.00 = 35.00" },
		{ TIERS, { 6, 30 }, "35.00 6.50 = 41.50" },
		{ TIERS, { 20, 30 }, "35.00 32.50 60.00 = 127.50" },
		/* Tiers, the included size and the minimum shrink with the span. */
		{ TIERS, { 20, 15 }, "17.50 16.25 30.00 = 63.75" },
		{ TIERS ",'included':2147483648", { 8, 15 }, "17.50 3.25 0.00 = 20.75" },
		{ TIERS ",'included':2147483648", { 1, 30 }, "0.00 = 0.00" },
		{ "'minimum':'30'", { 3, 10 }, "1.00 9.00 = 10.00" },
		{ "'minimum':'30'", { 30, 30 }, "30.00 = 30.00" },
		/* Halves are rounded to the even neighbour. */
		{ FLAT("0.125"), { 1, 30 }, "0.12 = 0.12" },
		{ FLAT("0.135"), { 1, 30 }, "0.14 = 0.14" },
		{ FLAT("2.5") ",'decimals':0", { 1, 30 }, "2 = 2" },
		{ "'decimals':18", { 1, 10 }, "0.333333333333333333 = 0.333333333333333333" },
		/* A fill level adjusts the charge of its own days. */
		{ FILL, { 100, 30, { 79, 80 } }, "100.00 -25.00 50.00 = 125.00" },
		{ FILL, { 100, 30, { -1, 100 } }, "100.00 50.00 = 150.00" },
		{ FILL ",'minimum':'60'", { 100, 30, { 0, 0 } }, "100.00 -50.00 10.00 = 60.00" },
		{ FLAT("999999999999999999") ",'decimals':18",
		  { GIB, 30 },
		  "the invoice amount under price p is too large to compute" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(charge(cases[i].price, cases[i].usage, mem), cases[i].charge);
}

static void an_invalid_price_is_refused_with_the_reason(void **state UNUSED)
{
	static const struct {
		const char *members, *error;
	} cases[] = {
		{ "'tiers':[]", "1 to 16 items" },
		{ "'tiers':[{'up_to':5,'rate':'1'}]", "the last tier must have no limit" },
		{ "'tiers':[{'rate':'1'},{'rate':'1'}]", "higher than the one before" },
		{ "'tiers':[{'up_to':5,'rate':'1'},{'up_to':5,'rate':'1'},{'rate':'1'}]",
		  "higher than the one before" },
		{ FLAT("-1"), "a rate must be a decimal number" },
		{ FLAT("1e3"), "a rate must be a decimal number" },
		{ "'tiers':[{'rate':1}]", "rate" },
		{ "'fill':[{'from_percent':101,'multiplier':'1'}]", "from_percent" },
		{ "'fill':[{'from_percent':0,'multiplier':'100.0001'}]", "from 0 to 100" },
		{ "'fill':[{'from_percent':5,'multiplier':'1'},{'from_percent':5,'multiplier':'2'}"
		  "]",
		  "rising order" },
		{ "'minimum':'0.001'", "at most 2 places" },
		{ "'decimals':19", "decimals" },
		{ "'due_days':366", "due_days" },
		{ "'included':-1", "included" },
		{ "'effective':'2026-02-29'", "effective" },
		{ "'name':'a b'", "letters, digits" },
		{ "'currency':''", "letters, digits" },
		{ "'provider':'strip'", "provider must be one of" },
		{ "'provider':'stripe','currency':'JPY'", "Stripe allows 0 decimal places" },
		{ "'minimun':'5'", "minimun" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_auto_t *json = price_with(cases[i].members, mem);
		struct err err = { 0 };
		struct price price;

		if (price_read(json, &price, &err) || err.code != ERR_INVALID ||
		    !strstr(err.text, cases[i].error))
			fail_msg("%s: %s", cases[i].members, err.text);
	}
}

static void the_effective_date_decides_from_the_upgrade_on(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_auto_t *doc =
		json_pack("{s[oo]}", "versions", price_with("'effective':'1970-01-21'", mem),
			  price_with("'effective':'1970-01-11'", mem));
	json_auto_t *earlier = price_with("'effective':'1970-01-06'", mem);
	json_auto_t *yen = price_with("'effective':'1970-03-01','currency':'JPY'", mem);
	json_auto_t *midway = price_with("'effective':'1970-04-02'", mem);
	static const size_t expected[][2] = { { 4, 0 },  { 5, 3 },  { 10, 2 },
					      { 29, 2 }, { 30, 1 }, { 59, 4 } };
	struct price_history history;
	struct err err;

	assert_true(price_history_decode(doc, mem, &history, &err));
	assert_true(price_history_add(&history, earlier, mem, &err));
	assert_true(price_history_add(&history, yen, mem, &err));
	assert_int_equal(json_integer_value(json_object_get(yen, "decimals")), 0);
	for (size_t i = 0; i < ARRAY_LEN(expected); i++)
		assert_int_equal(price_history_at(&history, (int64_t)expected[i][0], 30),
				 expected[i][1]);
	assert_true(price_history_remove(&history, 1, mem, &err));
	assert_int_equal(price_history_at(&history, 30, 30), 2);
	assert_false(price_history_add(&history, midway, mem, &err));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(usage_is_charged_as_the_price_says),
		cmocka_unit_test(the_effective_date_decides_from_the_upgrade_on),
		cmocka_unit_test(an_invalid_price_is_refused_with_the_reason),
	};

	return cmocka_run_group_tests_name("billing/price", tests, NULL, NULL);
}
