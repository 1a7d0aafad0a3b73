#include "reconcile/unexplained.h"

#include "model/lost_found.h"
#include "model/root_block.h"

static bool is_wanted_by_tenant(const struct cid_records *records)
{
	for (size_t i = 0; i < records->n_requests; i++)
		if (records->requests[i].wanted && !request_is_entry(records->requests[i].request))
			return true;
	return false;
}

/* An upload lists its nodes in the request, which outlasts a restart of the worker. */
static bool may_be_uploaded(const struct request *r, const struct copy *copy,
			    const struct cid_records *records)
{
	if (copy_was_uploaded(copy))
		return true;
	for (size_t i = 0; r->create && i < records->n_peers; i++)
		if (records->peers[i].peer_no == copy->peer_no)
			return slice_list_has(r->create->allocations, records->peers[i].peer_id) ||
			       slice_list_has(r->create->predecessor_nodes,
					      records->peers[i].peer_id);
	return false;
}

/* An end that is older than the copy's last order has been carried out, and explains nothing more. */
static bool end_explains(const struct request *r, const struct copy *copy,
			 const struct cid_records *records)
{
	const uint64_t margin = may_be_uploaded(r, copy, records) ? END_EXPLAINS_US : 0;

	return r->end && r->last_rev > copy->gen && r->last_rev + margin > copy->stamp;
}

bool copy_is_unexplained(const struct copy *copy, const struct cid_records *records)
{
	if (is_wanted_by_tenant(records) || root_block_is_anchor(records->cid))
		return false;
	if (copy->desired) /* the records of its request may be lost */
		return records->n_requests == 0 && copy_status(copy).holds != HOLDS_NOTHING;
	if (copy_status(copy).is_gone)
		return false;
	if (!copy_is_ahead(copy)) /* its removal is ordered */
		return copy->gen < records->restored_at;
	for (size_t i = 0; i < records->n_requests; i++)
		if (records->requests[i].request->last_rev >= records->restored_at &&
		    end_explains(records->requests[i].request, copy, records))
			return false;
	return true;
}

/* Any other report may be a late one, of a pin that has long been removed.  After a restore it counts
 * too, because the store may have lost the order that it answers. */
bool copy_needs_entry(const struct copy *copy, const struct cid_records *records)
{
	const struct copy_status status = copy_status(copy);

	if (!copy_is_unexplained(copy, records))
		return false;
	if (copy->desired || copy_was_found(copy))
		return true;
	if (records->restored_at == 0 || copy->stamp < records->restored_at)
		return false;
	return status.holds != HOLDS_NOTHING && status.report >= REPORT_CURRENT;
}

bool copy_lacks_order(const struct copy *copy, const struct cid_records *records)
{
	const bool is_ordered = !copy->desired && !copy_is_ahead(copy);

	for (size_t i = 0; is_ordered && i < records->n_requests; i++)
		if (records->requests[i].wanted)
			return false;
	return copy_is_unexplained(copy, records);
}
