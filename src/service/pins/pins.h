/*
 * pins.h -- the verbs on pins, for one owner at a time: create, replace, revise,
 * remove, retry.
 *
 * Every way in (the Pinning Service API, /v1, bulk streams, other listeners) comes
 * through here, so what may be asked, what a silent request gets, who is refused and
 * what happens once under an idempotency key is decided once.  No HTTP.  Reading needs
 * no verb: store_find(), store_list(), store_count(), store_view().
 *
 * A verb, in order:
 *	check     every field against model/pin.h, reserved `meta` keys, what Kubo can fetch
 *	claim     the idempotency key, if there is one (op_log.h): what was done under it stays
 *	          done, a pin also if who made it died before he could say so; only what is new
 *	          is judged by what follows
 *	allow     the guards of gate.h, and the owner's bounds
 *	change    store_change(): the facts, and a wake row due in a minute
 *	finish    the result goes to the idempotency row and the audit log
 * The caller gets the mark to wait for (store_when_durable()) before it tells anybody.
 * When it is durable, BUS_PIN_REQUEST is published for each CID.
 *
 * What callers must expect is the outcome of a result; a fault is struct err, and then
 * nothing is known of any item of that call after ERR_TIMEOUT.  Repeating a call is harmless under
 * an idempotency key; without one, creating twice makes two requests.
 *
 * Calls block on the store, and may come from any thread; no lock is held across a call of the
 * store.  Only a change that meets a conditional removal on another server sleeps, for up to a second.
 */
#pragma once

#include "auth/policy.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/clock.h"
#include "bus/bus.h"
#include "model/pin_options.h"
#include "service/leftovers.h"
#include "service/owners.h"
#include "service/pins/gateway_gaps.h"
#include "store/store.h"

#define PINS_BATCH_MAX      1000            /* items of one call */
#define IDEMPOTENCY_KEY_MAX 255             /* bytes */
#define PINS_WAKE_US        (60 * US_PER_S) /* a lost hint costs at most this */

struct pins_options { /* what they point to outlives the pins, and the store's callbacks */
	struct store *store;
	struct bus *bus;
	struct clock *clock;
	unsigned instance;      /* of `store`: for version_next() */
	int64_t expiring_us;    /* of `store`: for the status in results */
	bool shared;            /* other servers change pins too */
	int64_t sole_since_us;  /* of all that ask the store, these pins alone are alive, and
				     * since then; 0: there may be others */
	int32_t rf_min, rf_max; /* where neither request nor owner says; 0: 1 */
	bool gateway_off;       /* new pins opt out, where neither request nor owner says */
	struct gateway_gaps gateway_gaps; /* as they were when this server started */
	struct owner_bounds bounds;       /* where the owner's row says nothing */
	/* Told of each CID whose requests a verb has changed, by the verb's thread before it
	 * returns; NULL: nobody wants to know. */
	void (*changed)(void *ctx, struct slice cid);
	void *changed_ctx;
	/* Whether unpaid invoices bar an owner from creating pins; NULL: never. */
	bool (*in_debt)(void *ctx, struct slice owner, bool *out, struct err *err);
	void *in_debt_ctx;
	/* How far a clock in doubt is behind the last trusted time, which a time to live then
	 * counts from; NULL: never. */
	int64_t (*clock_lag)(void *ctx, int64_t now_us);
	void *clock_lag_ctx;
	/* Waits between two reads of a removal's claim; NULL: usleep(). */
	void (*pause)(struct clock *clock, int64_t us);
	struct leftovers *leftovers; /* may be NULL */
	uint64_t max_leftover;       /* bytes of one owner; 0: no limit */
};

struct pins;
struct pins *pins_new(const struct pins_options *options);
void pins_free(struct pins *pins); /* NULL is fine; no verb is running */
DEFINE_CLEANUP(struct pins, pins_free)

/* The options that it was made with, their defaults filled in. */
const struct pins_options *pins_options_of(const struct pins *pins);

/* ---- what is asked -------------------------------------------------------------------- */

enum ask_field { /* older names of the bits of pin_ask.given */
		 ASK_NAME = SETTING_NAME,
		 ASK_META = SETTING_META,
		 ASK_TAGS = SETTING_TAGS,
		 ASK_ZONES = SETTING_ZONES,
		 ASK_REPLICAS = SETTING_REPLICAS,
		 ASK_PRIORITY = SETTING_PRIORITY,
		 ASK_EXPIRY = SETTING_EXPIRY,
		 ASK_PEER_TAGS = SETTING_PEER_TAGS,
};

/* ---- what came of it ------------------------------------------------------------------ */

enum pins_outcome {
	PINS_DONE,
	PINS_INVALID,      /* `why` names field, value and what is allowed */
	PINS_NOT_FOUND,    /* no such live request of this owner */
	PINS_DENIED,       /* the CID is on the deny list */
	PINS_DISABLED,     /* the owner may not write */
	PINS_QUOTA,        /* the owner's pins or bytes are used up, or REQUESTS_PER_CID,
			      FACTS_PER_CID or ALL_FACTS_PER_CID reached */
	PINS_PRECONDITION, /* the revision is not the expected one */
	PINS_KEY_IN_USE,   /* another call with this idempotency key is running */
	PINS_KEY_REUSED,   /* the idempotency key was used for something else, or so long ago that
			      nobody knows any more what came of it */
	PINS_FORBIDDEN,    /* a policy denies it */
};
#define PINS_OUTCOMES 10
const char *pins_outcome_name(enum pins_outcome outcome); /* "done", ... for logs */

struct pins_result { /* lives in the arena of the call */
	enum pins_outcome outcome;
	const char *why; /* for people; empty if there is nothing to say */
	/* PINS_DONE: what holds now, as a listing will show it; NULL after a removal and
	 * when `replayed` (then read `body`).  PINS_PRECONDITION: what holds. */
	const struct owner_pin *pin;
	struct ulid request_id;   /* PINS_DONE: which request it was or became */
	struct slice adopted_cid; /* of a removal: the CID, if it has adopted copies */
	bool replayed;            /* done before under this key; these are from then: */
	uint16_t http_status;
	struct slice body;
};

/* Makes of a result with PINS_DONE what a repetition under the same key will get. */
typedef void pins_encode(void *ctx, const struct pins_result *result, struct arena *mem,
			 uint16_t *http_status, struct slice *body);

struct pins_guard { /* how an API authorises and audits each pin; NULL functions: it does not */
	void *ctx;
	/* Sets *denied to the reason, or to NULL if the action is allowed. */
	bool (*permit)(void *ctx, enum action action, const struct pin_attributes *pin,
		       struct arena *mem, const char **denied, struct err *err);
	/* Records what was done, before the mark is taken.  `pins` has a line "ID CID" for each. */
	bool (*record)(void *ctx, struct slice pins, struct arena *mem, struct err *err);
	/* Replaces `record` where one write can hold the change and its record.  `prepare` sets *row,
	 * to NULL if there is none, and `commit` follows if it succeeded. */
	bool (*prepare)(void *ctx, struct slice pins, struct arena *mem,
			const struct event_row **row, struct err *err);
	void (*commit)(void *ctx, bool written);
	/* Records pins that were refused with `outcome`, or that a `fault` has hit.  What `permit` has
	 * denied is left out. */
	void (*failed)(void *ctx, struct slice pins, enum pins_outcome outcome,
		       const struct err *fault);
	const char *subject; /* of the caller; may be NULL */
};

/* Appends the line of a pin to the text of an audit record.  `id` may be NULL, and `cid` empty. */
void pins_add_line(struct buf *out, const struct ulid *id, struct slice cid);

/* Room in an owner's pin quota, held between a dry run and the call that follows it. */
struct pins_reservation {
	size_t pins;
};

struct pins_call {
	struct slice owner;  /* as authenticated */
	struct slice route;  /* method and route, "POST /pins": the scope of keys */
	pins_encode *encode; /* NULL: a repetition gets the request_id alone */
	void *encode_ctx;
	struct pins_guard guard;
	struct slice reason; /* for the end record of a removal that the owner did not ask for */
	/* Decides as usual, but writes, records and announces nothing.  It takes no idempotency key. */
	bool dry_run;
	bool restores; /* the creates undo removals; set by pins_restore() */
	/* A dry run leaves here what it reserves, and a real call uses that first.  May be NULL. */
	struct pins_reservation *reservation;
	/* What the caller removes once the new pin is pinned.  It does not count against the quota. */
	struct owner_credit leaving;
};

/*
 * In all verbs `results` has room for one result per item, and *mark is the point that must
 * be durable before anybody may be told (also of replayed results).
 */

/* Makes `n` new requests, in one batch of the store where it has batches. */
bool pins_create(struct pins *pins, const struct pins_call *call, const struct pin_ask *asks,
		 size_t n, struct arena *mem, struct pins_result *results, uint64_t *mark,
		 struct err *err) MUST_CHECK;

/* Makes a new request by `ask` and ends `old` in its favour: its copies stay until those of
 * the new one are pinned.  If `old` is not live nothing is created.  An opt-out of the gateway is
 * always inherited, unless `ask` gives that setting. */
bool pins_replace(struct pins *pins, const struct pins_call *call, struct ulid old,
		  const struct pin_ask *ask, struct arena *mem, struct pins_result *result,
		  uint64_t *mark, struct err *err) MUST_CHECK;

/* Changes what `ask` gives.  `if_rev` is the revision it must have now, 0 = any.  Without
 * any difference nothing is written.  Concurrent changes of different settings all stay. */
bool pins_revise(struct pins *pins, const struct pins_call *call, struct ulid id, uint64_t if_rev,
		 const struct pin_ask *ask, struct arena *mem, struct pins_result *result,
		 uint64_t *mark, struct err *err) MUST_CHECK;

struct pin_target {
	struct ulid id;
	struct slice key; /* idempotency key; empty = none */
	uint64_t if_rev;  /* the revision it must have now; 0 = any */
};

/* pins_revise() for `n` different requests.  Their idempotency keys are those of `asks`. */
bool pins_revise_all(struct pins *pins, const struct pins_call *call,
		     const struct pin_target *targets, const struct pin_ask *asks, size_t n,
		     struct arena *mem, struct pins_result *results, uint64_t *mark,
		     struct err *err) MUST_CHECK;

/* Ends `n` requests by their owner's wish. */
bool pins_remove(struct pins *pins, const struct pins_call *call, const struct pin_target *targets,
		 size_t n, struct arena *mem, struct pins_result *results, uint64_t *mark,
		 struct err *err) MUST_CHECK;

/* Stops keeping the content of the replaced request `id` (store/kept.h).  The pin that has replaced it
 * stays.  The outcome is PINS_PRECONDITION if older content would go with it. */
bool pins_remove_kept(struct pins *pins, const struct pins_call *call, struct ulid id,
		      struct arena *mem, struct pins_result *result, uint64_t *mark,
		      struct err *err) MUST_CHECK;

/* Asks that failed copies are tried at once. */
bool pins_retry(struct pins *pins, const struct pins_call *call, const struct pin_target *target,
		struct arena *mem, struct pins_result *result, uint64_t *mark,
		struct err *err) MUST_CHECK;

/* The same for `n` different requests. */
bool pins_retry_all(struct pins *pins, const struct pins_call *call,
		    const struct pin_target *targets, size_t n, struct arena *mem,
		    struct pins_result *results, uint64_t *mark, struct err *err) MUST_CHECK;

struct pins_prospect {
	struct pin_settings settings; /* of the pin, with the owner's defaults */
	struct slice_list predecessor_nodes;
	uint64_t replaced_bytes; /* the size of the pin that it replaces; 0: not known */
	uint64_t bytes_left;     /* in the owner's quota; UINT64_MAX: it has none */
};

/* Checks a create whose CID is not known yet, or a replace if `replaced` is not NULL, and changes
 * nothing.  *out is set if the outcome is PINS_DONE. */
bool pins_check_create(struct pins *pins, const struct pins_call *call, const struct ulid *replaced,
		       const struct pin_ask *ask, struct arena *mem, struct pins_result *result,
		       struct pins_prospect *out, struct err *err) MUST_CHECK;

/* Sets *done if a verb with this idempotency key, which may be empty, would now be replayed or refused. */
bool pins_key_is_done(struct pins *pins, const struct pins_call *call, struct slice key,
		      struct arena *mem, bool *done, struct err *err) MUST_CHECK;

/* Gives back what no call has used of a reservation. */
void pins_release(struct pins *pins, struct slice owner, struct pins_reservation *reservation);

/* ---- owners ---------------------------------------------------------------------------- */

/* The owner's row, all zero but for the name if there is none; at most 1 s old. */
bool pins_owner(struct pins *pins, struct slice owner, struct arena *mem,
		const struct owner_row **out, struct err *err) MUST_CHECK;

enum new_pin_cache { /* what a new pin is checked against, besides the owner's row */
		     NEW_PIN_GATEWAY_DEFAULT,
		     NEW_PIN_DEBT,
		     NEW_PIN_DENY_LIST,
		     NEW_PIN_LEFTOVERS,
		     NEW_PIN_CACHES,
};

/* Refreshes one of those caches if that is due. */
bool pins_load_cache(struct pins *pins, enum new_pin_cache cache, struct slice owner,
		     struct err *err) MUST_CHECK;

/* What he may have and do, by a row from pins_owner(). */
struct owner_bounds pins_bounds(const struct pins *pins, const struct owner_row *row);

/* Writes the owner's row, updated_at being filled in, if what is stored is still `expected`
 * (NULL: nothing is); *done tells whether it was. */
bool pins_set_owner(struct pins *pins, const struct owner_row *expected,
		    const struct owner_row *row, bool *done, struct err *err) MUST_CHECK;
