/*
 * gateway_address.h -- the address of a node's gateway, shared by the connections to that node.
 *
 * Kubo reads its configuration file under a lock for each `config` call, so a burst of such calls
 * times out.  Threads that need the address at the same time therefore share one lookup, and its
 * failure too.  Thread-safe.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"

struct gateway_address;

struct gateway_address *gateway_address_new(void);
void gateway_address_free(struct gateway_address *address); /* NULL is fine */

/* Asks the node.  *url is in `mem`. */
typedef bool gateway_lookup_fn(void *ctx, struct arena *mem, const char **url, struct err *err);

/* The URL in `mem`.  If it is not known, it calls `lookup` or waits for the thread that does. */
bool gateway_address_get(struct gateway_address *address, gateway_lookup_fn *lookup, void *ctx,
			 struct arena *mem, const char **url, struct err *err) MUST_CHECK;

/* Makes the next caller look it up again. */
void gateway_address_forget(struct gateway_address *address);
