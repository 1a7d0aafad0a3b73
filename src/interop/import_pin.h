/*
 * import_pin.h -- one pin for `pinfold store import`, in any of the shapes that it accepts:
 * ipfs-cluster's (cluster_pin_json.h), that of ipfs-cluster before 1.0, the output of
 * `ipfs-cluster-ctl status`, and that of `pinfold pin ls --json`.  Pure.
 */
#pragma once

#include <bsd/sys/tree.h>

#include "model/reimport.h"
#include "json/json_reader.h"

/* What a pin keeps when its whole store moves.  Its id is the `source_id` of its migration. */
struct pin_original {
	int64_t created_at; /* 0: the pin gets a new id and time */
	uint64_t rev;
	uint8_t cid_base;
	struct slice_list origins, allocations; /* as they were given */
	const struct copy *copies;              /* with the peer numbers of the target */
	size_t n_copies;
	struct ulid replaces; /* as in its creation */
	struct pin_replacement {
		uint64_t rev; /* of its end; 0: the pin is live */
		struct ulid by;
		struct slice cid;
		bool is_kept;
	} replaced;
};

struct import_pin {
	struct cluster_pin pin;
	struct import_settings settings;
	struct slice owner; /* ptr NULL: none is named */
	bool from_status;   /* status output, which has no replication factors or expiry */
	struct slice id;    /* of a pin in a Pinfold listing, else empty */
	const char *unread; /* a warning that names the members that were not read, or NULL */
	struct pin_original original;
};

/* Reads one JSON object into `mem`.  A `ttl` counts from `now_us`.  ERR_INVALID names the member that is wrong. */
bool import_pin_read(struct slice text, int64_t now_us, struct arena *mem, struct import_pin *out,
		     struct err *err) MUST_CHECK;

/* Reads the members of SETTINGS_BESIDE_CLUSTER, and `expires`, into a zeroed *out. */
bool import_pin_settings(const json_t *object, struct arena *mem, struct import_settings *out,
			 struct err *err) MUST_CHECK;

/* The pins of Pinfold listings that an import has read.  An owner may have several pins of one CID,
 * but an import keeps one.  Zero-initialise it; its memory is in the arena passed below. */
RB_HEAD(import_seen, import_seen_pin);

/* Records the pin.  ERR_INVALID if an earlier line had another pin of this owner and CID. */
bool import_seen_add(struct import_seen *seen, const struct import_pin *pin, struct slice owner,
		     uint64_t line, struct arena *mem, struct err *err) MUST_CHECK;
