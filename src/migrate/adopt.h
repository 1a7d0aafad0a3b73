/*
 * adopt.h -- turns the pins that ipfs-cluster-scylla peers wrote into migrated pins, in place.
 *
 * The result is that of migrating the same pinset from ipfs-cluster with ownership of its Kubo
 * pins.  A pin's new request is written before its old one ends, so an interrupted run loses
 * nothing and can be repeated.
 */
#pragma once

#include "model/cluster_pin.h"
#include "store/store.h"

struct adopt_hooks {
	/* Sets the holders of a batch of pins just before it is written.  `n` may be 0. */
	bool (*locate)(void *ctx, struct cluster_pin *const *pins, size_t n, struct arena *mem,
		       struct err *err);
	/* Reports a pin that stays as it is. */
	void (*refused)(void *ctx, struct slice owner, struct slice cid, const char *why);
	void *ctx;
};

struct adopt_counts {
	uint64_t adopted; /* without the parts of sharded pins */
	uint64_t sharded; /* of `adopted` */
	uint64_t already; /* adopted earlier */
	uint64_t refused;
};

/* Adopts the pins of all owners.  *counts is updated as it goes. */
bool adopt_pins(struct store *store, int64_t now_us, const struct adopt_hooks *hooks,
		struct adopt_counts *counts, struct err *err) MUST_CHECK;
