/* car_screen.h -- checks the blocks of a CAR against the deny list while it is sent to a client. */
#pragma once

#include "interop/car_reader.h"
#include "service/deny.h"

/* A zeroed one lets everything pass.  It stays in place once it is started. */
struct car_screen {
	bool denied; /* the cause of the last failure */

	/* Private. */
	struct store *store;
	struct car_reader reader;
	struct deny_batch batch;
};

/* The bytes that follow are a CAR.  They are not read while the deny list is unused. */
bool car_screen_start(struct car_screen *s, struct store *store, struct err *err) MUST_CHECK;

/* Checks the next piece.  After a failure it is emptied, and the reply must be cut. */
bool car_screen_check(struct car_screen *s, struct buf *piece, struct err *err) MUST_CHECK;

/* Releases what it holds.  It may be called again. */
void car_screen_close(struct car_screen *s);
