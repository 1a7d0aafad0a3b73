/*
 * search.h -- finds work for the relay among the open copies.  For one thread.
 *
 * With peer.relay it keeps walking those of each node that has a gap (service/node_checks.h).  It walks those of all
 * nodes once when hints may have been missed: at the start, with new shards, and after an overflow.
 */
#pragma once

#include "role/relay/relay.h"

struct relay_search;

/* The arguments outlive it. */
struct relay_search *relay_search_new(const struct relay_options *options,
				      struct copy_relay *relay);
void relay_search_free(struct relay_search *search); /* NULL is fine */

/* Reads a page of the node that has been due for longest. */
bool relay_search_step(struct relay_search *search, int64_t *due_us, struct err *err) MUST_CHECK;
