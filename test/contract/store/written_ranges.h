/* written_ranges.h -- asks the database of a fixture where in the ring its rows are stored. */
#pragma once

#include "store_fixture.h"

/* How many of the ring's 2^16 token ranges hold rows.  `name` is that of a table, or "event_log/PREFIX" for
 * the streams with that prefix, as in `pinfold model`.  The index of the audit log's weeks is left out. */
unsigned written_ranges(struct fixture *fx, const char *name);
