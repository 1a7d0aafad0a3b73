/* search.h -- reads the audit log in time order. */
#pragma once

#include "service/audit/audit.h"

struct audit_search {         /* an empty slice matches everything */
	int64_t since, until; /* us, inclusive; by the time at which a record was written */
	struct slice owner, subject, action, decision;
	bool changes; /* leaves out reads that were granted */
	bool newest_first;
	struct slice cursor;
	size_t limit;
};

/* Gives {"records": [...], "next": cursor}, which the caller releases.  A page ends early when it
 * has read too much, so only the absence of "next" marks the end.  ERR_INVALID for a bad cursor. */
bool audit_search(struct audit *audit, const struct audit_search *search, json_t **out,
		  struct err *err) MUST_CHECK;
