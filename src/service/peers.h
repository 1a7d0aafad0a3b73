/*
 * peers.h -- the peers as decisions see them, read from the store.
 *
 * The rows tell when a peer's Kubo last answered, by the clock of its worker.  That alone must
 * not move copies: after an outage, or when a clock was set, every peer looks silent for long
 * until it reports again.  So a process watches, by its own steady clock, whether the rows change:
 * a peer is dead only after this process has looked in vain for as long as that takes.  Time in
 * which it could not look (the store was away, the machine stood still) is no silence, nor is time
 * in which workers could not write that their nodes are there (the disk was full, or the embedded
 * worker waited for the store).
 */
#pragma once

#include "base/cleanup.h"
#include "base/clock.h"
#include "reconcile/placement.h"
#include "store/store.h"

/* What a process has seen of the peers' signs of life.  One for all its roles; any thread. */
struct peer_watch;

struct peer_watch *peer_watch_new(const struct health_policy *policy, struct clock *clock);
void peer_watch_free(struct peer_watch *watch); /* NULL is fine */
DEFINE_CLEANUP(struct peer_watch, peer_watch_free)

/* Takes note of the rows of all peers, sorted by number, as just read. */
void peer_watch_see(struct peer_watch *watch, const struct peer_row *rows, size_t n);

/* A worker's report was written, or could not be by no fault of its own. */
void peer_watch_told(struct peer_watch *watch, bool written);

/* This process has stored the report that a node has stopped or begun to answer. */
void peer_watch_note_change(struct peer_watch *watch);

/* How often it has.  A cached list of the peers is outdated when this number grows. */
uint64_t peer_watch_changes(const struct peer_watch *watch);

/* The embedded worker of a server that has the store to itself begins a step. */
void peer_watch_worked(struct peer_watch *watch);

/* Is the peer dead by its row or by what this process saw?  Good for expecting nothing of it, not
 * for giving it up: see peers.unsure. */
bool peer_watch_expects_nothing(struct peer_watch *watch, const struct peer_row *row);

/* What decides whether a peer is shown as up. */
struct liveness {
	int64_t since; /* wall; an older heartbeat does not count, unless the watch saw it arrive */
	struct peer_watch *watch; /* may be NULL */
};

/* Heartbeats are dated by the server that took them, so this process's own observation comes first. */
bool peer_is_up(const struct peer_row *row, struct liveness liveness);

struct peers {
	struct place_peer *at; /* sorted by peer_no */
	bool *unsure; /* of each: its row tells that it was dead before this process looked */
	const struct peer_row *rows; /* what it was made of */
	size_t n;
	uint64_t usual_size; /* bytes of a copy; it and place_peer.reserved: see reservations.h */
	uint64_t told;       /* the changes of reservations that they have; 0: none yet */
	uint64_t returns;    /* how often a peer was up again after any load had found it away */
};

/* What lives in `mem` is as of now, but nothing is promised.  Reading often makes the watch more
 * exact. */
bool peers_load(struct store *store, struct peer_watch *watch, struct arena *mem, struct peers *out,
		struct err *err) MUST_CHECK;

/* The same from store_recent_peers(), to explain a placement rather than to decide one. */
bool peers_load_recent(struct store *store, struct peer_watch *watch, struct arena *mem,
		       struct peers *out, struct err *err) MUST_CHECK;

/* Only the peers of `n` sorted, distinct numbers, from the store.  An outage is not told from their death. */
bool peers_load_some(struct store *store, struct peer_watch *watch, const uint32_t *peer_nos,
		     size_t n, struct arena *mem, struct peers *out, struct err *err) MUST_CHECK;
