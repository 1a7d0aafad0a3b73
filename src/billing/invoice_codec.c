#include "billing/codec.h"

#include "auth/ethereum.h"
#include "base/clock.h"
#include "billing/field_table.h"
#include "model/excerpt.h"

#define EMAIL_MAX 254
#define TEXT_MAX  500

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

static const char *exemption_name(unsigned exemption)
{
	NAME_AT(exemption, "default", "no", "yes");
}

static const char *status_name(unsigned status)
{
	return status < INVOICE_DRAFT ? invoice_status_name(status) : NULL;
}

static const char *stage_name(unsigned stage)
{
	return stage <= DEBT_UNPINNING ? debt_stage_name(stage) : NULL;
}

/* ---- invoices ---- */

#define F(name, kind, member, ...) { name, FIELD_##kind, offsetof(STRUCT, member), __VA_ARGS__ }

#define STRUCT struct party
static const struct field party_fields[] = {
	F("name", TEXT, name),
	F("address", TEXT, address),
	F("tax_id", TEXT, tax_id),
	{ NULL },
};
#undef STRUCT

#define STRUCT struct invoice_line
static const struct field line_fields[] = {
	F("from", DATE, from),
	F("to", DATE, to),
	F("description", TEXT, description),
	F("price", TEXT, price),
	F("arithmetic", TEXT, arithmetic),
	F("amount", AMOUNT, amount, FIELD_ALWAYS),
	{ NULL },
};
#undef STRUCT

#define STRUCT struct payment
static const struct field payment_fields[] = {
	F("source", ENUM, source, FIELD_ALWAYS, provider_name),
	F("amount", AMOUNT, amount, FIELD_ALWAYS),
	F("date", DATE, date),
	F("recorded", TIME, at_us),
	F("reference", TEXT, reference),
	F("undone", FLAG, undone),
	F("duplicate_of", INT, duplicate_of),
	{ NULL },
};
#undef STRUCT

#define STRUCT struct invoice_event
static const struct field event_fields[] = {
	F("state", TEXT, state),
	F("at", TIME, at_us),
	{ NULL },
};
#undef STRUCT

#define STRUCT struct evm_position
static const struct field scan_fields[] = {
	F("next", INT, next),     F("nonce", INT, nonce),      F("end", INT, end),
	F("places", INT, places), F("watched", FLAG, watched), { NULL },
};
#undef STRUCT

#define STRUCT struct payment_request
static const struct field request_fields[] = {
	F("id", TEXT, id),
	F("status", ENUM, state, 0, request_state_name),
	F("url", TEXT, url),
	F("error", TEXT, error, FIELD_SELLER),
	F("permanent", FLAG, permanent, FIELD_SELLER),
	F("attempt", INT, attempt, FIELD_PRIVATE),
	F("asked", AMOUNT, asked, FIELD_PRIVATE),
	F("chain", INT, chain),
	F("from", TEXT, from),
	F("to", TEXT, to),
	F("token", TEXT, token),
	F("amount", TEXT, units),
	F("first_block", INT, first_block),
	F("transaction", TEXT, transaction),
	F("scan", OBJECT, scan, FIELD_PRIVATE, .fields = scan_fields),
	{ NULL },
};
#undef STRUCT

#define STRUCT struct invoice
static const struct field decimals_field[] = { F("decimals", INT, decimals, FIELD_ALWAYS),
					       { NULL } };
static const struct field invoice_fields[] = {
	F("id", TEXT, id),
	F("number", TEXT, number),
	F("serial", INT, serial),
	F("needs_serial", FLAG, needs_serial, FIELD_PRIVATE),
	F("owner", TEXT, owner),
	F("kind", ENUM, kind, FIELD_ALWAYS, kind_name),
	F("credits", TEXT, credits),
	F("status", ENUM, status, FIELD_ALWAYS | FIELD_PRIVATE, status_name),
	F("period", TEXT, period),
	F("date", DATE, date),
	F("due", DATE, due),
	F("seller", OBJECT, seller, .fields = party_fields),
	F("buyer", OBJECT, buyer, .fields = party_fields),
	F("currency", TEXT, currency),
	F("net", AMOUNT, net, FIELD_ALWAYS),
	F("tax_rate", TEXT, tax_rate),
	F("tax", AMOUNT, tax, FIELD_ALWAYS),
	F("tax_note", TEXT, tax_note),
	F("total", AMOUNT, total, FIELD_ALWAYS),
	F("byte_seconds", TEXT, byte_seconds),
	F("provider", ENUM, provider, FIELD_ALWAYS, provider_name),
	F("payment_instructions", TEXT, instructions),
	F("payment", OBJECT, request, .fields = request_fields),
	F("refunded", AMOUNT, refunded),
	F("written_off", FLAG, written_off, FIELD_PRIVATE),
	F("recovered", FLAG, recovered),
	F("noted", INT, noted, FIELD_PRIVATE),
	F("announced", INT, announced, FIELD_PRIVATE),
	{ NULL },
};
static const struct field standing_fields[] = {
	F("paid", AMOUNT, standing.paid, FIELD_ALWAYS),
	F("credited", AMOUNT, standing.credited),
	F("paid_from_credit", AMOUNT, standing.from_credit),
	F("balance", AMOUNT, standing.balance, FIELD_ALWAYS),
	F("unused_credit", AMOUNT, standing.spare),
	{ NULL },
};
#undef STRUCT

/* Each item starts as `blank`.  NULL after an error. */
static void *read_list(const struct field_context *c, const struct field *table, const json_t *list,
		       const void *blank, size_t size, size_t *n, struct err *err)
{
	char *items = arena_array(c->mem, size, json_array_size(list) + 1);

	*n = json_array_size(list);
	for (size_t i = 0; i < *n; i++)
		if (!fields_read(c, table, json_array_get(list, i),
				 memcpy(items + i * size, blank, size), err))
			return NULL;
	return items;
}

static void write_list(const struct field_context *c, const struct field *table, const void *items,
		       size_t size, size_t n, json_t *object, const char *name)
{
	json_t *list = json_array();

	for (size_t i = 0; i < n; i++) {
		json_t *item = json_incref(json_array_get(json_object_get(object, name), i));

		json_array_append_new(list, item = item ? item : json_object());
		fields_write(c, table, (const char *)items + i * size, item);
	}
	json_object_set_new(object, name, list);
}

/* Release 430903fe sets the status and records no payment. */
static void add_implied_payment(struct invoice *inv, struct arena *mem)
{
	const bool by_provider = inv->request.state == REQUEST_PAID;
	const char *reference =
		*inv->request.transaction ? inv->request.transaction : inv->request.id;
	struct payment payment = { by_provider ? inv->provider : PROVIDER_MANUAL,
				   inv->total < 0 ? -inv->total : inv->total,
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
	if (inv->decimals < 0 || inv->decimals > DECIMALS_MAX)
		return err_set(err, ERR_CORRUPT, "it has too many decimals");
	c.decimals = inv->decimals;
	if (!fields_read(&c, invoice_fields, body, inv, err))
		return false;
	inv->lines = read_list(
		&c, line_fields, json_object_get(body, "lines"),
		&(struct invoice_line){ .description = "", .price = "", .arithmetic = "" },
		sizeof(*inv->lines), &inv->n_lines, err);
	inv->payments = read_list(&c, payment_fields, json_object_get(body, "payments"),
				  &(struct payment){ .reference = "" }, sizeof(*inv->payments),
				  &inv->n_payments, err);
	inv->history = read_list(&c, event_fields, json_object_get(body, "history"),
				 &(struct invoice_event){ "" }, sizeof(*inv->history),
				 &inv->n_history, err);
	if (!inv->lines || !inv->payments || !inv->history)
		return false;
	for (size_t i = 0; i < inv->n_payments; i++)
		if (inv->payments[i].duplicate_of < 0 || inv->payments[i].duplicate_of > (int64_t)i)
			return err_set(err, ERR_CORRUPT,
				       "a payment repeats one that does not precede it");
	return (inv->announced >= 0 && inv->request.scan.places >= 0 &&
		inv->request.scan.places <= 30) ||
	       err_set(err, ERR_CORRUPT, "a count is out of range");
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

static void write_invoice(const struct field_context *c, const struct invoice *inv, json_t *body)
{
	fields_write(c, invoice_fields, inv, body);
	fields_write(c, decimals_field, inv, body);
	write_list(c, line_fields, inv->lines, sizeof(*inv->lines), inv->n_lines, body, "lines");
	write_list(c, payment_fields, inv->payments, sizeof(*inv->payments), inv->n_payments, body,
		   "payments");
	write_list(c, event_fields, inv->history, sizeof(*inv->history), inv->n_history, body,
		   "history");
}

void invoice_encode(const struct invoice *inv, json_t *body)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	write_invoice(&(struct field_context){ mem, inv->decimals }, inv, body);
	json_object_set_new(body, "settled", json_boolean(inv->status == INVOICE_PAID));
}

json_t *invoice_view(const struct invoice *inv, int64_t today, bool for_operator)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct field_context c = { mem, inv->decimals,
					 FIELD_PRIVATE | (for_operator ? 0 : FIELD_SELLER) };
	json_t *view = json_object();

	write_invoice(&c, inv, view);
	fields_write(&c, standing_fields, inv, view);
	json_object_set_new(view, "status",
			    json_string(invoice_status_name(invoice_shown_status(inv, today))));
	for (size_t i = 0; i < inv->n_payments; i++)
		json_object_set_new(json_array_get(json_object_get(view, "payments"), i), "id",
				    json_integer((json_int_t)i + 1));
	return view;
}

/* ---- accounts and the seller ---- */

#define STRUCT struct account
static const struct field detail_fields[] = {
	/* what an operator sets, with "exempt" */
	F("email", TEXT, email),
	F("payer", TEXT, payer),
	F("stripe_customer", TEXT, stripe_customer),
	F("name", TEXT, buyer.name),
	F("address", TEXT, buyer.address),
	F("tax_id", TEXT, buyer.tax_id),
	F("tax_rate", TEXT, tax_rate),
	F("tax_note", TEXT, tax_note),
	F("hold", FLAG, hold, FIELD_ALWAYS),
	F("start", DATE, start),
	F("end", DATE, end),
	{ NULL },
};
static const struct field debt_fields[] = {
	F("stage", ENUM, debt.stage, 0, stage_name),
	F("days", INT, debt.days),
	F("last_day", INT, debt.last_day),
	F("removal_date", DATE, debt.removal_day),
	F("final_days", INT, debt.final_days),
	F("payments", INT, debt.payments),
	F("changes", INT, debt_changes),
	F("announced", INT, debt_announced),
	F("removal_announced", DATE, removal_announced),
	{ NULL },
};
static const struct field state_fields[] = {
	F("exemption", ENUM, exempt, 0, exemption_name),
	F("opened", DATE, opened),
	F("closed", FLAG, closed),
	{ "debt", FIELD_OBJECT, .fields = debt_fields },
	{ NULL },
};
static const struct field account_view_fields[] = {
	F("opened", DATE, opened),
	F("closed", FLAG, closed),
	F("debt_stage", ENUM, debt.stage, FIELD_ALWAYS, stage_name),
	F("debt_days", INT, debt.days, FIELD_ALWAYS),
	F("removal_date", DATE, debt.removal_day),
	{ NULL },
};
#undef STRUCT

#define STRUCT struct seller
static const struct field seller_fields[] = {
	F("name", TEXT, party.name),
	F("address", TEXT, party.address),
	F("tax_id", TEXT, party.tax_id),
	F("payment_instructions", TEXT, instructions),
	{ NULL },
};
#undef STRUCT

bool account_decode(const json_t *body, struct arena *mem, struct account *out, struct err *err)
{
	const struct field_context c = { mem };

	*out = (struct account){ "", "", "", { "", "", "" }, "", "" };
	return (fields_read(&c, detail_fields, body, out, err) &&
		fields_read(&c, state_fields, body, out, err)) ||
	       err_wrap(err, "the stored billing account is damaged");
}

void account_encode(const struct account *account, json_t *body)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();

	fields_write(&(struct field_context){ mem }, detail_fields, account, body);
	fields_write(&(struct field_context){ mem }, state_fields, account, body);
}

json_t *account_view(const struct account *account)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	json_t *view = json_object();

	fields_write(&(struct field_context){ mem }, detail_fields, account, view);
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

	if (f->kind == FIELD_FLAG) {
		*(bool *)member = json_is_true(value);
		return json_is_boolean(value) ||
		       err_set(err, ERR_INVALID, "%s must be true or false", f->name);
	}
	if (!json_is_string(value) || !is_plain_text(text))
		return err_set(err, ERR_INVALID,
			       "%s must be a text of at most %d bytes without control characters "
			       "other than line feeds",
			       f->name, TEXT_MAX);
	if (f->kind == FIELD_TEXT) {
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
		if (!f->name)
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
	if (!patch(detail_fields, rest, mem, &a, err))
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
	*out = (struct seller){ { "", "", "" }, "" };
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
