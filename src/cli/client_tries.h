/*
 * client_tries.h -- the attempts of one request: its idempotency key, the waits between them, and what
 * the user is told.  client_send() uses it for JSON calls.  A stream performs its own transfers:
 *
 *	struct client_tries tries = client_tries_begin(client, CALL_READS);
 *
 *	do
 *		sent = transfer();
 *	while (client_tries_again(&tries, sent, refusal));
 *	return client_tries_outcome(&tries, refusal);
 */
#pragma once

#include "cli/client.h"

struct client_tries {
	struct client *client;
	const char *key; /* for the next attempt; NULL: none */
	struct call_history history;
	struct call_limits limits;
	struct call_attempt last;
};

/* Starts the clock of a request, and chooses its key if it is CALL_KEYED. */
struct client_tries client_tries_begin(struct client *client, enum call_effect effect);

/* Completes client_prepare() for the next attempt.  Returns the list to free in place of `headers`. */
struct curl_slist *client_tries_prepare(const struct client_tries *tries,
					struct curl_slist *headers);

/* Records the transfer that has just ended, with the body of its reply.  If another attempt is due,
 * this waits for it and returns true.  A signal ends the wait early. */
bool client_tries_again(struct client_tries *tries, CURLcode sent, struct slice body);

/* Records a transfer that cannot be repeated, because a part of it has been consumed. */
void client_tries_end(struct client_tries *tries, CURLcode sent, struct slice body);

/* As client_outcome() for the last attempt.  It also says if a change may have been made. */
enum exit_code client_tries_outcome(const struct client_tries *tries, struct slice body);
