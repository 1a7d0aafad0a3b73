#include "planning/overdue.h"

#include "model/lost_found.h"
#include "store/kept.h"

static bool expired_while_held(const struct request *r, const struct holds *holds, int64_t by_us)
{
	if (r->life != REQUEST_ENDED || r->end->cause != END_BY_TTL || request_is_entry(r))
		return false;
	return r->revision->expires_at <= by_us && r->end->rev >= holds->epoch;
}

static bool keeps_for_good(const struct request *r, uint8_t mode)
{
	if (r->life != REQUEST_LIVE || r->create->mode < mode)
		return false;
	return request_is_entry(r) || r->revision->expires_at == 0;
}

/* The end need not be of this pass, because a pass can stop between two records.  After a later change,
 * such as the removal of the entry, it calls for no further entry. */
static bool is_settled(const struct amendments *a, const struct request *ended)
{
	for (size_t i = 0; i < a->n_requests; i++) {
		const struct request *other = a->requests[i].request;

		if (other->last_rev > ended->last_rev || keeps_for_good(other, ended->create->mode))
			return true;
	}
	return false;
}

/* Kept content goes when the pin that keeps it expires. */
static bool is_released_now(const struct amendments *a, size_t i, int64_t by_us)
{
	const struct request *r = a->requests[i].request;

	return r->retention == RETENTION_RELEASED && amendments_touch(a, i) &&
	       (int64_t)r->end->rev <= by_us;
}

bool overdue_find(struct store *store, const struct amendments *a, const struct holds *holds,
		  int64_t now_us, const struct request **out, struct err *err)
{
	const int64_t by_us = holds_overdue_by(holds, now_us);

	*out = NULL;
	for (size_t i = 0; by_us > 0 && i < a->n_requests; i++) {
		const struct request *r = a->requests[i].request, *pin = r;

		if (is_released_now(a, i, by_us) &&
		    !store_last_replacement(store, request_ref_of_replacement(r), a->mem, &pin,
					    err))
			return false;
		if (!pin || !expired_while_held(pin, holds, by_us) || is_settled(a, r))
			continue;
		if (!*out || r->create->mode > (*out)->create->mode)
			*out = r;
	}
	return true;
}

bool overdue_has_ended(struct store *store, const struct request *r, const struct holds *holds,
		       int64_t now_us, struct arena *mem, bool *out, struct err *err)
{
	const int64_t by_us = holds_overdue_by(holds, now_us);
	const bool was_kept = r->retention == RETENTION_RELEASED && (int64_t)r->end->rev <= by_us;
	const struct request *pin = r;

	if (was_kept &&
	    !store_last_replacement(store, request_ref_of_replacement(r), mem, &pin, err))
		return false;
	*out = by_us > 0 && pin && expired_while_held(pin, holds, by_us);
	return true;
}
