/* refusal_record.h -- what is stored about a worker that speaks another protocol.  Pure. */
#pragma once

#include "json/field_table.h"

struct worker_refusal {
	const char *credential; /* as in its nodes' bindings */
	const char *address;    /* from which it called */
	int64_t protocol;       /* the worker's */
	int64_t at_us;          /* by the server's clock */
};

/* The stored fields. */
extern const struct field worker_refusal_fields[];
