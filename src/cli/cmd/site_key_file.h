/* site_key_file.h -- `pinfold publish --export-key` and `--import-key`. */
#pragma once

#include "cli/client.h"

/* Writes the key of a site to a new file that only its owner can read. */
enum exit_code site_key_export(struct client *client, const char *label, const char *path);

/* Gives a label the key in a file. */
enum exit_code site_key_import(struct client *client, const char *label, const char *path);
