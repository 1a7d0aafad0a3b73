/*
 * retention.h -- deletes old audit records, and keeps the horizon before which none are left.
 *
 * The horizon moves at most a day past the oldest record in one run, so a wrong clock that was
 * trusted by mistake costs little.  Each move is signed by a checkpoint.
 */
#pragma once

#include "service/audit/audit.h"

struct audit_horizon {
	int64_t at;          /* us; never in the future */
	int64_t lost_before; /* us; a wrong clock deleted records up to this time; 0: it did not */
	bool justified;      /* by audit.retention or by a checkpoint; only if `verify` was set */
};

/* Applies the retention period, by one step. */
bool audit_trim(struct audit *audit, struct err *err) MUST_CHECK;

/* Reads the horizon. */
bool audit_horizon(struct audit *audit, bool verify, struct audit_horizon *out,
		   struct err *err) MUST_CHECK;

/* The start of the first hour from `from` to `until` that has a row; 0 if there is none. */
bool audit_next_hour(struct audit *audit, int64_t from, int64_t until, int64_t *out,
		     struct err *err) MUST_CHECK;
