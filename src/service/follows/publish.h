/*
 * publish.h -- an owner's calls on a site: a new version, new settings, or a rollback.
 *
 * A new version is stored as the follow's `wanted` before its pin is made.  That write decides between two calls, and
 * lets a visit finish a call that was interrupted.  Refusals are the outcome of a struct pins_result.
 */
#pragma once

#include "service/follows/site_upkeep.h"

#define PUBLISH_ANY_BASE (-1)
#define SITE_KEYS_SPARE  100 /* that an owner may have beyond its limit of follows */

struct publish_options { /* what is not named stays as it is */
	int64_t base;    /* the serial that the caller has seen, or PUBLISH_ANY_BASE */
	int64_t keep;    /* 0: not named */
	bool names_domains;
	struct ipns_name domains[SITE_DOMAINS_MAX];
	size_t n_domains;
	struct pin_ask pin; /* without a CID */
};

struct publishing { /* what it points to outlives it */
	struct signing vault;
	struct pins *pins;
	size_t max_follows;
	struct site_ref ref;
	struct follow_author author;
	struct publish_options options;
	struct arena *mem;

	/* Set by publish_begin(). */
	struct follow *f;            /* NULL: the site does not exist yet */
	struct pin_ask settings;     /* of this version and the later ones */
	struct pin_ask ask;          /* for this version's pin, without a CID */
	struct owner_credit leaving; /* for its call */
};

/* The site of a label with the states of its versions, in `mem`, or NULL. */
bool publish_find(const struct documents *docs, const struct site_ref *ref, struct arena *mem,
		  struct follow **out, struct err *err) MUST_CHECK;

/* Reads the site and checks the options.  It changes nothing, and precedes the next three. */
bool publish_begin(struct publishing *p, struct pins_result *result, struct err *err) MUST_CHECK;

/* Makes a version of `ask`, which is p->ask with a CID and perhaps an upload's nodes, and creates the site if it is new.
 * result->pin is that version's pin, also if it existed.  Call it as a dry run first. */
bool publish_version(struct publishing *p, const struct pins_call *call, const struct pin_ask *ask,
		     struct pins_result *result, struct err *err) MUST_CHECK;

/* Changes only the settings of a site that exists. */
bool publish_settings(struct publishing *p, const struct pins_call *call,
		      struct pins_result *result, struct err *err) MUST_CHECK;

/* Rolls back a site that exists, and removes the pins of the versions that it abandons. */
bool publish_rollback(struct publishing *p, const struct pins_call *call,
		      struct pins_result *result, struct err *err) MUST_CHECK;

/* Gives the label this key, unless it has another. */
bool publish_import_key(struct publishing *p, const struct ipns_key *key,
			struct pins_result *result, struct err *err) MUST_CHECK;
