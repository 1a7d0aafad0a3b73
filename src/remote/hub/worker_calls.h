/*
 * worker_calls.h -- the calls of role/coordinator/cluster.h as a remote worker makes them.
 *
 * Each method decodes and checks its request, asks the coordinator and encodes the reply.  It knows
 * no transport and no credentials: worker_service.c adds both.
 */
#pragma once

#include "remote/protocol.h"
#include "service/documents.h"

enum peer_use {
	PEER_USE_JOIN,      /* the caller has just been given the number */
	PEER_USE_INTRODUCE, /* a standby may do this too */
	PEER_USE_SERVE,
};

struct worker_call {
	struct cluster *cluster;
	struct documents docs;
	const char *machine; /* machine_id() of the server */
	/* Fails unless the caller may use the peer in this way. */
	bool (*authorize)(void *ctx, uint32_t peer_no, enum peer_use use, struct err *err);
	void *ctx;
	struct arena *mem;
	const void *request;
	const ProtobufCMessage *reply; /* set on success, in `mem` */
};

struct worker_method {
	const char *name;
	const ProtobufCMessageDescriptor *input;
	bool (*handler)(struct worker_call *call, struct err *err);
};

#define WORKER_METHODS 15
extern const struct worker_method worker_methods[WORKER_METHODS];

/* The method of that name, which must exist. */
const struct worker_method *worker_method(const char *name);
