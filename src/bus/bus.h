/*
 * bus.h -- hints from one role to another, at most useful, never needed.
 *
 * The store is the truth; a message only shortens the wait (design rule R1).
 * Losing, repeating or reordering messages costs time, never a pin.  Back ends:
 * local/ (in one process: bounded queues in memory; after a start or an overflow
 * the takers read the store's wake and peer_open rows).  Between processes, messages travel
 * from one local bus to another over nats/ or gRPC.
 *
 * A subscriber takes messages in batches on its own thread, inside its step.  Each comes
 * once: what it stood for the store's rows bring back.
 */
#pragma once

#include "base/arena.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "model/copy.h"

enum bus_topic {
	BUS_PIN_REQUEST, /* a CID has to be looked at */
	BUS_PIN_ASSIGN,  /* to the worker of one peer: the desired half of a copy */
	BUS_PIN_STATUS,  /* from a worker: the observed half of a copy */
	BUS_PIN_CONFIRM, /* from worker to worker: a check of a copy before another is removed */
};
#define BUS_TOPICS 4

/* True if the topic has one queue for each peer.  The others have one for each lane. */
static inline bool bus_topic_per_peer(enum bus_topic topic)
{
	return topic == BUS_PIN_ASSIGN || topic == BUS_PIN_CONFIRM;
}

enum confirm_kind {
	CONFIRM_QUERY,   /* does the recipient's node have this pin? */
	CONFIRM_PRESENT, /* reply: pin/ls listed it */
	CONFIRM_ABSENT,  /* reply: it is missing or is being removed */
};

/* What a query asks for.   */
enum confirm_check {
	CONFIRM_PIN,
	CONFIRM_WHOLE, /* the pin, and a read of all its blocks within the last hour */
	CONFIRM_BLOCK, /* no pin: the one block of this CID is stored and matches its hash */
	CONFIRM_DOUBT, /* no reply: a fetch of this CID keeps stalling, so read the copy again */
};

/* The token of a server's news, with CONFIRM_BLOCK, that it can deliver that block. */
#define CONFIRM_UNASKED 1

struct bus_confirm {
	uint64_t token; /* random, chosen for one removal and echoed in the reply */
	uint32_t sender;
	uint8_t kind;  /* enum confirm_kind */
	uint8_t mode;  /* enum pin_mode; the weakest pin that counts */
	uint8_t check; /* enum confirm_check; a reply repeats the one that it has made */
};

struct bus_msg {
	enum bus_topic topic;
	struct slice cid;
	uint32_t peer_no; /* ASSIGN, CONFIRM: the recipient; STATUS: the sender */
	/* REQUEST */
	int64_t due_at; /* of the wake row that stands for this message; 0 = none */
	uint8_t cause;  /* enum wake_cause */
	bool checked;   /* the CID had records, so the writer has verified its derived rows */
	/* ASSIGN: the desired half and what the worker needs of the observed one;
	 * STATUS: the observed half, gen being the one it answers. */
	struct copy copy;
	struct slice owner;        /* whose turn it uses; optional except in ASSIGN */
	struct slice_list origins; /* ASSIGN */
	int64_t asked_at;          /* ASSIGN: when the newest request for it was made; us */
	bool read_first;  /* ASSIGN: a new pin is reported only after its blocks were read */
	bool root_first;  /* ASSIGN: a direct request shares this recursive copy */
	bool is_migrated; /* ASSIGN: a migration has taken Kubo pins of the CID over */
	struct bus_confirm confirm; /* CONFIRM */
	struct slice sender_id;     /* STATUS, CONFIRM between processes: a peer id */
	struct slice trace;         /* a W3C traceparent, only between processes; may be empty */
};

/* The message is done with when this returns, whatever came of it; it lives until then. */
typedef void bus_handler(void *ctx, const struct bus_msg *msg);

struct bus;

void bus_close(struct bus *bus); /* NULL is fine; nobody uses it any more */
DEFINE_CLEANUP(struct bus, bus_close)

/* Sends copies of `n` messages.  A full queue drops them and says so in its counters:
 * the store's rows bring the work back. */
bool bus_publish(struct bus *bus, const struct bus_msg *msgs, size_t n, struct err *err) MUST_CHECK;

/* From now on `notify(ctx)` is called, from any thread, when something can be taken; it
 * must not call the bus.  `ctx` lives until bus_close(), or until a call with another `notify`
 * (NULL: nobody is told) has returned.  Here and below, `peer_no` is the number
 * of a lane unless bus_topic_per_peer(), and a bus with one lane ignores it. */
bool bus_subscribe(struct bus *bus, enum bus_topic topic, uint32_t peer_no,
		   void (*notify)(void *ctx), void *ctx, struct err *err) MUST_CHECK;

/* Gives up to `max` messages to `handler`, one after the other; *n tells how many. */
bool bus_take(struct bus *bus, enum bus_topic topic, uint32_t peer_no, size_t max,
	      bus_handler *handler, void *ctx, size_t *n, struct err *err) MUST_CHECK;

/* Gives the hints or reports that wait for one CID to `handler`, ahead of their turn.  Returns their number. */
size_t bus_take_cid(struct bus *bus, enum bus_topic topic, struct slice cid, bus_handler *handler,
		    void *ctx);

/* True once after the start, and again after messages of the topic were dropped: its
 * taker then reads the store's rows. */
bool bus_overflowed(struct bus *bus, enum bus_topic topic, uint32_t peer_no);

/* How many more messages would be kept now, SIZE_MAX if nobody can tell: who has more to tell than
 * that waits with the work instead.  A hint, like all that is here. */
size_t bus_room(struct bus *bus, enum bus_topic topic, uint32_t peer_no);

struct bus_counters {
	uint64_t published[BUS_TOPICS], dropped[BUS_TOPICS];
	uint64_t waiting[BUS_TOPICS]; /* now */
};
void bus_counters(struct bus *bus, struct bus_counters *out);
