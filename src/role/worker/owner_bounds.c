#include "role/worker/owner_bounds.h"

static void read_row(struct fetch_bounds *b, struct known_bound *k, struct slice owner)
{
	struct err err;
	unsigned own;

	b->silent = !cluster_owner_bound(b->cluster, owner, &own, &err);
	if (b->silent)
		return; /* what else needs the store says so */
	memcpy(k->owner, owner.ptr, owner.len);
	k->len = owner.len;
	k->own = own;
	k->read_at = clock_mono_us(b->clock);
}

unsigned owner_bound(void *bounds, struct slice owner)
{
	struct fetch_bounds *b = bounds;
	struct known_bound *k = &b->known[slice_hash(owner) % ARRAY_LEN(b->known)];
	bool known;

	if (owner.len == 0 || owner.len > OWNER_MAX)
		return b->most;
	known = slice_eq(SLICE_OF(k->owner, k->len), owner);
	if (!b->silent && (!known || clock_mono_us(b->clock) - k->read_at >= OWNER_BOUND_US)) {
		read_row(b, k, owner);
		known = known || !b->silent;
	}
	if (!known || k->own == 0)
		return b->most;
	return b->most == 0 || k->own < b->most ? k->own : b->most;
}
