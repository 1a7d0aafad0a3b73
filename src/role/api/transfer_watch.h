/*
 * transfer_watch.h -- checks an upload, a download or a backup again while it runs.
 *
 * A revocation or the loss of a role ends it.  The expiry of its credential does not, because a transfer
 * has an end of its own.  Streams without one use call_goes_on().
 */
#pragma once

#include "role/api/call.h"

struct transfer_watch {
	const struct call *c;
	int64_t begun_at; /* wall */
	int64_t due_at;   /* mono */
};

struct transfer_refusal {
	enum api_error error;
	const char *why; /* in the call's arena; NULL: the transfer goes on */
};

/* For a call that was just admitted. */
struct transfer_watch transfer_watch(const struct call *c);

/* True once a second. */
bool transfer_check_is_due(struct transfer_watch *w);

/* Checks now. */
bool transfer_check(const struct transfer_watch *w, struct transfer_refusal *out,
		    struct err *err) MUST_CHECK;

/* Checks if that is due.  ERR_DENIED cuts a reply. */
bool transfer_goes_on(struct transfer_watch *w, struct err *err) MUST_CHECK;
