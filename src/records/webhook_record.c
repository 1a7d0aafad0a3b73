#include "records/webhook_record.h"

#include "model/time_text.h"

#define RECORD struct webhook
static bool is_sealed(const void *key_version)
{
	const struct webhook *webhook =
		(const void *)((const char *)key_version - offsetof(struct webhook, key_version));

	return webhook->sealed_secrets && *webhook->sealed_secrets;
}

const struct field webhook_fields[] = {
	FIELD("id", field_text, id, "The webhook id."),
	FIELD("owner", field_text, owner,
	      "The owner whose events it receives; absent for all owners."),
	FIELD("url", field_text, url, "Where messages are sent."),
	FIELD("events", field_list, events, "The event types and groups that it receives.",
	      FIELD_ITEMS(n_events, const char *, field_text)),
	FIELD("sealed_secrets", field_text, sealed_secrets,
	      "The encrypted keys that sign its messages: the current and the previous one.",
	      .flags = FIELD_PRIVATE),
	FIELD("key_version", field_int, key_version,
	      "The version of the `totp_key` that encrypted them; 0 is derived from the store's "
	      "pepper.",
	      .flags = FIELD_PRIVATE | FIELD_ALWAYS, .max = UINT32_MAX, .is_set = is_sealed),
	FIELD("secret", field_text, secret,
	      "The current key in clear, instead, until a server has encrypted it.",
	      .flags = FIELD_PRIVATE),
	FIELD("previous_until", field_int, previous_until,
	      "The time until which the previous key signs.", .flags = FIELD_PRIVATE,
	      .max = TIME_TEXT_END - 1),
	FIELD("created", field_text, created, "The time of creation, in RFC 3339."),
	FIELD("disabled", field_flag, disabled, "True once the receiver has answered 410."),
	FIELD("failure", field_text, failure,
	      "Why its deliveries keep failing; absent after one that succeeded."),
	FIELD("first_hour", field_int, first_hour, "The hour since 1970 at which its queue starts.",
	      .flags = FIELD_PRIVATE | FIELD_ALWAYS, .max = INT32_MAX),
	{ NULL },
};
#undef RECORD

#define RECORD struct webhook_message
const struct field webhook_queue_fields[] = {
	FIELD("id", field_text, id, "The message id."),
	FIELD("type", field_text, type, "The event type."),
	FIELD("payload", field_json, payload, "The body that is sent."),
	FIELD("receipt", field_text, receipt,
	      "The owner under which a `receipt` is stored once the message is accepted."),
	FIELD("attempt", field_int, attempt, "The number of attempts so far."),
	FIELD("unconfirmed", field_int, unconfirmed,
	      "The attempts whose body the mail server got without answering."),
	FIELD("due", field_int, due, "The time of the next attempt."),
	{ NULL },
};
#undef RECORD

#define RECORD struct undelivered_mail
const struct field undelivered_mail_fields[] = {
	FIELD("message", field_object, message, "The message, as in `webhook_queue`.",
	      .flags = FIELD_REQUIRED, .fields = webhook_queue_fields),
	FIELD("address", field_text, address, "The account's e-mail address at the last attempt."),
	FIELD("subject", field_text, subject, "The subject line."),
	FIELD("reason", field_text, reason, "Why it was not delivered."),
	FIELD("at", field_int, at_us, "The time of the last attempt.", .max = TIME_TEXT_END - 1),
	FIELD("queue_scope", field_slice, queue_scope,
	      "The scope of the queued message, if it is known."),
	FIELD("queue_key", field_slice, queue_key, "Its key."),
	FIELD("queued", field_flag, is_queued, "True if another attempt follows."),
	{ NULL },
};
#undef RECORD

bool webhook_decode(const json_t *body, struct arena *mem, struct webhook *out, struct err *err)
{
	*out = (struct webhook){ 0 };
	return fields_read(&(struct field_context){ .mem = mem }, webhook_fields, body, out, err) ||
	       err_wrap(err, "a stored webhook is damaged");
}

void webhook_encode(const struct webhook *webhook, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, webhook_fields, webhook, body);
}

json_t *webhook_view(const struct webhook *webhook)
{
	json_t *view = json_object();
	char until[TIME_TEXT_MAX];

	fields_write(&(struct field_context){ .hide = FIELD_PRIVATE }, webhook_fields, webhook,
		     view);
	if (webhook->previous_until) {
		time_text_ms(webhook->previous_until, until);
		json_object_set_new(view, "previous_until", json_string(until));
	}
	return view;
}

bool webhook_message_decode(const json_t *body, struct arena *mem, struct webhook_message *out,
			    struct err *err)
{
	*out = (struct webhook_message){ 0 };
	return fields_read(&(struct field_context){ .mem = mem }, webhook_queue_fields, body, out,
			   err) ||
	       err_wrap(err, "a queued webhook message is damaged");
}

void webhook_message_encode(const struct webhook_message *message, json_t *body)
{
	fields_write(&(struct field_context){ 0 }, webhook_queue_fields, message, body);
}

bool webhook_is_mail(const struct webhook *webhook)
{
	return strcmp(webhook->id, WEBHOOK_MAIL) == 0;
}

bool webhook_selects(struct slice item, const char *type)
{
	struct slice rest = slice_str(type);

	return slice_eq(item, rest) || slice_eq(item, slice_cut(&rest, '.'));
}

bool webhook_wants(const struct webhook *webhook, struct slice owner, const char *type)
{
	if (*webhook->owner && !slice_eq_str(owner, webhook->owner))
		return false;
	for (size_t i = 0; i < webhook->n_events; i++)
		if (webhook_selects(slice_str(webhook->events[i]), type))
			return true;
	return false;
}
