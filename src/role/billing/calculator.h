/*
 * calculator.h -- the daily work: the fill level, usage rollups, and the invoices of a month that has
 * ended.  Each part is idempotent, so several calculators only repeat work.
 */
#pragma once

#include "role/billing/emitter.h"

/* Does what is due.  *wait_us is the time until the next step. */
bool calculator_step(const struct billing_role *role, int64_t *wait_us, struct err *err) MUST_CHECK;
