/*
 * connection.h -- one connection to NATS, whose socket only the calling thread touches.
 *
 * libnats 3.4 reads and writes a TLS connection from two threads without a lock.  Here its
 * event-loop interface does all I/O inside nats_wait(), and its reconnection and pings are off: the
 * caller opens a new connection instead.  See docs/development/decisions/0501-nats-on-one-thread.md.
 */
#pragma once

#include <jansson.h>
#include <nats/nats.h>
#include <sys/socket.h>

#include "base/arena.h"
#include "base/err.h"
#include "bus/nats/target.h"

struct nats_connection;

/* ERR_INVALID: a bad URL or file.  ERR_UNAVAILABLE: no server accepted the connection. */
bool nats_open(const struct nats_target *target, struct nats_connection **out,
	       struct err *err) MUST_CHECK;
void nats_close(struct nats_connection *c); /* NULL is fine */
DEFINE_CLEANUP(struct nats_connection, nats_close)

/* The address of the server; its family is 0 if it is unknown. */
struct sockaddr_storage nats_server_address(const struct nats_connection *c);

struct nats_outgoing {
	const char *subject;
	const char *reply_tag;      /* what nats_reply_tag() gives for the reply; NULL: none */
	const char *const *headers; /* names and values, then NULL; may be NULL */
	struct slice body;
};

/* Buffers a message.  A failure shows in nats_wait(), or as a missing reply. */
void nats_publish(struct nats_connection *c, const struct nats_outgoing *out);

/* Sends and receives, and returns after something arrived, after `ms`, or when `wake_fd` (-1: none)
 * is readable.  False if the connection is lost. */
bool nats_wait(struct nats_connection *c, int ms, int wake_fd, struct err *err) MUST_CHECK;

/* The next received message, which the caller destroys; NULL if there is none. */
natsMsg *nats_next(struct nats_connection *c);

/* The tag of the request that `msg` answers; NULL for a message from a stream. */
const char *nats_reply_tag(const struct nats_connection *c, natsMsg *msg);

/* The value of a header, or "". */
const char *nats_header(natsMsg *msg, const char *name);

/* The body of a message. */
struct slice nats_body(natsMsg *msg);

/* Parses a reply of JetStream's API.  NULL if it reports an error; *code is then its err_code, or 0. */
json_t *nats_api_result(natsMsg *msg, int *code, struct err *err) MUST_CHECK;

/* A request and its result, for callers with no other traffic on the connection. */
json_t *nats_api_call(struct nats_connection *c, const struct nats_outgoing *out, int *code,
		      struct err *err) MUST_CHECK;
