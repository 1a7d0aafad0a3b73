/*
 * bus_json.h -- bus messages as JSON, for the way between processes.
 *
 * proto/bus/ has a schema for each type.  Unknown members are ignored, and an unknown `v` is
 * refused.  Pure.
 */
#pragma once

#include "base/buf.h"
#include "base/clock.h"
#include "bus/bus.h"

#define BUS_JSON_MAX 65536 /* bytes */

/* "pin.request", "pin.assign", "pin.status" or "pin.confirm". */
const char *bus_topic_name(enum bus_topic topic);

/* Appends the members that the message's topic uses. */
void bus_json_write(const struct bus_msg *msg, struct buf *out);

/* Decodes into `mem`.  ERR_INVALID names the member that is wrong. */
bool bus_json_read(struct slice json, struct arena *mem, struct bus_msg *out,
		   struct err *err) MUST_CHECK;

/* Whether a message has an earlier `v`, as one that has waited in a stream since before an upgrade. */
bool bus_json_is_outdated(struct slice json);

/* Checks a report against the server's clock.  Its stamp becomes a version in the store, so one from
 * the far future would override all later reports.  `stored` is the copy's version in the store, or
 * 0; a clock that was ahead may have written it. */
bool bus_check_report(const struct bus_msg *msg, int64_t now_us, uint64_t stored,
		      struct err *err) MUST_CHECK;
#define BUS_REPORT_AHEAD_US (2 * US_PER_DAY)
