/*
 * receipt.h -- finds out how much of a reply's body has left the machine.
 *
 * A reply ends for its handler while megabytes may still wait in the socket, and a client can leave without them.  So
 * a receipt outlives its request, and ends when its bytes were sent or its connection has closed.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct conn;
struct http_response;

struct http_receipt {
	/* Called once, on any thread, after every callback of the request.  It must not block. */
	void (*end)(struct http_receipt *receipt, uint64_t sent);

	/* Private. */
	atomic_uint refs;
	uint64_t bytes;   /* that the connection was given */
	uint64_t ends_at; /* their end among all bytes of the connection */
	struct http_receipt *next;
};

/* From a callback, at most once, and before it returns the first byte of the body. */
void http_response_receipt(struct http_response *res, struct http_receipt *receipt);

/* ---- for net/ ---- */

struct receipts { /* of one connection, the oldest first */
	struct http_receipt *first, *last;
	uint64_t sent; /* bytes that the socket had sent when it was last asked */
};

/* Both accept NULL. */
struct http_receipt *receipt_ref(struct http_receipt *receipt);
void receipt_unref(struct http_receipt *receipt);

/* Takes over a reference, once the connection has all the `bytes` that it will get of that body.  Accepts NULL. */
void receipts_add(struct conn *c, struct http_receipt *receipt, uint64_t bytes);

/* Asks the socket how much it has sent, and returns whether it is still sending. */
bool receipts_measure(struct conn *c);

/* Ends the receipts of a closed connection. */
void receipts_end(struct receipts *receipts);
