/* state_export.h -- reads an export page by page, from a store or from the server that has it. */
#pragma once

#include "cli/client.h"
#include "migrate/export.h"

struct state_export {
	struct store *store; /* NULL: ask `client` */
	struct client *client;
	struct export_options options;
	bool force;        /* it is not for ipfs-cluster */
	struct buf cursor; /* empty at the start and at the end; the caller frees it */
	uint64_t pins, lossy, unmapped, kept; /* so far */
};

/* Returns the lines of the next page in `mem`, or prints an error. */
enum exit_code state_export_next(struct state_export *x, struct arena *mem, struct slice *text);

/* Whether importing the pages so far into ipfs-cluster would unpin or omit content, without `force`. */
bool state_export_is_refused(const struct state_export *x);

/* Prints the reasons and their remedies, and returns the exit code. */
enum exit_code state_export_refuse(const struct state_export *x);
