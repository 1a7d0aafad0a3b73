/*
 * wire.h -- passes a worker's calls and bus messages through their encoders, decoders and checks,
 * as between processes, but in one thread and without a network.
 */
#pragma once

#include "remote/agent/remote_cluster.h"
#include "service/documents.h"

struct wire {
	struct cluster *server; /* the coordinator; NULL: the server is down */
	struct documents docs;  /* of the server */
	/* Called before a request and before a reply travel; false loses it.  May be NULL. */
	bool (*crosses)(struct wire *wire, const char *method, bool is_reply, struct err *err);
	unsigned running; /* calls that use the server now */
};

/* A worker's view of wire->server.  The server's machine is called "server". */
struct cluster *wire_cluster_new(struct wire *wire, struct clock *clock, const char *machine);

/* The message as its recipient gets it, in `mem`.  Fails as a server would refuse it. */
bool wire_message(struct wire *wire, const struct bus_msg *msg, struct arena *mem,
		  struct bus_msg *out, struct err *err) MUST_CHECK;
