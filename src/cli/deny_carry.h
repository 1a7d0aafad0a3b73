/*
 * deny_carry.h -- carries the deny list of a store over to the backup that replaces it.
 *
 * Otherwise a restore would fetch and serve what was taken down since the backup.
 */
#pragma once

#include "store/store.h"

struct deny_carry {
	struct deny *rows;
	size_t n, cap;
	const char *store_id; /* of the old store; NULL: it was not opened */
	const char *gap;      /* why entries may be missing; NULL: none is */
	size_t added;         /* entries that the backup lacked */
};

/* Reads as much of the list as it can into `mem`.  The store may be damaged, and is not changed. */
struct deny_carry deny_carry_read(const char *path, struct arena *mem);

/* Adds the entries to the restored store at `path`, durably. */
bool deny_carry_write(struct deny_carry *carry, const char *path, struct err *err) MUST_CHECK;
