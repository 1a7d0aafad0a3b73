/*
 * pin_fold.h -- what one verb makes of the facts of a CID.  No I/O.
 *
 * pins.c prepares items, groups them by CID and gives each group to store_change() with
 * pin_fold_decide().  The store may ask again after it has written (design rule R9), so an
 * item remembers what it has made and is content when it sees that.
 */
#pragma once

#include <stdatomic.h>

#include "model/revision.h"
#include "service/pins/pins.h"

/* Hashes of the request ids and versions that this server has used lately.  Shared by its threads. */
struct used_versions {
	_Atomic uint64_t slots[16384];
};

enum pin_verb {
	VERB_CREATE,
	VERB_REVISE,
	VERB_RETRY,
	VERB_REMOVE,
	VERB_SUPERSEDE,   /* end in favour of `heir` */
	VERB_CATCH_UP,    /* give a replacement `late` */
	VERB_REMOVE_KEPT, /* end a replaced request whose content is kept */
	VERB_DISCARD,     /* make a request that has ended, for the nodes in `ask.allocations` */
};

struct pin_item {
	enum pin_verb verb;
	struct ulid id; /* the request that is made, changed or ended */
	struct slice cid;
	struct pin_ask ask;    /* checked; CREATE, REVISE */
	int64_t created_at;    /* CREATE */
	struct ulid heir;      /* SUPERSEDE */
	struct slice heir_cid; /* SUPERSEDE */
	uint64_t if_rev;       /* REVISE, REMOVE; 0 = any */
	bool again;            /* somebody may have done it before, under the same key */
	bool rolls_back;       /* REMOVE: of a replacement whose old request has gone */
	int64_t claimed_until; /* then somebody else may do it under the same key; 0: nobody may */
	int64_t now_us;        /* when it was (first) asked: what a ttl counts from, retry_at */
	uint64_t rev;          /* the last revision that was made for it; 0: none yet */
	struct revision_change late; /* CATCH_UP */
	uint64_t base_rev;           /* REVISE: the revision that it has changed */

	/* REVISE, RETRY: the outcome if anything is still to be changed; PINS_DONE: it may be. */
	enum pins_outcome forbidden;
	const char *forbidden_why;

	enum pins_outcome outcome;
	const char *why;
	const struct owner_pin *pin;
	bool overtaken; /* REVISE: it was written, but the pin has been replaced meanwhile */
	bool adopted;   /* REMOVE: the CID has adopted copies */
	struct pin_settings last; /* SUPERSEDE: those that the request ended with */
};

struct pin_group {         /* the items of one call about one CID */
	struct arena *mem; /* for what outlives the decision */
	struct slice owner;
	const struct owner_row *owner_row;
	struct slice reason; /* as in struct pins_call */
	unsigned instance;
	struct used_versions *used; /* NULL if the store serializes the changes of a CID */
	int64_t expiring_us;        /* as in struct pins_options */
	int64_t lag_us;             /* likewise: clock_lag() */
	/* By forgotten.h, read after the view; only where pin_fold_asks_forgotten(). */
	uint64_t forgotten_below;
	int32_t rf_min, rf_max;
	struct peer_zones zones;
	struct slice cid;
	struct pin_item **items;
	size_t n;
};

/* Does it matter what was forgotten?  Only of what somebody may have made before. */
bool pin_fold_asks_forgotten(const struct pin_group *group, int64_t now_us);

/* A store_decide; `ctx` is a struct pin_group. */
bool pin_fold_decide(void *ctx, const struct cid_view *view, int64_t now_us, struct arena *mem,
		     struct cid_change *out, struct err *err) MUST_CHECK;
