/*
 * save_tree.h -- saves, with one request each, the files of a server that fetch_tree.h cannot use.
 *
 * Everything is created relative to an open directory, under a name of one segment that must not exist
 * yet.  No link is followed, so nothing in a DAG can lead outside the destination.  A file gets its name
 * only when it is whole.
 */
#pragma once

#include "cli/receive.h"

struct saving {
	struct receiver receiver;
	const char *id; /* of the pin */
	uint64_t files, left_out;
	bool is_partial; /* a CAR is to have what has arrived of an unfinished pin */
};

/* The route `what` of the pin, for a path in it. */
const char *content_route(struct client *client, const char *id, const char *what,
			  const char *path);

/* Calls `each` for the entries of a directory, until it fails. */
typedef enum exit_code entry_fn(void *ctx, const json_t *entry);
enum exit_code content_entries(struct receiver *r, const char *id, const char *path, entry_fn *each,
			       void *ctx);

/* Saves what is at `path` as `dest`.  `type` is as the API names it. */
enum exit_code save_tree(struct saving *s, const char *path, const char *type, const char *dest);
