/* totp.h -- time-based one-time passwords (RFC 6238): SHA-1, six digits, 30 seconds.  Pure. */
#pragma once

#include "base/slice.h"

#define TOTP_SECRET_LEN 20
#define TOTP_DIGITS     6

/* The code of one 30-second step, with a NUL. */
void totp_code(struct slice secret, int64_t step, char out[TOTP_DIGITS + 1]);

/* The step that `code` belongs to, among the current one and its two neighbours, or 0.  Steps up to
 * `last_used` never match, so a code works once. */
int64_t totp_match(struct slice secret, struct slice code, int64_t now_us, int64_t last_used);
