/*
 * spent_wakes.h -- the wake rows of requests whose copies have settled, until they are deleted together.
 *
 * A walk over a node's copies can miss one whose rows are written after it has passed.  So a wake row goes only
 * if the nodes were read after its pass and had not changed (rule R10).  Otherwise it stays, and causes another
 * pass when it is due.  Any thread may add rows, and one thread calls the rest in this order:
 *
 *	spent_wakes_seal() -> read the nodes -> spent_wakes_delete(), or after a change spent_wakes_keep()
 */
#pragma once

#include "planning/node_views.h"

struct spent_wakes;

/* Borrows `views`. */
struct spent_wakes *spent_wakes_new(struct node_views *views) __attribute__((returns_nonnull));
void spent_wakes_free(struct spent_wakes *spent); /* NULL is fine */

/* Adds the row of a pass that has decided from a view of that epoch, unless the epoch is over. */
void spent_wakes_add(struct spent_wakes *spent, const struct wake *row, uint64_t epoch);

/* Adds a row that store_deferred() has given back, unless its request is older than the last change of the nodes. */
void spent_wakes_add_forgotten(struct spent_wakes *spent, const struct wake *row);

/* Selects the rows that have been added so far. */
void spent_wakes_seal(struct spent_wakes *spent);

/* Deletes the selected rows.  After a failure they are not tried again. */
bool spent_wakes_delete(struct spent_wakes *spent, struct store *store, struct err *err) MUST_CHECK;

/* Leaves all rows in the store.  Call it after node_views_forget().  All servers know the change by
 * `known_at` (wall). */
void spent_wakes_keep(struct spent_wakes *spent, int64_t known_at);
