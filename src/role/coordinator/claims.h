/*
 * claims.h -- checks what a worker in another process remembers against the store.
 *
 * Such a worker outlives a restore.  Its peer numbers may then belong to other nodes, and what it
 * has seen proves that the store went back, even if nobody marked it as restored.
 */
#pragma once

#include "bus/bus.h"
#include "service/documents.h"

struct peer_claim {
	uint32_t peer_no;
	struct slice peer_id;
	uint64_t epoch;   /* of the store, as last seen */
	uint64_t version; /* of the peer's last report that was durable; 0: none */
	struct slice cid; /* of the newest request seen since that report; empty: none */
	int64_t asked_at; /* that request's creation time */
};

/* Whether the store has this peer id under this number. */
bool claim_is_current(struct store *store, uint32_t peer_no, struct slice peer_id, bool *current,
		      struct err *err) MUST_CHECK;

/* Turns restore mode on if the worker has seen a later state than the store holds. */
bool claim_detect_restore(const struct documents *docs, const struct peer_claim *claim,
			  struct err *err) MUST_CHECK;

/* Checks a worker's report or confirmation.  ERR_DENIED if its sender's number is outdated, and
 * ERR_INVALID as bus_check_report(). */
bool claim_check_message(const struct documents *docs, const struct bus_msg *msg,
			 struct err *err) MUST_CHECK;

/* Fails with ERR_DENIED, and says that the number is outdated. */
bool claim_refuse(uint32_t peer_no, struct err *err);
