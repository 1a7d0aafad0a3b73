/* unbilled_record.h -- usage in a closed month that no invoice covers.  Pure. */
#pragma once

#include "json/field_table.h"

struct unbilled {
	int64_t first, last;      /* the first and the last such day */
	const char *byte_seconds; /* a decimal number */
	int64_t traffic;          /* bytes served on those days */
	bool after_end; /* some of it lies after the account's end; the rest has no price */
};

/* The stored fields. */
extern const struct field unbilled_fields[];
