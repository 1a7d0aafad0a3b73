/*
 * pin_sample.h -- tells a node's second address from a clone with its identity.  Pure.
 *
 * Both answer with the same peer ID, but only the node has the peer's pins.  Each is asked about a
 * sample of them, the newcomer first, so that a pin made meanwhile never counts in its favour.
 */
#pragma once

#include "store/store.h"

#define PIN_SAMPLE_MAX   16
#define PIN_SAMPLE_ROWS  1000 /* of a page of store_peer_pins() */
#define PIN_SAMPLE_PAGES 10   /* to draw from, at most */

struct pin_sample {
	struct cid cids[PIN_SAMPLE_MAX];
	unsigned n;

	/* One bit for each CID. */
	uint32_t stored;    /* the store counts it as pinned */
	uint32_t former;    /* it is not pinned now, but its size shows that it was */
	uint32_t newcomer;  /* it is pinned at the new URL */
	uint32_t incumbent; /* and at the one in use */
	bool incumbent_answers;
};

/* Reads a page of the peer's rows after `after`, which is NULL for the first. */
typedef bool pin_page_reader(void *ctx, const struct peer_pin *after, struct peer_pin **rows,
			     size_t *n, struct err *err);

/* Draws pinned copies for one half, and other wanted ones for the other.  Among those it prefers
 * copies that were pinned once, because a clone may have reported them as lost.  Rows are in hash
 * order, so the first ones are a fair sample. */
bool pin_sample_draw(pin_page_reader *read, void *ctx, struct pin_sample *out,
		     struct err *err) MUST_CHECK;

enum newcomer {
	NEWCOMER_SAME,   /* nothing tells it from the incumbent, which stays */
	NEWCOMER_CLONE,  /* it is another repository */
	NEWCOMER_BETTER, /* it takes over */
};

/* Judges the answers. */
enum newcomer pin_sample_judge(const struct pin_sample *sample);
