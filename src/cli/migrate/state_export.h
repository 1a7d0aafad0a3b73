/* state_export.h -- reads an export page by page, from a store or from the server that has it. */
#pragma once

#include "cli/client.h"
#include "migrate/export.h"

struct state_export {
	struct store *store; /* NULL: ask `client` */
	struct client *client;
	struct export_options options;
	struct buf cursor; /* empty at the start and at the end; the caller frees it */
	uint64_t pins, lossy, unmapped, kept; /* so far */
};

/* Returns the lines of the next page in `mem`, or prints an error. */
enum exit_code state_export_next(struct state_export *x, struct arena *mem, struct slice *text);

/* Warns on stderr if importing the export into ipfs-cluster would unpin or omit content. */
void state_export_warn(const struct state_export *x);
