#include "planning/replaced.h"

#include "model/cid.h"

/* A direct pin is charged for one block, so it cannot take over the charge for a DAG.  A recursive pin is
 * not charged until it has its DAG, so it cannot take over the charge for a root. */
static bool changes_mode(const struct amendments *a, const struct request *r)
{
	for (size_t i = 0; i < a->n_requests; i++) {
		const struct fact *create = a->requests[i].request->create;

		if (create && ulid_cmp(&create->request_id, &r->end->replaced_by) == 0)
			return r->create && create->mode != r->create->mode && !cid_is_raw(a->cid);
	}
	return false;
}

/* With the same CID, the replacement itself usually keeps the copies and is charged for them. */
static bool is_undecided(const struct amendments *a, const struct request *r)
{
	if (r->life != REQUEST_REPLACED || r->retention == RETENTION_RELEASED)
		return false;
	return !slice_eq(r->end->heir_cid, a->cid) || request_is_kept(r) || changes_mode(a, r);
}

static bool awaits_mark(const struct amendments *a, const struct wanted_request *w)
{
	return is_undecided(a, w->request) && w->wanted && !request_is_kept(w->request);
}

static void mark(struct amendments *a, size_t i, enum retention retention)
{
	const struct fact *end = a->requests[i].request->end;
	const struct fact fact = { .kind = FACT_END,
				   .cause = END_BY_REPLACEMENT,
				   .replaced_by = end->replaced_by,
				   .heir_cid = end->heir_cid,
				   .reason = slice_str(retention_reason(retention)) };

	amendments_add(a, i, fact)->retention = retention;
}

void replaced_amend(struct amendments *a)
{
	for (size_t i = 0; i < a->n_requests; i++) {
		const struct wanted_request *w = &a->requests[i];

		if (awaits_mark(a, w))
			mark(a, i, RETENTION_KEPT);
		else if (is_undecided(a, w->request) && !w->wanted)
			mark(a, i, RETENTION_RELEASED);
	}
}
