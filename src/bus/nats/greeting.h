/*
 * greeting.h -- reads the version of a NATS server.
 *
 * libnats keeps the server's greeting to itself, so this opens a connection of its own.  The greeting
 * comes before TLS and before any credential.
 */
#pragma once

#include <sys/socket.h>

#include "base/slice.h"

#define NATS_VERSION_MAX 32

/* Sets `out` to the version in a line "INFO {...}", or to "".  Pure. */
void nats_greeting_version(struct slice line, char out[NATS_VERSION_MAX]);

/* Likewise for the server at `address`.  It waits for two seconds at most. */
void nats_ask_version(const struct sockaddr_storage *address, char out[NATS_VERSION_MAX]);
