/*
 * single_flight.h -- lets one thread load or create something while the others that need it wait.
 *
 * The waiters share its outcome, so a database that times out costs them one timeout, not one each.
 */
#pragma once

#include "base/err.h"
#include "base/slice.h"

struct single_flight;

struct single_flight *single_flight_new(void) __attribute__((returns_nonnull));
void single_flight_free(struct single_flight *flights); /* NULL is fine; nothing runs */

typedef bool flight_fn(void *ctx, struct err *err);

/* Calls `fn`, or returns the outcome of the call with that key that another thread is running.  That call may have
 * begun before this one, so check afterwards whether its result is recent enough.  A fiber never waits for another
 * fiber of its thread. */
bool single_flight_run(struct single_flight *flights, struct slice key, flight_fn *fn, void *ctx,
		       struct err *err) MUST_CHECK;
