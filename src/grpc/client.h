/*
 * client.h -- blocking unary gRPC calls to one server.
 *
 * Thread-safe.  Each concurrent call has a connection of its own, and idle connections are reused.
 * A call is repeated only if the server is known not to have processed it.
 */
#pragma once

#include "base/cleanup.h"
#include "grpc/wire.h"

struct grpc_client_options { /* copied */
	const char *url;     /* "http://host:port" or "https://host[:port]" */
	const char *token;   /* a bearer token, never sent to a public http URL; NULL: none */
	const char *ca_file; /* NULL: the system's certificates */
	const char *cert_file, *key_file; /* a client certificate; NULL: none */
};

struct grpc_client;

/* Does not connect.  ERR_INVALID for a bad URL or file. */
bool grpc_client_new(const struct grpc_client_options *options, struct grpc_client **out,
		     struct err *err) MUST_CHECK;
void grpc_client_free(struct grpc_client *client); /* NULL is fine; no call is running */
DEFINE_CLEANUP(struct grpc_client, grpc_client_free)

/* Ends running and future calls with ERR_CANCELED. */
void grpc_client_cancel(struct grpc_client *client);

struct grpc_unary {
	const char *path; /* "/pinfold.v1.Pins/Get" */
	const ProtobufCMessage *request;
	const ProtobufCMessageDescriptor *output;
	int64_t timeout_us;
	const char *header, *header_value; /* one more item of metadata; NULL: none */
};

/* The reply, in `mem`, or NULL with *err.  ERR_UNAVAILABLE: no connection, or it broke.
 * ERR_TIMEOUT: no reply in time.  A status from the server is converted by grpc_status_to_err(). */
void *grpc_invoke(struct grpc_client *client, const struct grpc_unary *call, struct arena *mem,
		  struct err *err) MUST_CHECK;

/* Whether a call failed because a proxy refused the size of its request. */
bool grpc_was_too_large(const struct err *err);
