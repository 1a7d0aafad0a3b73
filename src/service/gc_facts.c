#include "service/gc_facts.h"

#include "service/adoption.h"
#include "service/leftovers.h"
#include "service/node_checks.h"
#include "service/recovery.h"

static bool read_other_stores(const struct documents *docs, struct slice ids, bool *has_other,
			      struct err *err)
{
	CLEANUP(json_decref) json_t *acknowledged = NULL;

	if (ids.len > 0 &&
	    !documents_all(docs, other_store_name(SLICE_LIT("")), &acknowledged, err))
		return false;
	*has_other = other_store_unacknowledged(ids, acknowledged).len > 0;
	return true;
}

/* A node that joined later was compared with this one only by its own check. */
static bool read_block_store(const struct documents *docs, uint32_t peer_no, struct arena *mem,
			     bool *is_unknown, struct err *err)
{
	const struct node_findings *own;
	struct node_findings *all;
	struct peer_row *peers;
	size_t n, n_peers, n_members = 0;

	if (!store_peers(docs->store, mem, &peers, &n_peers, err))
		return false;
	for (size_t i = 0; i < n_peers; i++)
		n_members += peers[i].wish != PEER_FORGOTTEN;
	if (n_members <= 1)
		return true;
	if (!node_findings_list(docs, mem, &all, &n, err))
		return false;
	own = node_findings_of(all, n, peer_no);
	*is_unknown = !own || own->results[NODE_CHECK_BLOCK_STORE].verdict != VERDICT_OK;
	for (size_t i = 0; i < n; i++)
		*is_unknown |= all[i].results[NODE_CHECK_BLOCK_STORE].verdict == VERDICT_NOTE;
	return true;
}

bool gc_facts_read(const struct documents *docs, struct gc_settings settings, uint32_t peer_no,
		   struct slice other_stores, struct gc_store_facts *out, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const int64_t now_us = clock_wall_us(docs->clock);
	struct migrations migrations;
	int64_t unpinned_at;
	struct holds holds;

	*out = (struct gc_store_facts){ .keep_free_bytes = settings.keep_free_bytes };
	if (!leftovers_read(docs, peer_no, &out->garbage_bytes, &unpinned_at, err) ||
	    !recovery_read(docs, mem, &holds, err) ||
	    !adoption_migrations(docs->store, &migrations, err))
		return false;
	out->has_expired = unpinned_at > 0 && now_us - unpinned_at >= settings.keep_removed_us &&
			   holds_reason(&holds, WORK_RETENTION, now_us) != HELD_BY_CLOCK;
	out->is_restoring = holds.restored_at > 0;
	out->is_migrating = migrations.begun > migrations.finished;
	out->has_migrated = migrations.finished > 0;
	return read_other_stores(docs, other_stores, &out->has_other_store, err) &&
	       read_block_store(docs, peer_no, mem, &out->is_block_store_unknown, err);
}
