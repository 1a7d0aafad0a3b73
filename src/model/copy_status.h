/*
 * copy_status.h -- the state of a copy, and what the copy is good for.  Pure.
 *
 * It derives both from the fields of the order and of the last report, and from the relation of their versions.
 */
#pragma once

#include "model/copy.h"

enum copy_order {
	COPY_ORDER_NONE, /* no planner has decided about the copy */
	COPY_ORDER_KEEP,
	COPY_ORDER_REMOVE,
};

enum copy_health {
	COPY_SOUND,
	COPY_UNCHECKED, /* the last check of its blocks could not be completed */
	COPY_DAMAGED,
	COPY_LOST, /* its node was removed or is past its grace, and has not answered since */
};

/* Which order the last report answers. */
enum copy_report {
	REPORT_OUTDATED, /* an earlier one, or there is no report */
	REPORT_CARRIED,  /* an earlier one, but every order since has kept the root block */
	REPORT_CURRENT,
	REPORT_AHEAD, /* one that the store does not know, as after a restore */
	REPORT_FOUND, /* none: the worker has found the pin on the node */
};

/* How far the worker is with the current order. */
enum copy_progress {
	PROGRESS_WAITING,
	PROGRESS_FETCHING,
	PROGRESS_FAILED,
	PROGRESS_DONE,
	PROGRESS_CONTRARY, /* a copy to keep is gone, or a removal was refused (rule R11) */
};

struct copy_status {
	enum copy_holding holds; /* by the last report, but no more than a known order keeps */
	enum copy_health health;
	enum copy_order order;
	enum copy_report report;
	enum copy_progress progress;
	bool was_complete; /* the last report is of a finished pin, for whichever order */
	bool is_gone;      /* the worker has seen that there is no pin, and no order has followed */
};

/* Derives it. */
struct copy_status copy_status(const struct copy *copy);

/* What a request needs of a copy.  Whether it allows the copy's node is a separate question: request_allows(). */
struct copy_need {
	enum pin_mode mode;
	bool is_one_block; /* the CID is a raw block, so a direct pin has all of its bytes */
};

/* The need of a request of this mode for a binary CID. */
struct copy_need copy_need(uint8_t mode, struct slice cid);

/* What a copy is good for.  Of the first five, each implies those below it. */
struct copy_use {
	bool vouches;    /* it may confirm the removal of another copy (rule R11) */
	bool counts;     /* towards the status and the replicas of the request */
	bool is_charged; /* the node keeps the content whole (rule R14) */
	bool serves;     /* a download may read from it */
	bool is_source;  /* a relay may try to read from it */
	bool is_spare; /* its removal was refused, so it counts while the request lacks its minimum */
	bool is_lost;     /* it had the content, and is lost with its node */
	bool had_content; /* now or earlier */
	/* A copy that does not serve may still have some blocks to read (rule R20). */
	bool serves_damaged;    /* it was whole, and each block must be verified */
	bool serves_unfinished; /* a fetch has begun; only for the owner of the request */
	uint64_t size;          /* the measured bytes of what the request asks for; 0: not known */
};

/* Judges a copy for a request. */
struct copy_use copy_use(const struct copy *copy, struct copy_need need);

/* Whether the copy counts for a request of this mode. */
static inline bool copy_counts_for(const struct copy *c, uint8_t mode)
{
	return copy_use(c, (struct copy_need){ .mode = (enum pin_mode)mode }).counts;
}

/* ---- single facts ---- */

/* The result of the last check, if the copy records one. */
enum copy_check copy_check(const struct copy *copy);
/* "intact", "repaired", "skipped" or "damaged". */
const char *copy_check_name(enum copy_check check);

struct copy_text {
	char text[2 * COPY_TEXT_MAX + 16];
};

/* For people: what is wrong with the copy, such as "damaged: block B is missing; no provider sends it".  Empty if
 * nothing is.  No decision may depend on it. */
struct copy_text copy_trouble(const struct copy *copy);

/* Also true for a damaged copy that has been lost since. */
static inline bool copy_is_damaged(const struct copy *c)
{
	return copy_check(c) == CHECK_DAMAGED;
}

static inline bool copy_is_lost(const struct copy *c)
{
	return copy_status(c).health == COPY_LOST;
}

static inline bool copy_was_found(const struct copy *c)
{
	return copy_status(c).report == REPORT_FOUND;
}

/* Its worker has answered the current order with a finished pin. */
static inline bool copy_is_confirmed(const struct copy *c)
{
	const struct copy_status status = copy_status(c);

	return status.was_complete && status.report == REPORT_CURRENT;
}

/* Its last report is newer than every order in the store. */
static inline bool copy_is_ahead(const struct copy *c)
{
	return copy_status(c).report >= REPORT_AHEAD;
}

/* Its worker has found it undamaged, and has refused to remove it (rule R11). */
static inline bool copy_is_survivor(const struct copy *c)
{
	return copy_use(c, (struct copy_need){ .mode = PIN_DIRECT }).is_spare;
}

/* It was found and measured, and stays without an order, as on a paused node. */
bool copy_is_kept_unordered(const struct copy *copy);

/* It is pinned, and its worker is to keep only the root block. */
bool copy_is_narrowing(const struct copy *copy);

/* Its removal was refused, and its worker has seen a pin of the whole DAG, whatever the order's mode is. */
bool copy_survives_as_dag(const struct copy *copy);

/* Whether its worker has answered a direct order with a recursive pin, which it could not reduce. */
bool copy_hides_dag(const struct copy *copy);

/* The mode of the pin behind a report that answers no known order.  In doubt it is recursive. */
enum pin_mode copy_found_mode(const struct copy *copy);

/* Whether an upload has made the pin that was found. */
bool copy_was_uploaded(const struct copy *copy);

/* An attempt has failed since it was last settled, so time alone may change its pins' status. */
bool copy_has_failed(const struct copy *copy);

/* The last report is of a running fetch, and the copy has never held anything. */
bool copy_is_first_fetch(const struct copy *copy);

/* The size; 0 if it is unknown or an estimate. */
static inline uint64_t copy_measured_size(const struct copy *c)
{
	return c->is_estimate ? 0 : c->size;
}

/* ---- orders and presentation ---- */

/* The reason to store with an order to keep the copy `before`.  It replaces `reason` where that would
 * change whether the copy counts for a direct request. */
enum copy_reason copy_reason_to_store(const struct copy *before, enum copy_reason reason);

/* The copy as a request of this mode is shown it, without the work that is done for the other mode. */
struct copy copy_for_mode(const struct copy *copy, enum pin_mode mode);

/* Makes a copy that is shown, and never stored, look as if its worker had not begun. */
void copy_show_waiting(struct copy *copy);
/* The same for a running fetch. */
void copy_show_fetching(struct copy *copy);

/* The state of the current order, as the APIs spell it. */
const char *copy_shown_state(const struct copy *copy);
