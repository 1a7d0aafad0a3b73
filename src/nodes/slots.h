/*
 * slots.h -- bounds how many calls run at once, and shares that room fairly by owner (rule R15).
 *
 *	- A free slot goes to the waiting owner that holds the fewest, and equal owners take turns.
 *	- At most half of the slots are an owner's second or later one, so a few busy or idle owners
 *	  cannot keep another from starting.
 *	- A holder whose client has stalled is evicted for a waiting owner that has no slot, or at
 *	  least two fewer than the holder's owner.
 *	- A short call may borrow an idle slot beyond its owner's share, except the last one.
 *
 * Thread-safe.  Times are monotonic microseconds.
 */
#pragma once

#include <sys/queue.h>

#include "base/clock.h"
#include "base/slice.h"

/* A client has stalled if it was awaited for this long and sent fewer bytes. */
#define SLOT_STALL_US    (10 * US_PER_S)
#define SLOT_STALL_BYTES ((size_t)16 << 10)

struct slot_limits {
	unsigned held, held_per_owner, waiting_per_owner;
	bool lends; /* to short calls */
};

enum slot_state { SLOT_NONE, SLOT_WAITING, SLOT_HELD, SLOT_EVICTED };

struct slot { /* stays in place until it is released */
	struct slice owner;
	/* These run on any thread, and must not call this module. */
	void (*wake)(void *waker); /* it is held now; must not block */
	void (*evict)(void *ctx);  /* only while it is idle; may block */
	void *ctx;
	bool is_short;

	/* Private, and zeroed at first. */
	TAILQ_ENTRY(slot) link;
	enum slot_state state;
	struct slot_share *share; /* of its owner, while it waits or is held */
	void *waker;
	bool idle;
	bool is_borrowed;
	bool evicting; /* another thread runs its evict() */
	int64_t idle_since, awaited_us;
	size_t bytes;
};

struct slots;

/* All slots must be released before it is freed.  NULL is fine to free. */
struct slots *slots_new(struct slot_limits limits);
void slots_free(struct slots *slots);

/* SLOT_HELD, SLOT_WAITING, or SLOT_NONE if too many of the owner's calls wait already. */
enum slot_state slots_ask(struct slots *slots, struct slot *slot);

/* Has wake(waker) called once the slot is held, which may be at once. */
void slots_watch(struct slots *slots, struct slot *slot, void *waker);

/* The state of a slot that waited; call it about once a second.  It ends the watch, and sets
 * *unused to the waker if that was not woken, else to NULL.  It may run the evict() of another
 * slot. */
enum slot_state slots_poll(struct slots *slots, struct slot *slot, int64_t now_us, void **unused);

/* The holder has taken `bytes` from its client and waits for more. */
void slots_idle(struct slots *slots, struct slot *slot, size_t bytes, int64_t now_us);

/* The holder goes on, and is not evicted until it is idle again.  False: it was evicted, and
 * its evict() has returned. */
bool slots_resume(struct slots *slots, struct slot *slot, int64_t now_us);

/* How many slots are held. */
unsigned slots_held(struct slots *slots);

/* Gives up a slot in any state.  It waits for a running evict() of that slot. */
void slots_release(struct slots *slots, struct slot *slot);
