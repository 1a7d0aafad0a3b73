/*
 * saved_pages.h -- the pages that an interrupted `migrate --from-psa` has fetched.
 *
 * The next run imports them again without asking the service, and goes on from there.  Saving pages
 * and not a position means that nothing is skipped if the server has lost pins meanwhile, and that
 * the verification covers every pin.  A file that cannot be written only costs that shortcut.
 */
#pragma once

#include <jansson.h>
#include <stdio.h>

#include "base/arena.h"

struct saved_pages { /* zeroed, it saves nothing */
	FILE *file;
	const char *path;
};

/* Opens the file for a listing that `key` identifies, and empties one that is older than a day. */
void saved_pages_open(struct saved_pages *saved, const struct slice *key, size_t n,
		      struct arena *mem);

/* The next saved page as a new reference, or NULL.  Read all of them before adding any. */
json_t *saved_pages_next(struct saved_pages *saved);
void saved_pages_add(struct saved_pages *saved, const json_t *page);

/* Removes the file if the listing is `complete`, or if it has no page. */
void saved_pages_close(struct saved_pages *saved, bool complete);
