/* verify.h -- checks the hash chains and checkpoints of the audit log, hour by hour. */
#pragma once

#include "service/audit/audit.h"

#define AUDIT_PROBLEMS_SHOWN 100

struct audit_report {
	int64_t horizon; /* us; older records have expired */
	uint64_t records, chains;
	uint64_t unsigned_records; /* not covered by a checkpoint signed with a known audit_key */
	uint64_t n_problems;
	const char *problems[AUDIT_PROBLEMS_SHOWN]; /* the first ones */
	int64_t next; /* us; where to continue, or 0 if all was checked */
};

/* Checks from the hour of `since` up to now, until it has done a few seconds of work. */
bool audit_verify(struct audit *audit, int64_t since, struct arena *mem, struct audit_report *out,
		  struct err *err) MUST_CHECK;
