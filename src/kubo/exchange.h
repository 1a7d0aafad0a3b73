/*
 * exchange.h -- one blocking call to Kubo's RPC API, with an optional streamed request body.
 *
 * For API handlers.  The worker uses the asynchronous client in kubo.h.  Kubo's own errors are
 * ERR_INVALID with its message; a node that does not answer is ERR_UNAVAILABLE.
 */
#pragma once

#include <jansson.h>
#include <stdatomic.h>

#include "base/arena.h"
#include "base/slice.h"
#include "kubo/kubo.h"

/* Receives each JSON object of the reply.  The object is valid during the call. */
typedef void kubo_object_fn(void *ctx, const json_t *object);

struct kubo_request {
	const struct kubo_node *node;
	const char *command;      /* with its query, escaped: "pin/ls?arg=..." */
	const char *content_type; /* of the body; NULL: there is none */
	int64_t idle_us;          /* fail after this long without any byte in either direction */
	kubo_object_fn *each;     /* may be NULL */
	void *ctx;
	const atomic_bool *cancel; /* ends a direct call within a second; may be NULL */
};

/* Carries exchanges to a node that only another process reaches.  The functions mirror those below. */
struct kubo_relay {
	void *(*open)(struct kubo_relay *relay, const struct kubo_request *request);
	bool (*write)(void *call, struct slice bytes, bool last, struct err *err);
	void (*free)(void *call);
};

struct kubo_exchange;

/* Copies what it needs of `request`.  Nothing is sent before the first write or the finish. */
bool kubo_exchange_open(const struct kubo_request *request, struct kubo_exchange **out,
			struct err *err) MUST_CHECK;

/* Sends part of the body, and returns when libcurl has taken all of it. */
bool kubo_exchange_write(struct kubo_exchange *x, struct slice bytes, struct err *err) MUST_CHECK;

/* Ends the body and reads the rest of the reply. */
bool kubo_exchange_finish(struct kubo_exchange *x, struct err *err) MUST_CHECK;

/* Aborts a call that has not finished.  NULL is allowed. */
void kubo_exchange_free(struct kubo_exchange *x);
DEFINE_CLEANUP(struct kubo_exchange, kubo_exchange_free)

/* A whole call without a body. */
bool kubo_exchange_call(const struct kubo_request *request, struct err *err) MUST_CHECK;

/* `text` escaped for a query string. */
const char *kubo_escape(struct slice text, struct arena *mem);
