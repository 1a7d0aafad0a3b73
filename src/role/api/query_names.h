/*
 * query_names.h -- the query parameters that each route of /v1 takes.  Pure.
 *
 * An unknown parameter is refused, because a misspelled filter would select every pin.  Routes that need no
 * credential take any parameter, since mail programs and payment providers add their own to links.
 */
#pragma once

#include "base/err.h"
#include "net/http.h"

struct query_names {
	enum http_method method;
	const char *pattern;      /* of the route */
	const char *const *names; /* "meta-KEY" stands for every name that starts with "meta-" */
	size_t n;
};

/* Generated from openapi.json.  It ends with a row whose pattern is NULL. */
extern const struct query_names query_names_table[];

/* ERR_INVALID if `query` has a parameter that the route does not take.  The message names the nearest known one. */
bool query_names_check(enum http_method method, const char *pattern, struct slice query,
		       struct arena *mem, struct err *err) MUST_CHECK;
