/*
 * evm_scan.h -- the one scan of a chain, which records every transfer to the recipient.
 *
 * Each transfer is decided once (service/billing/transfers.h), so blocks can be read again at any
 * time.  Logs are read in two successive passes, because a node behind a load balancer may lag and
 * answer with an empty list.
 */
#pragma once

#include "role/billing/evm_node.h"

struct evm_scan {
	int64_t next;        /* block of the pass that is under way */
	int64_t reached;     /* the first block that no pass has read */
	int64_t span;        /* blocks in one eth_getLogs */
	int64_t generation;  /* grows when the scan has to look back */
	int64_t passed_at;   /* us: the end of the last pass, or its failure; 0: a pass is due */
	bool current;        /* the node was not behind then */
	const char *pending; /* the senders of transfers that were not yet final */
	const char *error;
	bool permanent;
	const char *mark;           /* of the recipients of native coins */
	int64_t busy_until;         /* the last block that may have some */
	int64_t unmatched;          /* transfers that belonged to no owner */
	int64_t floor, floor_until; /* the block of a backup, and the day of its restore */
	struct evm_watch *watches;
	size_t n_watches;
};

/* The stored state, in call->mem; blank if there is none. */
bool evm_scan_read(struct provider_call *call, int64_t chain, struct evm_scan *out,
		   struct err *err) MUST_CHECK;

/* Makes the scan look for transfers of a request's token, from its first block on. */
bool evm_scan_watch(struct provider_call *call, const struct payment_request *request,
		    struct err *err) MUST_CHECK;

/* The same for each configured token from now on, so that a payment in advance is seen. */
bool evm_watch_configured(struct provider_call *call, struct err *err) MUST_CHECK;

/* Continues the scan unless a pass ended within `max_age_us`.  Sets call->more if the pass is not
 * complete.  A failure of the node is in out->error. */
bool evm_scan_refresh(struct provider_call *call, int64_t chain, int64_t max_age_us,
		      struct evm_scan *out, struct err *err) MUST_CHECK;

/* The same for each chain that has a scan, so that money is noticed without an open invoice too. */
bool evm_scan_all(struct provider_call *call, int64_t max_age_us, struct err *err) MUST_CHECK;

/* After a restore: an owner's first invoice may have been issued and paid since `backup_us`, so its
 * replacement looks back that far.  *chain is the node's. */
bool evm_scan_look_back(struct provider_call *call, int64_t backup_us, int64_t *chain,
			struct err *err) MUST_CHECK;
