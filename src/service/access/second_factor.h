/*
 * second_factor.h -- TOTP and recovery codes of a subject.
 *
 * Enrolment stores a secret, and the first valid code enables it.  Every code works once, across
 * servers.  After five wrong codes the subject must wait five minutes.  The secret is encrypted with
 * the current totp_key, and again with a newer one when it is next used.
 */
#pragma once

#include "service/access/access.h"

#define RECOVERY_CODES 10

enum code_result { CODE_NOT_ENABLED, CODE_ACCEPTED, CODE_WRONG, CODE_LOCKED };

/* Whether the subject has confirmed an enrolment. */
bool second_factor_enabled(struct access *access, struct slice subject, bool *out,
			   struct err *err) MUST_CHECK;

/* Starts an enrolment and gives its secret in base32, or NULL if TOTP is enabled already. */
bool second_factor_enrol(struct access *access, struct slice subject, struct arena *mem,
			 const char **secret, struct err *err) MUST_CHECK;

/* Completes an enrolment.  CODE_NOT_ENABLED: none was started.  On success `recovery` holds codes
 * that are never shown again. */
bool second_factor_confirm(struct access *access, struct slice subject, struct slice code,
			   struct arena *mem, const char *recovery[RECOVERY_CODES],
			   enum code_result *out, struct err *err) MUST_CHECK;

/* Uses up a TOTP or recovery code.  An empty code is wrong, but does not count as an attempt. */
bool second_factor_check(struct access *access, struct slice subject, struct slice code,
			 enum code_result *out, struct err *err) MUST_CHECK;

/* Removes the secret and the recovery codes. */
bool second_factor_remove(struct access *access, struct slice subject, bool *found,
			  struct err *err) MUST_CHECK;
