/*
 * pin_sample.h -- tells a node's second address from a clone with its identity.  Pure.
 *
 * Both answer with the same peer ID, but only the node has the peer's pins.  Each is asked about a
 * sample of them, the newcomer first, so that a pin made meanwhile never counts in its favour.
 */
#pragma once

#include "store/store.h"

#define PIN_SAMPLE_MAX  16
#define PIN_SAMPLE_ROWS 250 /* of store_peer_pins() to draw from */

struct pin_sample {
	struct cid cids[PIN_SAMPLE_MAX];
	unsigned n;

	/* One bit for each CID. */
	uint32_t stored;    /* the store counts it as pinned */
	uint32_t newcomer;  /* it is pinned at the new URL */
	uint32_t incumbent; /* and at the one in use */
	bool incumbent_answers;
};

/* The first copies among `rows` that are wanted.  Rows are in hash order, so this is a fair sample. */
struct pin_sample pin_sample_draw(const struct peer_pin *rows, size_t n);

enum newcomer {
	NEWCOMER_SAME,   /* nothing tells it from the incumbent, which stays */
	NEWCOMER_CLONE,  /* it is another repository */
	NEWCOMER_BETTER, /* it takes over */
};

/* Judges the answers. */
enum newcomer pin_sample_judge(const struct pin_sample *sample);
