/*
 * removals.h -- lists and trims the records of removed pins (removal.h).
 *
 * The store writes a record together with the end of its pin, once removals_keep() was called.
 */
#pragma once

#include "service/removal.h"

/* An owner's oldest records go, hour by hour, once this many newer ones exist. */
#define REMOVALS_PER_OWNER 100000

/* Has the store record every pin that ends through this handle.  Call it before the first change. */
void removals_keep(struct store *store);

struct removal_ref { /* names a record, and is its place in a listing */
	int64_t at_us;
	struct ulid id;
};

/* The text of a reference, in `mem`. */
const char *removal_ref_text(struct removal_ref ref, struct arena *mem);

/* False if the text is none. */
bool removal_ref_parse(struct slice text, struct removal_ref *out) MUST_CHECK;

struct removal_query {
	struct slice owner;
	const struct pin_filter *filter; /* its statuses and peer are not looked at */
	const struct ulid *id;           /* NULL: any */
	int64_t since_us;
	const struct removal_ref *after; /* NULL: from the first */
	size_t limit;
};

struct removal_page {
	struct removal *at;
	size_t n;
	bool more; /* there may be; a page with a narrow filter can be short or empty */
	struct removal_ref next;
};

/* A page of records in the order of their removal, in `mem`. */
bool removals_list(struct store *store, const struct removal_query *query, struct arena *mem,
		   struct removal_page *out, struct err *err) MUST_CHECK;

/* One record, in `mem`; NULL in *out if there is none. */
bool removals_find(struct store *store, struct slice owner, struct removal_ref ref,
		   struct arena *mem, struct removal **out, struct err *err) MUST_CHECK;

/* Deletes an owner's records from before `before_us`, and the oldest beyond `most`. */
bool removals_trim(struct store *store, struct slice owner, int64_t before_us, size_t most,
		   struct err *err) MUST_CHECK;

/* Deletes all records of an owner.  *found tells whether it had any. */
bool removals_drop(struct store *store, struct slice owner, bool *found,
		   struct err *err) MUST_CHECK;
