#include "role/worker/auto_gc.h"

#include "base/log.h"
#include "role/worker/node.h"

#define ASK_US      (10 * US_PER_MIN)
#define ASK_SOON_US US_PER_MIN

static struct gc_node_facts facts_of(const struct node *node)
{
	const struct worker_policy *policy = &node->worker->policy;

	return (struct gc_node_facts){ .permille = policy->gc_permille,
				       .is_default = policy->gc_is_default,
				       .is_named = !node->options.is_found,
				       .used_bytes = node->used_bytes,
				       .capacity_bytes = node->capacity_bytes,
				       .unpinned_bytes = node->unpinned_bytes,
				       .is_disk_full = node->disk_full,
				       .foreign_pins = node->auto_gc.foreign_pins,
				       .adopted_pins = node->auto_gc.adopted_pins,
				       .has_damage = node->counts.damaged > 0,
				       .has_new_unpins = node->auto_gc.has_unpinned };
}

void auto_gc_note_unpin(struct node *node)
{
	struct auto_gc *a = &node->auto_gc;

	a->has_unpinned = true;
	if (node_mono_us(node) < a->report_at)
		return;
	a->report_at = node_mono_us(node) + node->worker->policy.report_us;
	node->news = true;
}

bool auto_gc_is_still_due(struct node *node)
{
	const struct gc_node_facts facts = facts_of(node);
	const int64_t pause_us = node->worker->policy.gc_pause_us;
	struct auto_gc *a = &node->auto_gc;
	struct gc_store_facts stored;
	struct err err;

	a->was_full = gc_is_nearly_full(&facts, a->keep_free_bytes);
	a->ask_at = node_mono_us(node) + (a->was_full ? ASK_SOON_US : ASK_US);
	if (pause_us > 0)
		sooner(&a->ask_at, node_mono_us(node) + pause_us);
	if (!cluster_gc_facts(node->worker->options.cluster, node->peer_no,
			      slice_str(node->other_stores.text), &stored, &err)) {
		log_err(LOG_DEBUG, &err, "cannot learn whether a garbage collection is due");
		return false;
	}
	a->keep_free_bytes = stored.keep_free_bytes;
	a->verdict = gc_judge(&facts, &stored);
	if (a->verdict.hold == GC_HOLD_BLOCK_STORE ||
	    a->verdict.hold == GC_HOLD_RESTORE) /* these soon pass */
		sooner(&a->ask_at, node_mono_us(node) + ASK_SOON_US);
	return a->verdict.is_due && a->verdict.hold == GC_UNHELD;
}

bool auto_gc_is_due(struct node *node, int64_t *due_us)
{
	const struct gc_node_facts facts = facts_of(node);
	const bool has_filled =
		gc_is_nearly_full(&facts, node->auto_gc.keep_free_bytes) && !node->auto_gc.was_full;

	if (node->compared_at == 0 ||
	    node_wall_us(node) - node->gc.ended_at <= node->worker->policy.gc_pause_us)
		return false;
	return (has_filled || node_is_due(node, node->auto_gc.ask_at, due_us)) &&
	       auto_gc_is_still_due(node);
}
