/* site_files_note.h -- warns the author of a site where visitors will not get what its directory suggests. */
#pragma once

#include "cli/client.h"
#include "cli/upload_files.h"

/* Names the links that are left out, the hidden entries that are published, a missing index.html and a _headers file. */
void site_files_note(const struct upload_files *files);

/* Warns if a version that was published as a CID or a CAR is a directory without index.html. */
void site_files_note_pinned(struct client *client, const char *id);
