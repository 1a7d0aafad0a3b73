/* save_car.h -- downloads a CAR block by block, so that a retry or a later run can continue it. */
#pragma once

#include "cli/pin_content.h"
#include "model/cid.h"

/* Saves the CAR of `path`, whose CID is `root`.  Until it is whole, it has the name that unpack.h gives.  A NULL `dest` is stdout. */
enum exit_code save_car(struct saving *s, const char *path, const struct cid *root,
			const char *dest);
