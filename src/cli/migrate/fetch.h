/* fetch.h -- HTTP GET from the system that is being migrated. */
#pragma once

#include <stdio.h>

#include "base/arena.h"
#include "base/err.h"

struct remote {
	const char *url;   /* without a trailing slash; may contain USER:PASSWORD@ */
	const char *shown; /* the URL without credentials */
	const char *token; /* sent as a Bearer token; may be NULL */
	bool has_secret;   /* the token, or a password in the URL */
};

/* Checks the URL or multiaddr and reads the token from `token_file`, which may be NULL. */
bool remote_init(const char *url, const char *token_file, struct arena *mem, struct remote *out,
		 struct err *err) MUST_CHECK;

/* Writes the body of `path` to the empty file `out`.  Transient failures (http_client/retry.h)
 * restart the download.  A stream that ends with an X-Stream-Error trailer is an error.
 * ERR_INVALID means that the service refused the parameters. */
bool fetch_to_file(const struct remote *remote, const char *path, FILE *out,
		   struct err *err) MUST_CHECK;

/* The same for a body of at most 64 MiB, which is returned in `mem`. */
bool fetch_text(const struct remote *remote, const char *path, struct arena *mem, struct slice *out,
		struct err *err) MUST_CHECK;
