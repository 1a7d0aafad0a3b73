/*
 * nodes_ops.h -- for back ends only; callers use nodes.h.
 *
 * A back end embeds each of these structs in its own.  The functions mirror those of nodes.h, which
 * has checked their arguments.
 */
#pragma once

#include <stdatomic.h>

#include "nodes/nodes.h"

struct nodes_ops {
	bool (*get)(struct nodes *nodes, uint32_t peer_no, struct worker_node *out);
	bool (*at)(struct nodes *nodes, unsigned i, struct worker_node *out);
	bool (*progress)(struct nodes *nodes, uint32_t peer_no, struct slice cid,
			 struct kubo_progress *out);
	enum worker_gc (*collect)(struct nodes *nodes, uint32_t peer_no, bool force);
	bool (*verify)(struct nodes *nodes, uint32_t peer_no, const struct verify_order *order);
	struct node_link *(*link)(struct nodes *nodes, uint32_t peer_no, enum node_use use,
				  uint64_t upload_bytes);
};

struct nodes {
	const struct nodes_ops *ops;
	atomic_bool cancelled;
};

struct node_link_ops {
	void (*free)(struct node_link *link);
	struct node_call *(*open)(struct node_link *link, const struct kubo_request *request);
	bool (*step)(struct node_call *call, struct kubo_step *step, struct err *err);
	void (*close)(struct node_call *call);
	bool (*deliver)(struct node_link *link, const struct delivery_news *news,
			uint64_t *granted); /* false: no answer */
};

struct node_link {
	const struct node_link_ops *ops;
	char pin_name[KUBO_NAME_MAX + 1]; /* empty unless the node is held */
	struct nodes *nodes;              /* nodes.c sets this and the next */
	unsigned n_calls;
	atomic_bool cancelled;
};

struct node_call { /* nodes.c sets these */
	struct node_link *link;
	bool has_body, done, failed;
	char name[32]; /* of its command; empty for a request to the gateway */
};

/* Whether a back end is to stop waiting, because the next step of the link's calls will fail. */
static inline bool node_link_is_cancelled(const struct node_link *link)
{
	return link->cancelled || link->nodes->cancelled;
}

/* Fails with ERR_CANCELED and the reason if the link's calls are cancelled. */
bool node_link_check(const struct node_link *link, struct err *err) MUST_CHECK;
