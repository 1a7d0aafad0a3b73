/* v1_recovery.h -- what other replies say about work that waits after a restore or a clock jump. */
#pragma once

#include "role/api/call.h"
#include "service/recovery.h"

/* recovery_read() into the call's arena. */
bool v1_read_holds(struct call *c, struct holds *out, struct err *err) MUST_CHECK;

/* Writes "waiting", "clock_in_doubt" and "last_trusted_time". */
void v1_write_holds(struct call *c, struct json_writer *w, const struct holds *holds);

/* Writes "outstanding": the peers that were not checked since the restore.  Returns their number. */
size_t v1_write_outstanding(struct json_writer *w, const struct holds *holds,
			    const struct peer_row *peers, size_t n);

/* Writes "lost_found", and "held_back", which includes those entries in restore mode. */
bool v1_write_held_back(struct call *c, struct json_writer *w, const struct holds *holds,
			struct err *err) MUST_CHECK;
