/*
 * usual_reply.h -- recognises the three replies that every new pin gets, without a JSON parser.  Pure.
 *
 * Each function accepts only the exact spelling that Kubo writes.  Anything else is left to the parser.
 */
#pragma once

#include "base/attr.h"
#include "base/slice.h"
#include "kubo/kubo.h"

/* {"Progress":N} or {"Progress":N,"Bytes":N} */
bool usual_progress(struct slice line, struct kubo_progress *out) MUST_CHECK;

/* {"Pins":["CID"]} */
bool usual_pins(struct slice line);

/* {"Message":"TEXT","Code":0,"Type":"error"}; *message points into `body`. */
bool usual_error(struct slice body, struct slice *message) MUST_CHECK;
