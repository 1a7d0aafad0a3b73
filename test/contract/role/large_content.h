/* large_content.h -- what the tests of large and unfinished content share. */
#pragma once

#include "contract/role/worker_roles.h"

#define MB        UINT64_C(1000000)
#define REPORT_MB 2 /* that a fetch brings between two reports */

/* Nodes with so much StorageMax, which must fetch all content. */
static inline struct roles *start_with_room(unsigned nodes, uint64_t mb)
{
	struct roles *r = roles_new(&(struct roles_options){ .nodes = nodes, .dags = true });

	for (unsigned node = 0; node < nodes; node++) {
		fake_kubo_knobs(r->fake, node)->storage_max = mb * MB;
		fake_kubo_fetch(r->fake, node, NULL, US_PER_S);
	}
	roles_run(r, 10 * US_PER_S);
	return r;
}

/* CID `n` has so many MB, in blocks of 100 kB. */
static inline void provide(struct roles *r, unsigned n, uint64_t mb)
{
	fake_kubo_large(r->fake, roles_text(r, n), mb * MB, mb * 10);
	for (unsigned node = 0; node < r->options.nodes; node++)
		fake_kubo_fetch(r->fake, node, roles_text(r, n),
				(int64_t)mb * FAKE_KUBO_REPORT_US / REPORT_MB);
}

static inline struct ulid pin_large(struct roles *r, unsigned n, uint64_t mb)
{
	provide(r, n, mb);
	return roles_pin(r, "ada", n, NULL);
}

static inline void set_quota(struct roles *r, uint64_t mb)
{
	const struct owner_row row = { .owner = SLICE_LIT("ada"), .max_bytes = mb * MB };
	const void *before;
	struct err err;
	bool done;

	assert_true(store_row(r->store, TABLE_OWNERS, &row, r->mem, &before, &err));
	assert_true(pins_set_owner(r->pins, before, &row, &done, &err) && done);
}

/* On all nodes. */
static inline uint64_t stored_bytes(struct roles *r, unsigned n)
{
	uint64_t bytes = 0;

	for (unsigned node = 0; node < r->options.nodes; node++)
		bytes += fake_kubo_bytes(r->fake, node, roles_text(r, n));
	return bytes;
}

/* On the first node. */
static inline struct copy_partial partial_of(struct roles *r, unsigned n)
{
	const struct copy copy = roles_copy(r, n, PEER);

	return copy.partial;
}
