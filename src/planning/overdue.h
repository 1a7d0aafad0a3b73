/*
 * overdue.h -- finds content whose pin was past its expiry when restore mode ended (rules R13 and R17).
 *
 * The store may have lost a renewal of that pin, or a later pin of the same CID.  So the expiry ends the
 * pin, but an entry of lost+found takes over its copies.
 */
#pragma once

#include "planning/amendments.h"
#include "service/holds.h"
#include "store/store.h"

/* The request whose copies need an entry now, or NULL in *out. */
bool overdue_find(struct store *store, const struct amendments *a, const struct holds *holds,
		  int64_t now_us, const struct request **out, struct err *err) MUST_CHECK;

/* Whether the request has ended in that way, or is content that such a pin has kept. */
bool overdue_has_ended(struct store *store, const struct request *r, const struct holds *holds,
		       int64_t now_us, struct arena *mem, bool *out, struct err *err) MUST_CHECK;
