/*
 * restore_marker.h -- the file STORE.restoring, which exists from the start of a restore until its end.
 *
 * A restore that is killed leaves no store, or the one that it was to replace.  A server must not take either for the
 * restored store.
 */
#pragma once

#include "base/attr.h"
#include "base/err.h"

/* Creates it durably.  *existed tells whether an earlier restore has left it. */
bool restore_marker_set(const char *store, bool *existed, struct err *err) MUST_CHECK;

/* Deletes it durably. */
bool restore_marker_clear(const char *store, struct err *err) MUST_CHECK;

/* Fails with the remedies if it exists. */
bool restore_marker_check(const char *store, struct err *err) MUST_CHECK;
