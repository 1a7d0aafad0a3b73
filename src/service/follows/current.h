/*
 * current.h -- the newest pinned version of a followed name, among all owners.
 *
 * Each follow lists its newest pinned version under the name, and the listings are ordered by how
 * recent they are.  Every listed CID is one that a node resolved the name to, so no owner can put
 * other content under a name.  A listing counts only while its follow and its pin exist, and one that
 * does not count hides no other.  An owner therefore cannot make a name serve anything older than
 * another owner's own newest version (rule R15).
 *
 * A site (site.h) is listed under its key and its verified domains, and comes before all followers.  The listing under its key stays
 * for as long as the key does, so that no other owner's follow serves a site that was removed.
 *
 * If no version is pinned, a listed one that still has a copy is used, even a damaged copy (rule R20).
 *
 * A lookup takes three reads, and up to four more for each listing that it passes over.  A domain that leads through a key takes one more.
 */
#pragma once

#include "service/follows/follows.h"

/* Decides whether a pin may be served.  One that may not is passed over. */
typedef bool follow_filter(void *ctx, const struct owner_pin *pin, bool *allowed, struct err *err);

struct current_version {
	const struct owner_pin *pin; /* NULL: there is none */
	bool is_site;
	bool is_denied; /* there is none because a key is on the deny list */
};

/* `name` is any spelling that ipns_name_parse() accepts; for other text nothing is found.  Direct pins
 * do not count, because they lack the content.  `filter` may be NULL.  The pin is in `mem`. */
bool follows_current_pin(const struct documents *docs, struct slice name, follow_filter *filter,
			 void *ctx, struct arena *mem, struct current_version *out,
			 struct err *err) MUST_CHECK;

#define FOLLOWS_OWNERS_MAX 100

/* The first owners that have a listing under `name`, in `mem`.  One may be repeated, or follow it no longer. */
bool follows_listed_owners(const struct documents *docs, const struct ipns_name *name,
			   struct arena *mem, struct slice_list *out, struct err *err) MUST_CHECK;

/* Whether a site or a follow has ever been listed under the domain, whatever has become of it.  Up to two reads. */
bool follows_was_verified(const struct documents *docs, const struct ipns_name *domain, bool *out,
			  struct err *err) MUST_CHECK;

/* The signed record that led to `pin`, a result of follows_current_pin(), in `mem`.  It may be empty. */
bool follows_signed_record(const struct documents *docs, struct slice name,
			   const struct owner_pin *pin, struct arena *mem,
			   struct signed_record *out, struct err *err) MUST_CHECK;

/* Lists the newest pinned version of `f`, and updates s->listed.  `seen` is what the name has just
 * resolved to, or NULL. */
bool follows_publish(const struct documents *docs, const struct follow *f,
		     const struct follow_target *seen, struct follow_schedule *s, struct arena *mem,
		     struct err *err) MUST_CHECK;

/* Deletes the listing s->listed, if there is one. */
bool follows_withdraw(const struct documents *docs, struct slice name, struct follow_schedule *s,
		      struct err *err) MUST_CHECK;

/* Adds or deletes the listing of a site under its key or one of its domains. */
bool follows_list_site(const struct documents *docs, struct follow_ref site,
		       const struct ipns_name *name, bool is_listed, struct err *err) MUST_CHECK;
