/* undelivered.h -- the invoices and notices of debt that e-mail has not delivered (rule R19). */
#pragma once

#include "service/webhooks/queue.h"

/* Records a failure.  Mail about anything else is ignored. */
bool undelivered_put(const struct documents *docs, const struct undelivered_mail *mail,
		     struct err *err) MUST_CHECK;

/* Records that a message has arrived, which also settles an earlier notice. */
bool undelivered_clear(const struct documents *docs, const struct webhook_message *message,
		       struct err *err) MUST_CHECK;

/* `has_moved`: the account has another address now. */
typedef bool undelivered_fn(void *ctx, struct slice owner, const struct undelivered_mail *mail,
			    bool has_moved, struct err *err);

/* Calls `fn` for each record of an owner, or of all if `owner` is empty.  Those of one owner follow each other. */
bool undelivered_each(const struct documents *docs, struct slice owner, undelivered_fn *fn,
		      void *ctx, struct err *err) MUST_CHECK;

/* Sends the mail that has a new address or has expired, and forgets old mail that asks for nothing any more.  It sets
 * *queued if there is something to send. */
bool undelivered_review(const struct documents *docs, struct slice owner, bool *queued,
			struct err *err) MUST_CHECK;
