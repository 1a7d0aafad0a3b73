/*
 * import_settings.h -- the Import settings of the nodes, as options of Pinfold's builder.  Thread-safe.
 *
 * A reading is reused for less time than a restart takes.  Kubo shows the settings from its file, and applies some changes only when it
 * starts.  So settings that have changed under a running daemon are unknown.
 */
#pragma once

#include "dag/build.h"
#include "nodes/pool.h"

struct import_settings;

/* `clock` outlives it. */
struct import_settings *import_settings_new(struct clock *clock);
void import_settings_free(struct import_settings *all); /* NULL is fine */

/* `given` is options of Kubo's add.  Sets *out if *applies, which is when the builder gives the node's CIDs.  It fails only if
 * the node does not answer. */
bool import_settings_read(struct import_settings *all, const struct node_loan *node,
			  const char *given, struct build_options *out, bool *applies,
			  struct err *err) MUST_CHECK;

/* The same without blocking.  False if the node must be asked. */
bool import_settings_recall(struct import_settings *all, const struct node_loan *node,
			    const char *given, struct build_options *out, bool *applies);
