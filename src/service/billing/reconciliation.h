/*
 * reconciliation.h -- the comparison of a restored store with the payment providers.
 *
 * The operator starts it, and a process that has the providers' keys carries it out
 * (role/billing/matching.h).  It holds only for the restore during which it was started.
 */
#pragma once

#include "service/documents.h"

enum reconciliation_phase {
	RECONCILE_NONE,
	RECONCILE_STRIPE,
	RECONCILE_OPEN,
	RECONCILE_CHAIN,
	RECONCILE_DONE,
	RECONCILE_FAILED
};

struct finding {
	const char *owner, *number, *text;
};

struct reconciliation {
	enum reconciliation_phase phase;
	int64_t epoch;
	int64_t revision; /* grows with each write */
	int64_t checked;  /* invoices so far */
	const char *cursor, *error;
	struct finding *findings;
	size_t n_findings, room;
};

/* The state for the current restore, in `mem`.  Its phase is RECONCILE_NONE unless billing is paused. */
bool reconciliation_read(const struct documents *docs, struct arena *mem,
			 struct reconciliation *out, struct err *err) MUST_CHECK;

/* Starts it, or starts it again with its findings so far.  ERR_INVALID unless billing is paused. */
bool reconciliation_start(const struct documents *docs, struct err *err) MUST_CHECK;

/* Stores the next state, unless another process was faster. */
bool reconciliation_write(const struct documents *docs, const struct reconciliation *state,
			  struct err *err) MUST_CHECK;

/* Adds a finding, in place of an earlier one about that invoice unless `keep_earlier` is set. */
void reconciliation_note(struct reconciliation *state, struct finding finding, bool keep_earlier,
			 struct arena *mem);

/* What the API shows; the caller releases it. */
json_t *reconciliation_view(const struct reconciliation *state);

/* The lowest last serial that an operator may confirm; -1 if none is needed, because nothing could be invoiced. */
bool reconciliation_lowest_serial(const struct documents *docs, int64_t *out,
				  struct err *err) MUST_CHECK;

/* Checks that billing may resume, and continues the serials after `last_serial`, which is -1 if the
 * operator gave none.  `force` does without the comparison. */
bool reconciliation_confirm(const struct documents *docs, int64_t last_serial, bool force,
			    struct err *err) MUST_CHECK;

/* Deletes the state. */
bool reconciliation_end(const struct documents *docs, struct err *err) MUST_CHECK;
