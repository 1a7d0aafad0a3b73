/* upload_retry.h -- whether an upload can be sent again without making a second pin (rule R6).  Pure. */
#pragma once

#include "cli/call_retry.h"

struct upload_history { /* zeroed at first */
	unsigned made;
	bool may_be_pinned; /* the outcome of some attempt is unknown */
};

enum upload_next { UPLOAD_ENDS, UPLOAD_AGAIN };

/* Adds an attempt to the history, and decides what follows it. */
enum upload_next upload_retry_decide(struct upload_history *history,
				     const struct call_attempt *last);
