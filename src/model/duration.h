/*
 * duration.h -- spans of time as people write them: "30s", "1h30m", "1.5h", "2 weeks".
 *
 * One or more numbers, each with its unit, the largest unit first and each at most once:
 * y (365 days) w d h m s ms us, or their English names.  There is no sign and no month.
 * Values are microseconds.  Pure.
 */
#pragma once

#include "base/err.h"
#include "base/slice.h"

/* INT64_MAX us is "106751991d4h54s775ms807us". */
#define DURATION_TEXT_MAX 48

/* ERR_INVALID names the text and what is wrong with it; so does a span that
 * does not fit. */
bool duration_parse(struct slice text, int64_t *us, struct err *err);

/* True if a valid duration has only whole numbers and the units of duration_text(), without spaces.
 * Every release reads such text, so only it may be stored. */
bool duration_is_plain(struct slice text);

/* The shortest text in whole units, largest first, with a NUL.  us >= 0. */
void duration_text(int64_t us, char out[DURATION_TEXT_MAX]);
