/* Compares every kind of letter with letters_test.txt.  Without an argument, it prints the new text of that file. */
#include "billing/letters.h"

#include <assert.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/buf.h"
#include "billing/credit_note.h"

#define FEBRUARY_1 22311 /* 2031 */

static const char *expected_path;

struct book {
	struct arena *mem;
	struct letter_facts facts;
	struct buf text;
};

static __int128 amount(const char *text)
{
	__int128 value;

	assert_true(amount_parse(slice_str(text), 2, &value));
	return value;
}

static struct invoice *add(struct book *b, const char *total, enum provider_kind provider)
{
	struct ledger *ledger = &b->facts.ledger;
	struct invoice inv = invoice_blank();

	inv.owner = "acme";
	inv.period = "2031-01";
	inv.currency = provider == PROVIDER_EVM ? "USDC" : "EUR";
	inv.number = b->facts.number = ledger_next_number(ledger, inv.period, b->mem);
	inv.serial = 1041 + (int64_t)ledger->n;
	inv.date = FEBRUARY_1;
	inv.due = FEBRUARY_1 + 14;
	inv.net = inv.total = amount(total);
	inv.provider = provider;
	inv.replaces = ledger_to_replace(ledger, inv.period, b->mem);
	if (inv.total < 0) {
		assert(ledger->at);
		inv.kind = KIND_CREDIT_NOTE;
		inv.credits = ledger->at[0].number;
	}
	if (provider != PROVIDER_MANUAL) {
		inv.request.id = "in_1";
		inv.request.state = REQUEST_OPEN;
		inv.request.url = "https://pay.example.org/in_1";
	}
	return ledger_insert(ledger, &inv, b->mem);
}

static struct invoice *begin(struct book *b, enum provider_kind provider)
{
	b->facts = (struct letter_facts){
		.owner = "acme",
		.account.buyer.name = "Acme AG",
		.seller = { .party = { .name = "Example Storage GmbH",
				       .address = "Musterweg 1, 10115 Berlin" },
			    .instructions = "Transfer to IBAN DE00 0000 0000 0000 0000 00." },
		.policy = { .restrict_days = 7, .unpin = UNPIN_ON },
		.today = FEBRUARY_1,
		.day = FEBRUARY_1,
		.code = "",
		.pins = 12,
	};
	return add(b, "119.00", provider);
}

static void write_letter(struct book *b, const char *type, const char *situation)
{
	struct letter letter;

	ledger_settle(&b->facts.ledger);
	b->facts.type = type;
	letter = letter_of(&b->facts, b->mem);
	buf_printf(&b->text, "======== %s: %s\n", type, situation);
	if (letter.subject)
		buf_printf(&b->text, "Subject: %s%s\n\n%s", letter.subject,
			   letter.attachment ? " [attachment]" : "", letter.text);
	else
		buf_add_str(&b->text, "[no letter]\n");
}

static void pay(struct book *b, size_t i, const char *sum)
{
	invoice_add_payment(&b->facts.ledger.at[i], (struct payment){ .amount = amount(sum) },
			    b->mem);
}

static void write_invoices(struct book *b)
{
	struct invoice *inv = begin(b, PROVIDER_MANUAL);

	write_letter(b, "invoice.issued", "bank transfer");
	pay(b, 0, "19.00");
	inv->status = INVOICE_VOID;
	write_letter(b, "invoice.void", "partly paid");
	add(b, "100.00", PROVIDER_MANUAL);
	write_letter(b, "invoice.issued", "a replacement");
	pay(b, 1, "100.00");
	add(b, "5.00", PROVIDER_MANUAL);
	write_letter(b, "invoice.issued", "paid from credit");

	inv = begin(b, PROVIDER_STRIPE);
	b->facts.account.auto_charge = true;
	write_letter(b, "invoice.issued", "before its provider has it");
	write_letter(b, "invoice.sent", "automatic charge");
	write_letter(b, "invoice.failed", "declined card");
	inv->total = amount("0.30");
	inv->request.state = REQUEST_DEFERRED;
	write_letter(b, "invoice.sent", "below the minimum charge");

	inv = begin(b, PROVIDER_EVM);
	inv->request.chain = 8453;
	inv->request.from = "0x1111111111111111111111111111111111111111";
	inv->request.to = "0x9999999999999999999999999999999999999999";
	inv->request.token = "0x7777777777777777777777777777777777777777";
	write_letter(b, "invoice.sent", "token");

	begin(b, PROVIDER_MANUAL);
	inv = add(b, "-19.00", PROVIDER_MANUAL);
	write_letter(b, "invoice.issued", "credit note on an open invoice");
	inv->status = INVOICE_VOID;
	write_letter(b, "invoice.void", "credit note");
	inv->status = INVOICE_ISSUED;
	pay(b, 0, "119.00");
	write_letter(b, "invoice.issued", "credit note on a paid invoice");
	inv = &b->facts.ledger.at[0];
	inv->refunded = amount("19.00");
	write_letter(b, "invoice.issued", "credit note for a refund");
	b->facts.number = inv->number;
	for (int sign = 1; sign >= -1; sign -= 2) {
		invoice_record(inv, "refund", 0, b->mem);
		inv->history[inv->n_history - 1].amount = sign * amount("19.00");
		inv->refunded = sign > 0 ? amount("19.00") : 0;
		write_letter(b, "invoice.refund", sign > 0 ? "it has succeeded" : "it has failed");
	}
}

static void write_debt(struct book *b)
{
	struct invoice *inv = begin(b, PROVIDER_MANUAL);
	struct letter_facts *f = &b->facts;

	f->today += 15;
	f->account.debt = (struct debt){ .stage = DEBT_NOTICE, .last_day = f->today };
	write_letter(b, "debt.notice", "the day after the due date");
	write_letter(b, "debt.restricted", "removal is on");
	f->removal_day = f->today + 52;
	write_letter(b, "debt.final_notice", "in time");
	write_letter(b, "debt.unpinning", "unpaid");
	write_letter(b, "debt.dry_run", "only for operators");
	f->account.debt.stage = DEBT_NONE;
	write_letter(b, "debt.none", "on hold");
	inv->written_off = true;
	write_letter(b, "debt.none", "written off");
	pay(b, 0, "119.00");
	write_letter(b, "debt.none", "paid");
	write_letter(b, "debt.notice", "paid meanwhile");
}

static void write_all(struct book *b)
{
	write_invoices(b);
	write_debt(b);
	b->facts.percent = 92;
	b->facts.cap = INT64_C(1) << 40;
	write_letter(b, "account.pins_lost", "twelve");
	write_letter(b, "account.quota", "near");
	write_letter(b, "account.traffic", "near");
	b->facts.percent = 100;
	write_letter(b, "account.traffic_cap", "reached");
	b->facts.code = b->facts.account.confirmation.code = "0123456789abcdef0123";
	write_letter(b, "account.confirm_email", "a new address");
	write_letter(b, "webhook.test", "for the operator");
	buf_add_byte(&b->text, 0);
}

static void each_letter_is_as_checked_in(void **state UNUSED)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	FILE *file = fopen(expected_path, "r");
	struct book b = { .mem = mem };
	char *expected;

	assert_non_null(file);
	write_all(&b);
	expected = arena_alloc(mem, b.text.len + 1);
	expected[fread(expected, 1, b.text.len, file)] = '\0';
	assert_int_equal(fclose(file), 0);
	assert_string_equal((const char *)b.text.ptr, expected);
	buf_free(&b.text);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(each_letter_is_as_checked_in) };
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct book b = { .mem = mem };

	if (argc > 1) {
		expected_path = argv[1];
		return cmocka_run_group_tests(tests, NULL, NULL);
	}
	write_all(&b);
	printf("%s", b.text.ptr);
	buf_free(&b.text);
	return 0;
}
