/*
 * names.h -- resolves an IPNS or DNSLink name on a node, one link of the chain at a time.
 *
 * Kubo's own resolver does not say which IPNS record it used, so the record is fetched instead, and
 * Kubo verifies and decodes it.  The node's cache of names is bypassed.
 */
#pragma once

#include <stdatomic.h>

#include "model/cid.h"
#include "model/ipns.h"
#include "nodes/nodes.h"

struct name_lookup {
	struct node_link *node;
	struct clock *clock;
	int64_t until_us; /* mono */
	const atomic_bool *stopping;
	struct arena *mem;
	/* After a failure: the cause in words that reveal nothing about the node.  The error itself
	 * has Kubo's. */
	const char *failure;
};

struct name_target {
	struct cid root;
	struct slice path; /* below the root: empty, or starting with a slash */
	struct ipns_records records;
	struct signed_record signed_record; /* of the first name, if it is a key */
};

/* Follows the chain of names to an IPFS path.  It fetches no block.  ERR_CANCELED once `stopping`. */
bool content_resolve_name(struct name_lookup *lookup, const struct ipns_name *name,
			  struct name_target *out, struct err *err) MUST_CHECK;

/* One link of that chain: the newest valid record of a key, and the path that it names. */
bool content_get_record(struct name_lookup *lookup, const struct ipns_name *key,
			struct ipns_record *out, struct signed_record *as_signed,
			struct slice *value, struct err *err) MUST_CHECK;

/* The same for a domain. */
bool content_get_dnslink(struct name_lookup *lookup, const struct ipns_name *domain,
			 struct slice *value, struct err *err) MUST_CHECK;

/* Has the node announce a signed record.  It refuses if it finds another record whose sequence is not lower. */
bool content_put_record(struct name_lookup *lookup, const struct ipns_name *key,
			struct slice record, struct err *err) MUST_CHECK;

/* The CID at the end of the target's path.  The node fetches the blocks along that path. */
bool content_resolve_target(struct name_lookup *lookup, const struct name_target *target,
			    struct cid *out, struct err *err) MUST_CHECK;

/* The size that a UnixFS root claims for its DAG.  The node fetches only that block. */
bool content_claimed_size(struct name_lookup *lookup, const struct cid *root, uint64_t *out,
			  struct err *err) MUST_CHECK;

/* ---- replies; pure ---- */

/* Reads the reply of name/inspect, except for the key.  *value points into it. */
bool name_record_decode(const json_t *reply, struct ipns_record *out, struct slice *value,
			struct err *err) MUST_CHECK;

struct name_value {
	bool is_name; /* `name` is set; otherwise `cid` */
	struct ipns_name name;
	struct cid cid;
	struct slice path; /* the rest, without a final slash */
};

/* Splits /ipns/NAME/PATH or /ipfs/CID/PATH. */
bool name_value_parse(struct slice text, struct name_value *out, struct err *err) MUST_CHECK;
