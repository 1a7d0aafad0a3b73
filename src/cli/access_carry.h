/*
 * access_carry.h -- carries the restrictions of a store over to the backup that replaces it.
 *
 * Otherwise a restore would revive revoked keys and removed roles, and publish what has opted out of the
 * gateway.  Apart from the new secret of a rotated key, nothing is carried that gives access, because the
 * restore may be meant to undo just that.
 */
#pragma once

#include "store/store.h"

struct carried_rows {
	const void **at;
	size_t n, cap;
};

struct access_counts {
	size_t credentials, roles, owners, opt_outs;
};

struct access_carry {
	struct arena *mem;
	struct carried_rows keys, disabled_owners, documents, opted_out_pins;
	struct carried_rows grants; /* sorted by scope and key */
	bool has_all_grants;
	const char *store_id; /* of the old store; NULL: it was not opened */
	const char *gap;      /* why restrictions may be missing; NULL: none is */
	struct access_counts changed;
};

/* Reads as much as it can into `mem`.  The store may be damaged, and is not changed. */
struct access_carry access_carry_read(const char *path, struct arena *mem);

/* Applies them to the restored store at `path`, durably.  Unless there is a gap, it then opens that store:
 * see service/restored.h. */
bool access_carry_write(struct access_carry *carry, const char *path, struct err *err) MUST_CHECK;
