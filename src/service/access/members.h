/*
 * members.h -- the roles that subjects hold for owners.
 *
 * A "grant" document, listed by subject, is the source of truth.  A "member" document, listed by
 * owner, is an index: it exists whenever the grant does, and may outlive it after a crash.  `owner`
 * may be ALL_OWNERS.
 */
#pragma once

#include "service/access/access.h"

#define KEY_SUBJECT "key:"

struct membership {
	struct slice subject, owner;
	unsigned roles;
};

struct membership_page {
	struct membership *at;
	size_t n;
	struct slice next; /* cursor; empty after the last page */
};

/* Checks "key:ID", "oidc:NAME:IDENTITY" or a DID, and gives its canonical form.  ERR_INVALID. */
bool subject_parse(struct slice text, struct arena *mem, struct slice *out,
		   struct err *err) MUST_CHECK;

/* The roles of a subject for one owner, through the cache. */
bool members_roles(struct access *access, struct slice subject, struct slice owner, unsigned *out,
		   struct err *err) MUST_CHECK;

/* Adds and removes roles atomically; member->roles becomes the result and *before what it was.  A
 * membership without roles is deleted. */
bool members_change(struct access *access, struct membership *member, unsigned add, unsigned remove,
		    unsigned *before, struct err *err) MUST_CHECK;

/* The members of an owner after the subject `after`. */
bool members_of_owner(struct access *access, struct slice owner, struct slice after, size_t limit,
		      struct arena *mem, struct membership_page *out, struct err *err) MUST_CHECK;

/* The owner that a DID acts for if its sign-in names none: that of its first membership while that
 * lasts, else its own if it may use that.  Otherwise *out is empty. */
bool members_default_owner(struct access *access, struct slice did, struct arena *mem,
			   struct slice *out, struct err *err) MUST_CHECK;

/* Records a DID's default, so that later memberships do not change it.  A DID that has none and is
 * no member gets `joining`, which may be empty.  members_change() calls this first. */
bool members_keep_default(struct access *access, struct slice did, struct slice joining,
			  struct err *err) MUST_CHECK;

/* Replaces the default owner of a DID that is a member of `owner`. */
bool members_set_default(struct access *access, struct slice did, struct slice owner,
			 struct err *err) MUST_CHECK;

/* The memberships of a subject after the owner `after`. */
bool members_of_subject(struct access *access, struct slice subject, struct slice after,
			size_t limit, struct arena *mem, struct membership_page *out,
			struct err *err) MUST_CHECK;
