/* usage.h -- daily storage usage, computed from an owner's events (store/usage_log.h). */
#pragma once

#include "billing/money.h"
#include "service/fields.h"

struct day_usage {         /* index 0: logical bytes; 1: bytes of all copies */
	__int128 bytes[2]; /* at the end of the day, or now */
	__int128 byte_seconds[2];
};

/* Starts metering once per store, with an opening balance for the pins that it already has.  Call
 * it before pins can change. */
bool usage_open(const struct documents *docs, struct err *err) MUST_CHECK;

/* The document that usage_open() leaves.  "open_month" is the first day that is not invoiced. */
struct doc_name metering_name(void);

/* The day of the last daily run in that document.  Earlier expiries have been metered. */
int64_t metering_last_run(const json_t *metering);

/* Whether the owner has any usage event. */
bool usage_any(const struct documents *docs, struct slice owner, bool *out,
	       struct err *err) MUST_CHECK;

/* The current day, in UTC. */
int64_t usage_today(const struct documents *docs);

struct usage_start { /* where a replay of the events begins; zero: at the first */
	int64_t day;
	__int128 bytes[2]; /* at the start of that day */
	int64_t read_from; /* the first day that is read, to learn the sizes of pins */
};

/* Computes the days `from` to `to`, which is not after today, and moves *start past them.  Memory
 * does not grow with the events. */
bool usage_replay(const struct documents *docs, struct slice owner, struct usage_start *start,
		  int64_t from, int64_t to, struct day_usage *days, struct err *err) MUST_CHECK;

/* The same from all of the owner's events, into `mem`. */
bool usage_days(const struct documents *docs, struct slice owner, int64_t from, int64_t to,
		struct arena *mem, struct day_usage **out, struct err *err) MUST_CHECK;

/* The first day with an opening balance or an event; today if there is none. */
bool usage_first_day(const struct documents *docs, struct slice owner, int64_t *out,
		     struct err *err) MUST_CHECK;

/* What the owner's pins hold now, indexed as in struct day_usage. */
bool usage_of_pins(const struct documents *docs, struct slice owner, __int128 bytes[2],
		   struct err *err) MUST_CHECK;

/* Calls `fn` for each owner until it fails. */
typedef bool owner_fn(const struct documents *docs, struct slice owner, void *ctx, struct err *err);
bool each_owner(const struct documents *docs, owner_fn *fn, void *ctx, struct err *err) MUST_CHECK;
