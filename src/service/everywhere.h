/*
 * everywhere.h -- whether any pin has ever asked for a copy on every node.
 *
 * Only such pins need a sweep when a dead node returns.  Planners and sweeps set the mark.
 */
#pragma once

#include "store/store.h"

/* Reads the mark. */
bool everywhere_is_used(struct store *store, bool *used, struct err *err) MUST_CHECK;

/* Sets it for good. */
bool everywhere_mark(struct store *store, struct err *err) MUST_CHECK;
