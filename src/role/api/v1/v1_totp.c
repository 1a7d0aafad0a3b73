/* /v1/auth/totp: the caller's second factor. */
#include "base/percent.h"
#include "role/api/settings.h"
#include "service/access/members.h"
#include "service/access/second_factor.h"

/* A second factor belongs to the caller, whichever owner the request names. */
static struct slice own_subject(struct call *c)
{
	c->owner = slice_str(c->who.owner);
	c->target = c->who.subject;
	return slice_str(c->who.subject);
}

bool v1_enrol_totp(struct call *c, struct err *err)
{
	struct slice subject = own_subject(c);
	struct json_writer w = reply_writer(c);
	const char *secret;

	if (!second_factor_enrol(c->api->options.access, subject, c->mem, &secret, err))
		return false;
	if (!secret)
		return reply_error(c, API_CONFLICT, "TOTP is already enabled; disable it first");
	reply_when_durable(c, store_mark(c->api->options.store));
	reply_no_store(c);
	json_begin_object(&w);
	json_key_cstr(&w, "secret", secret);
	json_key_cstr(&w, "uri",
		      arena_printf(c->mem, "otpauth://totp/Pinfold:%s?secret=%s&issuer=Pinfold",
				   percent_encode(subject, c->mem), secret));
	json_end_object(&w);
	return reply_json(c, 201);
}

bool v1_confirm_totp(struct call *c, struct err *err)
{
	static const struct json_field fields[] = { { "code", JSON_STR, .required = true } };
	CLEANUP(json_doc_free) struct json_doc *doc = NULL;
	struct json_writer w = reply_writer(c);
	const char *recovery[RECOVERY_CODES];
	struct slice code = { 0 };
	enum code_result result;

	if (!body_fields(c, fields, ARRAY_LEN(fields), &code, &doc))
		return true;
	if (!second_factor_confirm(c->api->options.access, own_subject(c), code, c->mem, recovery,
				   &result, err))
		return false;
	if (result == CODE_NOT_ENABLED)
		return reply_error(c, API_CONFLICT,
				   "no TOTP enrolment is waiting for confirmation");
	if (result != CODE_ACCEPTED)
		return reply_error(c, API_INVALID,
				   result == CODE_LOCKED
					   ? "too many wrong codes; try again in five minutes"
					   : "the code is wrong; check the clock of the device");
	reply_when_durable(c, store_mark(c->api->options.store));
	reply_no_store(c);
	json_begin_object(&w);
	json_key(&w, "recovery_codes");
	json_begin_array(&w);
	for (size_t i = 0; i < RECOVERY_CODES; i++)
		json_cstr(&w, recovery[i]);
	json_end_array(&w);
	json_end_object(&w);
	return reply_json(c, 200);
}

bool v1_remove_totp(struct call *c, struct err *err)
{
	struct slice subject;
	bool go = true, found;

	if (!query_one(c->req->query, "subject", c->mem, &subject, err))
		return false;
	if (!subject.ptr)
		subject = own_subject(c);
	else if (!subject_parse(subject, c->mem, &subject, err) ||
		 !call_authorize(c, ACTION_OWNERS_WRITE, ALL_OWNERS, &go, err) ||
		 (go && !call_affects_subject(c, subject, err)))
		return false;
	if (!go)
		return true;
	if (!second_factor_remove(c->api->options.access, subject, &found, err))
		return false;
	c->target = (const char *)arena_copy(c->mem, subject).ptr;
	if (!found)
		return reply_error(c, API_NOT_FOUND,
				   arena_printf(c->mem, "%s has not set up a TOTP second factor",
						c->target));
	reply_when_durable(c, store_mark(c->api->options.store));
	return reply_empty(c, 204);
}
