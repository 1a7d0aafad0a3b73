#include "service/billing/accounts.h"

#include "auth/ethereum.h"

#define EMAIL_MAX 254

struct doc_name account_name(struct slice owner)
{
	return (struct doc_name){ DOCUMENT_BILLING_ACCOUNT, owner, SLICE_LIT("account") };
}

bool accounts_get(const struct documents *docs, struct slice owner, json_t **out, struct err *err)
{
	if (!documents_get(docs, account_name(owner), out, err))
		return false;
	if (!*out)
		*out = json_object();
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

static enum doc_step apply_changes(void *changes, struct doc_edit *edit)
{
	json_object_update(edit->body, changes);
	if (doc_text(edit->body, "email").len == 0)
		json_object_del(edit->body, "email");
	if (doc_text(edit->body, "payer").len == 0)
		json_object_del(edit->body, "payer");
	return DOC_PUT;
}

bool accounts_change(const struct documents *docs, struct slice owner, const json_t *changes,
		     struct err *err)
{
	struct details {
		struct slice email, payer;
		bool hold;
	} in = { 0 };
	static const struct json_field fields[] = {
		{ "email", JSON_STR, .offset = offsetof(struct details, email) },
		{ "payer", JSON_STR, .offset = offsetof(struct details, payer) },
		{ "hold", JSON_FLAG, .offset = offsetof(struct details, hold) },
	};
	CLEANUP(json_decref) json_t *copy = json_deep_copy(changes);
	struct eth_address address;
	uint64_t given;

	if (!json_fields(changes, "", fields, ARRAY_LEN(fields), JSON_UNKNOWN_REFUSED, &in, &given,
			 err))
		return false;
	if (in.email.len > 0 && !is_email(in.email))
		return err_set(err, ERR_INVALID,
			       "email must be an address such as billing@example.org");
	if (in.payer.len > 0 && !eth_address_parse(in.payer, &address))
		return err_set(err, ERR_INVALID, "payer must be an address: 0x and 40 hex digits");
	return documents_edit(docs, account_name(owner), apply_changes, copy, err);
}

struct debt account_debt(const json_t *account)
{
	const json_t *debt = json_object_get(account, "debt");

	return (struct debt){ debt_stage_of(doc_text(debt, "stage")), doc_int(debt, "days"),
			      doc_int(debt, "last_day") };
}

struct new_grace {
	int64_t today;
	bool in_debt;
};

static enum doc_step restart_grace(void *ctx, struct doc_edit *edit)
{
	const enum debt_stage stage = account_debt(edit->body).stage;
	json_t *debt = json_object_get(edit->body, "debt");
	struct new_grace *grace = ctx;

	grace->in_debt = stage != DEBT_NONE;
	if (!grace->in_debt)
		return DOC_KEEP;
	doc_set_text(debt, "stage", debt_stage_name(DEBT_NOTICE));
	doc_set_int(debt, "days", 0);
	doc_set_int(debt, "last_day", grace->today);
	doc_set_int(debt, "changes", doc_int(debt, "changes") + (stage != DEBT_NOTICE));
	return DOC_PUT;
}

bool accounts_restart_grace(const struct documents *docs, struct slice owner, bool *in_debt,
			    struct err *err)
{
	struct new_grace grace = { clock_wall_us(docs->clock) / US_PER_DAY };

	if (!documents_edit(docs, account_name(owner), restart_grace, &grace, err))
		return false;
	*in_debt = grace.in_debt;
	return true;
}

static bool decode_restricted(const json_t *account, struct arena *mem, const void **out,
			      struct err *err UNUSED)
{
	bool *restricted = arena_new_of(mem, bool);

	*restricted = account_debt(account).stage >= DEBT_RESTRICTED &&
		      !json_is_true(json_object_get(account, "hold"));
	*out = restricted;
	return true;
}

bool accounts_restricted(struct cache *cache, const struct documents *docs, struct slice owner,
			 bool *out, struct err *err)
{
	CLEANUP(cached_release) struct cached *entry = NULL;

	if (!cache_document(cache, docs, account_name(owner), US_PER_S, decode_restricted, &entry,
			    err))
		return false;
	*out = *(const bool *)entry->value;
	return true;
}
