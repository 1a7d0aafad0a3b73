/* channel.h -- one blocking HTTP/2 client connection; private to grpc/. */
#pragma once

#include <nghttp2/nghttp2.h>

#include "base/buf.h"
#include "net/tls.h"

#define CHANNEL_REPLY_MAX (64 * 1024 * 1024)

struct channel_target {
	const char *host, *port; /* an IPv6 address has no brackets */
	struct tls_context *tls; /* NULL: plain */
	bool has_secret;         /* without TLS, connect to no public address */
	int cancel_fd;           /* becomes readable to abort all waits */
};

struct channel_reply {
	unsigned http_status;
	int grpc_status;    /* -1: none was sent */
	struct buf message; /* of grpc-message, still escaped */
	struct buf body;
	bool unprocessed; /* the server refused the stream without handling it */
};

struct channel;

/* Connects and completes the TLS handshake by `until_us` (monotonic). */
bool channel_open(const struct channel_target *target, int64_t until_us, struct channel **out,
		  struct err *err) MUST_CHECK;
void channel_close(struct channel *ch); /* NULL is fine */

/* Reads what arrived while the connection was idle.  False if it takes no more requests. */
bool channel_is_usable(struct channel *ch);

/* Sends one request and reads its reply.  After a failure the channel must be closed. */
bool channel_exchange(struct channel *ch, const nghttp2_nv *headers, size_t n, struct slice body,
		      int64_t until_us, struct channel_reply *reply, struct err *err) MUST_CHECK;

/* The clock of `until_us`. */
int64_t channel_now_us(void);
