#include "service/gc_rules.h"

#include "reconcile/reserve.h"

const char *gc_hold_text(enum gc_hold hold)
{
	static const char *const texts[GC_HOLDS] = {
		[GC_UNHELD] = "",
		[GC_HOLD_OFF] = "worker.gc_percent is 0",
		[GC_HOLD_RESTORE] = "the store is in restore mode",
		[GC_HOLD_OTHER_STORE] = "another Pinfold store uses it",
		[GC_HOLD_BLOCK_STORE] =
			"`pinfold node check` has not shown that its block store is its own",
		[GC_HOLD_FOUND] = "it was found, and not named with --kubo",
		[GC_HOLD_MIGRATION] = "`pinfold migrate finish` has not been run",
		[GC_HOLD_FOREIGN] = "it has pins that Pinfold did not create",
		[GC_HOLD_DAMAGE] = "it has damaged copies, whose remaining blocks may be the last",
	};

	return texts[hold];
}

static bool passes_threshold(const struct gc_node_facts *node)
{
	return node->permille > 0 && node->capacity_bytes > 0 &&
	       node->used_bytes / 1000 > node->capacity_bytes / 1000 * node->permille / 1000;
}

/* A small node stops taking copies before it reaches the threshold. */
bool gc_is_nearly_full(const struct gc_node_facts *node, uint64_t keep_free_bytes)
{
	if (node->is_disk_full || passes_threshold(node))
		return true;
	return node->capacity_bytes > keep_free_bytes &&
	       node->used_bytes + RESERVE_USUAL > node->capacity_bytes - keep_free_bytes;
}

static bool is_filled_by_garbage(const struct gc_node_facts *node,
				 const struct gc_store_facts *store)
{
	const uint64_t bytes = store->garbage_bytes > node->unpinned_bytes ? store->garbage_bytes
									   : node->unpinned_bytes;

	return gc_is_nearly_full(node, store->keep_free_bytes) && bytes >= GARBAGE_MIN_BYTES &&
	       bytes >= node->used_bytes / 100;
}

static enum gc_hold hold_of_any(const struct gc_node_facts *node,
				const struct gc_store_facts *store)
{
	if (node->permille == 0)
		return GC_HOLD_OFF;
	if (store->is_restoring)
		return GC_HOLD_RESTORE;
	if (store->has_other_store)
		return GC_HOLD_OTHER_STORE;
	return store->is_block_store_unknown ? GC_HOLD_BLOCK_STORE : GC_UNHELD;
}

/* Adopted pins show that somebody else uses the node, unless a migration has brought them. */
static enum gc_hold hold_of_default(const struct gc_node_facts *node,
				    const struct gc_store_facts *store)
{
	if (!node->is_named)
		return GC_HOLD_FOUND;
	if (store->is_migrating)
		return GC_HOLD_MIGRATION;
	if (node->foreign_pins > 0 || (node->adopted_pins > 0 && !store->has_migrated))
		return GC_HOLD_FOREIGN;
	return node->has_damage ? GC_HOLD_DAMAGE : GC_UNHELD;
}

struct gc_verdict gc_judge(const struct gc_node_facts *node, const struct gc_store_facts *store)
{
	const bool is_asked_for = !node->is_default && passes_threshold(node);
	const bool has_expired = store->has_expired && !node->has_new_unpins;
	struct gc_verdict verdict = {
		.is_due = is_asked_for || has_expired || is_filled_by_garbage(node, store),
		.hold = hold_of_any(node, store),
	};

	if (verdict.hold == GC_UNHELD && !is_asked_for)
		verdict.hold = hold_of_default(node, store);
	return verdict;
}
