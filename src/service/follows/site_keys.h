/*
 * site_keys.h -- the IPNS keys of published names, by owner and label.
 *
 * They are encrypted like webhook secrets.  A key is stored before its site, and stays when the site is removed.
 */
#pragma once

#include "records/follow_record.h"
#include "service/follows/ipns_key.h"
#include "service/webhooks/signing.h"

struct site_ref {
	struct slice owner;
	struct site_label label;
};

/* The stored key in `mem`, or NULL. */
bool site_key_get(const struct documents *docs, const struct site_ref *ref, struct arena *mem,
		  const struct site_key **out, struct err *err) MUST_CHECK;

/* Decrypts a key.  ERR_INVALID, with a text for its owner, if it is missing or cannot be decrypted. */
bool site_key_open(const struct signing *vault, const struct site_ref *ref, struct ipns_key *out,
		   struct err *err) MUST_CHECK;

/* Stores a key, unless the label has another one.  *out is what the label has afterwards, in `mem`. */
bool site_key_put(const struct signing *vault, const struct site_ref *ref,
		  const struct ipns_key *key, struct arena *mem, struct site_key *out,
		  struct err *err) MUST_CHECK;

/* Lists a stored key under its name (current.h).  `key` and `body` are those of its document. */
bool site_key_index(const struct documents *docs, struct slice key, const json_t *body,
		    struct err *err) MUST_CHECK;

/* Keeps the sequence and the version number of a site that is removed, for the next site with its key. */
bool site_key_keep_counters(const struct documents *docs, const struct site_ref *ref,
			    const struct site *removed, struct err *err) MUST_CHECK;

/* Deletes a key for good. */
bool site_key_delete(const struct documents *docs, const struct site_ref *ref, bool *found,
		     struct err *err) MUST_CHECK;

/* The labels and IPNS names of an owner's keys, in `mem`. */
bool site_keys_list(const struct documents *docs, struct slice owner, struct arena *mem,
		    struct pair_list *out, struct err *err) MUST_CHECK;

/* Encrypts all keys again that are under an earlier totp_key, and adds missing listings. */
bool site_keys_refresh(const struct signing *vault, struct err *err) MUST_CHECK;
