/* redirects_note.h -- warns the author of a site about its _redirects file, before visitors meet the mistake. */
#pragma once

#include "cli/client.h"
#include "cli/upload_files.h"

/* Checks the file in the root of an upload.  With `wrap`, the paths themselves are the entries of that root. */
void redirects_note_local(const struct upload_files *files, bool wrap);

/* Checks the file in the root of a version of a site. */
void redirects_note_pinned(struct client *client, const char *id);
