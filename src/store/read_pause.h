/*
 * read_pause.h -- lets a read stop in a long run of tombstones.
 *
 * ScyllaDB cuts a page short after 10,000 tombstones.  A thread that has other work stops there, and
 * continues later behind the last row that it got.  Other databases never pause.
 */
#pragma once

#include "base/arena.h"
#include "base/slice.h"

struct read_pause {
	unsigned short_pages; /* so many are crossed without a pause */
	/* Opaque.  A read replaces it, for the next read of the walk.  It is empty at first, and
	 * after a read that returned rows. */
	struct slice state;
	struct arena *mem; /* of `state` */
	bool is_paused;    /* rows may follow, although the read ended below its limit */
};
