/* The changes to accounts and to the seller that users ask for; see codec.h. */
#include "auth/ethereum.h"
#include "billing/codec.h"
#include "billing/email_address.h"
#include "model/excerpt.h"

#define TEXT_MAX 500
/* What an owner enters must not make a provider refuse its invoices. */
#define OWN_NAME_MAX    150
#define OWN_TAX_ID_MAX  40
#define OWN_ADDRESS_MAX 200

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

static bool check_tax_rate(const char *text, struct err *err)
{
	__int128 rate;

	return tax_rate_parse(text, &rate) ||
	       err_set(err, ERR_INVALID,
		       "tax_rate must be a percentage from 0 to 100, such as 19 or 8.875");
}

/* Operators edit customers at Stripe too, so only what changes here is sent.  Stripe cannot do without an e-mail
 * address. */
static struct customer_changes unsent_after(const struct account *was, const struct account *is)
{
	if (!*is->stripe_customer || strcmp(is->stripe_customer, was->stripe_customer) != 0)
		return (struct customer_changes){ 0 };
	return (struct customer_changes){
		.email = *is->email && (was->unsent.email || strcmp(is->email, was->email) != 0),
		.name = was->unsent.name || strcmp(is->buyer.name, was->buyer.name) != 0,
		.address =
			was->unsent.address || strcmp(is->buyer.address, was->buyer.address) != 0,
	};
}

bool account_patch(struct account *account, const json_t *changes, struct arena *mem,
		   struct err *err)
{
	const json_t *exempt = json_object_get(changes, "exempt");
	json_auto_t *rest = json_deep_copy(changes);
	struct account a = *account;
	struct eth_address address;

	if (exempt && !json_is_boolean(exempt))
		return err_set(err, ERR_INVALID, "exempt must be true or false");
	if (exempt)
		a.exempt = json_is_true(exempt) ? EXEMPT_YES : EXEMPT_NO;
	json_object_del(rest, "exempt");
	if (!patch(account_fields, rest, mem, &a, err))
		return false;
	if (json_object_get(rest, "email") && *a.email &&
	    !email_address_parse(a.email, mem, &a.email, err))
		return false;
	if (*a.payer && !eth_address_parse(slice_str(a.payer), &address))
		return err_set(err, ERR_INVALID, "payer must be an address: 0x and 40 hex digits");
	if (json_object_get(rest, "stripe_customer") && strpbrk(a.stripe_customer, " \n/"))
		return err_set(err, ERR_INVALID, "stripe_customer must be an id such as cus_123");
	if (!check_tax_rate(a.tax_rate, err))
		return false;
	if (a.end && a.end < a.start)
		return err_set(err, ERR_INVALID, "the account's end must not precede its start");
	if (json_object_get(rest, "email"))
		a.confirmation.email = a.confirmation.code = "";
	a.closed &= a.end != 0;
	a.unsent = unsent_after(account, &a);
	*account = a;
	return true;
}

static bool check_contact(const json_t *changes, struct err *err)
{
	static const char *const own[] = { "name", "address", "tax_id", "email", "email_code" };
	const struct slice tax_id = json_slice(json_object_get(changes, "tax_id"));
	const struct slice name = json_slice(json_object_get(changes, "name"));
	size_t known = 0;

	for (size_t i = 0; i < ARRAY_LEN(own); i++)
		known += json_is_string(json_object_get(changes, own[i]));
	if (!json_is_object(changes) || known != json_object_size(changes))
		return err_set(err, ERR_INVALID,
			       "only name, address, tax_id, email and email_code can be set here, "
			       "as texts");
	if (tax_id.len > OWN_TAX_ID_MAX || slice_count(tax_id, '\n') > 0)
		return err_set(err, ERR_INVALID, "tax_id must be one line of at most %d bytes",
			       OWN_TAX_ID_MAX);
	if (json_string_length(json_object_get(changes, "address")) > OWN_ADDRESS_MAX)
		return err_set(err, ERR_INVALID, "address is longer than %d bytes",
			       OWN_ADDRESS_MAX);
	if (name.len > OWN_NAME_MAX || slice_count(name, '\n') > 0)
		return err_set(err, ERR_INVALID, "name must be one line of at most %d bytes",
			       OWN_NAME_MAX);
	return true;
}

static bool request_confirmation(struct confirmation *c, const char *email,
				 const struct contact_change *change, struct err *err)
{
	const int64_t count = c->day == change->today ? c->count : 0;

	if (count >= CONFIRMATIONS_PER_DAY)
		return err_set(
			err, ERR_INVALID,
			"an e-mail address can be entered %d times a day; try again tomorrow",
			CONFIRMATIONS_PER_DAY);
	*c = (struct confirmation){
		.email = email, .code = change->new_code, .day = change->today, .count = count + 1
	};
	return true;
}

bool account_patch_contact(struct account *account, const struct contact_change *change,
			   struct arena *mem, struct err *err)
{
	const json_t *code = json_object_get(change->changes, "email_code");
	json_auto_t *rest = json_deep_copy(change->changes);
	struct account a = *account;
	const char *entered;

	json_object_del(rest, "email_code");
	if (!check_contact(change->changes, err) || !patch(account_fields, rest, mem, &a, err))
		return false;
	entered = a.email;
	if (json_object_get(rest, "email") && !email_address_parse(a.email, mem, &entered, err))
		return false;
	a.email = account->email;
	if (code && !(*a.confirmation.code && slice_eq_str(json_slice(code), a.confirmation.code)))
		return err_set(err, ERR_INVALID,
			       "this is not the code of the latest confirmation e-mail");
	if (code)
		a.email = a.confirmation.email;
	if (code || json_object_get(rest, "email"))
		a.confirmation.email = a.confirmation.code = "";
	if (json_object_get(rest, "email") && strcmp(entered, a.email) != 0 &&
	    !request_confirmation(&a.confirmation, entered, change, err))
		return false;
	a.unsent = unsent_after(account, &a);
	*account = a;
	return true;
}

bool seller_patch(struct seller *seller, const json_t *changes, struct arena *mem, struct err *err)
{
	return patch(seller_fields, changes, mem, seller, err) &&
	       check_tax_rate(seller->tax_rate, err);
}
