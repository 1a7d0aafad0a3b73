/*
 * redirects.h -- applies a site's _redirects file to a path that does not exist.  Pure.
 *
 * Format: https://specs.ipfs.tech/http-gateways/web-redirects-file/
 */
#pragma once

#include "base/arena.h"
#include "base/err.h"

#define REDIRECTS_MAX       65536 /* bytes of the file */
#define REDIRECT_TARGET_MAX 16384 /* bytes, with the placeholders filled in */

struct redirect {
	unsigned
		status; /* 3xx redirects; any other serves `to` with that status; 0: no rule matches */
	struct slice to; /* a path or a URL, escaped, in the arena */
};

/* Finds the first rule that matches `path`, which is of dag_path_clean().  ERR_INVALID names the line
 * of a malformed rule, wherever it is in the file. */
bool redirects_match(struct slice file, struct slice path, struct arena *mem, struct redirect *out,
		     struct err *err) MUST_CHECK;

/* The first line that only a CR separates from the next, or 0.  Kubo's gateway reads the two as one line. */
unsigned redirects_lone_cr(struct slice file);
