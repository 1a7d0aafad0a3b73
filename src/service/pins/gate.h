/*
 * gate.h -- decides whether an operation on a pin is allowed (rule R12).
 *
 * Every API, uploads, migration and debt collection ask here before they change anything.  The table
 * in gate.c says which guards apply to each operation.  Expiry is no operation of a caller: the
 * reconcile pass ends the request, and no guard applies.
 *
 * A gate serves one call of one owner, on one thread.  It is a value that needs no cleanup, apart
 * from the quota that it has reserved.
 */
#pragma once

#include "service/deny.h"
#include "service/pins/pending_bytes.h"
#include "service/pins/pins.h"

enum gate_operation {
	GATE_CREATE,
	GATE_REPLACE,
	GATE_REVISE,
	GATE_RETRY,
	GATE_REMOVE,
	GATE_IMPORT, /* by `pinfold migrate` and `pinfold store import` */
	GATE_OPERATIONS
};

struct byte_budget { /* for the pins of one call whose sizes are known */
	enum { BUDGET_UNREAD, BUDGET_ESTIMATED, BUDGET_EXACT } state;
	uint64_t left;  /* before the call; an estimate may be too low */
	uint64_t spent; /* by the call; 0 if the owner has no storage quota */
};

struct gate {
	struct store *store;
	struct arena *mem;

	/* GATE_IMPORT needs none of these. */
	const struct pins_options *options;
	struct owners *owners;
	struct pending_bytes *pending_bytes;
	const struct pins_call *call;
	const struct owner_row *owner;
	int64_t now_us;

	size_t reserved; /* pins of the owner's quota; the caller passes them to owners_settle() */
	bool usage_is_fresh;
	struct byte_budget budget;
	struct deny_batch deny;
};

struct gate_request {
	enum gate_operation operation;
	struct slice cid; /* empty: an upload has not arrived, or there is no such pin */
	const struct owner_pin
		*old;              /* the pin that is changed, replaced or removed, if it exists */
	const struct pin_ask *ask; /* checked; for a create, a replace and a revise */
	int64_t asked_at;          /* wall; what a ttl counts from */
	bool replay;  /* it was done before under its key, so only the caller's rights count */
	bool foreign; /* a replay by another subject, who must have been able to make the change */
};

struct gate_verdict {
	enum pins_outcome outcome; /* PINS_DONE: allowed */
	const char *why;
	int32_t rf_min, rf_max; /* replace the default, which a policy denies; 0: it stands */
};

/* Applies the operation's guards until one refuses.  An allowed create reserves one pin. */
bool gate_check(struct gate *gate, const struct gate_request *request, struct gate_verdict *out,
		struct err *err) MUST_CHECK;

/* The settings that the pin would have after the operation, with the owner's defaults.
 * ERR_INVALID if the owner's bounds do not allow them. */
bool gate_settings(const struct gate *gate, const struct gate_request *request,
		   struct pin_settings *out, struct err *err) MUST_CHECK;

/* What policies see of a pin with these settings at that time. */
struct pin_attributes gate_attributes(struct slice cid, const struct pin_settings *settings,
				      int64_t now_us);

/* Whether the maximum number of copies in `settings` is a default that yields to a policy's cap.
 * A default of every node does not, and no minimum does. */
bool gate_may_lower_copies(const struct pin_ask *ask, bool is_new,
			   const struct pin_settings *settings);

/* What is left of the owner's storage quota for a pin that replaces `replaced`, which may be NULL, or what the call
 * says is leaving. */
bool gate_bytes_left(const struct gate *gate, const struct owner_pin *replaced,
		     struct quota_left *out, struct err *err) MUST_CHECK;
