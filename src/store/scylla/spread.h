/*
 * spread.h -- raises the stripe count of owners as they grow, and of the audit log as the database grows.
 */
#pragma once

#include "store/scylla/stripe_table.h"
#include "store/store_ops.h"

#define INSTANCE_LEASE "instance/" /* the prefix of the lease that each process holds */

struct spread {
	struct store_backend *store;
	struct stripe_table *table;
	uint64_t stripe_pins; /* an owner gets a stripe for this many pins */
	_Atomic int64_t
		audit_due_us; /* monotonic: when the nodes are counted again; zero at first */
};

/* Call it after these writes have succeeded.  For a small sample of the pins among them it compares
 * the owner's size with its stripes, and once a minute the database's size with those of the audit log.
 * A failure is logged, and a later sample tries again. */
void spread_after_writes(struct spread *s, const struct store_write *writes, size_t n);

/* As store_expect_pins(). */
bool spread_expect(const struct spread *s, struct slice owner, uint64_t pins,
		   struct owner_stripes *out, struct err *err) MUST_CHECK;
