/*
 * shares.h -- what one pin adds to its owner's totals, and the writes that change that.  Pure.
 *
 * While an owner is recounted (recount.h), a change from the claim's version on is set aside.  Its
 * difference goes to the totals' rows of status + TOTAL_ASIDE, so that the other rows stand still, and it
 * first notes the pin's previous share in the recount's journal.
 */
#pragma once

#include "store/derive.h"

struct share { /* all zero: the pin has no row */
	uint8_t status;
	bool is_pin; /* kept content has bytes, but is no pin */
	uint64_t bytes;
};

/* The share of a row, which may be NULL. */
struct share share_of(const struct owner_pin *row);

/* Whether two rows, which may be NULL, add the same to the totals. */
bool shares_equal(const struct owner_pin *a, const struct owner_pin *b);

/* Adds the writes that take the totals from the row `was` to the row `is`; either may be NULL.  The list
 * must be written with write_usage_first(), which puts the journal before the rows. */
void share_writes(const struct derivation *d, const struct owner_pin *was,
		  const struct owner_pin *is);

/* Whether any write from number `first` on changes a total. */
bool has_total_writes(const struct write_list *list, size_t first);

/* The stream of the event log that is a claim's journal.  It has shard 0 only, and one record for each pin,
 * with the pin's id and journal_time(). */
struct slice journal_stream(const struct recount_claim *claim, struct arena *mem);

/* The time of a pin's record, so that the journal is in the order of the ids. */
int64_t journal_time(const struct ulid *pin);

/* The share that a record's pin had before the first change that was set aside.  False if malformed. */
bool journal_share(const struct event_row *record, struct share *out);
