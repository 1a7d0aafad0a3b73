#include "billing/codec.h"

#include "base/clock.h"
#include "billing/money_fields.h"
#include "model/excerpt.h"

#define NAME_AT(i, ...)                                     \
	static const char *const names[] = { __VA_ARGS__ }; \
	return (i) < ARRAY_LEN(names) ? names[i] : NULL

const char *provider_name(unsigned kind)
{
	NAME_AT(kind, "manual", "stripe", "evm", "http", "grpc");
}

const char *request_state_name(unsigned state)
{
	NAME_AT(state, "", "unknown", "open", "failed", "pending", "paid", "void", "deferred",
		"uncollectible");
}

static const char *kind_name(unsigned kind)
{
	NAME_AT(kind, "invoice", "credit_note");
}

static const char *status_name(unsigned status)
{
	return status < INVOICE_DRAFT ? invoice_status_name(status) : NULL;
}

#define RECORD struct party
static const struct field party_fields[] = {
	FIELD("name", field_text, name, NULL),
	FIELD("address", field_text, address, NULL),
	FIELD("tax_id", field_text, tax_id, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct invoice_line
static const struct field line_fields[] = {
	FIELD("from", field_date, from, NULL),
	FIELD("to", field_date, to, NULL),
	FIELD("description", field_text, description, NULL),
	FIELD("price", field_text, price, NULL),
	FIELD("arithmetic", field_text, arithmetic, NULL),
	FIELD("amount", field_amount, amount, NULL, .flags = FIELD_ALWAYS),
	{ NULL },
};
#undef RECORD

#define RECORD struct payment
static const struct field payment_fields[] = {
	FIELD("source", field_enum, source, NULL, .flags = FIELD_ALWAYS, .name_of = provider_name),
	FIELD("amount", field_amount, amount, NULL, .flags = FIELD_ALWAYS),
	FIELD("date", field_date, date, NULL),
	FIELD("recorded", field_time, at_us, NULL),
	FIELD("reference", field_text, reference, NULL),
	FIELD("undone", field_flag, undone, NULL),
	FIELD("duplicate_of", field_int, duplicate_of, NULL),
	FIELD("customer_balance", field_flag, is_balance, NULL),
	FIELD("tag", field_text, tag, NULL, .flags = FIELD_PRIVATE),
	{ NULL },
};
#undef RECORD

#define RECORD struct invoice_event
static const struct field event_fields[] = {
	FIELD("state", field_text, state, NULL),
	FIELD("at", field_time, at_us, NULL),
	FIELD("amount", field_amount, amount, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct evm_position
static const struct field scan_fields[] = {
	FIELD("end", field_int, end, NULL),
	FIELD("places", field_int, places, NULL, .max = 30),
	FIELD("watched", field_flag, watched, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct payment_request
static const struct field request_fields[] = {
	FIELD("id", field_text, id, NULL),
	FIELD("status", field_enum, state, NULL, .name_of = request_state_name),
	FIELD("url", field_text, url, NULL),
	FIELD("error", field_text, error, NULL, .flags = FIELD_OPERATOR),
	FIELD("permanent", field_flag, permanent, NULL, .flags = FIELD_OPERATOR),
	FIELD("attempt", field_int, attempt, NULL, .flags = FIELD_PRIVATE),
	FIELD("asked", field_amount, asked, NULL, .flags = FIELD_PRIVATE),
	FIELD("chain", field_int, chain, NULL),
	FIELD("from", field_text, from, NULL),
	FIELD("to", field_text, to, NULL),
	FIELD("token", field_text, token, NULL),
	FIELD("amount", field_text, units, NULL),
	FIELD("first_block", field_int, first_block, NULL),
	FIELD("transaction", field_text, transaction, NULL),
	FIELD("scan", field_object, scan, NULL, .flags = FIELD_PRIVATE, .fields = scan_fields),
	{ NULL },
};
#undef RECORD

#define RECORD struct invoice
/* Amounts cannot be read without it. */
static const struct field decimals_field[] = {
	FIELD("decimals", field_int, decimals, NULL, .max = DECIMALS_MAX),
	{ NULL },
};
const struct field invoice_fields[] = {
	FIELD("id", field_text, id,
	      "An id derived from the store id, the owner, the number and the total."),
	FIELD("number", field_text, number, "The month and a counter, such as `2026-03-001`."),
	FIELD("serial", field_int, serial,
	      "The service-wide serial number. Invoices of earlier releases have none."),
	FIELD("needs_serial", field_flag, needs_serial, "True until it has been given one.",
	      .flags = FIELD_PRIVATE),
	FIELD("owner", field_text, owner, "The owner that is billed."),
	FIELD("kind", field_enum, kind, "`invoice` or `credit_note`.", .flags = FIELD_ALWAYS,
	      .name_of = kind_name),
	FIELD("credits", field_text, credits,
	      "The number of the invoice that a credit note belongs to."),
	FIELD("replaces", field_text, replaces,
	      "The serials of the cancelled invoices whose place it takes, with commas."),
	FIELD("discount", field_flag, is_discount,
	      "True if the month is not billed a credit note's amount again."),
	FIELD("for_provider", field_flag, for_provider,
	      "True if a credit note is sent to its invoice's provider.", .flags = FIELD_PRIVATE),
	FIELD("provider_note", field_text, provider_note,
	      "The provider's id of a credit note that was made there."),
	FIELD("status", field_enum, status,
	      "`issued`, `paid`, `void`, `credited`, `deferred`, `written_off` or "
	      "`refunded`, as last recorded.",
	      .flags = FIELD_ALWAYS | FIELD_PRIVATE, .name_of = status_name),
	FIELD("period", field_text, period, "The month that is billed."),
	FIELD("date", field_date, date, "The date of issue."),
	FIELD("due", field_date, due, "The date by which it must be paid."),
	FIELD("seller", field_object, seller,
	      "The `name`, `address` and `tax_id` at the time of issue.", .fields = party_fields),
	FIELD("buyer", field_object, buyer, "The same for the owner.", .fields = party_fields),
	FIELD("currency", field_text, currency, "The currency code."),
	FIELD("net", field_amount, net,
	      "The sum of the lines, as a decimal string; the total if absent.",
	      .flags = FIELD_ALWAYS),
	FIELD("tax_rate", field_text, tax_rate, "The percentage of tax."),
	FIELD("tax", field_amount, tax, "Its amount.", .flags = FIELD_ALWAYS),
	FIELD("tax_note", field_text, tax_note, "A note on it."),
	FIELD("total", field_amount, total, "The net amount and the tax.", .flags = FIELD_ALWAYS),
	FIELD("byte_seconds", field_text, byte_seconds,
	      "The usage that is billed, as a decimal string."),
	FIELD("provider", field_enum, provider, "The payment provider.", .flags = FIELD_ALWAYS,
	      .name_of = provider_name),
	FIELD("payment_instructions", field_text, instructions,
	      "How to pay, for the provider `manual`."),
	FIELD("payment", field_object, request,
	      "The provider's `id`, `url`, `status` and last `error`, and what it needs for "
	      "later calls.",
	      .fields = request_fields),
	FIELD("refunded", field_amount, refunded, "What the provider has paid back."),
	FIELD("written_off", field_flag, written_off, "True after a write-off.",
	      .flags = FIELD_PRIVATE),
	FIELD("recovered", field_flag, recovered,
	      "True if it was rebuilt from Stripe after a restore."),
	FIELD("noted", field_int, noted, "The number of payments that the history covers.",
	      .flags = FIELD_PRIVATE),
	FIELD("announced", field_int, announced,
	      "The number of history entries that have been queued for webhooks.",
	      .flags = FIELD_PRIVATE),
	FIELD("decimals", field_int, decimals, "The number of decimals of its amounts.",
	      .flags = FIELD_ALWAYS, .max = DECIMALS_MAX),
	FIELD("lines", field_list, lines, "The items, each with a `description` and an `amount`.",
	      .flags = FIELD_ALWAYS,
	      FIELD_ITEMS(n_lines, struct invoice_line, field_object, .fields = line_fields)),
	FIELD("payments", field_list, payments,
	      "Each with `source`, `amount`, `date`, `recorded` and `reference`, and "
	      "perhaps `undone`, `duplicate_of`, `customer_balance`, or the `tag` that the "
	      "provider knows it by.",
	      .flags = FIELD_ALWAYS,
	      FIELD_ITEMS(n_payments, struct payment, field_object, .fields = payment_fields)),
	FIELD("history", field_list, history,
	      "Each `state` that the invoice reached, with an RFC 3339 time in `at`, "
	      "and the `amount` of a refund.",
	      .flags = FIELD_ALWAYS,
	      FIELD_ITEMS(n_history, struct invoice_event, field_object, .fields = event_fields)),
	{ "settled", "True if `payments` explain the status `paid`; otherwise that implies a "
		     "payment of the total." },
	{ NULL },
};
static const struct field standing_fields[] = {
	FIELD("paid", field_amount, standing.paid, NULL, .flags = FIELD_ALWAYS),
	FIELD("credited", field_amount, standing.credited, NULL),
	FIELD("paid_from_credit", field_amount, standing.from_credit, NULL),
	FIELD("balance", field_amount, standing.balance, NULL, .flags = FIELD_ALWAYS),
	FIELD("unused_credit", field_amount, standing.spare, NULL),
	{ NULL },
};
#undef RECORD

/* Release 430903fe sets the status and records no payment. */
static void add_implied_payment(struct invoice *inv, struct arena *mem)
{
	const bool by_provider = inv->request.state == REQUEST_PAID;
	const char *reference =
		*inv->request.transaction ? inv->request.transaction : inv->request.id;
	struct payment payment = { .source = by_provider ? inv->provider : PROVIDER_MANUAL,
				   .amount = inv->total < 0 ? -inv->total : inv->total,
				   .reference = by_provider ? reference : "" };

	if (!by_provider) /* a provider has collected the whole total */
		payment.amount -= invoice_paid(inv, false);
	for (size_t i = 0; i < inv->n_history; i++)
		if (strcmp(inv->history[i].state, "paid") == 0 && inv->history[i].at_us > 0)
			payment.at_us = inv->history[i].at_us;
	payment.date = payment.at_us / US_PER_DAY;
	if (payment.amount > 0 && payment.amount < power_of_ten(36))
		invoice_add_payment(inv, payment, mem);
	inv->noted = (int64_t)inv->n_payments;
}

static bool read_invoice(const json_t *body, struct arena *mem, struct invoice *inv,
			 struct err *err)
{
	struct field_context c = { mem };

	if (!fields_read(&c, decimals_field, body, inv, err))
		return false;
	c.decimals = inv->decimals;
	if (!fields_read(&c, invoice_fields, body, inv, err))
		return false;
	for (size_t i = 0; i < inv->n_payments; i++)
		if (inv->payments[i].duplicate_of < 0 || inv->payments[i].duplicate_of > (int64_t)i)
			return err_set(err, ERR_CORRUPT,
				       "a payment repeats one that does not precede it");
	return inv->announced >= 0 || err_set(err, ERR_CORRUPT, "a count is out of range");
}

bool invoice_decode(const json_t *body, struct arena *mem, struct invoice *out, struct err *err)
{
	struct invoice inv = invoice_blank();

	if (!read_invoice(body, mem, &inv, err))
		return err_wrap(err, "the stored invoice %s is damaged",
				excerpt(slice_str(inv.number)).text);
	if (!json_object_get(body, "net"))
		inv.net = inv.total;
	if (inv.status == INVOICE_PAID && !json_is_true(json_object_get(body, "settled")))
		add_implied_payment(&inv, mem);
	inv.standing.status = inv.status;
	*out = inv;
	return true;
}

void invoice_encode(const struct invoice *inv, json_t *body)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	fields_write(&(struct field_context){ .mem = mem, .decimals = inv->decimals },
		     invoice_fields, inv, body);
	json_object_set_new(body, "settled", json_boolean(inv->status == INVOICE_PAID));
}

json_t *invoice_view(const struct invoice *inv, int64_t today, bool for_operator)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct field_context c = { mem, inv->decimals,
					 FIELD_PRIVATE | (for_operator ? 0 : FIELD_OPERATOR) };
	json_t *view = json_object();

	fields_write(&c, invoice_fields, inv, view);
	fields_write(&c, standing_fields, inv, view);
	json_object_set_new(view, "status",
			    json_string(invoice_status_name(invoice_shown_status(inv, today))));
	for (size_t i = 0; i < inv->n_payments; i++)
		json_object_set_new(json_array_get(json_object_get(view, "payments"), i), "id",
				    json_integer((json_int_t)i + 1));
	return view;
}
