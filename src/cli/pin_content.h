/* pin_content.h -- the routes that read a pin's content, and the state of a download. */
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
