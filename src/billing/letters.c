#include "billing/letters.h"

#include <inttypes.h>

#include "billing/invoice_page.h"

#define QUOTA_CLEAR_PERCENT 80
#define QUOTA_WARNING_DAYS  7

#define HOW_TO_PAY "\n\n`pinfold invoice ls --status unpaid` and the console show what is owed.\n"

static struct letter debt_letter(const struct letter_facts *f, const char *stage, struct arena *mem)
{
	if (!strcmp(stage, "notice"))
		return (struct letter){
			.subject = "Payment reminder",
			.text = "An invoice is past its due date. Please pay it, or "
				"new pins may be refused." HOW_TO_PAY
		};
	if (!strcmp(stage, "restricted"))
		return (struct letter){
			.subject = "New pins are refused until you pay",
			.text = "An invoice is overdue, so new pins are refused until it is paid. "
				"Your existing pins are still stored." HOW_TO_PAY
		};
	if (!strcmp(stage, "final_notice") && f->removal_day)
		return (struct letter){
			.subject = "Final notice: your pins will be removed",
			.text = arena_printf(
				mem,
				"An invoice is still overdue. Unless it is paid, all your "
				"pins (%" PRId64 ") will be removed on or after %s, and "
				"their content may be lost for good." HOW_TO_PAY,
				f->pins, day_text(f->removal_day, mem))
		};
	if (!strcmp(stage, "unpinning"))
		return (struct letter){
			.subject = "Your pins are being removed",
			.text = "The overdue invoice was not paid, so your pins are being removed. "
				"Once it is paid, `pinfold account removed-pins` lists them, so "
				"that "
				"you can pin them again while their content can be found.\n"
		};
	if (!strcmp(stage, "none"))
		return (struct letter){
			.subject = "Your account is in good standing",
			.text = "Debt collection has ended, and it restricts nothing "
				"any more.\n"
		};
	return (struct letter){ 0 };
}

static struct letter body_of(const struct letter_facts *f, struct arena *mem)
{
	if (slice_starts_with(slice_str(f->type), "debt."))
		return debt_letter(f, f->type + strlen("debt."), mem);
	if (!strcmp(f->type, "account.pins_lost"))
		return (struct letter){
			.subject = "Pinned content was lost",
			.text = arena_printf(
				mem,
				"No whole copy is left of %" PRId64 " of your pins. They "
				"are not charged, and they recover if their content is "
				"found or uploaded again.\n\n"
				"`pinfold pin ls --lost` and the console list them.\n",
				f->pins)
		};
	if (!strcmp(f->type, "account.quota"))
		return (struct letter){
			.subject = "You are near your quota",
			.text = arena_printf(
				mem,
				"You use %" PRId64 " %% of your quota. At 100 %%, new pins "
				"are refused. Remove pins, or ask for a larger quota.\n",
				f->percent)
		};
	if (!strcmp(f->type, "account.confirm_email"))
		return (struct letter){
			.subject = "Confirm your e-mail address",
			.text = arena_printf(
				mem,
				"This address was entered for invoices and notices. To "
				"confirm it, run:\n\n"
				"    pinfold account set --email-code %s\n\n"
				"If you did not enter it, ignore this message. You will get "
				"no invoices or notices.\n",
				f->code)
		};
	return (struct letter){ 0 };
}

struct letter letter_of_event(const struct letter_facts *facts, struct arena *mem)
{
	struct letter letter = body_of(facts, mem);

	if (!strcmp(facts->type, "webhook.test"))
		return (struct letter){ .subject = "Test message",
					.text = "Pinfold can send e-mail through this server.\n" };
	if (letter.subject)
		letter.text = arena_printf(mem, "Account: %s\n\n%s", facts->owner, letter.text);
	return letter;
}

struct letter letter_of_invoice(const struct invoice *inv, struct arena *mem)
{
	const bool note = inv->kind == KIND_CREDIT_NOTE;
	const struct page_rows rows = invoice_payment_rows(inv, mem);
	struct letter letter = {
		.subject = arena_printf(mem, "%s %s for %s", note ? "Credit note" : "Invoice",
					invoice_reference(inv, mem), inv->period),
		.text = arena_printf(
			mem, "Account: %s\n\nYour %s for %s is attached. Its total is %s %s.\n",
			inv->owner, note ? "credit note" : "invoice", inv->period,
			amount_text(inv->total, inv->decimals, mem), inv->currency),
	};

	if (note)
		letter.text =
			arena_printf(mem, "%sIt corrects invoice %s.\n", letter.text, inv->credits);
	if (inv->standing.balance > 0)
		letter.text = arena_printf(mem, "%s\n%s %s is due on %s.\n\n", letter.text,
					   amount_text(inv->standing.balance, inv->decimals, mem),
					   inv->currency, day_text(inv->due, mem));
	else if (!note)
		letter.text = arena_printf(mem, "%sNothing is left to pay.\n", letter.text);
	for (size_t i = 0; i < rows.n; i++)
		letter.text = arena_printf(mem, "%s%s: %s\n", letter.text, rows.at[i].label,
					   rows.at[i].value);
	return letter;
}

struct warned warned_step(struct warned was, struct warning_facts facts)
{
	const bool quota_is_recent =
		facts.today >= was.quota_on && facts.today < was.quota_on + QUOTA_WARNING_DAYS;
	struct warned is = was;

	if (facts.lost_pins > was.lost_pins && facts.today != was.lost_on)
		is.lost_on = facts.today;
	if (facts.lost_pins < was.lost_pins || is.lost_on != was.lost_on)
		is.lost_pins = facts.lost_pins;
	if (facts.quota_percent < QUOTA_CLEAR_PERCENT)
		is.near_quota = false;
	if (facts.quota_percent >= QUOTA_WARNING_PERCENT && !was.near_quota && !quota_is_recent) {
		is.near_quota = true;
		is.quota_on = facts.today;
	}
	return is;
}

bool warned_equal(struct warned a, struct warned b)
{
	const bool same_losses = a.lost_pins == b.lost_pins && a.lost_on == b.lost_on;

	return same_losses && a.near_quota == b.near_quota && a.quota_on == b.quota_on;
}
