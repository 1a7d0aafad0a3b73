#include "billing/codec.h"

#include "billing/money_fields.h"

static const char *exemption_name(unsigned exemption)
{
	static const char *const names[] = { "default", "no", "yes" };

	return exemption < ARRAY_LEN(names) ? names[exemption] : NULL;
}

static const char *stage_name(unsigned stage)
{
	return stage <= DEBT_UNPINNING ? debt_stage_name(stage) : NULL;
}

#define RECORD struct account
static const struct field debt_fields[] = {
	FIELD("stage", field_enum, debt.stage, NULL, .name_of = stage_name),
	FIELD("days", field_int, debt.days, NULL),
	FIELD("last_day", field_int, debt.last_day, NULL),
	FIELD("removal_date", field_date, debt.removal_day, NULL),
	FIELD("final_days", field_int, debt.final_days, NULL),
	FIELD("payments", field_int, debt.payments, NULL),
	FIELD("large_payments", field_int, debt.large_payments, NULL),
	FIELD("notice_waits", field_flag, debt.notice_waits, NULL),
	FIELD("notice_queued", field_date, notice_queued_on, NULL),
	FIELD("changes", field_int, debt_changes, NULL),
	FIELD("announced", field_int, debt_announced, NULL),
	FIELD("removal_announced", field_date, removal_announced, NULL),
	{ NULL },
};
static const struct field confirmation_fields[] = {
	FIELD("email", field_text, confirmation.email, NULL),
	FIELD("code", field_text, confirmation.code, NULL),
	FIELD("day", field_date, confirmation.day, NULL),
	FIELD("count", field_int, confirmation.count, NULL),
	{ NULL },
};
static const struct field unsent_fields[] = {
	FIELD("email", field_flag, unsent.email, NULL),
	FIELD("name", field_flag, unsent.name, NULL),
	FIELD("address", field_flag, unsent.address, NULL),
	{ NULL },
};
static const struct field warned_fields[] = {
	FIELD("lost_pins", field_int, warned.lost_pins, NULL),
	FIELD("lost_on", field_date, warned.lost_on, NULL),
	FIELD("near_quota", field_flag, warned.near_quota, NULL),
	FIELD("quota_on", field_date, warned.quota_on, NULL),
	FIELD("traffic_percent", field_int, warned.traffic_percent, NULL),
	FIELD("traffic_on", field_date, warned.traffic_on, NULL),
	{ NULL },
};
const struct field account_fields[] = {
	FIELD("email", field_text, email, "The address for invoices.", .flags = FIELD_INPUT),
	FIELD("payer", field_text, payer, "The EVM address from which the owner pays.",
	      .flags = FIELD_INPUT),
	FIELD("stripe_customer", field_text, stripe_customer, "The id of the customer at Stripe.",
	      .flags = FIELD_INPUT),
	FIELD("name", field_text, buyer.name, "The legal name.", .flags = FIELD_INPUT),
	FIELD("address", field_text, buyer.address, "The postal address.", .flags = FIELD_INPUT),
	FIELD("tax_id", field_text, buyer.tax_id, "The tax id.", .flags = FIELD_INPUT),
	FIELD("tax_rate", field_text, tax_rate, "The percentage of tax.", .flags = FIELD_INPUT),
	FIELD("tax_note", field_text, tax_note, "A note on it.", .flags = FIELD_INPUT),
	FIELD("hold", field_flag, hold, "True while debt collection is suspended.",
	      .flags = FIELD_INPUT | FIELD_ALWAYS),
	FIELD("auto_charge", field_flag, auto_charge,
	      "True if Stripe charges the customer automatically.", .flags = FIELD_INPUT),
	FIELD("start", field_date, start, "The first date that is charged.", .flags = FIELD_INPUT),
	FIELD("end", field_date, end, "The last.", .flags = FIELD_INPUT),
	FIELD("exemption", field_enum, exempt, "`yes` or `no`, if the operator has decided.",
	      .flags = FIELD_PRIVATE, .name_of = exemption_name),
	FIELD("opened", field_date, opened, "The date since which the owner is known to exist."),
	FIELD("closed", field_flag, closed, "True after `pinfold owner rm`."),
	{ .name = "confirmation",
	  .description = "An `email` that waits for its `code`, and the `count` of such requests "
			 "on a `day`.",
	  .type = &field_object,
	  .flags = FIELD_PRIVATE,
	  .fields = confirmation_fields },
	{ .name = "unsent",
	  .description =
		  "Whether the `email`, `name` and `address` have changed since Stripe got them.",
	  .type = &field_object,
	  .flags = FIELD_PRIVATE,
	  .fields = unsent_fields },
	{ .name = "warned",
	  .description = "The `lost_pins`, `near_quota` and `traffic_percent` of the last warnings "
			 "by e-mail, and "
			 "their dates "
			 "`lost_on`, `quota_on` and `traffic_on`.",
	  .type = &field_object,
	  .flags = FIELD_PRIVATE,
	  .fields = warned_fields },
	{ .name = "debt",
	  .description =
		  "The `stage`, the counted overdue `days`, the `last_day` counted, the number of "
		  "stage `changes`, and how many were `announced`. A final notice adds "
		  "`removal_date`, `removal_announced`, the counted `final_days` and the number of "
		  "`payments` and `large_payments` until then, and `notice_waits` and "
		  "`notice_queued` until it is accepted.",
	  .type = &field_object,
	  .flags = FIELD_PRIVATE,
	  .fields = debt_fields },
	{ NULL },
};
static const struct field account_view_fields[] = {
	FIELD("debt_stage", field_enum, debt.stage, NULL, .flags = FIELD_ALWAYS,
	      .name_of = stage_name),
	FIELD("unconfirmed_email", field_text, confirmation.email, NULL),
	FIELD("notice_waits", field_flag, debt.notice_waits, NULL),
	FIELD("debt_days", field_int, debt.days, NULL, .flags = FIELD_ALWAYS),
	FIELD("removal_date", field_date, debt.removal_day, NULL),
	{ NULL },
};
#undef RECORD

#define RECORD struct seller
const struct field seller_fields[] = {
	FIELD("name", field_text, party.name, "The legal name.", .flags = FIELD_INPUT),
	FIELD("address", field_text, party.address, "The postal address.", .flags = FIELD_INPUT),
	FIELD("tax_id", field_text, party.tax_id, "The tax id.", .flags = FIELD_INPUT),
	FIELD("tax_rate", field_text, tax_rate,
	      "The percentage of tax for accounts that have none.", .flags = FIELD_INPUT),
	FIELD("payment_instructions", field_text, instructions,
	      "How to pay an invoice of the provider `manual`.", .flags = FIELD_INPUT),
	{ NULL },
};
#undef RECORD

bool account_decode(const json_t *body, struct arena *mem, struct account *out, struct err *err)
{
	*out = (struct account){ 0 };
	return fields_read(&(struct field_context){ .mem = mem }, account_fields, body, out, err) ||
	       err_wrap(err, "the stored billing account is damaged");
}

void account_encode(const struct account *account, json_t *body)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	fields_write(&(struct field_context){ .mem = mem }, account_fields, account, body);
}

json_t *account_view(const struct account *account)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *view = json_object();

	fields_write(&(struct field_context){ .mem = mem, .hide = FIELD_PRIVATE }, account_fields,
		     account, view);
	fields_write(&(struct field_context){ mem }, account_view_fields, account, view);
	return view;
}

bool seller_decode(const json_t *body, struct arena *mem, struct seller *out, struct err *err)
{
	*out = (struct seller){ 0 };
	return fields_read(&(struct field_context){ mem }, seller_fields, body, out, err) ||
	       err_wrap(err, "the stored details of the seller are damaged");
}

void seller_encode(const struct seller *seller, json_t *body)
{
	fields_write(&(struct field_context){ NULL }, seller_fields, seller, body);
}
