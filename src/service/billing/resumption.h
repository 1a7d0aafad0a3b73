/* resumption.h -- the steps that end the pause of billing after a restore (service/recovery.h). */
#pragma once

#include "service/documents.h"

/* The months that have ended and were not invoiced, as the days [*from, *to).  They may have been
 * invoiced after the backup.  The range is empty if there is no price. */
bool recovery_open_months(const struct documents *docs, int64_t *from, int64_t *to,
			  struct err *err) MUST_CHECK;

/* Counts those months as invoiced.  Does nothing unless billing is paused by a restore. */
bool recovery_skip_months(const struct documents *docs, struct err *err) MUST_CHECK;

/* Gives every debtor a new grace period, and then lets billing go on.  Does nothing unless billing
 * is paused. */
bool recovery_resume_billing(const struct documents *docs, uint64_t *debtors,
			     struct err *err) MUST_CHECK;
