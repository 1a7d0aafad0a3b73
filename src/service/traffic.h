/* traffic.h -- the stored traffic of owners, and the caps that admins have set for them. */
#pragma once

#include "billing/money.h"
#include "records/traffic_record.h"
#include "service/documents.h"

#define TRAFFIC_CAP_UNSET (-1)

/* An owner's record of a month. */
bool traffic_read(const struct documents *docs, struct slice owner, struct month month,
		  struct traffic_record *out, struct err *err) MUST_CHECK;

/* Adds a batch, and sets *out to the resulting record.  After a failure the same batch may be given
 * again; it never counts twice. */
bool traffic_add(const struct documents *docs, struct slice owner, struct month month,
		 struct traffic_batch *batch, struct traffic_record *out,
		 struct err *err) MUST_CHECK;

/* An owner's own cap in bytes, 0 for unlimited, or TRAFFIC_CAP_UNSET. */
bool traffic_own_cap(const struct documents *docs, struct slice owner, int64_t *out,
		     struct err *err) MUST_CHECK;
bool traffic_set_own_cap(const struct documents *docs, struct slice owner, int64_t cap,
			 struct err *err) MUST_CHECK;
