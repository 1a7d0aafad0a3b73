/* auto_gc.h -- asks from time to time whether a node is to collect its garbage without an order (service/gc_rules.h). */
#pragma once

#include "service/gc_rules.h"

struct node;

struct auto_gc {
	struct gc_verdict verdict;
	int64_t ask_at;                      /* mono */
	bool was_full;                       /* at the last question */
	uint64_t keep_free_bytes;            /* of the last answer */
	uint64_t foreign_pins, adopted_pins; /* by the last inventory check */
	bool has_unpinned;                   /* since the last report or collection */
	int64_t report_at;                   /* mono; from then on, an unpin is reported at once */
};

/* An unpin begins or has ended.  The store learns of the first in a series at once, so that a collection waits for its undo
 * even after a crash. */
void auto_gc_note_unpin(struct node *node);

/* Whether one is to begin now.  The server is asked only every few minutes. */
bool auto_gc_is_due(struct node *node, int64_t *due_us);

/* The same by the newest facts, for the last look before Kubo collects. */
bool auto_gc_is_still_due(struct node *node);
