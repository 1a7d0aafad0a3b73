/*
 * deny.h -- CIDs that nobody may pin.
 *
 * An entry is the SHA-256 of a CID's multihash, so that a list can be loaded and kept
 * without naming what it forbids, and so that every CID of the same content (v0, v1, any
 * codec) is meant.  Who names a CID finds it in the list again.  It is about fetching: what is
 * asked for anew is refused, and workers fetch nothing that is on it, whenever that was asked for;
 * running fetches are broken off.  What is pinned already stays until its requests end
 * (docs/development/decisions/0308).  The hashed rules of the IPFS compact denylist format are entries of two
 * further kinds: model/deny_key.h.
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"
#include "model/deny_key.h"
#include "model/ipns.h"
#include "store/store.h"

/* What an entry for `cid` is kept under. */
void deny_digest(const struct cid *cid, uint8_t out[DENY_DIGEST_LEN]);

/* The entry that forbids `cid`, or NULL. */
bool deny_find(struct store *store, const struct cid *cid, struct arena *mem,
	       const struct deny **out, struct err *err) MUST_CHECK;

/* Whether an entry forbids an IPNS name.  A key is denied as its CID is; a domain never. */
bool deny_has_name(struct store *store, const struct ipns_name *name, bool *out,
		   struct err *err) MUST_CHECK;

/* Reads what an entry may name: a CID, or an IPNS key in any spelling, which gives the key's CID. */
bool deny_parse_target(struct slice text, struct cid *out, struct err *err) MUST_CHECK;

/* The key of the entry of that kind that would forbid `cid`. */
struct deny_key deny_key_of(const struct cid *cid, enum deny_kind kind);

/* Whether the list has hashed rules, read once for a batch of lookups.  Zeroed at first. */
struct deny_batch {
	bool known, hashed;
};

/* deny_find() for one of a batch. */
bool deny_find_in(struct store *store, struct deny_batch *batch, const struct cid *cid,
		  struct arena *mem, const struct deny **out, struct err *err) MUST_CHECK;

/* Adds or changes `n` entries, as one change for deny_changes(); *added counts the new ones.  After
 * a failure some may have been written. */
bool deny_add_all(struct store *store, const struct deny *rows, size_t n, struct arena *mem,
		  size_t *added, struct err *err) MUST_CHECK;

/* How often the list was changed, or more, so that who holds a worklist looks only then; 0: never,
 * and it is empty. */
bool deny_changes(struct store *store, uint64_t *n, struct err *err) MUST_CHECK;

/* Adds or changes an entry; *added tells whether it is new. */
bool deny_add(struct store *store, const struct deny *row, struct arena *mem, bool *added,
	      struct err *err) MUST_CHECK;

/* *removed tells whether there was one. */
bool deny_remove(struct store *store, struct slice digest, struct arena *mem, bool *removed,
		 struct err *err) MUST_CHECK;
