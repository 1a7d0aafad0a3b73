/*
 * cluster_check.h -- does a cluster do all that the store needs of it?
 *
 * Tables are made as those of the store are, in a keyspace of their own, and every kind of
 * statement is tried there; then how connections and routes turn out.
 */
#pragma once

#include "config/config.h"

enum check_result {
	CHECK_OK,
	CHECK_FAILED,
	CHECK_NOT_OFFERED, /* by this server; the store does without */
	CHECK_NOT_TRIED,   /* what it needs has failed, or is switched off */
	CHECK_WARNING,     /* the store works, but more slowly or less safely than it could */
};

struct check_line {
	const char *name;
	enum check_result result;
	const char *told;   /* what was found, or why not */
	const char *remedy; /* CHECK_FAILED: what to do then; else NULL */
};
typedef void check_line_fn(void *ctx, const struct check_line *line);

/* Calls `line` for each check, as soon as it ends.  False: nothing was checked, since nobody can be
 * reached, the keyspace is there already, or cannot be called that. */
bool cluster_check(const struct config *config, const char *keyspace, check_line_fn *line,
		   void *ctx, struct err *err) MUST_CHECK;
