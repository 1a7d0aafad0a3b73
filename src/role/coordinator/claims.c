#include "role/coordinator/claims.h"

#include "base/log.h"
#include "bus/bus_json.h"
#include "service/forgotten.h"
#include "service/recovery.h"

bool claim_is_current(struct store *store, uint32_t peer_no, struct slice peer_id, bool *current,
		      struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const struct cid_view view = { .copies = &(struct copy){ peer_no }, .n_copies = 1 };
	struct peer_row *row;
	size_t n;

	if (!store_peers_of(store, &view, mem, &row, &n, err))
		return false;
	*current = n == 1 && slice_eq(row->peer_id, peer_id);
	return true;
}

bool claim_refuse(uint32_t peer_no, struct err *err)
{
	return err_set(
		err, ERR_DENIED,
		"the store was restored, and number %u no longer belongs to this worker's node",
		peer_no);
}

/* ---- a store that went back ---- */

static bool lacks_report(struct store *store, const struct peer_claim *claim, struct arena *mem,
			 bool *lacks, struct err *err)
{
	const struct peer_row *row;
	const void *found;

	if (!store_row(store, TABLE_PEERS, &(struct peer_row){ claim->peer_no }, mem, &found, err))
		return false;
	row = found;
	*lacks = !row || !slice_eq(row->peer_id, claim->peer_id) ||
		 row->report_version < claim->version;
	return true;
}

/* A request that is old enough to have been purged proves nothing. */
static bool lacks_request(struct store *store, const struct peer_claim *claim, struct arena *mem,
			  bool *lacks, struct err *err)
{
	struct cid_view view;
	uint64_t purged;

	if (!store_view(store, claim->cid, mem, &view, err))
		return store_unreadable(err);
	for (size_t i = 0; i < view.n_facts; i++)
		if (view.facts[i].kind == FACT_CREATE &&
		    view.facts[i].created_at >= claim->asked_at)
			return true;
	if (!forgotten_below(store, &purged, err))
		return false;
	*lacks = claim->asked_at > (int64_t)purged + BUS_REPORT_AHEAD_US;
	return true;
}

bool claim_detect_restore(const struct documents *docs, const struct peer_claim *claim,
			  struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct holds holds;
	bool lacks = false;

	if (claim->version == 0)
		return true;
	if (!lacks_report(docs->store, claim, mem, &lacks, err) ||
	    (!lacks && claim->cid.len > 0 && !lacks_request(docs->store, claim, mem, &lacks, err)))
		return false;
	if (!lacks && claim->epoch == 0)
		return true;
	if (!recovery_read(docs, mem, &holds, err))
		return false;
	/* With a later epoch the store already knows that it was restored. */
	if (holds.epoch > claim->epoch || (holds.epoch == claim->epoch && !lacks))
		return true;
	log_warn(
		"the worker of node %.*s has seen a later state than the store holds, so the store "
		"was restored; entering restore mode",
		SLICE_FMT(claim->peer_id));
	return recovery_mark_restored(docs, claim->epoch, err);
}

/* ---- messages ---- */

static bool check_report(const struct documents *docs, const struct bus_msg *msg, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = NULL;
	int64_t now = clock_wall_us(docs->clock);
	struct cid_view view;
	uint64_t stored = 0;

	if (bus_check_report(msg, now, 0, err))
		return true;
	mem = arena_new();
	if (!store_copies(docs->store, msg->cid, mem, &view, err))
		return false;
	for (size_t i = 0; i < view.n_copies; i++)
		if (view.copies[i].peer_no == msg->peer_no)
			stored = copy_version(&view.copies[i]);
	return bus_check_report(msg, now, stored, err);
}

bool claim_check_message(const struct documents *docs, const struct bus_msg *msg, struct err *err)
{
	uint32_t sender = msg->topic == BUS_PIN_STATUS ? msg->peer_no : msg->confirm.sender;
	bool current;

	if (msg->sender_id.len == 0)
		return err_set(err, ERR_INVALID, "the message has no sender_id");
	if (!claim_is_current(docs->store, sender, msg->sender_id, &current, err))
		return false;
	if (!current)
		return claim_refuse(sender, err);
	return msg->topic != BUS_PIN_STATUS || check_report(docs, msg, err);
}
