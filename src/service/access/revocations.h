/*
 * revocations.h -- the time before which a subject's access tokens and sessions are void.
 *
 * API keys are not affected; they are revoked one by one.
 */
#pragma once

#include "service/access/access.h"

/* Revokes what was issued before *before, which becomes the time that applies: an earlier time does
 * not undo a revocation. */
bool revocations_add(struct access *access, struct slice subject, int64_t *before,
		     struct err *err) MUST_CHECK;

/* Whether a credential from that time is revoked.  One without a time, 0, is covered by any. */
bool revocations_cover(struct access *access, const char *subject, int64_t issued_at, bool *out,
		       struct err *err) MUST_CHECK;
