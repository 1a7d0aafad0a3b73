#include "billing/codec.h"

#include "auth/ethereum.h"
#include "billing/money_fields.h"
#include "model/excerpt.h"

#define EMAIL_MAX 254
#define TEXT_MAX  500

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
	FIELD("changes", field_int, debt_changes, NULL),
	FIELD("announced", field_int, debt_announced, NULL),
	FIELD("removal_announced", field_date, removal_announced, NULL),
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
	FIELD("start", field_date, start, "The first date that is charged.", .flags = FIELD_INPUT),
	FIELD("end", field_date, end, "The last.", .flags = FIELD_INPUT),
	FIELD("exemption", field_enum, exempt, "`yes` or `no`, if the operator has decided.",
	      .flags = FIELD_PRIVATE, .name_of = exemption_name),
	FIELD("opened", field_date, opened, "The date since which the owner is known to exist."),
	FIELD("closed", field_flag, closed, "True after `pinfold owner rm`."),
	{ .name = "debt",
	  .description =
		  "The `stage`, the counted overdue `days`, the `last_day` counted, the number of "
		  "stage `changes`, and how many were `announced`. A final notice adds "
		  "`removal_date`, `removal_announced`, the counted `final_days` and the number of "
		  "`payments` until then.",
	  .type = &field_object,
	  .flags = FIELD_PRIVATE,
	  .fields = debt_fields },
	{ NULL },
};
static const struct field account_view_fields[] = {
	FIELD("debt_stage", field_enum, debt.stage, NULL, .flags = FIELD_ALWAYS,
	      .name_of = stage_name),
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

static bool is_plain_text(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if ((text.ptr[i] < ' ' && text.ptr[i] != '\n') || text.ptr[i] == 0x7f)
			return false;
	return text.len <= TEXT_MAX;
}

static bool patch_field(const struct field *f, const json_t *value, struct arena *mem, void *out,
			struct err *err)
{
	const struct slice text = json_slice(value);
	void *member = (char *)out + f->offset;

	if (f->type == &field_flag) {
		*(bool *)member = json_is_true(value);
		return json_is_boolean(value) ||
		       err_set(err, ERR_INVALID, "%s must be true or false", f->name);
	}
	if (!json_is_string(value) || !is_plain_text(text))
		return err_set(err, ERR_INVALID,
			       "%s must be a text of at most %d bytes without control characters "
			       "other than line feeds",
			       f->name, TEXT_MAX);
	if (f->type == &field_text) {
		*(const char **)member = (const char *)arena_copy(mem, text).ptr;
		return true;
	}
	*(int64_t *)member = 0;
	return text.len == 0 || day_parse(text, f->name, member, err);
}

static bool patch(const struct field *table, const json_t *changes, struct arena *mem, void *out,
		  struct err *err)
{
	json_t *object = (json_t *)changes;

	if (!json_is_object(changes))
		return err_set(err, ERR_INVALID, "the changes must be a JSON object");
	for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
		const struct field *f = table;

		while (f->name && strcmp(f->name, json_object_iter_key(it)) != 0)
			f++;
		if (!(f->flags & FIELD_INPUT))
			return err_set(err, ERR_INVALID, "unknown field \"%s\"",
				       excerpt(slice_str(json_object_iter_key(it))).text);
		if (!patch_field(f, json_object_iter_value(it), mem, out, err))
			return false;
	}
	return true;
}

static bool is_email(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.ptr[i] <= ' ')
			return false;
	return text.len <= EMAIL_MAX && slice_count(text, '@') == 1 &&
	       !slice_starts_with(text, "@") && !slice_ends_with(text, "@");
}

bool account_patch(struct account *account, const json_t *changes, struct arena *mem,
		   struct err *err)
{
	const json_t *exempt = json_object_get(changes, "exempt");
	json_auto_t *rest = json_deep_copy(changes);
	struct account a = *account;
	struct eth_address address;
	__int128 rate;

	if (exempt && !json_is_boolean(exempt))
		return err_set(err, ERR_INVALID, "exempt must be true or false");
	if (exempt)
		a.exempt = json_is_true(exempt) ? EXEMPT_YES : EXEMPT_NO;
	json_object_del(rest, "exempt");
	if (!patch(account_fields, rest, mem, &a, err))
		return false;
	if (*a.email && !is_email(slice_str(a.email)))
		return err_set(err, ERR_INVALID,
			       "email must be an address such as billing@example.org");
	if (*a.payer && !eth_address_parse(slice_str(a.payer), &address))
		return err_set(err, ERR_INVALID, "payer must be an address: 0x and 40 hex digits");
	if (json_object_get(rest, "stripe_customer") && strpbrk(a.stripe_customer, " \n/"))
		return err_set(err, ERR_INVALID, "stripe_customer must be an id such as cus_123");
	if (!tax_rate_parse(a.tax_rate, &rate))
		return err_set(err, ERR_INVALID,
			       "tax_rate must be a percentage from 0 to 100, such as 19 or 8.875");
	if (a.end && a.end < a.start)
		return err_set(err, ERR_INVALID, "the account's end must not precede its start");
	a.closed &= a.end != 0;
	*account = a;
	return true;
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

bool seller_patch(struct seller *seller, const json_t *changes, struct arena *mem, struct err *err)
{
	return patch(seller_fields, changes, mem, seller, err);
}
