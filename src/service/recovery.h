/*
 * recovery.h -- reads and changes the stored state of holds.h.
 *
 * The state is one document and the mark of restored.h.  A restore writes only the mark, which every
 * store format has and every release obeys.  Each function here derives the rest from it.  Changes
 * are durable when they return.
 */
#pragma once

#include "service/documents.h"
#include "service/holds.h"

/* The current state, in `mem`. */
bool recovery_read(const struct documents *docs, struct arena *mem, struct holds *out,
		   struct err *err) MUST_CHECK;

/* holds_reason() of the current state and time. */
bool recovery_hold(const struct documents *docs, enum held_work work, enum hold *out,
		   struct err *err) MUST_CHECK;

/* holds_doubt_clock() of the current state and time. */
bool recovery_doubts_clock(const struct documents *docs, bool *out, struct err *err) MUST_CHECK;

/* Turns restore mode on, with an epoch above the store's and above `known_epoch`. */
bool recovery_mark_restored(const struct documents *docs, uint64_t known_epoch,
			    struct err *err) MUST_CHECK;

/* Records the identity of an embedded store's directory, and turns restore mode on if another one was recorded. */
bool recovery_see_directory(const struct documents *docs, uint64_t identity,
			    struct err *err) MUST_CHECK;

/* recovery_mark_restored() for a restore that an operator announces.  It also closes the store: see restored.h. */
bool recovery_mark_and_close(const struct documents *docs, struct err *err) MUST_CHECK;

/* Prepares the end of restore mode, and does nothing outside it.  With `release`, the entries of
 * lost+found that were listed are to go.  It must precede restored_clear(). */
bool recovery_prepare_end(const struct documents *docs, bool release, struct err *err) MUST_CHECK;

/* Notes the complete inventory check of a node, unless `epoch` is over. */
bool recovery_note_check(const struct documents *docs, uint64_t epoch, uint32_t peer_no,
			 struct err *err) MUST_CHECK;

/* Pauses billing as a restore does, for a ledger that came from a backup. */
bool recovery_pause_billing(const struct documents *docs, struct err *err) MUST_CHECK;

/* Ends the pause of billing, unless `epoch` is over.  It is the last step of
 * service/billing/resumption.h. */
bool recovery_unpause_billing(const struct documents *docs, uint64_t epoch,
			      struct err *err) MUST_CHECK;

/* Trusts the current time, on an operator's word. */
bool recovery_confirm_time(const struct documents *docs, struct err *err) MUST_CHECK;

/* Lets expiry go on if an independent clock agrees with ours.  `source` names it in the log. */
bool recovery_compare_clock(const struct documents *docs, int64_t other_us, const char *source,
			    struct err *err) MUST_CHECK;

/* The periodic part: advances the trusted time, and after a restore deletes the documents that must
 * not come back, and lets billing go on if the store bills nobody.  *out is the result of the previous step, zero at first, and is updated. */
bool recovery_step(const struct documents *docs, int64_t max_gap_us, struct arena *mem,
		   struct holds *out, struct err *err) MUST_CHECK;
