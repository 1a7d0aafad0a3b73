/*
 * price_history.h -- the versions of one price, and which applies on a day.  Pure.
 *
 * The latest effective date that has come decides, and of equal dates the later version.  Release
 * 430903fe took the version that was added last; its versions keep that order on the days before the
 * upgrade.
 */
#pragma once

#include "billing/price.h"
#include "json/field_table.h"

#define NEVER_UPGRADED INT64_MAX

struct price_history {     /* zeroed: a price that does not exist */
	json_t **versions; /* each as it was set, which price_read() takes; they are borrowed */
	size_t n;          /* including removed ones */
	int64_t undated;   /* how many an earlier release added; -1: all */
	int64_t *removed;  /* their numbers */
	size_t n_removed;
};

/* The stored fields. */
extern const struct field price_history_fields[];

/* The result points into `doc`, which may be NULL, and into `mem`. */
bool price_history_decode(const json_t *doc, struct arena *mem, struct price_history *out,
			  struct err *err) MUST_CHECK;
void price_history_encode(const struct price_history *history, json_t *doc);

/* The number of the version in force, from 1; 0 if there is none. */
size_t price_history_at(const struct price_history *history, int64_t day, int64_t upgraded_on);

/* The first day on which any version is in force; INT64_MAX if none ever is. */
int64_t price_history_first_day(const struct price_history *history);

/* A version as it was set; NULL if it does not exist or was removed. */
json_t *price_history_version(const struct price_history *history, size_t number);

/* Validates and appends a version, after giving it decimals if it has none. */
bool price_history_add(struct price_history *history, json_t *version, struct arena *mem,
		       struct err *err) MUST_CHECK;

/* Removes a version; its number stays taken. */
bool price_history_remove(struct price_history *history, size_t number, struct arena *mem,
			  struct err *err) MUST_CHECK;
