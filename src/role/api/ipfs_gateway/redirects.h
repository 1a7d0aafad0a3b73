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

/* For a published site: skips each line that cannot be followed.  Unless the client `accepts_html`, a rule that serves
 * one page for any path does not match a script or a style sheet. */
struct redirect redirects_match_published(struct slice file, struct slice path, bool accepts_html,
					  struct arena *mem);

/* Whether `accepts_html` can change the result for that path. */
bool redirects_path_is_asset(struct slice path);

typedef void redirects_skip_fn(void *ctx, unsigned line, const char *why);

/* Calls `each` for the lines that redirects_match_published() skips for every path. */
void redirects_list_skipped(struct slice file, redirects_skip_fn *each, void *ctx);

/* The first line that only a CR separates from the next, or 0.  Kubo's gateway reads the two as one line. */
unsigned redirects_lone_cr(struct slice file);
