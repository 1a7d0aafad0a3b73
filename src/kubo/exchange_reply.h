/* exchange_reply.h -- decodes the reply to a streamed call of exchange.h.  Pure. */
#pragma once

#include <jansson.h>

#include "kubo/kubo.h"
#include "kubo/lines.h"

#define EXCHANGE_ERROR_MAX 4096 /* bytes of the body of an error that are read */

struct exchange_reply {   /* zeroed at first */
	struct buf bytes; /* of a reply with status 200; the caller removes what it has used */
	struct buf error_body;
	char trailer[KUBO_TEXT_MAX + 1];
	bool names_kubo, names_proxy; /* in a Server header */
};

void exchange_reply_free(struct exchange_reply *reply); /* what it holds, not the struct */

/* Takes a header or trailer line. */
void exchange_reply_header(struct exchange_reply *reply, struct slice line);

/* Takes part of the body.  False: enough of an error was read. */
bool exchange_reply_body(struct exchange_reply *reply, long status, struct slice bytes) MUST_CHECK;

/* The outcome of the call.  `status` is 0 without a reply, and `broken` says why the transfer failed,
 * if it did.  An error of the command is ERR_INVALID, and any other failure ERR_UNAVAILABLE. */
bool exchange_reply_end(const struct exchange_reply *reply, long status, const char *broken,
			struct err *err) MUST_CHECK;

/* The text of such an error without the prefix that names Kubo. */
const char *exchange_error_text(const struct err *err);

/* Fails with the error of an upload that a proxy has stopped passing on. */
bool exchange_fail_as_held_up(struct err *err);

/* If the error of a call is one that every repetition would get, makes it ERR_DENIED with a text that
 * names the command and the cause.  It also takes an error that a remote worker has passed on. */
void exchange_name_refusal(const char *command_name, struct err *err);

/* The cause in the text of such an ERR_DENIED. */
const char *exchange_refusal_cause(const struct err *err);

/* ---- replies that are a stream of JSON objects ---- */

/* The object is valid during the call. */
typedef void kubo_object_fn(void *ctx, const json_t *object);

struct kubo_objects {
	kubo_object_fn *each; /* may be NULL */
	void *ctx;
	struct lines lines;
};

/* Passes on each object that `bytes` complete.  ERR_INVALID for an object that reports an error, and
 * ERR_UNAVAILABLE for a line that is no object.  Do not call it again after either. */
bool kubo_objects_feed(struct kubo_objects *objects, struct slice bytes, bool last,
		       struct err *err) MUST_CHECK;
void kubo_objects_free(struct kubo_objects *objects);
