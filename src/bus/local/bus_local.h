/*
 * bus_local.h -- the bus inside one process: bounded queues in memory.
 *
 * Nothing is kept: what a crash or a full queue loses is found again in the
 * store's wake and peer_open rows, which bus_overflowed() tells the takers to
 * read.  So one process needs no message server.
 *
 * A report replaces an older one of the same copy that still waits, and keeps that one's place.
 * Hints and reports have a queue for each lane, in which owners take turns (cid_queue.h).
 */
#pragma once

#include "base/map.h"
#include "bus/bus.h"

struct bus_local_options {
	size_t queue_max; /* messages of a topic, or of a peer if bus_topic_per_peer() */
	/* Told of each message that a queue took, under the bus's lock: it calls no bus.  NULL:
	 * nobody. */
	void (*published)(void *ctx, const struct bus_msg *msg);
	void *ctx;
	unsigned lanes;                                   /* 0: one */
	unsigned (*lane_of)(void *ctx, struct slice cid); /* needed for several */
	void *lane_ctx;
};

/* An empty bus; ended by bus_close(). */
struct bus *bus_local_new(const struct bus_local_options *options);

struct bus_router { /* connects the bus to other processes; any thread calls it */
	void *ctx;
	/* Sees each published message.  True: it was sent elsewhere, and is not queued here. */
	bool (*divert)(void *ctx, const struct bus_msg *msg);
	/* bus_room() of BUS_PIN_STATUS if reports are diverted; NULL: that of the queue. */
	size_t (*status_room)(void *ctx);
};

/* Sets the router, while no other thread uses the bus. */
void bus_local_route(struct bus *bus, struct bus_router router);

/* Queues messages without asking the router. */
void bus_local_deliver(struct bus *bus, const struct bus_msg *msgs, size_t n);

/* Says that messages for this peer, or for any lane, were lost on the way: see bus_overflowed(). */
void bus_local_lose(struct bus *bus, enum bus_topic topic, uint32_t peer_no);

struct backlog_watch {
	size_t messages;
	/* Called under the bus's lock when the backlog grows to `messages`; may be NULL. */
	void (*reached)(void *ctx);
	void *ctx;
};

/* Replaces the watch.  The previous one is not called after this returns. */
void bus_local_watch_backlog(struct bus *bus, struct backlog_watch watch);

/* The number of hints and reports that wait.  Adds each owner's part to `by_owner`, a map of size_t. */
size_t bus_local_backlog(struct bus *bus, struct map *by_owner);
