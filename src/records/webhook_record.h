/* webhook_record.h -- a stored webhook, and a message in its queue.  Pure.  Texts are never NULL. */
#pragma once

#include "json/field_table.h"

/* The id of the built-in endpoint that sends e-mail.  It is for all owners, and has no secrets. */
#define WEBHOOK_MAIL "mail"

struct webhook {
	const char *id, *url, *created;
	const char *owner;         /* "": it gets the events of all owners */
	const char *const *events; /* types, or groups such as "pin" */
	size_t n_events;
	const char *sealed_secrets, *secret; /* see service/webhooks/signing.h */
	uint32_t key_version;
	int64_t previous_until;
	bool disabled;       /* it is sent nothing, and its messages wait */
	const char *failure; /* why its deliveries keep failing */
	int64_t first_hour;  /* of its queue */
};

struct webhook_message {
	const char *id, *type;
	json_t *payload;     /* borrowed */
	const char *receipt; /* the owner under which its acceptance is recorded; "": it is not */
	int64_t attempt, due;
	int64_t unconfirmed; /* attempts whose body the mail server got without answering */
};

struct undelivered_mail { /* an invoice or a notice of debt */
	struct webhook_message message;
	const char *address; /* that the account had; it may be empty */
	const char *subject, *reason;
	struct slice queue_scope,
		queue_key; /* of the message; empty if it was queued again since */
	int64_t at_us;     /* of the last attempt */
	bool is_queued;    /* another attempt follows */
};

/* The stored fields of each. */
extern const struct field webhook_fields[], webhook_queue_fields[], undelivered_mail_fields[];

/* Texts are copied into `mem`.  Fails with ERR_CORRUPT. */
bool webhook_decode(const json_t *body, struct arena *mem, struct webhook *out,
		    struct err *err) MUST_CHECK;
void webhook_encode(const struct webhook *webhook, json_t *body);

/* What the API shows, without secrets.  The caller releases it. */
json_t *webhook_view(const struct webhook *webhook);

/* The same for a message.  The payload points into `body`. */
bool webhook_message_decode(const json_t *body, struct arena *mem, struct webhook_message *out,
			    struct err *err) MUST_CHECK;
void webhook_message_encode(const struct webhook_message *message, json_t *body);

/* Whether it is the endpoint WEBHOOK_MAIL. */
bool webhook_is_mail(const struct webhook *webhook);

/* Whether an item of `events` selects this type of event. */
bool webhook_selects(struct slice item, const char *type);

/* Whether it receives this type of event about this owner. */
bool webhook_wants(const struct webhook *webhook, struct slice owner, const char *type);
