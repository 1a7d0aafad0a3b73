/*
 * pending_bytes.h -- the bytes that count against a storage quota, although the store does not count them yet.
 *
 * The store counts a pin's bytes once a node has measured them.  Until then the sizes of restored and uploaded
 * pins are listed here, and so are the claims of running uploads.  Like the reservations of owners.h, the lists
 * belong to one process.  It holds the newest 65,536 sizes.
 *
 * Any thread may call; no lock is held across a call of the store.
 */
#pragma once

#include <sys/queue.h>

#include "store/store.h"

struct pending_bytes;

/* Creates one that has no sizes yet. */
struct pending_bytes *pending_bytes_new(void);
void pending_bytes_free(struct pending_bytes *sizes);

/* Notes the size of a pin that has just been created. */
void pending_bytes_add(struct pending_bytes *sizes, struct slice owner, struct ulid id,
		       uint64_t bytes);

/* The sum of an owner's sizes.  It may include pins that pending_bytes_refresh() would drop. */
uint64_t pending_bytes_sum(struct pending_bytes *sizes, struct slice owner);

/* Reads the owner's listed pins, and drops those that were measured, have failed or have ended. */
bool pending_bytes_refresh(struct pending_bytes *sizes, struct store *store, struct slice owner,
			   struct err *err) MUST_CHECK;

struct quota_left {
	uint64_t bytes;    /* UINT64_MAX if the owner has no quota */
	uint64_t credited; /* of the usage, because the new pin makes them leave */
};

/* The room that a running upload holds.  A claim yields to the older ones of its owner, and to final ones.
 * Only `quota` is public, and zeroed means closed. */
struct byte_claim {
	struct quota_left quota; /* by the store; read it after byte_claim_recount() */
	TAILQ_ENTRY(byte_claim) link;
	struct slice owner, key;
	uint64_t bytes;
	uint64_t growth; /* the part of `bytes` beyond its credit, which other claims yield to */
	uint64_t unmeasured; /* the owner's sizes at the last recount, and later ones */
	bool is_open, is_final;
};

/* Makes it the owner's youngest claim.  Attempts with the same idempotency key, which may be empty, share their
 * room.  Both texts outlive the claim. */
void byte_claim_open(struct pending_bytes *sizes, struct byte_claim *claim, struct slice owner,
		     struct slice key);

/* Counts the owner's sizes as they are listed now. */
void byte_claim_recount(struct pending_bytes *sizes, struct byte_claim *claim);

struct claim_room {
	bool fits;
	uint64_t bytes;     /* that the claim may have */
	uint64_t of_others; /* that other claims hold ahead of it */
};

/* Raises the claim to `bytes` if they fit.  `is_final`: the upload is about to be pinned. */
struct claim_room byte_claim_raise(struct pending_bytes *sizes, struct byte_claim *claim,
				   uint64_t bytes, bool is_final);

/* Moves up to `bytes` of the claim to the size of the pin that its upload has made. */
void byte_claim_spend(struct pending_bytes *sizes, struct byte_claim *claim, struct ulid id,
		      uint64_t bytes);

/* Gives back what is left.  The claim may be closed already. */
void byte_claim_close(struct pending_bytes *sizes, struct byte_claim *claim);
