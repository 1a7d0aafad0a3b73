/* cmd_add.h -- the upload of `pinfold add`, for `pinfold publish`. */
#pragma once

#include "cli/client.h"

struct version_upload {
	const char *query;    /* the parameters about the site, each with a leading '&' */
	const char *previous; /* the id of the pin whose blocks need not be sent, or NULL */
	json_t *options;      /* of its pin, as a PinCreate */

	/* Results, in the invocation's arena. */
	const char *cid;
	const char *summary; /* "Sent 3 of 412 files (61 KiB)." */
};

/* Uploads the invocation's one path with those options of `pinfold add` that it has. */
enum exit_code add_version(struct client *client, struct version_upload *version);
