/*
 * pin_verb.h -- the steps that every verb on pins is made of; for pins.c.
 *
 *	verb_begin    the owner's row, an entry for each item
 *	verb_check_ask              an entry that is refused is settled, and the steps after it
 *	                            leave it alone
 *	verb_new_id, verb_claim     the request's id, the idempotency key
 *	verb_admit    the gate; for a replay only the caller's rights
 *	verb_change   store_change()
 *	verb_finish   idempotency rows, quota, mark, hints; also after a fault
 */
#pragma once

#include "base/cache.h"
#include "service/op_log.h"
#include "service/owners.h"
#include "service/pins/gate.h"
#include "service/pins/pin_fold.h"

struct pins {
	struct pins_options options;
	struct owners *owners;
	struct pending_bytes *pending_bytes;
	struct cache *gateway_defaults;
	struct used_versions used_versions;
};

struct entry { /* one item on its way through a verb */
	struct pin_item item;
	struct slice key;
	struct slice asked_cid;       /* for the record of a refusal */
	struct ulid about;            /* the request named by the caller; zero for a new one */
	const struct owner_pin *row;  /* of that request, once it is located; NULL: there is none */
	struct inheritance inherited; /* of a replacement, from that request */
	struct op_dedup op;
	bool claimed;                    /* `op` is ours to finish or to release */
	struct op_dedup *revision_claim; /* held until the call ends; NULL: none */
	bool made;    /* the new request is there: who claimed its key before wrote it and died */
	bool settled; /* nothing is to be changed: the result stands */
	struct pins_result *result;
};

struct verb_call {
	struct pins *pins;
	const struct pins_call *call;
	const struct owner_row *owner;
	struct arena *mem;
	int64_t now_us;
	struct entry *entries;
	size_t n;
	bool begun;  /* a change was made */
	bool unsure; /* a change failed and may have been made in part */
	struct bus_msg *hints;
	size_t n_hints;
	struct gate gate;
	bool may_carry_record; /* the verb is one change that creates requests */
	bool carries_record;   /* the guard's record is in the write of the change */
};

/* Refuses an entry, or answers it without a change. */
void verb_settle(struct entry *e, enum pins_outcome outcome, const char *why);

/* `results` and the entries are in the same order. */
bool verb_begin(struct verb_call *v, struct pins *pins, const struct pins_call *call,
		struct pins_result *results, size_t n, struct arena *mem,
		struct err *err) MUST_CHECK;

/* Takes `ask` over if it is sound. */
void verb_check_ask(struct verb_call *v, struct entry *e, const struct pin_ask *ask, bool creating);
/* Refuses the entry unless the gate allows the operation. */
bool verb_admit(struct verb_call *v, struct entry *e, enum gate_operation operation,
		struct err *err) MUST_CHECK;

/* Adds the guard's record to the decided change of a single new request, if the store can write
 * both at once.  This saves a write. */
bool verb_carry_record(struct verb_call *v, struct cid_change *change, struct err *err) MUST_CHECK;
/* Tells the call's guard what was done, unless the change has carried the record. */
bool verb_record(struct verb_call *v, struct err *err) MUST_CHECK;
/* Tells it what was refused, or with a `fault` that nothing is known to be done. */
void verb_record_failures(struct verb_call *v, const struct err *fault);

/* Under a key: claims it for this entry, or settles it by what was done before. */
bool verb_claim(struct verb_call *v, struct entry *e, struct err *err) MUST_CHECK;
/* A new id for an entry that makes a request, and verb_claim(): a take-over gets the id that
 * was claimed first, and `made` tells whether that request is there. */
bool verb_new_id(struct verb_call *v, struct entry *e, struct err *err) MUST_CHECK;
/* Finds the CIDs of the requests that entries are about; leaves them empty where there is none. */
bool verb_locate(struct verb_call *v, struct err *err) MUST_CHECK;

/* The change for all entries that are not settled; their results follow. */
bool verb_change(struct verb_call *v, struct err *err) MUST_CHECK;
/* The change for items, those of one CID together; their outcomes are in them. */
bool verb_change_items(struct verb_call *v, struct pin_item **items, size_t n,
		       struct err *err) MUST_CHECK;

/* Ends a verb.  `ok`: all went without a fault; else *err says what it was. */
bool verb_finish(struct verb_call *v, bool ok, uint64_t *mark, struct err *err) MUST_CHECK;

/* With several servers, lets only one conditional call at a time work on a revision. */
bool verb_claim_revision(struct verb_call *v, struct entry *e, struct err *err) MUST_CHECK;

/* After a change: a conditional removal on another server may have missed it.  If one has ended the
 * pin, the entry is not found.  The outcome is unknown if that removal takes too long, or if a
 * concurrent replacement may or may not inherit the change. */
bool verb_confirm_revision(struct verb_call *v, struct entry *e, struct err *err) MUST_CHECK;
