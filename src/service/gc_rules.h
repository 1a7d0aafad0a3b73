/*
 * gc_rules.h -- when a node collects its garbage without an order.  Pure.
 *
 * A collection deletes the unpinned blocks of everybody who uses the node, and those that an undo would reuse.  By default it
 * therefore runs only on a node that this store has to itself, and only when room is needed or no undo is left.  A threshold
 * that the operator has set asks for more: it also holds on a node with other users, and whatever the garbage is.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GARBAGE_MIN_BYTES (UINT64_C(4) << 20) /* less is not worth a collection for room */

/* Why a node is not collected automatically.  The numbers cross the wire. */
enum gc_hold {
	GC_UNHELD,
	GC_HOLD_OFF,
	GC_HOLD_RESTORE,
	GC_HOLD_OTHER_STORE,
	GC_HOLD_BLOCK_STORE,
	GC_HOLD_FOUND,
	GC_HOLD_MIGRATION,
	GC_HOLD_FOREIGN,
	GC_HOLD_DAMAGE,
	GC_HOLDS
};

/* A clause that can follow "because". */
const char *gc_hold_text(enum gc_hold hold);

struct gc_store_facts {         /* what the store knows of a node */
	uint64_t garbage_bytes; /* at most */
	uint64_t keep_free_bytes;
	bool has_expired; /* it has garbage, and the last unpin is older than owner.keep_removed */
	bool is_restoring;
	bool has_other_store;        /* that no operator has acknowledged */
	bool is_block_store_unknown; /* it may share one */
	bool is_migrating, has_migrated;
};

struct gc_node_facts {     /* what its worker knows */
	unsigned permille; /* the threshold; 0: never */
	bool is_default;   /* that threshold */
	bool is_named;     /* by an operator */
	uint64_t used_bytes, capacity_bytes, unpinned_bytes;
	bool is_disk_full;
	uint64_t foreign_pins, adopted_pins;
	bool has_damage; /* a copy waits for its repair, and no pin may hold what is left of it */
	bool has_new_unpins; /* that the store's facts lack */
};

struct gc_verdict {
	bool is_due;
	enum gc_hold hold;
};

/* Whether the node has passed the threshold, or takes no more copies. */
bool gc_is_nearly_full(const struct gc_node_facts *node, uint64_t keep_free_bytes);

/* A collection runs if it is due and nothing holds it. */
struct gc_verdict gc_judge(const struct gc_node_facts *node, const struct gc_store_facts *store);
