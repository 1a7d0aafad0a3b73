/*
 * probes.h -- the calls that show how a node is set up.  Pure.
 *
 * None of them changes the node, and none reads a part of its configuration that can hold a secret.
 */
#pragma once

#include "base/arena.h"

enum kubo_probe {
	PROBE_VERSION,
	PROBE_REPO,
	PROBE_HASH_ON_READ,
	PROBE_IMPORT,
	PROBE_NO_FETCH,
	PROBE_ROUTING,
	PROBE_FILESTORE,
	PROBE_PROVIDING,
	PROBE_REACHABILITY,
	PROBE_COMMAND_LINE, /* of the daemon */
	PROBE_GATEWAY,      /* asks it for an empty file */
	PROBE_LARGE_BODY,   /* is sent with PROBE_BODY_BYTES, which Kubo does not read */
	PROBE_FILES_CP,     /* this and the next are optional commands */
	PROBE_FILES_RM,
	PROBE_SYSTEM,
	PROBE_BOOTSTRAP,
	PROBE_STRATEGY,
	PROBE_OLD_STRATEGY, /* before Kubo 0.38 */
	PROBE_COMMANDS,     /* the first of one for each command that Pinfold needs */
};

#define KUBO_NEEDED_COMMANDS 24
#define KUBO_PROBES          (PROBE_COMMANDS + KUBO_NEEDED_COMMANDS)
#define PROBE_BODY_BYTES     ((size_t)2 << 20) /* twice the default limit of nginx */

/* Kubo authorizes a call by its path, and then refuses this value before it runs the command. */
#define PROBE_NO_EFFECT "?offline=check"

#define PROBE_HASH_ON_READ_COMMAND "config?arg=Datastore.HashOnRead"

/* It is asked of the other nodes, in the check of a block store. */
#define PROBE_BLOOM_FILTER_COMMAND "config?arg=Datastore.BloomFilterSize"

/* It is sent on many connections, which a load balancer would give to different nodes. */
#define PROBE_ID_COMMAND "id"
#define PROBE_ID_CALLS   16

/* The one probe that is a GET beside /api/v0: Go's expvar page, which Kubo serves on its RPC port. */
#define PROBE_EXPVAR "debug/vars"

/* "pin/add" and so on, for `i` below KUBO_NEEDED_COMMANDS. */
const char *kubo_needed_command(unsigned i);

/* The command of a probe below KUBO_PROBES, as struct kubo_request takes it. */
const char *kubo_probe_command(unsigned probe, struct arena *mem);

/* Whether `command` is exactly that of a probe. */
bool kubo_is_probe(const char *command);
