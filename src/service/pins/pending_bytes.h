/*
 * restored_sizes.h -- the sizes of restored pins that no node has measured again yet.
 *
 * The store counts a pin's bytes once they are measured.  Until then the gate counts them from here, so
 * that a series of restores stays within the storage quota.  Like the reservations of owners.h, the list
 * belongs to one process.  It holds the newest 65,536 sizes.
 *
 * Any thread may call; no lock is held across a call of the store.
 */
#pragma once

#include "store/store.h"

struct restored_sizes;

/* Creates one that has no sizes yet. */
struct restored_sizes *restored_sizes_new(void);
void restored_sizes_free(struct restored_sizes *sizes);

/* Notes the size of a pin that has just been created. */
void restored_sizes_add(struct restored_sizes *sizes, struct slice owner, struct ulid id,
			uint64_t bytes);

/* The sum of an owner's sizes.  It may include pins that restored_sizes_refresh() would drop. */
uint64_t restored_sizes_sum(struct restored_sizes *sizes, struct slice owner);

/* Reads the owner's listed pins, and drops those that were measured, have failed or have ended. */
bool restored_sizes_refresh(struct restored_sizes *sizes, struct store *store, struct slice owner,
			    struct err *err) MUST_CHECK;
