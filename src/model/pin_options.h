/* pin_options.h -- the parameters of a call that creates or changes a pin; see service/pins/pins.h. */
#pragma once

#include "model/pin_settings.h"
#include "model/ulid.h"

/* Lists and texts may come unsorted and unchecked; they are copied. */
struct pin_ask {
	struct slice key; /* idempotency key; empty = none */

	/* Of a new request; not used by pins_revise(). */
	struct slice cid;              /* binary */
	char cid_base;                 /* as cid_parse() gave it; 0 = the usual one */
	bool direct;                   /* the block alone, not what it links to */
	struct slice_list allocations; /* peer ids to prefer */
	struct slice pin_proto;        /* kept as it is */
	bool read_first;               /* see CREATE_READ_FIRST */
	struct ulid replaces; /* the pin that goes when this one is pinned; see allowance.h */
	struct ulid previous_version; /* of a followed name; the new pin prefers its nodes */
	uint64_t known_size;          /* of a restored pin, in bytes; 0: not known */
	bool is_upload; /* its node is in `allocations`, and may be another one in a repetition */
	/* Peers that have some of its blocks: those of an upload, and see predecessor.h. */
	struct slice_list predecessor_nodes;

	/* A setting counts if its bit is in `given`; a new request gets the owner's defaults for
	 * the others, an old one keeps what it has.  The `origins` of a new request need no bit.
	 * Lists and `meta` are whole; pin_ask.h has the reserved keys of `meta`. */
	unsigned given;
	unsigned in_meta; /* the same bits for reserved keys of meta; made by pin_ask_check() */
	PIN_SETTINGS;
	int64_t ttl_us;       /* from now on; 0: see expires_at */
	bool has_default_max; /* the caller gave only `rf_min`, and `rf_max` is the default */

	/* Every setting that is not given stays: a replacement gets those of the old pin, and new
	 * metadata need not repeat an opt-out of the gateway. */
	bool inherit;
	bool inherits_unasked; /* its route has set `inherit`, which is then no part of the fingerprint */
	bool inherit_mode;        /* a replacement also gets the old pin's mode, and not `direct` */
	bool has_gateway_history; /* it continues an earlier pin, so no gateway default applies */
	bool is_site;             /* a version of a site, which its owner means to publish */
	bool keeps_expiry;        /* it is that of the same content already, so no bound applies */
};
