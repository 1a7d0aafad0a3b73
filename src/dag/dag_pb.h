/*
 * dag_pb.h -- reads a DAG-PB block in place.  Pure.
 *
 * Format: https://ipld.io/specs/codecs/dag-pb/spec/
 */
#pragma once

#include "model/cid.h"

enum { DAG_PB_DATA = 1, DAG_PB_LINK = 2 };                             /* fields of a node */
enum { DAG_PB_LINK_HASH = 1, DAG_PB_LINK_NAME, DAG_PB_LINK_DAG_SIZE }; /* and of a link */

struct dag_pb { /* points into its block */
	struct slice data;
	struct slice links; /* for dag_pb_next_link() */
	size_t n_links;
};

struct dag_link {
	struct cid cid;
	struct slice name;
	uint64_t dag_size; /* of the blocks below it, as its author claims */
};

/* Checks all links too.  ERR_INVALID for a malformed block. */
bool dag_pb_decode(struct slice block, struct dag_pb *out, struct err *err) MUST_CHECK;

/* Takes the next link from a copy of `links`.  False after the last. */
bool dag_pb_next_link(struct slice *links, struct dag_link *out);
