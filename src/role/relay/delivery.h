/*
 * delivery.h -- brings one copy to its node through the server.
 *
 * The target is held like that of an upload.  Its worker grants the bytes that may be imported, and pins the root when
 * it hears that all blocks are there.
 */
#pragma once

#include "nodes/nodes.h"
#include "offsite/archive.h"
#include "role/relay/plan.h"
#include "service/documents.h"

struct relay_options {
	struct nodes *nodes;
	struct documents docs;
	struct bus *bus;
	struct shard_source shards;
	struct gateways *gateways;
	struct objects *offsite;
	bool joins_nodes; /* peer.relay */
	const atomic_bool *stopping;
	void (*wake)(void *ctx); /* the threads of the relay */
	void *wake_ctx;
};

struct delivery {
	const struct relay_options *options;
	struct cid cid;
	uint32_t target;
	bool uses_gateways; /* instead of the off-site copy */
	unsigned attempt;   /* from 0 */
	int64_t turn_us;    /* for which a fetch may keep its thread while another owner has none */
	bool (*has_rival)(void *ctx);
	void *rival_ctx;
	struct delivery_result result;
};

/* from_nodes.c: does nothing if the target can connect to a holder, and so fetch the copy. */
bool delivery_from_nodes(struct delivery *d, struct err *err) MUST_CHECK;

/* from_outside.c: chooses the target, from which the other nodes then fetch.  A failure of a gateway is no error. */
bool delivery_from_outside(struct delivery *d, struct err *err) MUST_CHECK;

/* ---- for those two ---- */

struct intake;

/* The view of the CID.  It has no copies if the CID is denied. */
bool delivery_view(const struct delivery *d, struct arena *mem, struct cid_view *out,
		   struct err *err) MUST_CHECK;

/* Whether the target's copy still waits, in this mode. */
bool delivery_waits(const struct delivery *d, enum pin_mode mode, bool *waits,
		    struct err *err) MUST_CHECK;

/* Whether a node is up, can write and does not collect garbage. */
bool delivery_takes_blocks(struct nodes *nodes, uint32_t peer);

/* Drops the sources that are not up from `plan`.  True if the target can take blocks and a source is left. */
bool delivery_is_possible(struct nodes *nodes, uint32_t target, struct relay_plan *plan);

/* Holds the target of a waiting copy, and asks for the first grant.  A refusal is the failure of the intake. */
bool delivery_begin(const struct delivery *d, const struct copy *copy, struct intake *out,
		    struct err *err) MUST_CHECK;

/* Stores the rest, tells the worker, and releases the target.  It reports a failure of the intake. */
bool delivery_end(struct delivery *d, struct intake *in, bool is_whole, struct err *err) MUST_CHECK;
