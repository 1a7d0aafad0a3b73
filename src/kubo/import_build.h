/* import_build.h -- the options with which Pinfold's builder gives the same CIDs as a node's `add`.  Pure. */
#pragma once

#include <jansson.h>

#include "dag/build.h"

/* `import` is a node's Import configuration, and `given` is options of `add`, each with a leading '&'.  False if
 * anything in them is unknown, malformed or beyond the builder, so that Kubo must build the DAG. */
bool import_build_options(const json_t *import, const char *given, struct build_options *out);

/* A new Import configuration for which import_build_options() gives these options. */
json_t *import_build_settings(const struct build_options *options);
