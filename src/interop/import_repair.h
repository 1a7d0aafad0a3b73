/* import_repair.h -- reads an imported pin whose optional fields may be unusable.  Pure. */
#pragma once

#include "interop/import_pin.h"

/*
 * Like import_pin_read(), but an unusable name, metadata entry, origin or other optional field is
 * dropped instead of failing the pin.  *warning, in `mem`, then says what was dropped; otherwise it
 * is NULL.  A wrong CID, owner, type, depth, replication factor or placement rule remains an error.
 */
bool import_pin_repair(struct slice text, int64_t now_us, struct arena *mem, struct import_pin *out,
		       const char **warning, struct err *err) MUST_CHECK;
