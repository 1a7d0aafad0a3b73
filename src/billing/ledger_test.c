/* Table tests of ledger.h and the other modules which work on the same records. */
#include "billing/credit_note.h"
#include "billing/ledger.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rand.h"
#include "billing/codec.h"
#include "billing/transfer.h"
#include "billing/warned.h"
#include "json/json_test.h"

#define TODAY 22340 /* 2031-03-02 */
#define NOW   (TODAY * US_PER_DAY)

#define BILL(month, n, total, more)                                 \
	"{'number':'2031-" month "-00" #n "','period':'2031-" month \
	"','currency':'USD','total':'" total "','due':'2031-" month "-28'" more "}"
#define NOTE(month, n, total, more) \
	BILL(month, n, total, ",'kind':'credit_note','credits':'2031-" month "-001'" more)
#define PAID(amount)        ",'payments':[{'amount':'" amount "','recorded':'2031-03-01T00:00:00Z'}]"
#define AT(provider, state) ",'provider':'" provider "','payment':{'id':'x','status':'" state "'}"
#define ASKED(amount)       ",'provider':'http','payment':{'id':'x','status':'open','asked':'" amount "'}"
#define COLLECTED(amount)   ASKED(amount) ",'payments':[{'source':'http','amount':'" amount "'}]"
#define ON_CHAIN \
	",'provider':'evm','payment':{'id':'x','status':'open','chain':1,'from':'a','to':'b'}"

static struct ledger ledger_of(const char *invoices, struct arena *mem)
{
	json_auto_t *list = test_json(arena_printf(mem, "[%s]", invoices), mem);
	struct ledger ledger = { arena_new_array(mem, struct invoice, json_array_size(list) + 1) };
	struct err err;

	for (; ledger.n < json_array_size(list); ledger.n++)
		assert_true(invoice_decode(json_array_get(list, ledger.n), mem,
					   &ledger.at[ledger.n], &err));
	ledger_settle(&ledger);
	return ledger;
}

/* Each status, with what is owed or, after a plus, left as credit. */
static const char *summary(struct ledger *l, struct arena *mem)
{
	const char *text = "";

	ledger_settle(l);
	for (const struct invoice *inv = l->at; inv < l->at + l->n; inv++) {
		const __int128 sum = inv->standing.balance + inv->standing.spare;

		text = arena_printf(mem, "%s%s%s%s%s", text, *text ? ", " : "",
				    invoice_status_name(inv->standing.status),
				    !sum                  ? ""
				    : inv->standing.spare ? " +"
							  : " ",
				    sum ? amount_text(sum, 2, mem) : "");
	}
	return text;
}

static void balances_follow_from_the_facts(void **state UNUSED)
{
	static const struct {
		const char *invoices, *summary;
		int64_t overdue_days, large_days;
	} cases[] = {
		{ BILL("01", 1, "10", PAID("4")), "issued 6.00", 33, 33 },
		{ BILL("01", 1, "10", PAID("12")), "paid +2.00" },
		{ BILL("01", 1, "10", ",'status':'paid'"), "paid" },
		{ BILL("01", 1, "10", PAID("12")) "," BILL("02", 1, "10", ""), "paid, issued 8.00",
		  2, 2 },
		{ BILL("01", 1, "10", "") "," BILL("02", 1, "10", PAID("20")), "paid, paid" },
		{ BILL("01", 1, "0.01", ""), "issued 0.01", 33, 0 },
		{ BILL("01", 1, "0.01", "") "," BILL("02", 1, "10", ""),
		  "issued 0.01, issued 10.00", 33, 2 },
		{ BILL("01", 1, "10", "") "," NOTE("01", 2, "-10", "") "," BILL("02", 1, "10", ""),
		  "credited, credited, issued 10.00", 2, 2 },
		{ BILL("01", 1, "10", PAID("10")) "," NOTE("01", 2, "-3", ""),
		  "paid, issued +3.00" },
		{ BILL("01", 1, "10", PAID("10")) "," NOTE("01", 2, "-3", ",'status':'paid'"),
		  "paid, paid" },
		{ BILL("01", 1, "10", ",'status':'void'") "," NOTE("01", 2, "-3", ""),
		  "void, void" },
		{ BILL("01", 1, "10", ",'status':'void'" PAID("4")), "void +4.00" },
		{ BILL("01", 1, "10", ",'written_off':true"), "written_off 10.00" },
		{ BILL("01", 1, "10", PAID("10") ",'refunded':'10'"), "refunded" },
		{ BILL("01", 1, "10", PAID("10") ",'refunded':'3'") "," NOTE("01", 2, "-3", ""),
		  "paid, paid" },
		{ BILL("01", 1, "0.3", AT("stripe", "deferred")), "deferred 0.30" },
		{ BILL("01", 1, "0.3", AT("stripe", "deferred")) "," BILL("02", 1, "10",
									  PAID("10.3")),
		  "paid, paid" },
		{ BILL("01", 1, "10", ",'provider':'stripe'"), "issued 10.00" },
		/* The credit is gone, as after a restore, but the owner has paid what was asked. */
		{ BILL("01", 1, "20", COLLECTED("12")), "issued 8.00", 33, 0 },
		/* A late invoice for January does not take the credit that February's has used. */
		{ BILL("01", 1, "10", PAID("18")) "," BILL("01", 2, "8", "") "," BILL("02", 1, "20",
										      ASKED("12")),
		  "paid, issued 8.00, issued 12.00", 33, 33 },
		{ BILL("01", 1, "10", PAID("18")) "," BILL("01", 2, "8", "") "," BILL(
			  "02", 1, "20", COLLECTED("12")),
		  "paid, issued 8.00, paid", 33, 33 },
		{ BILL("01", 1, "10", PAID("18")) "," BILL("01", 2, "8", "") "," BILL(
			  "02", 1, "5", ",'status':'paid','settled':true"),
		  "paid, issued 5.00, paid", 33, 33 },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct ledger l = ledger_of(cases[i].invoices, mem);
		const struct debt_review debt = ledger_debt(
			&l, TODAY, (struct minimums){ (const char *[]){ "ETH=0.001", "5" }, 2 });

		assert_string_equal(summary(&l, mem), cases[i].summary);
		assert_int_equal(debt.overdue_days, cases[i].overdue_days);
		assert_int_equal(debt.large_days, cases[i].large_days);
	}
}

static void the_provider_is_told_what_became_of_an_invoice(void **state UNUSED)
{
	static const struct {
		const char *invoice;
		enum provider_verb verb;
		const char *recorded;
	} cases[] = {
		{ BILL("03", 1, "10", ""), VERB_NONE, "" },
		{ BILL("01", 1, "10", ""), VERB_NONE, "past_due" },
		{ BILL("03", 1, "10", ",'provider':'http'"), VERB_SEND, "" },
		{ BILL("03", 1, "10", AT("stripe", "open") PAID("4")), VERB_ASK, "payment" },
		{ BILL("03", 1, "10", AT("stripe", "open") PAID("10")), VERB_SETTLE, "paid" },
		{ BILL("03", 1, "10", AT("stripe", "open") ",'status':'void'"), VERB_CANCEL, "" },
		{ BILL("03", 1, "10", AT("stripe", "open") ",'written_off':true"), VERB_WRITE_OFF,
		  "written_off" },
		{ BILL("03", 1, "10", AT("stripe", "paid") ",'status':'paid','settled':true"),
		  VERB_NONE, "reopened" },
		{ BILL("03", 1, "10", AT("evm", "void") ",'status':'paid','settled':true"),
		  VERB_ASK, "reopened" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct invoice *inv = ledger_of(cases[i].invoice, mem).at;

		invoice_step(inv, NOW, mem);
		invoice_step(inv, NOW, mem);
		assert_int_equal(invoice_verb(inv, NOW), cases[i].verb);
		assert_int_equal(inv->n_history, *cases[i].recorded != '\0');
		assert_string_equal(inv->n_history ? inv->history[0].state : "", cases[i].recorded);
	}
}

static void a_transfer_counts_once_and_for_the_right_invoice(void **state UNUSED)
{
	static const struct {
		const char *invoices;
		int cents;
		const char *summary;
	} cases[] = {
		{ BILL("01", 1, "10", ON_CHAIN) "," BILL("02", 1, "7", ON_CHAIN), 700,
		  "issued 10.00, paid" },
		{ BILL("01", 1, "10", ON_CHAIN) "," BILL("02", 1, "7", ON_CHAIN), 400,
		  "issued 6.00, issued 7.00" },
		{ BILL("01", 1, "10", ON_CHAIN) "," BILL("02", 1, "7", ON_CHAIN), 1800,
		  "paid +1.00, paid" },
		{ BILL("01", 1, "10", ON_CHAIN PAID("10")) "," BILL("02", 1, "10", ON_CHAIN), 1000,
		  "paid, issued 10.00" },
		{ BILL("01", 1, "10", ON_CHAIN PAID("10")) "," BILL("02", 1, "7", ON_CHAIN), 990,
		  "paid, issued 7.00" },
		{ BILL("01", 1, "10", ON_CHAIN PAID("10")) "," BILL("02", 1, "7", ON_CHAIN), 700,
		  "paid, paid" },
		{ BILL("01", 1, "10", ON_CHAIN ",'status':'void'"), 1000, "paid" },
	};
	CLEANUP(arena_free) struct arena *mem = arena_new();

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct transfer t = { 1,      5,   NOW - 5 * US_PER_DAY, "a", "b", "",
					    "0xab", "0", cases[i].cents,       2 };
		struct ledger l = ledger_of(cases[i].invoices, mem);
		struct transfer_match best = { FIT_NONE };

		transfer_match(&l, "", &t, &best);
		assert_non_null(best.invoice);
		for (int k = 0; k < 2; k++)
			transfer_record(&l.at[best.invoice - l.at], &t, best.fit, NOW, mem);
		assert_string_equal(summary(&l, mem), cases[i].summary);
	}
}

/* However an invoice is credited in parts, the parts add up to its net amount and its tax. */
static void credit_notes_never_exceed_their_invoice(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct ledger l =
			ledger_of(BILL("01", 1, "11.90", ",'net':'10','tax':'1.90'"), mem);
		const __int128 cent = amount_round_up(1, 2);
		__int128 net = 0, tax = 0, room;
		struct rand_seeded rand;
		struct invoice note;
		struct err err;

		rand_init_seeded(&rand, seed);
		while ((room = credit_note_room(&l, l.at)) > 0) {
			const struct credit_request request = {
				.amount = cent * (__int128)rand_below(&rand.base,
								      (uint64_t)(room / cent) + 1),
				.is_discount = rand_below(&rand.base, 2),
				.description = ""
			};

			assert_false(credit_note_make(
				&l, l.at, &(struct credit_request){ .amount = room + cent }, mem,
				&note, &err));
			assert_true(credit_note_make(&l, l.at, &request, mem, &note, &err));
			assert_true(note.net <= 0 && note.tax <= 0 &&
				    note.total == note.net + note.tax);
			net += note.net;
			tax += note.tax;
			ledger_insert(&l, &note, mem);
		}
		assert_true(net == -l.at->net && tax == -l.at->tax);
		assert_int_equal(l.at->standing.status, INVOICE_CREDITED);
	}
}

static void a_credit_that_was_booked_as_money_is_corrected_once(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct ledger l = ledger_of(
		BILL("01", 1, "100",
		     AT("stripe",
			"paid") ",'payments':[{'source':'stripe','amount':'100'}]") "," NOTE("01",
											     2,
											     "-40",
											     ""),
		mem);
	struct provider_report report = { .verb = VERB_WATCH,
					  .request = l.at->request,
					  .is_final = true };

	assert_true(amount_parse(SLICE_LIT("60"), 2, &report.received));
	for (int twice = 0; twice < 2; twice++)
		invoice_observe(l.at, &report, NOW, mem);
	assert_string_equal(summary(&l, mem), "paid, credited");
	assert_int_equal(l.at->n_payments, 2);
}

static void warnings_are_rare_and_no_loss_goes_untold(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 100; seed++) {
		struct warning_facts facts = { .today = TODAY };
		struct warned is = { 0 };
		struct rand_seeded rand;

		rand_init_seeded(&rand, seed);
		for (int i = 0; i < 200; i++) {
			const struct warned was = is;

			facts.today += rand_below(&rand.base, 4) == 0;
			facts.lost_pins = (int64_t)rand_below(&rand.base, 4);
			facts.quota_percent = 70 + (int64_t)rand_below(&rand.base, 30);
			is = warned_step(was, facts);
			assert_true(is.lost_pins == facts.lost_pins || is.lost_on == facts.today);
			if (is.lost_on != was.lost_on)
				assert_true(facts.lost_pins > was.lost_pins);
			if (is.quota_on != was.quota_on)
				assert_true(is.quota_on >= was.quota_on + 7 && !was.near_quota);
		}
		assert_true(is.lost_on > 0 && is.quota_on > 0);
	}
}

/* Whatever is entered, what is owed less the credit is what was billed less what was paid. */
static void no_money_appears_or_vanishes(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 200; seed++) {
		CLEANUP(arena_free) struct arena *mem = arena_new();
		struct ledger l = { 0 };
		struct rand_seeded rand;
		struct err err;

		rand_init_seeded(&rand, seed);
		for (int step = 0; step < 40; step++) {
			const char *amount =
				decimal_text((__int128)rand_below(&rand.base, 2000), 2, mem);
			struct invoice next = invoice_blank();
			__int128 sum = 0, charges;

			next.period = rand_below(&rand.base, 2) ? "2031-01" : "2031-02";
			next.tax_rate = "8.875";
			assert_true(amount_parse(slice_str(amount), 2, &charges));
			invoice_add_line(&next, (struct invoice_line){ .amount = charges }, mem);
			assert_true(ledger_complete(&l, &next, mem, &err));
			if (l.n > 0 && rand_below(&rand.base, 3))
				assert_true(invoice_enter(&l.at[rand_below(&rand.base, l.n)],
							  &(struct manual_entry){
								  (enum entry_kind)rand_below(
									  &rand.base, 4),
								  amount, "" },
							  NOW, mem, &err) ||
					    err.code == ERR_INVALID);
			else if (next.net != 0)
				ledger_insert(&l, &next, mem);
			ledger_settle(&l);
			for (struct invoice *inv = l.at; inv < l.at + l.n; inv++) {
				const struct standing *s = &inv->standing;

				invoice_step(inv, NOW, mem);
				if (inv->kind == KIND_CREDIT_NOTE && s->status == INVOICE_VOID)
					continue;
				sum += (s->status == INVOICE_VOID ? 0 : inv->total) +
				       (inv->kind == KIND_INVOICE ? -s->paid : s->paid) -
				       s->balance + s->spare;
			}
			assert_true(sum == 0);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(balances_follow_from_the_facts),
		cmocka_unit_test(the_provider_is_told_what_became_of_an_invoice),
		cmocka_unit_test(a_transfer_counts_once_and_for_the_right_invoice),
		cmocka_unit_test(credit_notes_never_exceed_their_invoice),
		cmocka_unit_test(a_credit_that_was_booked_as_money_is_corrected_once),
		cmocka_unit_test(warnings_are_rare_and_no_loss_goes_untold),
		cmocka_unit_test(no_money_appears_or_vanishes),
	};

	return cmocka_run_group_tests_name("billing/ledger", tests, NULL, NULL);
}
