#include "store/kept.h"

#include <assert.h>

#include "store/damage_index.h"
#include "store/handle.h"

#define CHAIN_MAX 16 /* replacements in a row that are followed */

bool store_kept_row(struct store *store, struct slice owner, struct ulid id, struct arena *mem,
		    const struct owner_pin **out, struct err *err)
{
	const struct owner_pin key = { .owner = owner, .period = period_of(&id), .request_id = id };
	const void *row;

	if (!store_row(store, TABLE_OWNER_PINS, &key, mem, &row, err))
		return false;
	*out = row && row_is_kept(row) ? row : NULL;
	return true;
}

struct chain_walk {
	struct owner_pin at;
	unsigned steps;
};

/* The next older kept row, or NULL.  All reads are by key, because a range read can wait for a frozen
 * database node. */
static bool next_kept(struct store *store, struct chain_walk *walk, struct arena *mem,
		      const struct owner_pin **out, struct err *err)
{
	*out = NULL;
	while (!*out && walk->steps++ < CHAIN_MAX) {
		const struct fact *creation;
		const struct owner_pin *old;

		if (!store_creation(store, &walk->at, mem, &creation, err))
			return false;
		if (!creation || ulid_is_zero(&creation->replaces))
			return true;
		if (!store_kept_row(store, walk->at.owner, creation->replaces, mem, &old, err))
			return false;
		if (!old) { /* a request that was replaced with the same CID has no row */
			walk->at.request_id = creation->replaces;
			continue;
		}
		if (ulid_cmp(&old->replaced_by, &walk->at.request_id) != 0)
			return true;
		walk->at = *old;
		*out = old;
	}
	return true;
}

bool store_find_kept(struct store *store, const struct owner_pin *pin, struct arena *mem,
		     const struct owner_pin **out, struct err *err)
{
	struct chain_walk walk = { .at = *pin };
	const struct owner_pin *old;
	bool lost;

	*out = NULL;
	while (next_kept(store, &walk, mem, &old, err)) {
		if (!old)
			return true;
		if (old->copies > 0) {
			*out = old;
			return true;
		}
		if (!store_pin_is_lost(store, old, &lost, err))
			return false;
		if (lost && !*out)
			*out = old;
	}
	return false;
}

bool store_kept_bytes(struct store *store, const struct owner_pin *pin, struct arena *mem,
		      uint64_t *out, struct err *err)
{
	struct chain_walk walk = { .at = *pin };
	const struct owner_pin *old;

	for (*out = 0; next_kept(store, &walk, mem, &old, err); *out += old->size)
		if (!old)
			return true;
	return false;
}

static bool read_request(struct store *store, struct request_ref ref, struct arena *mem,
			 const struct request **out, struct err *err)
{
	struct view_builder facts = { .mem = mem };
	struct request *requests;

	*out = NULL;
	if (ref.cid.len == 0) /* old end records do not name the replacement's CID */
		return true;
	if (!view_add_facts(store, ref.cid, store_bucket(store, ref.cid), ref.owner, &facts, err))
		return false;
	for (size_t i = requests_fold(facts.facts, facts.n_facts, mem, &requests); i-- > 0;)
		if (ulid_cmp(&requests[i].create->request_id, &ref.id) == 0)
			*out = &requests[i];
	return true;
}

bool store_last_replacement(struct store *store, struct request_ref from, struct arena *mem,
			    const struct request **out, struct err *err)
{
	for (unsigned i = 0; i <= CHAIN_MAX; i++) {
		if (!read_request(store, from, mem, out, err))
			return false;
		if (!*out || (*out)->life != REQUEST_REPLACED)
			return true;
		from = request_ref_of_replacement(*out);
	}
	*out = NULL;
	return true;
}

bool store_find_keeper(struct store *store, struct request_ref from, struct arena *mem,
		       const struct owner_pin **out, struct err *err)
{
	const struct request *last;

	*out = NULL;
	if (!store_last_replacement(store, from, mem, &last, err))
		return false;
	return !last || store_find(store, from.owner, last->create->request_id, mem, out, err);
}

bool store_pin_id_of(struct store *store, const struct request *r, struct arena *mem,
		     const struct ulid **out, struct err *err)
{
	const struct request *last = NULL;

	assert(request_has_row(r));
	if (request_is_kept(r) &&
	    !store_last_replacement(store, request_ref_of_replacement(r), mem, &last, err))
		return false;
	if (!last) /* content stays if its chain is too long to follow */
		last = r;
	*out = last->life == REQUEST_ENDED ? NULL : &last->create->request_id;
	return true;
}
