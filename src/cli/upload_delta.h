/*
 * upload_delta.h -- the blocks of a local DAG that the version which it replaces lacks (rule R21).
 *
 * The old DAG is read level by level, and only where it differs and probably has links.  A block that is overlooked is sent again.
 */
#pragma once

#include "cli/client.h"
#include "cli/local_dag.h"
#include "cli/upload_source.h"

struct upload_delta {
	struct local_dag *dag;
	uint64_t new_files, new_bytes;

	/* Private. */
	struct local_reader reader;
	const struct local_block *next;
	bool has_header;
};

/* Compares a DAG whose blocks were kept with that of the pin `id`.  False, without a message, if that pin cannot be read. */
bool upload_delta_find(struct upload_delta *out, struct local_dag *dag, struct client *client,
		       const char *id);

/* A CAR of the new blocks.  *delta outlives it. */
struct upload_source upload_delta_source(struct upload_delta *delta);
