/*
 * survey.h -- sends one query to each node, for tables that differ by node, such as its settings.
 *
 * It covers the nodes that the session may use.  Those of other data centres need cql_options.any_dc.
 */
#pragma once

#include "cql/cql.h"

struct cql_node_answer {
	const char *host;
	bool connected; /* false: the node was not asked */
	struct err err; /* why there are no rows; its code is ERR_NONE if there are */
	struct cql_rows rows;
};

struct cql_survey {
	struct cql_node_answer *at; /* ordered by host */
	size_t n;
};

/* Asks all nodes concurrently, once each, and waits at most `timeout_ms`.  The answers live in
 * `mem`.  It fails only if the session is closing. */
bool cql_survey(struct cql *db, const char *text, uint32_t timeout_ms, struct arena *mem,
		struct cql_survey *out, struct err *err) MUST_CHECK;
