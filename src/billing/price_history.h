/*
 * price_history.h -- the versions of one price, and which applies on a day.  Pure.
 *
 * The latest effective date that has come decides, and of equal dates the later version.  Release
 * 430903fe took the version that was added last; its versions keep that order on the days before the
 * upgrade.
 */
#pragma once

#include "billing/price.h"

#define NEVER_UPGRADED INT64_MAX

/* The number of the version in force, from 1; 0 if there is none.  `doc` may be NULL. */
size_t price_history_at(const json_t *doc, int64_t day, int64_t upgraded_on);

/* A version as it was set; NULL if it does not exist or was removed. */
json_t *price_history_version(const json_t *doc, size_t number);

/* The number of versions, including removed ones. */
size_t price_history_length(const json_t *doc);

/* Validates and appends a version, after giving it decimals if it has none.  `upgraded` is false while
 * servers of release 430903fe may read the document. */
bool price_history_add(json_t *doc, json_t *version, bool upgraded, struct err *err) MUST_CHECK;

/* Removes a version; its number stays taken. */
bool price_history_remove(json_t *doc, size_t number, struct err *err) MUST_CHECK;
